target_sources(enf_admin PRIVATE
  versions.c
  versions_cache.c
  versions_incomplete.c
  versions_layouts.c
  versions_lists.c
  versions_rules.c
)
