# The entry point: the only room that knows both the node process and the client commands.
brigade_room(program SOURCES program.cc DEPS brigade_app brigade_cli)
target_compile_definitions(brigade_program PRIVATE $<$<BOOL:${BRIGADE_STATIC}>:BRIGADE_STATIC>)

add_executable(brigade main.cc)
target_compile_definitions(brigade PRIVATE BRIGADE_VERSION="${PROJECT_VERSION}" BRIGADE_PROCESSOR="${CMAKE_SYSTEM_PROCESSOR}")
# A new commit compiles a few lines anew, and links.
set(build_commit ${CMAKE_BINARY_DIR}/generated/program/build_commit.h)
add_custom_target(brigade_commit BYPRODUCTS ${build_commit} COMMENT ""
  COMMAND ${CMAKE_COMMAND} -D SOURCE=${CMAKE_SOURCE_DIR} -D OUTPUT=${build_commit} -P ${CMAKE_SOURCE_DIR}/cmake/commit.cmake)
add_dependencies(brigade brigade_commit)
target_include_directories(brigade PRIVATE ${CMAKE_BINARY_DIR}/generated/program)
target_link_libraries(brigade PRIVATE brigade_program brigade_warnings)
brigade_one_file(brigade)
set_target_properties(brigade PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
