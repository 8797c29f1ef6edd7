target_sources(enfilade-admin PRIVATE
  enroll_command.c
  enrollee.c
  enrollee_config.c
)
