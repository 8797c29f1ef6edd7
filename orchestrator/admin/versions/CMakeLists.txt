target_sources(enf_admin PRIVATE
  versions.c
  versions_incomplete.c
  versions_layouts.c
)
