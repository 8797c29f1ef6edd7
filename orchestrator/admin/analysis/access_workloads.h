/* access_workloads: decides which workloads a policy admits.
 *
 * Only what the inventory says is compared: a workload's name, and whether it has a TPM. Every other factor, such as
 * its measurements or an approval, is assumed to be met. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_WORKLOADS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_WORKLOADS_H

#include "orchestrator/admin/analysis/access.h"
#include "orchestrator/cli/description.h"

#define ACCESS_NAMES_SHOWN 8u

enum access_admission {
    ACCESS_REFUSED,
    ACCESS_BY_FACTORS, /* it would be admitted under any name */
    ACCESS_BY_NAME,
};

/* `envelope` restricts the templates, unless it is NULL. `d` is NULL for a caller that is not enrolled. */
enum access_admission access_workloads_admission(const struct policy *p, const struct envelope *envelope,
                                                 const struct device *d);

typedef void (*access_workloads_visit)(void *arg, const char *name);
/* Visits the admitted workloads that are not revoked. Returns false if a part of the inventory is missing. */
bool access_workloads_each(const struct access_network *n, const struct policy *p, const struct envelope *envelope,
                           access_workloads_visit visit, void *arg);

struct access_names { /* the first few of any number of names; zeroed, it is empty */
    name_text at[ACCESS_NAMES_SHOWN];
    size_t count;
};

void access_names_add(void *names, const char *name); /* an access_workloads_visit */
/* Returns a text like "web-1", "web-1 and web-2", or "web-1, ..., web-8 and 992 more". */
struct description access_names_describe(const struct access_names *names);

#endif
