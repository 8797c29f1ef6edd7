# enfilade approve
target_sources(enfilade PRIVATE answer.c approve.c display.c inbox.c board_client.c standing.c)
