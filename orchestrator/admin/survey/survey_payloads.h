/* survey_payloads: counts the copies of large values on the nodes that workloads can reach. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_SURVEY_PAYLOADS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_SURVEY_PAYLOADS_H

#include "orchestrator/admin/survey/survey.h"

/* Asks the nodes which large values they have. survey_nodes_done frees the answers. */
void survey_payloads_take(struct survey *s);
/* Sets the secret's counts of copies. It asks the nodes whose lists do not mention it. */
void survey_payloads_count(struct survey *s, struct survey_secret *secret);

struct survey_payloads_summary {
    size_t count, lost_count;
    size_t incomplete_count; /* they have copies, but fewer than they should */
    unsigned least_copy_count;
};
struct survey_payloads_summary survey_payloads_summarize(const struct survey *s);

#endif
