target_sources(enf_admin PRIVATE
  former_shares.c
  obstacle.c
  survey_nodes.c
  survey_payloads.c
  survey_secrets.c
)
