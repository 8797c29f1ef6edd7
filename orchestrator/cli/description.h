/* description: factors and workloads in words, for sentences of bounded length. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_DESCRIPTION_H
#define ENFILADE_ORCHESTRATOR_CLI_DESCRIPTION_H

#include "common/factors/hypothetical.h"

struct description { /* zeroed: empty. What does not fit ends in "..." */
    char text[1024];
};

/* All append; `between` comes first unless the phrase is empty. */
void description_add(struct description *p, const char *between, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void description_add_factor(struct description *p, const char *between,
                            const struct factor *leaf); /* what it asks for */
/* Only what one of the two trees looks at. */
void description_add_situation(struct description *p, struct hypothetical *s, const struct factor *tree,
                               const struct factor *other);

static inline const char *description_plural(size_t count)
{
    return count == 1 ? "" : "s";
}

#endif
