target_sources(enfilade PRIVATE list.c)
