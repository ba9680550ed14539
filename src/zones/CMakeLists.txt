set(BRIGADE_ZONEINFO /usr/share/zoneinfo CACHE PATH "The compiled tz database that the program embeds")
find_program(PYTHON3 python3 REQUIRED)
set(script ${CMAKE_SOURCE_DIR}/scripts/embed_zones)
add_custom_command(OUTPUT embedded_zones.cc
  COMMAND ${PYTHON3} ${script} ${BRIGADE_ZONEINFO} embedded_zones.cc
  DEPENDS ${script} ${BRIGADE_ZONEINFO}/tzdata.zi)

brigade_room(zones
  SOURCES database.cc ${CMAKE_CURRENT_BINARY_DIR}/embedded_zones.cc
  DEPS brigade_bucket brigade_base
  PRIVATE_DEPS brigade_cctz)
