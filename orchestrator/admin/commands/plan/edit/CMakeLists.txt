target_sources(enfilade-admin PRIVATE
  add_command.c
  edit_session.c
  first_change.c
  network_edit.c
  proposal.c
  remove_command.c
)
