# The library that finds out which versions of secrets a change would close.
target_sources(enfilade PRIVATE guard.c guard_nodes.c guard_report.c guard_root.c guard_versions.c)
