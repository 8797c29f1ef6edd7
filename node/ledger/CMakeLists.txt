# enf_node_log: the own log and the copies of the others'.
add_library(enf_node_log STATIC departed_logs.c lazy_verify.c figures.c forks.c log.c log_gap.c log_group.c log_items.c log_read.c log_restore.c log_sign.c log_state.c lost.c mirror.c
                               held.c mirror_load.c mirror_record.c names.c names_window.c own_checkpoints.c prune.c retention.c segment.c tree.c tree_rows.c)
target_link_libraries(enf_node_log PUBLIC enf_store enf_ledger enf_documents)
