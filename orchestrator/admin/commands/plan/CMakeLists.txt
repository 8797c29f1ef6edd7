target_sources(enfilade-admin PRIVATE
  export.c
  network_file.c
  plan.c
  plan_admit.c
  plan_command.c
  plan_context.c
  plan_drop.c
  plan_enter.c
  plan_leave.c
  plan_targets.c
  plan_first_policy.c
  plan_inventory.c
  plan_lookup.c
  plan_policies.c
  plan_record.c
  plan_removals.c
  plan_root.c
  plan_roster.c plan_successors.c
  plan_teams.c
  plan_workload_owners.c
  plan_unapplied.c
  returning_node.c
)
add_subdirectory(change)
add_subdirectory(connect)
add_subdirectory(edit)
add_subdirectory(signer)
