/* restore_plan: makes the change that restores a network (change/change.h) from a directory of backups.
 *
 * That directory is not trusted. Documents follow from each reader's own root, and holders compare the hosts'
 * fingerprints. Every node of the new roster has taken part. The others are revoked, so that no old copy continues its
 * log. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_RESTORE_PLAN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_RESTORE_PLAN_H

#include "orchestrator/cli/cli.h"
#include "orchestrator/client/path.h"

struct restore_plan_options {
    const char *backups;     /* the directory of backups, into which each host has written its entry */
    const char *config;      /* a client.yaml, which pins the root */
    struct cli_list without; /* nodes that do not come back, and are removed and revoked */
    const char *status_key;  /* the only status key from now on, as a vkey; or NULL */
    bool allows_incomplete;  /* the backups may lack files (backup_check.h) */
};

/* Writes the unsigned change into the directory, and returns its path. It contacts no node. ERR_USAGE if a node has
 * neither an entry nor is in `without`. Other errors are those of restore_merge and change_draft_finish. */
MUST_CHECK int restore_plan(const struct restore_plan_options *o, struct path *ret_file, struct err *err);
/* Returns the lowest floor that a restore at this time can have. It grows by one step each hour, because a
 * fixed gap would repeat the versions of an earlier restore that the backups lack. */
uint64_t restore_plan_floor_at(uint64_t time_ms);

#endif
