# enfilade run.
target_sources(enfilade PRIVATE bindings.c memory_directory.c program.c run.c run_user.c secret_template.c sources.c supervisor.c)
