# Documents: how they arrive, and what ends.
target_sources(enf_node PRIVATE calendar.c intake.c left_out.c notes.c papers.c papers_find.c
    said.c supply.c supply_ask.c supply_folder.c supply_plan.c)
