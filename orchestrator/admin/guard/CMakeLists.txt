target_sources(enf_admin PRIVATE
  guard.c
  guard_nodes.c
  guard_readers.c
  guard_report.c
  guard_root.c
)
