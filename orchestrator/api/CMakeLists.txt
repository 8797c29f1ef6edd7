# The library's inside; included from the folder above, to which the paths are relative.
target_sources(enf_orchestrator PRIVATE base/retry.c)
if(NOT SUBPROJECT)
  cmake_language(DEFER CALL target_sources enfilade PRIVATE cli/walk_call.c)
endif()
