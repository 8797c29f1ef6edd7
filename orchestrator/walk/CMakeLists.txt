# The library's walk.
target_sources(enf_orchestrator PRIVATE client.c endings.c harvest.c key.c open.c people.c plan.c report.c route.c
    walk.c walk_begin.c walk_documents.c walk_grants.c walk_lineup.c walk_patience.c walk_words.c wants.c)
