/* tolerance: how many nodes may fail, whichever they are, before a secret stays shut. Pure. */
#ifndef ENFILADE_COMMON_ADMISSION_TOLERANCE_H
#define ENFILADE_COMMON_ADMISSION_TOLERANCE_H

#include "common/documents/document.h"

/* The tightest of the limits that it was shown; zero before the first. */
struct tolerance {
    int bears;     /* below 0: so many are missing already */
    char why[320]; /* empty: no limit */
};

bool tolerance_depends_on_mirrors(const struct document *policy); /* in any stage */
/* Confirmation: of a log's `mirrors`, `there` can be reached. */
void tolerance_add_mirrors(struct tolerance *l, size_t mirrors, size_t there);
/* At best, for secrets that are yet to be sealed under this policy. */
void tolerance_add_policy(struct tolerance *l, const struct document *policy, const struct document *roster);
/* For one that is sealed, with the nodes that are there. */
void tolerance_add_envelope(struct tolerance *l, const struct document *envelope,
                            bool (*is_there)(const void *arg, const char *node), const void *arg);

#endif
