# Requests that wait for approval, and the notes that approvers have signed.
target_sources(enf_node PRIVATE approval_state.c subscriber.c subscriber_notify.c approval_notes.c approval_table.c request_check.c request_ended.c standing_uses.c)
