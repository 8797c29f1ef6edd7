/* diff: the findings of `policy diff`, for other commands. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_H

#include "common/documents/document.h"

/* is_weaker is also true for a difference that could not be proven harmless. */
typedef void (*diff_visit)(void *arg, bool is_weaker, struct bytes sentence);
/* Compares the rules of two versions of a policy. Errors: ERR_NOMEM, and those of time_zones_write. */
MUST_CHECK int diff_each(const struct document *was, const struct document *now, diff_visit visit, void *arg,
                         struct err *err);

#endif
