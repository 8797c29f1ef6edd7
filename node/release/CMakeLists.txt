# A workload's visit, from its first byte to its answer.
target_sources(enf_node PRIVATE approved.c attested.c denial.c grant.c holders.c issue.c judge.c light.c peer.c
    quota.c session.c strangers.c sweep.c tally.c trace.c turns.c visit.c)
