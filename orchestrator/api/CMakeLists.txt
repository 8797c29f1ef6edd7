# The inside of enfilade.h; included from the folder above, to which the paths are relative.
target_sources(enf_orchestrator PRIVATE base/retry.c documents/change_stamp.c)
target_sources(enf_api PRIVATE api/call.c api/engine.c api/news.c api/output.c api/plain.c api/process.c api/queue.c
               api/request.c api/settings.c api/turn.c)
# Cleanups run when a C++ exception or pthread_cancel unwinds the caller's stack through ours.
target_compile_options(enf_api PRIVATE -fexceptions)
