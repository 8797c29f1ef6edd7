# enfilade network restore, and the change that enfilade plan --restore makes.
target_sources(enfilade PRIVATE restore_command.c restore_host.c restore_merge.c restore_plan.c)
