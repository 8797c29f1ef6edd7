# enf_chain_parse: the part of this directory that parses chains. It is all that enfilade-tokend links from here.
add_library(enf_chain_parse STATIC chain_parse.c plan.c schema.c types.c)
target_link_libraries(enf_chain_parse PUBLIC enf_reader enf_walk)

add_library(enf_documents STATIC approval.c approvers.c audit_levels.c diagnose.c approval_check.c devices.c document.c draft.c envelope.c expiry.c folder.c inventory.c login.c merge.c
                                 part.c parts.c parts_files.c parts_build.c payload_holders.c policy.c policy_end.c policy_owners.c recovery.c revoked.c root.c roster.c roster_attestation.c roster_keys.c backup_keys.c data_export.c roster_mlkem.c row_set.c
                                 secret_kind.c secret_name.c shelf.c shelf_archive.c shelf_bundle.c shelf_offer.c shelf_parts.c shelf_records.c shelf_revision.c shelf_roots.c stages.c status.c status_order.c succession.c user_text.c voucher.c write.c
                                 former_nodes.c past_nodes.c roster_successors.c objection.c owner_record.c record.c secret_state.c
                                 envelope_layout.c repair.c repair_holders.c repair_record.c shelf_repair.c
                                 offer_in_force.c offer_policy.c offer_root.c offer_secret.c offer_steps.c shelf_judges.c
                                 delta.c entry_row.c removal.c signed_lines.c shelf_sibling.c shelf_team.c team.c team_lines.c)
target_link_libraries(enf_documents PUBLIC enf_chain_parse enf_factors enf_ledger enf_walk)
