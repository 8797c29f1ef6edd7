target_sources(enf_admin PRIVATE
  host.c
  host_config.c
  host_keys.c
  host_supervised.c
  user.c
)
