# The commands of enfilade that a workload uses, and what all commands share.
target_sources(enfilade PRIVATE cli.c json.c list.c open.c outlook.c phrase.c remarks.c run.c sign_decrypt.c walk_call.c walk_report.c)
add_subdirectory(agent)
