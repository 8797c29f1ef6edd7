/* plan_further: carries a change that tightens a prefix into the prefix's further policies, or refuses it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_FURTHER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_FURTHER_H

#include "orchestrator/admin/analysis/prefix_list.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"

/* Searches all stored versions for the list. A signer who has no role yet cannot see them, and gets what the documents
 * show. Errors: those of prefix_list_search. */
MUST_CHECK int plan_further_search(const struct planning *p, struct prefix_list *l, struct err *err);

struct plan_tightening {
    /* Returns the name of somebody who keeps too much under this policy, or NULL. Unless `envelope` is NULL, only that
     * version counts. */
    const char *(*find)(void *arg, const struct document *policy, const struct document *envelope);
    /* Ends that for all of them. Its error names the policy. */
    int (*edit)(void *arg, struct planned_policy *draft, struct err *err);
    void *arg;

    const char *deed;                /* what they could still do with a secret, such as "open" */
    const char *advice;              /* a sentence with another way out of a refusal, or "" */
    const struct plan_targets *done; /* the policies that the command edits in any case */
};

/* Edits each further policy of the prefix in which `find` finds somebody, also if it is halted. Errors: ERR_CONFIG if
 * such a policy protects a prefix that --for does not name, or cannot be edited. Also those of plan_further_search. */
MUST_CHECK int plan_further_tighten(struct planning *p, const struct root_owner *o, const struct plan_tightening *t,
                                    struct err *err);

#endif
