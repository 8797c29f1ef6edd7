/* access_ways: lists the ways in which people could read or destroy a secret, and the test for each. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_WAYS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_WAYS_H

#include "orchestrator/admin/analysis/access.h"

enum access_effect {
    ACCESS_READS,
    ACCESS_READS_LATER, /* only what is sealed after they have acted */
    ACCESS_DESTROYS,    /* permanently */
    ACCESS_HALTS,       /* until the root role ends the halt; not a finding, as any status key can do it */
    ACCESS_EFFECTS
};

struct access_question {
    const struct access *access;
    const struct envelope *envelope; /* NULL for any secret of the policy, whoever holds its shares */
    const struct access_group *group;
    bool is_sole_owner; /* the group has put every value itself, so only the ways that give it more count */
};

struct access_way {
    const char *code; /* for programs; it never changes */
    enum access_effect effect;
    const char *holder; /* who can do it, if no document names that person; otherwise NULL */
    const char *how;    /* "by ..." */
    const char *fix;    /* a sentence without its full stop; NULL for ACCESS_HALTS */
    bool (*is_open)(const struct access_question *q);
};

/* Returns the first way that is open to the group, or NULL. For an empty group, that is a way with a `holder`. */
const struct access_way *access_ways_find(const struct access_question *q, enum access_effect effect);
/* Returns whether the policy or the owner has chosen who has this power, so that there is nothing to repair. */
bool access_ways_is_intended(const struct access_way *way);
const char *access_ways_fix(const struct access_way *way, bool is_old_policy);
const char *access_ways_deed(const struct access_way *way);     /* such as "read a secret" */
const char *access_ways_effect_name(enum access_effect effect); /* "read", "read_later", "destroy" or "halt" */
/* Returns whether the group includes a present or former operator of one of the envelope's members. */
bool access_ways_has_member(const struct access *a, const struct envelope *e, const struct access_group *g);

#endif
