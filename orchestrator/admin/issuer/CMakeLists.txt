# enfilade issuer.
target_sources(enfilade PRIVATE issuer.c jwks.c)
