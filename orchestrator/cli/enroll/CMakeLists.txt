target_sources(enfilade PRIVATE enroll_command.c enrollee.c enrollee_config.c key_group.c)
