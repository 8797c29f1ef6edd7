target_sources(enfilade PRIVATE device_check.c device_evidence.c)
