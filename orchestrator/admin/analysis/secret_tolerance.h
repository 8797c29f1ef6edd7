/* secret_tolerance: says which failures a sealed secret survives, counting its members, their mirrors and the copies of
 * a large value. It does no I/O. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_SECRET_TOLERANCE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_SECRET_TOLERANCE_H

#include "common/admission/impact.h"
#include "common/admission/tolerance.h"
#include "orchestrator/cli/json.h"

#define CRITICAL_NAMES_MAX 32u

struct secret_tolerance_question {
    const struct document *policy, *roster, *envelope;
    bool (*can_serve)(const void *arg, const char *node); /* NULL if all nodes of the roster can serve */
    const void *arg;
    const struct impact_node *surveyed; /* for each node of the roster; NULL: all links are assumed to work */
    size_t copy_count;                  /* of a large value, if that is known; otherwise 0 */
};

struct critical_names { /* the first regions or operators without which the secret does not open */
    name_text at[CRITICAL_NAMES_MAX];
    size_t count;
};

struct secret_tolerance {
    struct tolerance nodes;
    struct critical_names regions, operators;
    bool loses_shares; /* false if each of those losses leaves enough shares and copies, but too few mirrors */
};

void secret_tolerance_count(const struct secret_tolerance_question *q, struct secret_tolerance *ret);
/* Writes "It tolerates 1 node failure.\n", and unless that number is 0, a line on regions and operators. The secret
 * must open now. */
void secret_tolerance_write(const struct secret_tolerance *t, struct buf *out);
void secret_tolerance_write_losses(const struct secret_tolerance *t, struct buf *out); /* only that second line */
/* Adds the keys tolerated_failures, critical_regions and critical_operators to the open object. */
void secret_tolerance_write_json(const struct secret_tolerance *t, struct json *j);

#endif
