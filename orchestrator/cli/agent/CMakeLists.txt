target_sources(enfilade PRIVATE access.c agent.c callers.c doors.c files.c get.c serve.c serving.c)
