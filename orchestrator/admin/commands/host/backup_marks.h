/* backup_marks: tells the node which backups count, so that status and the metrics can report them.
 *
 * A backup is complete without its mark, and status goes on asking for one, so a failure only warns. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_MARKS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_MARKS_H

#include "orchestrator/admin/host/host.h"

/* The keys in the directory `backup` count as saved. `places` are its keys' places (backup_places.h). */
void backup_marks_set_keys(const struct host *h, const char *backup, struct bytes places);
/* An encrypted file does not show whose backup it is, so the node remembers each file that it has written. */
void backup_marks_set_file(const struct host *h, const char *path);
bool backup_marks_is_foreign(const struct host *h, const char *path); /* false if it is missing or empty */
/* No backup has the present keys or PIN. */
void backup_marks_clear_keys(const struct host *h);
/* A backup of the data has run on other storage. With has_fault, it lacks something. */
void backup_marks_set_data(const struct host *h, bool counts, bool has_fault);

#endif
