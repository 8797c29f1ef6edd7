/* solver_space: reduces all possible workloads to the few cases that two factor trees can distinguish.
 *
 * A workload has independent dimensions, such as its time, address and device. Each dimension gets a short list of
 * choices. For example, the only addresses that matter are those where a listed network begins or ends. Only solver.c
 * uses this module. */
#ifndef ENFILADE_COMMON_FACTORS_SOLVER_SPACE_H
#define ENFILADE_COMMON_FACTORS_SOLVER_SPACE_H

#include "common/factors/hypothetical.h"

#define DIMENSIONS_MAX 256
#define CHOICES_MAX 2048 /* of all dimensions together */

enum dimension_kind {
    DIMENSION_TIME,
    DIMENSION_ADDRESS,
    DIMENSION_DEVICE,
    DIMENSION_CA,
    DIMENSION_SPIFFE,
    DIMENSION_VOUCHERS,
    DIMENSION_OTHER
};

/* One value of a dimension, and its effect on the leaves. */
struct choice {
    uint64_t fails[2]; /* for each tree, the leaves that cannot be met with this choice */
    uint64_t holds;    /* the leaves of an excluded tree that are certainly met with it */
    union {
        uint64_t at_ms;
        uint8_t address[16];
        const uint8_t *ca;     /* NULL stands for a CA that is not listed */
        const char *spiffe_id; /* NULL, or an id; a * stands for text that no pattern contains */
        uint32_t signers;      /* a bit for each of solver_space.signers who has vouched */
        struct {
            name_text id;     /* "" if not enrolled; a * stands for text that no pattern contains */
            bool is_approved; /* see solver_space_approvers */
        };
    };
};

struct dimension {
    enum dimension_kind kind;
    struct choice *choices; /* no choice is at least as good as another in every respect */
    size_t count;
};

struct solver_space {
    /* The caller sets these fields and zeroes the rest. */
    const struct factor *tree[2]; /* the second may be NULL */
    bool is_excluded;             /* the second tree must not be met */
    uint64_t from_ms, until_ms;

    const struct factor *leaf[2][FACTOR_LEAVES_MAX];
    size_t leaf_count[2];
    struct dimension at[DIMENSIONS_MAX];
    size_t count;
    struct choice choices[CHOICES_MAX];
    size_t choice_count;
    const struct note_key *signers[VOUCHERS_MAX]; /* the distinct signers of the first tree's `vouched` */
    size_t signer_count;
    bool is_truncated; /* a limit was reached, so cases are missing */
};

void solver_space_build(struct solver_space *a);
/* Chooses enough approvers for the first tree, such that as few as possible also count in the second. */
void solver_space_approvers(const struct solver_space *a, const char *id, struct hypothetical *to);
/* Converts the bits of choice.signers into vouchers. */
void solver_space_vouchers(const struct solver_space *a, uint32_t signers, struct vouchers *ret);

#endif
