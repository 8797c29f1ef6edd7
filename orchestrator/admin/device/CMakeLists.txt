# enfilade device describe, vouch and --chip
target_sources(enfilade PRIVATE chip_option.c describe.c vouch.c)
