# enf_attest: the workload's side of evidence, and enrolment of TPMs.
add_library(enf_attest STATIC attest.c attesters.c child.c command.c enrol.c limit.c parts.c quoter.c settings.c tpm2.c)
enf_rows(enf_attest ATTESTERS tpm2 command)
target_link_libraries(enf_attest PUBLIC enf_evidence PRIVATE PkgConfig::TSS Threads::Threads)
