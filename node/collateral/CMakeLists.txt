# Receiving, storing and serving collateral.
target_sources(enf_node PRIVATE collateral_reply.c collateral_batch.c collateral_poll.c collateral_quota.c collateral_store.c)
