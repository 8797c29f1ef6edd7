/* roster_change: the next roster and its status, signed with the keys at hand. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NODE_ROSTER_CHANGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NODE_ROSTER_CHANGE_H

#include "orchestrator/admin/document/ceremony.h"
#include "orchestrator/admin/document/document_files.h"
#include "orchestrator/admin/document/keyring.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/node/node_command.h"
#include "orchestrator/admin/path.h"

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

/* Waits until nobody else changes the folder. roster_change_close after a failure too. */
MUST_CHECK int roster_change_open(const struct node_command *o, struct roster_change *ret, struct err *err);
void roster_change_close(struct roster_change *a);
/* Publishes a roster with `comes` added or updated, and `goes` left out and revoked; either may be
 * NULL. ERR_UNAVAILABLE: a signature is missing; a draft waits for it, and the same call goes on
 * from there. ERR_THRESHOLD: too many mirrors change at once; nothing was written. ERR_USAGE:
 * it would close secrets or break a quorum (outage.h); nothing was written. */
MUST_CHECK int roster_change_publish(struct roster_change *a, const struct roster_node *comes, const char *goes,
                                     struct err *err);
/* Would that roster break a quorum, or close a secret until more nodes serve? Nothing is written.
 * Errors: outage_check's. */
MUST_CHECK int roster_change_would_interrupt(const struct roster_change *a, const struct roster_node *comes,
                                             const char *goes, bool *ret, struct err *err);
/* Publishes a status that names the roster, unless the last one does or the network has none yet.
 * ERR_UNAVAILABLE: its key is not here. */
MUST_CHECK int roster_change_publish_status(struct roster_change *a, struct err *err);

#endif
