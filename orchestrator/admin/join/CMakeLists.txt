target_sources(enf_admin PRIVATE
  attestation_files.c
  attestation_source.c
  chip_option.c
  enroll.c
  fork_guard.c
  host_names.c
  join_ca.c
  join_device.c
  join_fetch.c
  join_lines.c
  next_roster.c
  node_command.c
  roster_entry.c
)
