# Workloads run `enroll`, so it is part of `enfilade`. tests/check_program lists the files of enf_admin that it may use.
target_sources(enfilade PRIVATE enroll_command.c enrollee.c enrollee_config.c)
