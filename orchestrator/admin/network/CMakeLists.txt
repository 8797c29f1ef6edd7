# enfilade network.
target_sources(enfilade PRIVATE margin_report.c exposure_report.c network_watch.c health_report.c network.c network_files.c network_init.c
    network_status.c survey_command.c survey_findings.c survey_json.c survey_nodes.c survey_page.c survey_payloads.c
    survey_picture.c survey_secrets.c survey_take.c survey_text.c)
