/* diff_conditions: lists the conditions that differ between two versions of a policy, each with its place.
 *
 *     gate, vault: PCR 12 also admits 3f9c…
 *     gate, vault: PCR 7 is no longer checked
 *     vault: need is now 1 (was 2)
 *
 * The old version and these lines determine what the new version admits. Values are never shortened. Factors that are
 * only grouped in another way give no line. Whether the version as a whole is weaker is for diff.h to say. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_CONDITIONS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_CONDITIONS_H

#include "common/documents/document.h"

struct json_t;

enum condition_marks {
    CONDITION_OF_CALLERS = 1,     /* it is about callers that no inventory lists, such as a token's subjects */
    CONDITION_OF_NAMED = 2,       /* it adds or removes an entry, which concerns only the workloads that it names */
    CONDITION_ADMITS_NO_MORE = 4, /* whatever the other lines say */
    CONDITION_NARROWS = CONDITION_ADMITS_NO_MORE | 8, /* and it demands more, or accepts fewer values */
};

struct conditions {
    struct json_t *lines; /* {LINE: its condition_marks} */
    struct json_t *named; /* {WORKLOAD: true} for the entries that are added */
};

/* Initialises *ret, which the caller releases also after a failure. If `was` is NULL, the lines state the whole of
 * `now`, and short ones are joined. They leave out the name, the version, the dates other than an end date, and the
 * tables of time zones, which signers check against their own tzdata. Errors: ERR_NOMEM. */
MUST_CHECK int diff_conditions(const struct document *was, const struct document *now, struct conditions *ret,
                               struct err *err);
void diff_conditions_done(struct conditions *c);

#endif
