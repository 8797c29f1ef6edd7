# enfilade node.
target_sources(enfilade PRIVATE admit.c roster_change.c backup.c binder.c host.c host_config.c host_keys.c
    host_units.c join.c roster_entry.c node.c node_command.c path.c fork_guard.c restore.c rotate.c start.c user.c)
