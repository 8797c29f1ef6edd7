# enfilade repair.
target_sources(enfilade PRIVATE repair_command.c repair_exchange.c repair_files.c repair_pass.c repair_plans.c repair_report.c repair_routing.c)
