target_sources(enfilade-admin PRIVATE
  answer.c
  approve.c
  approve_commands.c
  board_client.c
  change_watch.c
  display.c
  inbox.c
  standing.c
)
