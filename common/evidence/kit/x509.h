/* x509: verifies certificate chains up to a pinned root, and checks them against CRLs.
 *
 * A root is pinned by the SHA-256 of its DER. The root certificate itself comes with the evidence or collateral. URLs
 * in certificates are never fetched. The verification owns every result. */
#ifndef ENFILADE_EVIDENCE_X509_H
#define ENFILADE_EVIDENCE_X509_H

#include "common/evidence/kit/key.h"
#include <openssl/x509v3.h>

#define X509_GIVEN_MAX 12 /* certificates for one chain */

struct validity {
    uint64_t from_ms, until_ms;
};

struct x509_chain {
    X509 *at[X509_GIVEN_MAX]; /* the leaf first */
    size_t count;
    uint8_t id[HASH_LEN];   /* the hash of the input */
    uint8_t root[HASH_LEN]; /* the root's fingerprint */
    struct validity valid;  /* the period in which all certificates are valid */
};

struct x509_given {
    struct bytes texts[X509_GIVEN_MAX]; /* each empty, DER or PEM; the first certificate is the leaf */
    const char *const *pins;            /* hex fingerprints, ending with NULL; q->anchors adds more */
    bool is_exact;                      /* texts[0] must hold only the chain, so that no byte can change unnoticed */
};

/* Verifies signatures, constraints and the root. x509_in_date checks the dates. */
MUST_CHECK int x509_chain(struct verification *q, const struct x509_given *given, struct x509_chain *ret);
MUST_CHECK int x509_in_date(struct verification *q, const struct x509_chain *chain);
/* Parses certificates without verifying them. */
MUST_CHECK int x509_read(struct verification *q, struct bytes text, STACK_OF(X509) * *ret);
struct bytes x509_pem(struct verification *q, X509 *const *certificates, size_t count);

/* Checks that chain->at[issuer] signed this CRL (DER or PEM), and that the CRL does not list chain->at[issuer - 1]. */
MUST_CHECK int x509_crl(struct verification *q, struct bytes crl, const struct x509_chain *chain, size_t issuer,
                        struct validity *ret);
/* Adds the caveat stale-collateral if `v` does not cover the current time. Narrows the dates of `label`, unless it is
 * NULL, to `v`. */
void x509_collateral_dates(struct verification *q, struct validity v, struct collateral_label *label);
/* Makes the label expire no later than the chain. */
void x509_label_chain(const struct x509_chain *chain, struct collateral_label *label);

struct bytes x509_name(const X509 *x);                       /* the subject's CN */
struct bytes x509_extension(const X509 *x, const char *oid); /* empty if it is absent or duplicated */
bool x509_may_sign(X509 *x);                                 /* it is not a CA, and its key usage allows signing */
uint64_t x509_time_ms(const ASN1_TIME *t);                   /* 0 if absent, malformed or before 1970 */

/* These read one DER value with this universal tag, or a small INTEGER. They return ERR_FORMAT. */
MUST_CHECK int x509_take(struct cursor *c, int tag, struct bytes *ret_content);
MUST_CHECK int x509_take_number(struct cursor *c, uint64_t *ret);

/* The test attester's roots have this organisation name. Test programs accept all such roots. Other programs refuse
 * them even if they are given as anchors. */
#define X509_TEST_ORGANISATION "Enfilade test attester"
bool x509_takes_test_roots(void);

#endif
