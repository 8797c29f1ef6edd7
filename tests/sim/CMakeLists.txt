# Whole nodes in one process: the product's own archives, with the interfaces below them in virtual time.
# An OBJECT library: its worker.c, store.c and link.c stand before the archives' ones, which then are not linked.
add_library(enf_sim OBJECT attempt.c carrier.c cast.c link.c node.c oracle.c quote.c scenario.c sim.c store.c token.c worker.c workload.c)
target_link_libraries(enf_sim PUBLIC enf_node enf_orchestrator)

add_executable(sim_stories main.c stories.c story.c story_broken.c story_crash.c story_documents.c story_race.c story_storage.c)
target_link_libraries(sim_stories PRIVATE enf_sim enf_node enf_tokend enf_orchestrator PkgConfig::CMOCKA)
add_executable(sim_seeds seeds.c)
target_link_libraries(sim_seeds PRIVATE enf_sim enf_node enf_tokend enf_orchestrator)

foreach(target enf_sim sim_stories sim_seeds) # their time goes into the product, which stays optimised
  target_compile_options(${target} PRIVATE -O0 -U_FORTIFY_SOURCE)
endforeach()

set(SIM_SEEDS 20)
if(LONG)
  set(SIM_SEEDS 1000)
endif()
add_test(NAME sim.stories COMMAND ${MEASURE} $<TARGET_FILE:sim_stories>)
add_test(NAME sim.seeds COMMAND ${MEASURE} $<TARGET_FILE:sim_seeds> --count ${SIM_SEEDS})
set_tests_properties(sim.stories sim.seeds PROPERTIES LABELS sim)
if(LONG)
  set_tests_properties(sim.seeds PROPERTIES TIMEOUT 7200)
endif()

# The plan and the route of a walk among liars.
add_executable(route_sim route_sim.c)
target_link_libraries(route_sim PRIVATE enf_orchestrator)
add_test(NAME sim.route COMMAND ${MEASURE} $<TARGET_FILE:route_sim> 20000)
set_tests_properties(sim.route PROPERTIES LABELS sim)
if(NOT SANITIZE)
  add_test(NAME sim.route.long COMMAND ${MEASURE} $<TARGET_FILE:route_sim> 500000 20001)
  set_tests_properties(sim.route.long PROPERTIES LABELS "sim;slow")
endif()

# One code path: read with nm out of the archives, the node's program and the simulations.
set(SIM_ARCHIVES enf_node enf_carrier enf_node_log enf_gossip enf_store enf_tokend enf_token enf_admission enf_factors enf_evidence enf_tpm2_wire enf_documents
                 enf_chain_parse enf_ledger enf_net enf_walk enf_crypto
                 enf_proto enf_base)
list(TRANSFORM SIM_ARCHIVES REPLACE "(.+)" "$<TARGET_FILE:\\1>")
if(SANITIZE)
  set(SIM_INSTRUMENTED --instrumented)
endif()
add_test(NAME sim.same_code
         COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/same_code --program $<TARGET_FILE:sim_stories> $<TARGET_FILE:sim_seeds> --node
                 $<TARGET_FILE:enfilade-node> --objects "$<JOIN:$<TARGET_OBJECTS:enf_sim>,;>" --archives "${SIM_ARCHIVES}"
                 ${SIM_INSTRUMENTED})
add_test(NAME sim.same_code.self-test COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/same_code --self-test)
set_tests_properties(sim.same_code sim.same_code.self-test PROPERTIES LABELS sim)
add_subdirectory(gossip)
set_property(TEST sim.seeds sim.stories APPEND PROPERTY LABELS slow)
