# enf_gossip: the gossip core alone: no I/O, no clock; the simulator links the same archive.
add_library(enf_gossip STATIC arrival.c batch.c boot.c call.c fork.c gossip.c pull.c round.c lookup.c table.c)
target_link_libraries(enf_gossip PUBLIC enf_ledger)
