/* cases: the file of `policy test`: made-up workloads, each with the verdict that its author expects.
 *
 * Every key stands in deploy/manual/policies.md. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_POLICY_CASES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_POLICY_CASES_H

#include "common/documents/document.h"
#include "common/factors/hypothetical.h"

struct test_case { /* valid during the visit */
    const char *name;
    struct hypothetical workload;
    unsigned templates; /* that it may walk: bits 1 << index */
    bool is_released;
    const char *stage; /* that refuses; NULL: whichever */
    int reason;        /* its code; 0: whichever */
};

typedef void (*cases_visit)(void *arg, struct test_case *c);
/* ERR_CONFIG: the text names line and key; the cases before it were visited. */
MUST_CHECK int cases_each(const char *path, const struct document *policy, cases_visit visit, void *arg,
                          struct err *err);

#endif
