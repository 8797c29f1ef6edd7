# enfilade change, and the changes that plan and the signer service make.
target_sources(enfilade PRIVATE change.c change_apply.c change_apply_verb.c change_claim.c change_claim_note.c change_command.c
    change_devices.c change_draft.c change_guard.c change_impact.c change_leaving.c change_lines.c change_pending.c change_progress.c change_record.c
    change_record_command.c change_repair.c change_session.c
    change_signatures.c change_signing.c change_words.c describe.c describe_attestation.c describe_former.c describe_policy.c describe_root.c)
