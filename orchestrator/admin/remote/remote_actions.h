/* remote_actions: finds out from the nodes' logs what one key has done to a team's secrets.
 *
 * The times are those of the log entries, because a signer chooses the dates in a document. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_ACTIONS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_ACTIONS_H

#include "orchestrator/client/remote/remote.h"

struct remote_action {
    char action[16];                  /* as in EntryDetails, such as "put" */
    char secret[SECRET_NAME_MAX + 1]; /* its name, or its id in hex */
    uint64_t index;                   /* private to this module */
};

struct remote_actions_question {
    const uint8_t *team;
    const char *signer; /* the name of a member's key, or "" for the first key */
    uint64_t since_ms;
};

/* Visits each action and secret once, sorted by both. If several nodes answer, two of them must have logged it, so that
 * the signer's own node cannot add any. It needs the right to audit. ERR_UNAVAILABLE if no node answers; ERR_NOMEM. */
MUST_CHECK int remote_actions_each(struct remote *r, const struct remote_actions_question *q,
                                   void (*visit)(void *arg, const struct remote_action *a), void *arg, struct err *err);

#endif
