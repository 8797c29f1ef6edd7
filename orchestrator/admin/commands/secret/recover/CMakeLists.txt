target_sources(enfilade-admin PRIVATE
  contribute.c
  contribution.c
  export.c
  key_command.c
  open_command.c
  request.c
  request_command.c
  request_summary.c
)
