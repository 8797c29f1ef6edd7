target_sources(enf_admin PRIVATE
  background.c
  host.c
  host_background.c
  host_config.c
  host_dev.c
  host_keys.c
  host_supervised.c
  host_tokens.c
  host_tpm_check.c
  user.c
)
