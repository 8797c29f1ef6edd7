/* remote_stored: finds the versions that could be opened now, or after their owner's `secret restore`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_STORED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_STORED_H

#include "orchestrator/admin/remote/remote_envelopes.h"

struct remote_stored_search {
    const uint8_t *const *owners;
    size_t owner_count;          /* at least 1 */
    const char *const *policies; /* nothing under another policy is wanted */
    size_t policy_count;
    /* It may depend only on the owner, the policy and the name up to its last slash. */
    bool (*is_wanted)(void *arg, const struct envelope *e);
    void (*visit)(void *arg, const struct document *envelope);
    void *arg;
};

/* Visits each wanted version of these owners that has a name. If no layout is wanted, it fetches nothing else.
 * Errors: those of remote_envelopes_list_all and remote_batches_fetch. */
MUST_CHECK int remote_stored_each(struct remote *r, const struct remote_stored_search *search, struct err *err);

#endif
