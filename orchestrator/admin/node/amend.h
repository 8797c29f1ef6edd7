/* amend: the next roster and its status, signed with the keys at hand. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NODE_AMEND_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NODE_AMEND_H

#include "orchestrator/admin/document/ceremony.h"
#include "orchestrator/admin/document/keyring.h"
#include "orchestrator/admin/node/binder.h"
#include "orchestrator/admin/node/order.h"
#include "orchestrator/admin/node/path.h"

struct amend {
    const struct order *order;
    struct shelf *shelf;      /* borrowed from one of the next two */
    struct binder binder;     /* with --keys */
    struct ceremony ceremony; /* with --network */
    name_text network;
    struct path folder;
    struct keyring ring;
    int lock;
    bool is_roster_checked; /* this command has published the newest roster */
};

/* Waits until nobody else changes the folder. amend_close after a failure too. */
MUST_CHECK int amend_open(const struct order *o, struct amend *ret, struct err *err);
void amend_close(struct amend *a);
/* Publishes a roster with `comes` added or updated, and `goes` left out and revoked; either may be
 * NULL. ERR_UNAVAILABLE: a signature is missing; a draft waits for it, and the same call goes on
 * from there. ERR_THRESHOLD: too many mirrors change at once; nothing was written. ERR_USAGE:
 * it would close secrets or break a quorum (outage.h); nothing was written. */
MUST_CHECK int amend_roster(struct amend *a, const struct roster_node *comes, const char *goes, struct err *err);
/* Would that roster break a quorum, or close a secret until more nodes serve? Nothing is written.
 * Errors: outage_check's. */
MUST_CHECK int amend_would_interrupt(const struct amend *a, const struct roster_node *comes, const char *goes,
                                     bool *ret, struct err *err);
/* Publishes a status that names the roster, unless the last one does or the network has none yet.
 * ERR_UNAVAILABLE: its key is not here. */
MUST_CHECK int amend_status(struct amend *a, struct err *err);

#endif
