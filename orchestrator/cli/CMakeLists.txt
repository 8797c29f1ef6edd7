# The commands of enfilade that a workload uses, and what all commands share.
target_sources(enfilade PRIVATE archive.c transfer_progress.c
    cli.c json.c list.c open.c dry_run.c description.c diagnostics.c sign_decrypt.c walk_call.c walk_report.c)
add_subdirectory(agent)
add_subdirectory(run)
