/* presented: the evidence of an Attest, verified as far as a stage asks for it.
 *
 * The work that a stranger can cause is bounded: formats that the stage does not name are not
 * looked at, of the others two pieces each, and accessories only after a TEE has proven itself. */
#ifndef ENFILADE_FACTORS_PRESENTED_H
#define ENFILADE_FACTORS_PRESENTED_H

#include "common/factors/factor.h"

#define PRESENTED_MAX 24 /* pieces */

struct presented {
    const struct factor *tree;
    const uint8_t *bind; /* [64] */
    uint64_t now_ms;
    struct collateral collateral;

    struct appraise_evidence at[PRESENTED_MAX];
    size_t count;
};

/* Without pieces. Their room, 35 KB, is not cleared. */
void presented_init(struct presented *p, const struct factor *tree, const uint8_t *bind, uint64_t now_ms,
                    struct collateral collateral);
void presented_verify(struct presented *p, const struct msg_evidence *all, size_t count);
void presented_done(struct presented *p);

#endif
