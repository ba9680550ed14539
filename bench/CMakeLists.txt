# The program of those rows of bench/run that are measured in one process. Headers here are included without a folder.
add_executable(brigade-bench allocations.cc borrow.cc decision.cc main.cc solo_node.cc)
target_include_directories(brigade-bench PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(brigade-bench PRIVATE brigade_app brigade_warnings)
brigade_together(brigade-bench)

# The load generator of the rows with many keys. It includes nothing of src/.
add_executable(brigade-load load/connection.cc load/generator.cc load/keys.cc load/main.cc load/owners.cc)
target_link_libraries(brigade-load PRIVATE brigade_warnings)
brigade_together(brigade-load)
