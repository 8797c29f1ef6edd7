# The commands of enfilade that a workload uses, and what all commands share.
target_sources(enfilade PRIVATE cli.c json.c main.c open.c run.c walk_call.c walk_report.c)
add_subdirectory(agent)
add_subdirectory(keys)
