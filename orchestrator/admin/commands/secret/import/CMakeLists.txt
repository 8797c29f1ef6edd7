target_sources(enfilade-admin PRIVATE
  entries.c
  import.c
  import_store.c
  yaml_json.c
)
