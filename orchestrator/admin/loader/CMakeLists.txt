target_sources(enf_admin PRIVATE
  active_versions.c
  backup_damage.c
  backup_directory.c
  backup_list.c
  envelope_index.c
  loader.c
)
