/* change_repair: the repairs that belong to a change which replaces nodes.
 *
 * A dead node is removed first, and its shares are repaired once the successor runs. A running node is removed in a
 * phase of its own, which waits until its shares have moved. The change's text does not list the repairs. They follow
 * from the rosters, so every holder derives the same ones. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_REPAIR_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_REPAIR_H

#include "orchestrator/admin/base/consent_list.h"
#include "orchestrator/admin/change/change.h"
#include "orchestrator/admin/change/change_words.h"
#include "orchestrator/admin/remote/remote_rosters.h"

/* Returns the added node that takes the place of this one (roster_successors_pair), or the first added one if there are
 * too few. NULL if the change does not remove that HSM node, or adds none. */
const struct roster_node *change_repair_successor(const struct change *c, const char *node);
/* Returns the first phase (from 0) that removes an HSM node after an earlier phase has added one, or c->phase_count. */
size_t change_repair_phase(const struct change *c);

/* Is the node the successor of one that is still in this roster? Its shares return to that one if it is removed. */
bool change_repair_is_incoming(const struct roster *roster, const char *node);
/* Does the change keep this node until its successor has joined? */
bool change_repair_awaits(const struct change *c, const struct roster_node *n);
/* Does it replace the node without that, so that its shares must be rebuilt? A plan does so if the node is down. */
bool change_repair_removes_early(const struct change *c, const struct roster_node *n);
/* ERR_BUSY if the phases from `first` to before `end` remove such a node although it works now. `r` may be NULL. */
MUST_CHECK int change_repair_check_down(struct remote *r, const struct change *c, size_t first, size_t end,
                                        bool is_posted, struct err *err);

bool change_repair_is_allowed(const struct shelf *s); /* by any policy on the shelf */

/* Call this before applying a phase. ERR_BUSY: a stored version that is not set aside still needs a node that the phase
 * removes, and its policy allows repair. That includes a share that cannot move until a halt, a revocation, an expiry
 * or an objection has ended, and a successor that does not serve. */
MUST_CHECK int change_repair_check_phase(struct remote *r, const struct change *c, size_t phase, struct err *err);

struct change_repairs { /* set the first two, zero the rest, and call change_repair_done in any case */
    const struct change *change;
    struct remote *remote; /* for the past rosters; may be NULL */
    size_t share_count, unverified_count, impossible_count;
    uint64_t wait_ms; /* the longest that a policy demands */
    struct consent_list consents;
    struct arena memory; /* of the last prediction */

    struct remote_rosters rosters;
    struct successor_pair *pairs;
    size_t pair_count;
    struct arena pair_memory;
};

/* Predicts w->envelope as it will be after the repairs, and adds those repairs to the counts in r. w has the documents
 * as they are before the phase that change_repair_phase returns; its status need not name the policy.
 *
 * *ret is valid until the next call, and is w->envelope itself if nothing can be repaired. ret_why is set if a share
 * cannot be repaired. Errors: ERR_NOMEM, ERR_FULL. */
MUST_CHECK int change_repair_predict(struct change_repairs *r, const struct chain_world *w, const struct document **ret,
                                     struct err *ret_why, struct err *err);
/* Adds the totals and the consents to WORDS_REPAIR. */
void change_repair_describe(const struct change_repairs *r, struct change_words *w);
void change_repair_done(struct change_repairs *r);

#endif
