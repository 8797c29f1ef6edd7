target_sources(enfilade-admin PRIVATE
  evidence.c
  expectation.c
  fleet.c
  reference.c
  sample.c
  show_log.c
  verify.c
)
