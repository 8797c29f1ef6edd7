target_sources(enfilade-admin PRIVATE
  connect.c
  invite.c
)
