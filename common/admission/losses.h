/* losses: how many nodes may fail, whichever they are, before a secret stays shut. Pure. */
#ifndef ENFILADE_ADMISSION_LOSSES_H
#define ENFILADE_ADMISSION_LOSSES_H

#include "common/documents/document.h"

/* The tightest of the limits that it was shown; zero before the first. */
struct losses {
    int bears;     /* below 0: so many are missing already */
    char why[320]; /* empty: no limit */
};

bool losses_asks_mirrors(const struct document *policy); /* in any stage */
/* Confirmation: of a log's `mirrors`, `there` can be reached. */
void losses_mirrors(struct losses *l, size_t mirrors, size_t there);
/* At best, for secrets that are yet to be sealed under this policy. */
void losses_policy(struct losses *l, const struct document *policy, const struct document *roster);
/* For one that is sealed, with the nodes that are there. */
void losses_envelope(struct losses *l, const struct document *envelope,
                     bool (*is_there)(const void *arg, const char *node), const void *arg);

#endif
