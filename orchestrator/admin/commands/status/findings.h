/* findings: keeps a survey's findings in order, and its verdict. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_FINDINGS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_FINDINGS_H

#include "orchestrator/admin/commands/status/finding_names.h"
#include "orchestrator/admin/survey/survey.h"

#define FINDING_MAX 2048u /* bytes of text */

/* Only the name is required. The short report has one line for all findings that have a subject and the same name,
 * state and cause. */
struct finding {
    enum finding_name name;
    enum survey_state state;        /* if it is worse than the name's mildest state */
    const struct survey_node *node; /* if the text begins with its name, nodes with equal findings share a line */
    const char *subject;            /* what it concerns, such as a secret */
    const char *policy;             /* or the policy that is its subject */
    const char *cause;              /* any text that tells apart the causes with this name */
};

/* These insert a finding after those that are at least as bad. They raise the survey's state even if there is no room
 * for it. */
__attribute__((format(printf, 4, 5))) void findings_add(struct survey *s, enum finding_name name,
                                                        const struct survey_node *n, const char *format, ...);
__attribute__((format(printf, 3, 4))) void findings_add_with(struct survey *s, struct finding f, const char *format,
                                                             ...);
void findings_share_lines(struct survey *s); /* after the last one was added */

/* Writes the lines for a terminal. Unless `is_full`, one cause gets one line. */
void findings_write(const struct survey *s, bool is_full, struct buf *out);
const char *findings_state_name(enum survey_state state);
const char *findings_label(const struct survey_finding *f); /* "note", or the name of its state */

#endif
