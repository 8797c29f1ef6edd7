# Documents: how they arrive, and what ends.
target_sources(enf_node PRIVATE archive.c calendar.c census.c intake.c left_out.c notes.c outline.c papers.c papers_find.c
    recall.c said.c supply.c supply_ask.c supply_bulk.c supply_folder.c supply_plan.c)
target_sources(enf_node PRIVATE closed.c kept_rosters.c stored_parts.c supply_parts.c)
