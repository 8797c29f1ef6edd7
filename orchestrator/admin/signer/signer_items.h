/* signer_items: keeps the nodes' pending items complete, and deletes those of old changes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_ITEMS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_ITEMS_H

#include "orchestrator/admin/change/change_pending.h"

/* Together, these must leave room for new changes in the 32 MiB that nodes allow one proposer. */
#define SIGNER_CLOSED_CHANGES_KEPT 16u
#define SIGNER_LARGE_CHANGES_KEPT 2u   /* among those */
#define SIGNER_REMOVALS_KEPT 4u        /* besides those, because their descriptions say what to undo */
#define SIGNER_DELETED_CHANGES_MAX 64u /* in one call */

/* Returns true if the nodes reported different items at the last remote_sync. */
bool signer_items_differ(const struct remote *r);
/* Sends the items that a majority holds to the nodes that lack them. An item that only a minority holds may have been
 * deleted, and is left to expire. Each call sends a few items, and the next call continues at *position, so that
 * refused items do not block the others. *ret_has_more is false if there was nothing to send. Errors: those of
 * remote_items_list. */
MUST_CHECK int signer_items_resend(struct remote *r, size_t *position, bool *ret_has_more, struct err *err);

struct signer_cleanup { /* zeroed at the start */
    char marked[SIGNER_DELETED_CHANGES_MAX][CHANGE_ID_LEN + 1];
    size_t marked_count;
};
/* Deletes the items of closed changes other than the newest. It marks a change in one call and deletes it in the next,
 * because a slow signer on another host may still need to see its claim. Errors: those of the remote library. */
MUST_CHECK int signer_items_clean_up(struct signer_cleanup *c, struct remote *r, const struct change_pending *pending,
                                     struct err *err);
/* Deletes the items of changes that start from a far older root, whose claims no longer matter. Errors: those of the
 * remote library. */
MUST_CHECK int signer_items_delete_superseded(struct remote *r, const struct change_pending *pending, struct err *err);

#endif
