target_sources(enfilade-admin PRIVATE
  next_generation.c
  next_members.c
  next_policy.c
  reseal.c
)
