# The implementation of enfilade.h. The parent directory includes this file, so paths are relative to it.
target_sources(enf_orchestrator PRIVATE base/retry.c documents/change_stamp.c)
target_sources(enf_api PRIVATE api/call.c api/engine.c api/event_list.c api/output.c api/simple_call.c api/process.c api/queue.c
               api/request.c api/schedule.c api/setters.c api/execute.c api/missing_secrets.c)
# Cleanups run when a C++ exception or pthread_cancel unwinds the caller's stack through ours.
target_compile_options(enf_api PRIVATE -fexceptions)
