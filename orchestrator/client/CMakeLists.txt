# enf_client: what `enfilade enroll` and `enfilade device` share with the administration commands.
add_library(enf_client STATIC
  boot_log.c
  config_edit.c
  control.c
  path.c
  platform.c
  terminal.c
  join/enroll_file.c
  join/identity_files.c
  join/join_defaults.c
  join/join_items.c
  join/join_link.c
  join/join_request.c
  join/join_workload.c
  join/tpm_proof.c
  remote/invitation.c
  remote/own_address.c
  remote/remote_ask.c
  remote/remote_cache.c
  remote/remote_clock.c
  remote/remote_config.c
  remote/remote_connection.c
  remote/remote_deltas.c
  remote/remote_early.c
  remote/remote_fetch.c
  remote/remote_items.c
  remote/remote_open.c
  remote/remote_pages.c
  remote/remote_policies.c
  remote/remote_roots.c
  remote/remote_state.c
  remote/remote_sync.c
  remote/remote_voters.c
)
target_link_libraries(enf_client PUBLIC enf_cli)
