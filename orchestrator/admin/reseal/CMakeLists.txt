# enfilade reseal.
target_sources(enfilade PRIVATE next_members.c reseal.c next_generation.c)
