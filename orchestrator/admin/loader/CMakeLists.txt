target_sources(enf_admin PRIVATE
  active_versions.c
  backup_directory.c
  envelope_index.c
  host_node.c
  loader.c
)
