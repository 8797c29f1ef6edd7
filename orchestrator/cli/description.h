/* description: builds bounded English descriptions of factors and workloads. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_DESCRIPTION_H
#define ENFILADE_ORCHESTRATOR_CLI_DESCRIPTION_H

#include "common/factors/hypothetical.h"

struct description { /* zeroed, it is empty; text that does not fit ends in "..." */
    char text[1024];
};

/* These functions append. `between` is inserted first, unless the description is empty. */
void description_add(struct description *p, const char *between, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Describes what one factor requires. */
void description_add_factor(struct description *p, const char *between, const struct factor *leaf);
/* Describes a workload, but only the properties that one of the two trees checks. */
void description_add_situation(struct description *p, struct hypothetical *s, const struct factor *tree,
                               const struct factor *other);

static inline const char *description_plural(size_t count)
{
    return count == 1 ? "" : "s";
}

#endif
