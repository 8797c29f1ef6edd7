/* needs: what a workload asks of the chain that it walks, beyond the policy.
 *
 * Needs only narrow the choice among admissible chains. No node knows them but the class. */
#ifndef ENFILADE_ADMISSION_NEEDS_H
#define ENFILADE_ADMISSION_NEEDS_H

#include "common/documents/document.h"

#define NEEDS_REGIONS_MAX 16

struct needs {       /* all zero: none */
    name_text class; /* of sensitivity, one of the policy's */
    name_text regions[NEEDS_REGIONS_MAX], avoid_regions[NEEDS_REGIONS_MAX];
    name_text near; /* a region whose nodes are preferred */
    size_t region_count, avoid_region_count;
    unsigned least[TRAIT_COUNT]; /* different ones among all members that answer */
    uint64_t latency_ms;         /* the most that a walk may be expected to take */
};

/* Sets one need; a second value for a key replaces the first.
 *
 *   class, near                               a name
 *   regions, avoid_regions                    names, separated by commas
 *   min_regions, min_operators, min_vendors   a number
 *   latency_ms                                a number
 *
 * ERR_USAGE: the text names the key and what it takes. */
MUST_CHECK int needs_set(struct needs *n, const char *key, const char *value, struct err *err);
MUST_CHECK int needs_parse(struct needs *n, const char *key_equals_value, struct err *err);
bool needs_are_none(const struct needs *n);
/* Do they let this node take part? */
bool needs_allow(const struct needs *n, const struct roster_node *node);

#endif
