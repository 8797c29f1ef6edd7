target_sources(enfilade-admin PRIVATE
  closed_secrets.c
  emergency.c
  halt.c
  halted_prefix.c
  machines.c
  revoke.c
)
