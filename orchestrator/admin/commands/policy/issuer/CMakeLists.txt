target_sources(enfilade-admin PRIVATE
  issuer.c
  jwks.c
)
