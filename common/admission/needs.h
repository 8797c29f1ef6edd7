/* needs: a workload's own requirements for a chain, in addition to the policy.
 *
 * Needs only narrow the choice among admissible chains. Nodes see none of them except the class. */
#ifndef ENFILADE_ADMISSION_NEEDS_H
#define ENFILADE_ADMISSION_NEEDS_H

#include "common/documents/document.h"

#define NEEDS_REGIONS_MAX 16

struct needs {       /* all zero: no needs */
    name_text class; /* one of the policy's sensitivity classes */
    name_text regions[NEEDS_REGIONS_MAX], avoid_regions[NEEDS_REGIONS_MAX];
    name_text near; /* a region whose nodes are preferred */
    size_t region_count, avoid_region_count;
    unsigned least[TRAIT_COUNT]; /* the minimum number of distinct values among the members that answer */
    uint64_t latency_ms;         /* the longest acceptable estimate for a walk */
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
/* Returns whether the needs allow this node's region. */
bool needs_allow(const struct needs *n, const struct roster_node *node);

/* Calls `warn` for each region that the needs name and in which the roster has no HSM node. The text is one line. */
typedef void (*needs_warn)(void *arg, const char *region, const char *text);
void needs_report_unknown_regions(const struct needs *n, const struct roster *roster, needs_warn warn, void *arg);

#endif
