/* cases: reads the input of `policy test`: example workloads, each with the expected verdict.
 *
 * deploy/manual/reference/policy.md lists all keys. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_CASES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_CASES_H

#include "common/documents/document.h"
#include "common/factors/hypothetical.h"

struct test_case { /* valid only during the callback */
    const char *name;
    struct hypothetical workload;
    unsigned templates; /* the templates that it may use, as bits 1 << index */

    bool is_released;  /* the expected verdict */
    const char *stage; /* the stage that is expected to refuse; NULL for any */
    int reason;        /* the expected error code; 0 for any */
};

typedef void (*cases_visit)(void *arg, struct test_case *c);
/* Calls `visit` for each case. On ERR_CONFIG the text names the line and the key, and the earlier cases have been
 * visited. */
MUST_CHECK int cases_each(const char *path, const struct document *policy, cases_visit visit, void *arg,
                          struct err *err);

#endif
