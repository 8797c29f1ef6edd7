# enfilade document, chain and renew.
target_sources(enfilade PRIVATE capacity.c ceremony.c chain.c connected_signing.c device_table.c document.c document_files.c document_renew_command.c
    fault_tolerance.c hold_back.c issued_archive.c keyring.c level_check.c next_inventory.c next_revocations.c next_version.c
    parts_diff.c publication.c record_command.c renew.c renew_command.c renew_envelopes.c signing.c status_document.c status_publish.c
    withdrawal_report.c)
