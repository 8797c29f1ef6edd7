/* diff_conditions: lists the conditions that differ between two versions of a policy, each with its place.
 *
 *     gate, vault: PCR 12 also admits 3f9c…
 *     gate, vault: PCR 7 is no longer checked
 *     vault: need is now 1 (was 2)
 *
 * The old version and these lines determine what the new version admits. Values are never shortened. The lines do not
 * say whether a difference is harmless; diff.h does. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_CONDITIONS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_CONDITIONS_H

#include "common/documents/document.h"

struct conditions {
    struct buf lines;
    struct buf caller_lines; /* those of them about callers that no inventory lists, such as a token's subjects */
    bool has_new_pcr_values;
};

/* Initialises *ret, which the caller releases also after a failure. If `was` is NULL, the lines state the whole of
 * `now`, and short ones are joined. They leave out the name, the version, the dates other than an end date, and the
 * tables of time zones, which signers check against their own tzdata. Errors: ERR_NOMEM. */
MUST_CHECK int diff_conditions(const struct document *was, const struct document *now, struct conditions *ret,
                               struct err *err);
void diff_conditions_done(struct conditions *c);

#endif
