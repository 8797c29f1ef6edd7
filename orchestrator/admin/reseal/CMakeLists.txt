# enfilade reseal.
target_sources(enfilade PRIVATE next_members.c reseal.c reseal_number.c next_generation.c)
