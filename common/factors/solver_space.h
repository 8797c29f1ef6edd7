/* solver_space: the independent sides of a workload, each with the few cases that two trees tell apart.
 *
 * Of all addresses, say, only those matter at which a listed network begins or ends. Only solver.c
 * uses this. */
#ifndef ENFILADE_COMMON_FACTORS_SOLVER_SPACE_H
#define ENFILADE_COMMON_FACTORS_SOLVER_SPACE_H

#include "common/factors/hypothetical.h"

#define DIMENSIONS_MAX 256
#define CHOICES_MAX 2048 /* of all aspects */

enum dimension_kind {
    DIMENSION_TIME,
    DIMENSION_ADDRESS,
    DIMENSION_DEVICE,
    DIMENSION_CA,
    DIMENSION_VOUCHERS,
    DIMENSION_OTHER
};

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
            bool is_approved; /* by solver_space_approvers */
        };
    };
};
struct dimension {
    enum dimension_kind kind;
    struct choice *choices; /* none serves the search better than another in every way */
    size_t count;
};

struct solver_space {
    /* Set by the caller; the rest is zero. */
    const struct factor *tree[2]; /* the second may be NULL */
    bool is_excluded;             /* the second shall not be met */
    uint64_t from_ms, until_ms;

    const struct factor *leaf[2][FACTOR_LEAVES_MAX];
    size_t leaf_count[2];
    struct dimension at[DIMENSIONS_MAX];
    size_t count;
    struct choice choices[CHOICES_MAX];
    size_t choice_count;
    const struct note_key *signers[VOUCHERS_MAX]; /* of the first tree's `vouched`, each once */
    size_t signer_count;
    bool is_cut; /* there are more cases than these */
};

void solver_space_build(struct solver_space *a);
/* Enough people for the first tree's approvals, of whom the fewest count in the second. */
void solver_space_approvers(const struct solver_space *a, const char *id, struct hypothetical *to);
void solver_space_vouchers(const struct solver_space *a, uint32_t signers, struct vouchers *ret);

#endif
