/* access_former: lists the shares of a secret that people have kept, although none of its members is theirs any more.
 *
 * A node keeps a share that it has handed over. An operator keeps the keys of a node that has left the roster or has
 * another operator now, so those keys also open the shares that are sealed to them later. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_FORMER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_FORMER_H

#include "orchestrator/client/remote/remote.h"

struct access_history { /* who has operated a node with which seal key; a zeroed one is empty */
    struct buf keys;
};

/* Reads the roster that the remote has, and the past ones that the nodes keep. A NULL remote gives an empty history. */
void access_history_fetch(struct remote *r, struct access_history *ret);
void access_history_add(struct access_history *h, const struct roster *roster);
void access_history_done(struct access_history *h);

struct access_former_share {
    const struct envelope_member *member; /* the present holder of the same slot */
    name_text node, operator_;
};

/* Replaces the content of `shares`, which may be zeroed, with an array of struct access_former_share. `sealed` has the
 * repair records. `effective` has the present or the predicted members, and the array borrows from it. `h` may be NULL.
 * Errors: ERR_NOMEM. */
MUST_CHECK int access_former_find(const struct access_history *h, const struct roster *roster,
                                  const struct document *sealed, const struct envelope *effective, struct buf *shares,
                                  struct err *err);

#endif
