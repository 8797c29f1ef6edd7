# What one visit costs: counts as a test, times by `figures`.
add_executable(visits_walker ../lib/programs/warm_walks.c)
target_link_libraries(visits_walker PRIVATE libenfilade)
add_executable(visits_floor ../bench/subjects/visit_baseline.c)
target_link_libraries(visits_floor PRIVATE enf_tokend)
add_library(visits_counter MODULE ../lib/shims/count_calls.c)
target_include_directories(visits_counter SYSTEM PRIVATE ${P11KIT_INCLUDE_DIRS})
target_link_libraries(visits_counter PRIVATE ${CMAKE_DL_LIBS})

add_test(NAME visits.counts COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/counts_test.py)
set_tests_properties(visits.counts PROPERTIES LABELS integration TIMEOUT 600 ENVIRONMENT ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin)
