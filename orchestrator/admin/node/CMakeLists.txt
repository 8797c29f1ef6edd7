# enfilade node, and enfilade network found.
target_sources(enfilade PRIVATE admit.c admit_attestation.c attest.c backup.c fork_guard.c found.c host.c host_background.c host_config.c host_keys.c
    consent.c host_network.c host_units.c join.c node.c node_command.c older_roots.c post_quantum.c restore.c roster_change.c roster_entry.c rotate.c
    data_import.c data_save.c entry_hand_out.c key_dependents.c rotate_keys.c start.c user.c)
