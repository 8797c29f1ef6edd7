target_sources(enfilade-admin PRIVATE
  signer.c
  signer_changes.c
  signer_items.c
  signer_lease.c
)
