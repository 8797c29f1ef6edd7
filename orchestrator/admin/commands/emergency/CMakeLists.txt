target_sources(enfilade-admin PRIVATE
  closed_secrets.c
  emergency.c
  halt.c
  machines.c
  old_policies.c
  revoke.c
)
