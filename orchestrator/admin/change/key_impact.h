/* key_impact: finds the secrets that close when the keys of approvers or signers are revoked. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_KEY_IMPACT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_KEY_IMPACT_H

#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/loader/loader.h"

struct key_impact_question { /* all borrowed */
    const struct loader *documents;
    const struct document *root, *status; /* the status may have revoked the keys already */
    const struct prefix_policies *policies;
    const struct note_key *keys;
    size_t key_count;

    /* Gets each secret once, with words such as "closed for web-1". Older versions count, but removed ones do not. */
    void (*on_secret)(void *arg, const char *name, const char *effect);
    /* Then gets the cause for each policy, also without secrets, in the form of approver_shortage_describe. */
    void (*on_policy)(void *arg, const char *cause);
    void *arg;
};

/* It reads the versions only if a policy needs one of the keys. An error means that it could not list them, and
 * on_policy has been called even then. */
MUST_CHECK int key_impact_check(const struct key_impact_question *q, struct err *err);

#endif
