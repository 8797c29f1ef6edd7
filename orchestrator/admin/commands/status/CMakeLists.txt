target_sources(enfilade-admin PRIVATE
  exposure_report.c
  findings.c
  health_report.c
  margin_report.c
  network_status.c
  network_watch.c
  survey_access.c
  survey_backups.c
  survey_builds.c
  survey_clock.c
  survey_command.c
  survey_dates.c
  survey_findings.c
  survey_json.c
  survey_losses.c
  survey_members.c
  survey_page.c
  survey_picture.c
  survey_prefixes.c
  survey_signer.c
  survey_take.c
  survey_teams.c
  survey_text.c
  survey_unadmitted.c
  survey_workloads.c
)
enf_assets(enfilade-admin status.css)
