# Documents: from folders and configuration servers to one shelf.
target_sources(enf_orchestrator PRIVATE aside.c choice.c depot.c depot_fetch.c depot_parts.c health.c papers.c
    rosters.c state.c survey.c)
