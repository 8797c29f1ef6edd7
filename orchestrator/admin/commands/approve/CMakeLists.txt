target_sources(enfilade-admin PRIVATE
  answer.c
  approve.c
  approve_commands.c
  approve_run.c
  board_client.c
  board_documents.c
  change_watch.c
  display.c
  earlier_refusals.c
  ended_list.c
  ending.c
  inbox.c
  question.c
  standing.c
  watch.c
)
