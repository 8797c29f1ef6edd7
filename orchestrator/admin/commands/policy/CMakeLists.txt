target_sources(enfilade-admin PRIVATE
  diff.c
  lint.c
  new.c
  new_approvers.c
  new_checks.c
  new_defaults.c
  new_fleet.c
  new_quota.c
  object.c
  test.c
)
add_subdirectory(builds)
add_subdirectory(collateral)
add_subdirectory(evidence)
add_subdirectory(issuer)
