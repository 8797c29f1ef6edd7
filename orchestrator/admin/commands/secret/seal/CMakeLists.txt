target_sources(enfilade-admin PRIVATE
  seal.c
  seal_connected.c
  seal_target.c
  self_measure.c
  stage_options.c
)
