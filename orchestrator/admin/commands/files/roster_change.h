/* roster_change: signs and publishes the next roster and its status with the available keys. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_ROSTER_CHANGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_ROSTER_CHANGE_H

#include "orchestrator/admin/base/path.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/join/node_command.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/publish/document_files.h"
#include "orchestrator/admin/publish/keyring.h"

struct roster_change {
    const struct node_command *command;
    const struct loader *documents; /* one of the next two */
    struct loader configured;       /* with --keys */
    struct ceremony ceremony;       /* with --network */
    struct shelf *shelf;            /* of `documents` */
    name_text network;
    struct keyring ring;
    bool is_roster_checked; /* this command has published the newest roster */
};

/* Waits until no other command is changing the directory. Call roster_change_close also after a failure. */
MUST_CHECK int roster_change_open(const struct node_command *o, struct roster_change *ret, struct err *err);
void roster_change_close(struct roster_change *a);
/* Publishes a roster in which `added` is added or updated, and `removed` is removed and revoked. Either may be NULL.
 *
 * ERR_UNAVAILABLE: a signature is missing. A draft was saved, and the same call continues once it is signed.
 * ERR_THRESHOLD: too many mirrors change at once. ERR_USAGE: the change would close secrets or break a quorum
 * (guard.h). In the last two cases nothing was written. */
MUST_CHECK int roster_change_publish(struct roster_change *a, const struct roster_node *added, const char *removed,
                                     struct err *err);
/* Sets *ret if that roster would break a quorum, or close a secret until more nodes serve. It writes nothing. Errors:
 * those of guard_check. */
MUST_CHECK int roster_change_would_interrupt(const struct roster_change *a, const struct roster_node *added,
                                             const char *removed, bool *ret, struct err *err);
/* Publishes a status that names the roster, unless the last one does or the network has none yet. ERR_UNAVAILABLE:
 * the status key is not available. */
MUST_CHECK int roster_change_publish_status(struct roster_change *a, struct err *err);

#endif
