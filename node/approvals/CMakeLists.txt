# What waits for people, and what they have signed.
target_sources(enf_node PRIVATE board.c listener.c news.c pinned.c rows.c uses.c)
