# What judges the attacks of scripts/attack; the attacks themselves are run by scripts/test.
add_test(NAME attack_referee COMMAND python3 referee_test.py WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
