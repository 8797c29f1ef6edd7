target_sources(enfilade-admin PRIVATE
  change_addresses.c
  change_apply_command.c
  change_command.c
  change_record_command.c
  change_session.c
  change_signing.c
  late_signature.c
)
