target_sources(enf_admin PRIVATE
  obstacle.c
  survey_nodes.c
  survey_payloads.c
  survey_secrets.c
)
