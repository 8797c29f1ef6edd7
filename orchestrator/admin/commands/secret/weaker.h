/* weaker: finds the versions of a secret that still open, and can be weaker than the current one. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_WEAKER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_WEAKER_H

#include "orchestrator/admin/remote/remote_secret.h"
#include "orchestrator/admin/survey/survey.h"

struct weaker_version {
    struct document *envelope;     /* borrowed from the secret */
    const struct document *policy; /* in force */
    unsigned differences;          /* of versions_rules_compare, without those that cannot make it weaker */
    bool has_weaker_checks;        /* tokend demands less for it than for the current version */
};

struct weaker_versions { /* the highest version is first */
    struct weaker_version *at;
    size_t count;
};

/* The secret must have a current version whose policy is in force, and the survey's nodes must have been taken. A
 * version counts even while too few of its nodes are up. */
struct weaker_versions weaker_find(const struct survey *s, const struct remote_secret *secret);
void weaker_done(struct weaker_versions *all);
/* Returns whether one description fits both. */
bool weaker_is_alike(const struct weaker_version *a, const struct weaker_version *b);

/* It is true unless the comparison proves that `policy` admits nothing more than `other`. */
bool weaker_policy_can_be(const struct shelf *shelf, const char *policy, const char *other);

#endif
