target_sources(enf_admin PRIVATE
  build_revoke.c
  capacity.c
  device_table.c
  document_files.c
  fault_tolerance.c
  hold_back.c
  issued_archive.c
  keyring.c
  level_check.c
  next_inventory.c
  next_revocations.c
  next_version.c
  publication.c
  renew.c
  signing.c
  status_publish.c
)
