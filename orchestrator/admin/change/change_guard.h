/* change_guard: asks the guard about a change, and holds back a phase that would close more than the holders accepted.
 *
 * A change lists the versions that it may close, one a line in the order of their text:
 *
 *   OWNER ID GENERATION      the key and the id in hex, and the generation in 20 digits
 *
 * If they are too many, the list is the one line `earlier`. It stands for every version that was stored before the
 * change was planned. That is also the rule for a change without a list that starts from a status of release 0.3,
 * because that release stored no lists. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_GUARD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_GUARD_H

#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/guard/guard.h"

/* Calls guard_check for the phases from `first` up to, but not including, `end`. The caller sets q->documents, and may
 * set counts_stops and the callbacks. Call guard_report_done also after a failure. */
MUST_CHECK int change_guard_ask(const struct change *c, size_t first, size_t end, const struct guard_question *q,
                                struct guard_report *ret, struct err *err);

void change_guard_list_init(struct buf *list);
void change_guard_list_add(struct buf *list, const struct document *envelope);
/* Makes the same change with this list, which must not be empty. Errors: ERR_FULL, and those of change_parse. */
MUST_CHECK int change_guard_list_attach(const struct change *c, struct buf *list, struct change **ret, struct err *err);
size_t change_guard_list_count(const struct change *c); /* 0 for `earlier` */
bool change_guard_allows_earlier(const struct change *c);
bool change_guard_lists(const struct change *c, const struct document *envelope);
/* Does the change list this version, halt its policy, or remove its owner from that policy? */
bool change_guard_allows(const struct change *c, const struct document *envelope);

bool change_guard_has_policies(const struct document *status); /* without one, there are no secrets */
/* Does the root `next` take a role, a prefix or the right to read from a key? */
bool change_guard_root_drops_key(const struct root *before, const struct root *next);

/* Returns true if the change revokes a workload, halts a policy, or replaces a key of a holder or a node. Such a change
 * may be planned and signed even if a conflicting change has all its signatures, because the other change may be
 * waiting. */
bool change_guard_is_urgent(const struct change *c);

bool change_guard_keeps_nodes(const struct change *c);      /* it has no roster, and halts no policy */
bool change_guard_concerns_secrets(const struct change *c); /* false if no phase can close one */

/* Returns true if the guard must check this phase (from 0). It does not check a phase that cannot close a secret. Nor
 * does it check one that revokes a workload, halts a policy or takes a key out of the root; `plan` puts those edits
 * into a phase of their own. */
bool change_guard_must_check(const struct change *c, size_t phase);

/* Call this before applying a phase. ERR_BUSY: it would close a version that the change does not allow, or the secrets
 * could not be checked. The message says what to do. */
MUST_CHECK int change_guard_check_phase(struct remote *r, const struct change_signatures *s, size_t phase,
                                        struct err *err);

#endif
