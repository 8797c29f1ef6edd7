/* cases_run: evaluates test cases with the nodes' own code, for `policy test` and `plan`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_CASES_RUN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_CASES_RUN_H

#include "common/documents/document.h"
#include "orchestrator/cli/diagnostics.h"

struct cases_run { /* zero it, and then set the first members */
    const struct document *policy;
    struct json *json; /* receives an object for each case */
    struct buf *text;  /* receives its lines, if `json` is NULL */
    bool omits_passed; /* `text` gets only the cases that failed */

    size_t count, failed_count;
    uint64_t seen_failing[STAGES_ALL_MAX]; /* for each stage, a bit for each leaf factor that some case failed */
};

/* A case with an unexpected verdict is counted, but is not an error. Errors: those of cases_each. */
MUST_CHECK int cases_run_file(struct cases_run *run, const char *path, struct err *err);
/* Finds the factors that could be removed from the policy without making any case fail. */
void cases_run_find_untested(const struct cases_run *run, struct diagnostics *r);

#endif
