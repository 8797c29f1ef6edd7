/* access_workloads: decides which workloads a policy admits.
 *
 * Only what the inventory says is compared: a workload's name, and whether it has a TPM. Every other factor, such as
 * its measurements or an approval, is assumed to be met. Only access_workloads_match compares PCRs too. */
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

struct approvals_terms;
typedef bool (*access_workloads_lacks)(void *arg, const struct approvals_terms *t);
/* Is the caller admitted even without the approvals that `lacks` selects? */
bool access_workloads_can_be_approved(const struct policy *p, const struct envelope *envelope, const struct device *d,
                                      access_workloads_lacks lacks, void *arg);

enum access_match {
    MATCH_REFUSED,
    MATCH_UNKNOWN, /* it depends on further PCRs, on a signed build or on other evidence */
    MATCH_ADMITTED,
};

struct json_t;
/* `pcrs` has the values that are known of the workload, like {"pcrs.7": HEX}. It may be NULL. */
enum access_match access_workloads_match(const struct policy *p, const struct device *d, const struct json_t *pcrs);

/* Can the workload pass without evidence, or with a quote of only some of these PCRs? `pcrs` has a bit for each PCR of
 * the SHA-256 bank. A factor with `builds` or `pcr11_keys`, or for other evidence, never counts as less. */
bool access_workloads_passes_with_less(const struct policy *p, const struct device *d, uint32_t pcrs);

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
