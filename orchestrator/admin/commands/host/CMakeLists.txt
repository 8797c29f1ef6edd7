target_sources(enfilade-admin PRIVATE
  attest.c
  backup.c
  backup_drill.c
  certify_command.c
  consent.c
  data_import.c
  data_save.c
  describe.c
  entry_hand_out.c
  found.c
  host_command.c
  host_network.c
  host_units.c
  join.c
  key.c
  key_dependents.c
  older_roots.c
  post_quantum.c
  restore_node.c
  restore_network.c
  restore_host.c
  rotate.c
  rotate_keys.c
  start.c
  vouch.c
)
target_sources(enfilade PRIVATE device_evidence.c) # workloads run it
