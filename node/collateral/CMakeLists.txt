# Collateral: how it arrives, stays and is handed on.
target_sources(enf_node PRIVATE catalogue.c delivery.c restock.c saved.c)
