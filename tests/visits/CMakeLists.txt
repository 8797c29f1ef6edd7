# The tests of this folder.
add_executable(visits_walker walker.c)
target_link_libraries(visits_walker PRIVATE libenfilade)
