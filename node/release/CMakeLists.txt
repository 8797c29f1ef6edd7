# A workload's visit, from its first byte to its answer.
target_sources(enf_node PRIVATE approved.c attested.c denial.c fair_queue.c grant.c holders.c issue.c judge.c peer.c
    quota.c session.c strangers.c sweep.c tally.c trace.c visit.c)
