/* evidence_set: verifies the evidence in an Attest message, as far as the stage asks for it.
 *
 * The work that an untrusted workload can cause is limited. Formats that the stage does not name are ignored, at most
 * two pieces of each other format are verified, and accessories are verified only after a TEE's evidence has passed. */
#ifndef ENFILADE_COMMON_FACTORS_EVIDENCE_SET_H
#define ENFILADE_COMMON_FACTORS_EVIDENCE_SET_H

#include "common/factors/factor.h"

#define EVIDENCE_SET_MAX 24 /* pieces */

struct evidence_set {
    /* The caller sets these members and zeroes the rest. */
    const struct factor *tree;
    const uint8_t *bind; /* [64] the report data that binds evidence to this session */
    uint64_t now_ms;
    struct collateral collateral;
    void (*on_verified)(void *arg, const struct appraise_evidence *e, const struct piece *piece); /* may be NULL */
    void *arg;

    struct appraise_evidence at[EVIDENCE_SET_MAX];
    size_t count;
};

/* Fills in p->at. A piece that fails verification is listed too, with its error code. */
void evidence_set_verify(struct evidence_set *p, const struct msg_evidence *all, size_t count);
void evidence_set_done(struct evidence_set *p);

#endif
