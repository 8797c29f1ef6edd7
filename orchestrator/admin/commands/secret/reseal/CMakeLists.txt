target_sources(enfilade-admin PRIVATE
  next_generation.c
  next_members.c
  reseal.c
  reseal_number.c
)
