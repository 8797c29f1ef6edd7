target_sources(enfilade-admin PRIVATE
  boot_image.c
  evidence.c
  expectation.c
  fleet.c
  reference.c
  sample.c
  show_log.c
  verify.c
)
