target_sources(enfilade-admin PRIVATE
  add_command.c
  add_input.c
  edit_session.c
  first_change.c
  network_edit.c
  proposal.c
  remove_command.c
)
