/* access_workloads: has the questions about enrolled workloads that several commands put to common/admission. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_WORKLOADS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_WORKLOADS_H

#include "common/admission/readers.h"
#include "orchestrator/admin/analysis/access.h"
#include "orchestrator/cli/description.h"

#define ACCESS_NAMES_SHOWN 8u

/* Returns the question of who can open this envelope now, or with NULL any secret of the policy. */
struct admission_question access_workloads_question(const struct access_network *n, const struct policy *p,
                                                    const struct envelope *envelope);

/* The next four functions concern the policy's text alone, and take its conditions, such as approvals, as met. */

/* `pcrs` has the values that are known of the workload, like {"pcrs.7": HEX}. It may be NULL. */
enum admitted access_workloads_match(const struct policy *p, const struct device *d, const struct json_t *pcrs);
/* Is the workload admitted, but only because a `device_name` factor matches it? */
bool access_workloads_needs_name(const struct policy *p, const struct device *d);
/* Does a `device_name` factor have exactly this name, while no pattern with a star matches it? */
bool access_workloads_is_listed(const struct policy *p, const char *name);
/* Can the workload pass without evidence, or with a quote of only some of these PCRs? `pcrs` has a bit for each PCR of
 * the SHA-256 bank. A factor with `builds` or `pcr11_keys`, or for other evidence, never counts as less. */
bool access_workloads_passes_with_less(const struct policy *p, const struct device *d, uint32_t pcrs);

typedef void (*access_workloads_visit)(void *arg, const char *name);
/* Visits the names of the enrolled readers. Returns false if a part of the inventory is missing. */
bool access_workloads_each(const struct access_network *n, const struct policy *p, const struct envelope *envelope,
                           access_workloads_visit visit, void *arg);

struct access_names { /* the first few of any number of names; zeroed, it is empty */
    name_text at[ACCESS_NAMES_SHOWN];
    size_t count;
};

void access_names_add(void *names, const char *name); /* an access_workloads_visit */
void access_names_add_reader(void *names, const struct requester *who,
                             enum admitted how); /* for readers_each_workload */
/* Returns a text like "web-1", "web-1 and web-2", or "web-1, ..., web-8 and 992 more". */
struct description access_names_describe(const struct access_names *names);

#endif
