# enfilade run.
target_sources(enfilade PRIVATE binding_options.c bindings.c descendants.c export.c job.c keeper.c memory_directory.c pipe_form.c program.c
                                run.c run_user.c secret_template.c sources.c supervisor.c variable_name.c)
