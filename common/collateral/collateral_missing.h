/* collateral_missing: keeps samples of evidence whose collateral was missing or stale, so that it can be fetched.
 *
 * A sample is the piece of evidence with one more part, COLLATERAL_MISSING_PART, which holds the item's name. Samples
 * come from anybody who can reach a node, and need not be genuine. They are kept only in memory. */
#ifndef ENFILADE_COMMON_COLLATERAL_COLLATERAL_MISSING_H
#define ENFILADE_COMMON_COLLATERAL_COLLATERAL_MISSING_H

#include "common/collateral/collateral_set.h"

#define COLLATERAL_MISSING_MAX 256u                      /* samples on a node */
#define COLLATERAL_MISSING_PER_SOURCE_MAX 64u            /* of those, from the guests at one address */
#define COLLATERAL_MISSING_BYTES_MAX ((size_t)31 * 1024) /* of one sample */
#define COLLATERAL_MISSING_PAGE 32u                      /* so many samples always fit into one reply */
#define COLLATERAL_MISSING_NAME "missing-" /* followed by a number, it names a sample in a CollateralGet */
#define COLLATERAL_MISSING_PART "missing"
#define COLLATERAL_NOTES_MAX 24u

struct collateral_notes { /* the samples of one visit; zeroed: none */
    struct collateral_item *at[COLLATERAL_NOTES_MAX];
    size_t count;
};
/* For struct collateral's note_missing. Any one thread may call it. It drops what does not fit. */
void collateral_missing_note(void *notes, const char *name, const struct piece *evidence);

struct collateral_missing { /* zeroed: empty */
    struct collateral_sample {
        struct collateral_item *item; /* NULL if the place is free */
        uint8_t source[16];
        bool is_guest;
        uint64_t order;
    } at[COLLATERAL_MISSING_MAX];
    uint64_t added_count;
};
/* Moves the notes into the table. A sample replaces one for the same item, or else the oldest if the table is full. A
 * guest's sample never replaces that of a device. */
void collateral_missing_add(struct collateral_missing *m, struct collateral_notes *notes, const uint8_t source[16],
                            bool is_guest);
/* Frees the samples whose item the set has and that is valid at now_ms. */
void collateral_missing_prune(struct collateral_missing *m, const struct collateral_set *s, uint64_t now_ms);

/* Returns the sample with this name, or NULL. */
const struct collateral_item *collateral_missing_find(const struct collateral_missing *m, struct bytes name);
void collateral_missing_done(struct collateral_missing *m);

#endif
