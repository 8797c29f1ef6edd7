/* closed: says whether workloads can open a version now, from the same facts as `network status`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_CLOSED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_CLOSED_H

#include "common/admission/tolerance.h"
#include "orchestrator/admin/survey/survey_nodes.h"

struct closed {
    struct tolerance now;
    char why[SURVEY_TEXT_MAX]; /* empty if a workload can open it; otherwise it can follow the word "because" */
    bool is_lasting;           /* it would not open either if all nodes worked and nothing were halted */
};

/* The survey's nodes must have been taken. */
void closed_check(struct survey *s, struct document *envelope, struct closed *ret);
/* Takes a brief survey, of which only `remote` is set, and calls closed_check. It repeats that for a few seconds if the
 * version may be closed only by faults that have just ended. Errors: those of survey_nodes_take_brief. */
MUST_CHECK int closed_survey_and_check(struct survey *s, struct document *envelope, struct closed *ret,
                                       struct err *err);
void closed_release_survey(struct survey *s);

/* Returns true if no failure of nodes can close one of these versions and not the other. That is so for the usual new
 * value, but a token key also needs its HSMs to have it. */
bool closed_is_alike(const struct envelope *a, const struct envelope *b);
#define CLOSED_NO_PAYLOAD "no reachable node has a copy of its large value"
bool closed_lacks_payload(struct remote *r, const struct document *stored);
/* Examines a version that is to become current. *ret_is_outage says whether that would be worse than keeping `current`,
 * which may be NULL. The remote must be synchronised. Errors: those of survey_nodes_take_brief. */
MUST_CHECK int closed_check_next(struct remote *r, struct document *current, struct document *next, struct closed *ret,
                                 bool *ret_is_outage, struct err *err);

#endif
