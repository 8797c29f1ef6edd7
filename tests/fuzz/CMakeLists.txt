# enf_fuzz(name libs...): tests/fuzz/<name>_fuzz.c becomes the libFuzzer harness <name>_fuzz (clang, -DFUZZ=ON).
add_compile_options(-fsanitize=fuzzer-no-link) # as common and proto, where the parsers are
add_custom_target(fuzzers)
function(enf_fuzz name)
  add_executable(${name}_fuzz ${name}_fuzz.c)
  target_link_libraries(${name}_fuzz PRIVATE ${ARGN} -fsanitize=fuzzer)
  add_dependencies(fuzzers ${name}_fuzz)
endfunction()

enf_fuzz(tpm enf_evidence)
enf_fuzz(frame enf_proto)
enf_fuzz(prescan enf_proto)
enf_fuzz(link enf_ledger)
enf_fuzz(receipt enf_ledger)
enf_fuzz(note enf_crypto)
enf_fuzz(cosign enf_ledger)
enf_fuzz(fork enf_ledger)
enf_fuzz(segment enf_ledger)
enf_fuzz(approval enf_documents)
enf_fuzz(jwe enf_crypto PkgConfig::JANSSON)
target_sources(jwe_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/orchestrator/seal/jwe.c) # so that it is instrumented
enf_fuzz(documents enf_test_network)
add_executable(documents_seeds documents_seeds.c)
target_link_libraries(documents_seeds PRIVATE enf_test_network)
