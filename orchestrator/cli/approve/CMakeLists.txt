target_sources(enfilade PRIVATE approve.c)
