# enf_cli: what the commands of both programs share.
add_library(enf_cli STATIC archive.c cli.c command_rows.c description.c diagnostics.c dispatch.c help.c json.c own_program.c
            shell_word.c transfer_progress.c warnings.c)
target_link_libraries(enf_cli PUBLIC enf_fields enf_orchestrator PkgConfig::JANSSON)

# The commands that a workload uses.
target_sources(enfilade PRIVATE dry_run.c list.c open.c secret_value.c sign_decrypt.c walk_call.c walk_report.c)
add_subdirectory(agent)
add_subdirectory(device)
add_subdirectory(enroll)
add_subdirectory(run)
