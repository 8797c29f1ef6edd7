/* verification: one verification: what is given, what was found, and the memory of everything between.
 *
 * A verifier returns at its first refusal and frees nothing. Where memory ends, the functions here
 * give NULL or do nothing, and verification_end refuses whatever the verifier said. */
#ifndef ENFILADE_COMMON_EVIDENCE_VERIFICATION_H
#define ENFILADE_COMMON_EVIDENCE_VERIFICATION_H

#include "common/evidence/claims.h"
#include "common/evidence/collateral.h"

#define TRUSTED_MAX 64

struct anchors {                    /* trusted beside the vendors' roots: what a policy or the caller names */
    struct bytes keys[TRUSTED_MAX]; /* SubjectPublicKeyInfo, DER */
    size_t key_count;
    struct bytes roots[TRUSTED_MAX]; /* SHA-256 of a certificate */
    size_t root_count;
    struct bytes certificates; /* PEM of such roots, for evidence that does not bring them */
};

struct verification {
    const struct piece *piece;
    uint64_t now_ms;
    uint64_t skew_ms; /* what begins so much later is valid already: a signer's clock may be ahead */
    struct collateral collateral;
    const struct anchors *anchors;  /* NULL: none */
    const struct reference *wanted; /* NULL, or values to try where evidence has only their digest */
    struct err *err;

    struct claims claims;
    struct arena memory;
    struct owned *owned;
    bool is_out_of_memory;
};

void verification_begin(struct verification *q);
void verification_release(struct verification *q); /* all but the claims */
/* Releases, and returns rc, or ERR_NOMEM. */
MUST_CHECK int verification_end(struct verification *q, int rc);

void *verification_alloc(struct verification *q, size_t len);                         /* zeroed */
void *verification_own(struct verification *q, void *thing, void (*release)(void *)); /* thing may be NULL */
struct bytes verification_take_buf(struct verification *q, struct buf *b);            /* takes over what b holds */
/* Empty when there is none. The claim `collateral` tells the operator what was looked for. */
struct piece verification_collateral(struct verification *q, const char *name);

void verification_caveat(struct verification *q, bool applies, const struct caveat *caveat);
void verification_set_report_data(struct verification *q, struct bytes report_data);
/* Notes rc as the outcome of a check whose words are in q->err, and returns it. */
MUST_CHECK int verification_record(struct verification *q, enum check check, int rc);
void verification_pass(struct verification *q, enum check check);
void verification_fail(struct verification *q, enum check check, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ERR_EVIDENCE, with these words. */
#define REFUSE(q, check, ...) (verification_fail(q, CHECK_##check, __VA_ARGS__), ERR_EVIDENCE)
/* 0 when it holds. */
#define REQUIRE(q, check, holds, ...)                                                                                  \
    ((holds) ? (verification_pass(q, CHECK_##check), 0) : REFUSE(q, check, __VA_ARGS__))

#endif
