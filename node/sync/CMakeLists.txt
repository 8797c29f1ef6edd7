# Copying documents between nodes.
target_sources(enf_node PRIVATE feed_items.c feed_server.c follower.c reservation_copy.c sync.c sync_state.c)
