/* aspects: the independent sides of a workload, each with the few cases that two trees tell apart.
 *
 * Of all addresses, say, only those matter at which a listed network begins or ends. Only search.c
 * uses this. */
#ifndef ENFILADE_FACTORS_ASPECTS_H
#define ENFILADE_FACTORS_ASPECTS_H

#include "common/factors/situation.h"

#define ASPECTS_MAX 256
#define CHOICES_MAX 2048 /* of all aspects */

enum aspect_kind { ASPECT_TIME, ASPECT_ADDRESS, ASPECT_DEVICE, ASPECT_CA, ASPECT_VOUCHERS, ASPECT_OTHER };

struct choice {
    uint64_t fails[2]; /* leaves of either tree that cannot be met then */
    uint64_t holds;    /* leaves of an excluded tree that are certainly met then */
    union {
        uint64_t at_ms;
        uint8_t address[16];
        const uint8_t *ca; /* NULL: one that is not listed */
        uint32_t signers;  /* bits: those of aspects.signers who have vouched */
        struct {
            name_text id;     /* "": not enrolled; a * stands for whatever no pattern spells */
            bool is_approved; /* by aspects_approvers */
        };
    };
};
struct aspect {
    enum aspect_kind kind;
    struct choice *choices; /* none serves the search better than another in every way */
    size_t count;
};

struct aspects {
    /* Set by the caller; the rest is zero. */
    const struct factor *tree[2]; /* the second may be NULL */
    bool is_excluded;             /* the second shall not be met */
    uint64_t from_ms, until_ms;

    const struct factor *leaf[2][FACTOR_LEAVES_MAX];
    size_t leaf_count[2];
    struct aspect at[ASPECTS_MAX];
    size_t count;
    struct choice choices[CHOICES_MAX];
    size_t choice_count;
    const struct note_key *signers[VOUCHERS_MAX]; /* of the first tree's `vouched`, each once */
    size_t signer_count;
    bool is_cut; /* there are more cases than these */
};

void aspects_find(struct aspects *a);
/* Enough people for the first tree's approvals, of whom the fewest count in the second. */
void aspects_approvers(const struct aspects *a, const char *id, struct situation *to);
void aspects_vouchers(const struct aspects *a, uint32_t signers, struct vouchers *ret);

#endif
