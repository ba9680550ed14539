set(BRIGADE_ZONEINFO /usr/share/zoneinfo CACHE PATH "The compiled tz database that the program embeds")
find_program(PYTHON3 python3 REQUIRED)
set(script ${CMAKE_SOURCE_DIR}/scripts/embed_zones)
# An upgraded package's files may be dated before the last build, so the script runs in every build.
add_custom_command(OUTPUT every_build COMMAND ${CMAKE_COMMAND} -E true COMMENT "Checking the tz database")
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/every_build PROPERTIES SYMBOLIC TRUE)
add_custom_command(OUTPUT embedded_zones.cc
  COMMAND ${PYTHON3} ${script} ${BRIGADE_ZONEINFO} embedded_zones.cc
  DEPENDS ${script} ${BRIGADE_ZONEINFO}/tzdata.zi ${CMAKE_CURRENT_BINARY_DIR}/every_build)

brigade_room(zones
  SOURCES database.cc ${CMAKE_CURRENT_BINARY_DIR}/embedded_zones.cc
  DEPS brigade_bucket brigade_base
  PRIVATE_DEPS brigade_cctz)
