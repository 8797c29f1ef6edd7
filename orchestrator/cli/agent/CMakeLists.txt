target_sources(enfilade PRIVATE agent.c)
