/* policy_prefixes: finds the prefixes that a policy protects besides the one to which it belongs.
 *
 * A policy protects its own prefix (prefix_policies.h), and each prefix with a version under it that is open or that an
 * owner could restore. Only the stored versions show the latter. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_PREFIXES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_PREFIXES_H

#include "orchestrator/admin/analysis/prefix_policies.h"

struct remote;

struct prefix_version { /* a version under another policy than its prefix's own; borrowed for one call */
    size_t set;         /* the index of the set in which that is so */
    const char *prefix; /* the longest one that the root of any set has for its name */
    const struct document *policy, *envelope;
};

struct policy_prefixes_search {
    const struct prefix_policies *sets; /* the network now, or before and after a change */
    size_t set_count;
    bool is_for_former_owners; /* it finds their versions in place of the present owners' */
    /* Do the versions of this prefix under this policy matter? Unless some do, the nodes are not asked. */
    bool (*is_wanted)(void *arg, const struct document *policy, const struct root_owner *o);
    void (*visit)(void *arg, const struct prefix_version *v);
    void *arg;
};

/* `r` may be NULL. After an error, it still visits what it can get of other owners. Errors: ERR_USAGE without a
 * connection, and those of remote_stored_each. */
MUST_CHECK int policy_prefixes_find(struct remote *r, const struct policy_prefixes_search *search, struct err *err);
/* Visits only one version of each layout, even if that is withdrawn. It downloads far less. */
MUST_CHECK int policy_prefixes_sample(struct remote *r, const struct policy_prefixes_search *search, struct err *err);

#endif
