target_sources(enfilade-admin PRIVATE
  repair_command.c
  repair_exchange.c
  repair_files.c
  repair_pass.c
  repair_plans.c
  repair_report.c
  repair_routing.c
)
