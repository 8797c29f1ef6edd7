# enfilade document, chain and renew.
target_sources(enfilade PRIVATE fault_tolerance.c ceremony.c chain.c parts_diff.c desk.c device_table.c document.c issued_archive.c hold_back.c
    keyring.c active_versions.c next_version.c next_inventory.c next_revocations.c outage.c level_check.c node_probe.c renew.c renew_envelopes.c
    document_renew_command.c renew_command.c signing.c status_document.c withdrawal_report.c)
