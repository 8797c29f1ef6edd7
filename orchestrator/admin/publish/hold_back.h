/* hold_back: keeps a new version out of the next status if it would close a secret or break a quorum.
 *
 * The status then names the previous version and is otherwise unchanged. So a revocation is never delayed, and the
 * status never expires because of another document. A previous version that has expired is not kept. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_HOLD_BACK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_HOLD_BACK_H

#include "orchestrator/admin/loader/loader.h"

struct hold_back_options {
    bool allows_outage;     /* only warn */
    bool is_roster_checked; /* the caller has run guard_check on the newest roster */
    /* If not NULL, allows_outage covers only the policies that this accepts. */
    bool (*is_approved)(const void *arg, const struct status_entry *policy);
    const void *approval;
    bool is_emergency; /* holds back every new roster and policy without asking the guard, which can take minutes */
};

/* `next` is the draft of the status after `last`, and names the newest documents. Its entries are changed in place
 * and must have space for SHELF_POLICIES_MAX + 3. The function reports on stderr what it holds back and why. If the
 * check itself fails, it holds back every new roster and policy. */
void hold_back(const struct loader *l, const struct hold_back_options *o, const struct document *last,
               struct document *next);

#endif
