target_sources(enfilade-admin PRIVATE
  dialects.c
  entries.c
  env_file.c
  foreign.c
  import.c
  import_keys.c
  import_store.c
  yaml_json.c
)
