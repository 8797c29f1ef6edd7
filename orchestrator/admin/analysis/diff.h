/* diff: compares two versions of a policy. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_H

#include "orchestrator/admin/analysis/policy_context.h"

struct diff { /* zero it first */
    struct document *was, *now;
    struct document *renewed; /* `was`, with time zone tables for the lifetime of `now` */
    struct diagnostics findings;
};

/* Reads two policies, and compares their rules and their effect on the envelopes that `s` knows. It loads `s`. Errors:
 * those of policy_context.h. Call diff_done afterwards, also after an error. */
MUST_CHECK int diff_files(struct diff *d, struct policy_context *s, const char *old_path, const char *new_path,
                          struct err *err);
void diff_done(struct diff *d);

/* The argument is_weaker is also true for a difference that could not be proven harmless. */
typedef void (*diff_visit)(void *arg, bool is_weaker, struct bytes sentence);
/* Compares the rules of two versions of a policy. With is_brief, it skips the findings that add nothing to
 * diff_conditions.h, but they count for *ret_is_weaker. Errors: ERR_NOMEM, and those of time_zones_write. */
MUST_CHECK int diff_each(const struct document *was, const struct document *now, bool is_brief, diff_visit visit,
                         void *arg, bool *ret_is_weaker, struct err *err);

#endif
