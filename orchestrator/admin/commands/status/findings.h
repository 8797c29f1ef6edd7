/* findings: keeps a survey's findings in order, and its verdict. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_FINDINGS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_FINDINGS_H

#include "orchestrator/admin/survey/survey.h"

#define FINDING_MAX 2048u /* bytes of text */

/* Inserts a finding after those that are at least as bad. It raises the state even if there is no room for it. If `n`
 * is given and the text begins with its name, then nodes with equal findings share a line. */
__attribute__((format(printf, 4, 5))) void findings_add(struct survey *s, enum survey_state state,
                                                        const struct survey_node *n, const char *format, ...);
void findings_share_lines(struct survey *s); /* after the last one was added */

#endif
