target_sources(enfilade-admin PRIVATE
  collateral.c
  import.c
  list.c
  missing.c
)
