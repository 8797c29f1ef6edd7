target_sources(enfilade-admin PRIVATE
  emergency.c
  halt.c
  revoke.c
)
