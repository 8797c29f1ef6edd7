target_sources(enfilade PRIVATE verbs.c)
