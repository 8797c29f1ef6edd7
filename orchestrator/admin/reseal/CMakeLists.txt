# enfilade reseal.
target_sources(enfilade PRIVATE members.c reseal.c successor.c)
