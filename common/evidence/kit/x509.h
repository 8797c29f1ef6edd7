/* x509: chains of certificates up to a pinned root, and the lists that revoke them.
 *
 * A root is pinned by the SHA-256 of its DER; the certificate itself comes with evidence or
 * collateral. No address in a certificate is followed. The inquiry owns every result. */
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
    uint8_t id[HASH_LEN];   /* of the bytes that it was made of */
    uint8_t root[HASH_LEN]; /* its fingerprint */
    struct validity valid;  /* of all together */
};

struct x509_given {
    struct bytes texts[X509_GIVEN_MAX]; /* each empty, DER or PEM; the first certificate is the leaf */
    const char *const *pins;            /* hex; ends with NULL. The anchors' roots count too */
    bool is_exact;                      /* nothing but the chain stands there, so that no byte can change unnoticed */
};

/* Signatures, constraints and the root; not the dates. */
MUST_CHECK int x509_chain(struct verification *q, const struct x509_given *given, struct x509_chain *ret);
MUST_CHECK int x509_in_date(struct verification *q, const struct x509_chain *chain);
/* Nothing is verified. */
MUST_CHECK int x509_read(struct verification *q, struct bytes text, STACK_OF(X509) * *ret);
struct bytes x509_pem(struct verification *q, X509 *const *certificates, size_t count);

/* chain->at[issuer] has signed this CRL (DER or PEM), which does not list the certificate below. */
MUST_CHECK int x509_crl(struct verification *q, struct bytes crl, const struct x509_chain *chain, size_t issuer,
                        struct validity *ret);
/* For collateral: the caveat, when it is not valid now. label, unless NULL, learns the dates. */
void x509_collateral_dates(struct verification *q, struct validity v, struct collateral_label *label);
/* The label of an item ends when one of its chains does. */
void x509_label_chain(const struct x509_chain *chain, struct collateral_label *label);

struct bytes x509_name(const X509 *x);                       /* the subject's CN */
struct bytes x509_extension(const X509 *x, const char *oid); /* empty: absent, or there twice */
bool x509_may_sign(X509 *x);                                 /* no CA, and not barred from signing */
uint64_t x509_time_ms(const ASN1_TIME *t);                   /* 0: absent, malformed, before 1970 */

/* One DER value with this universal tag; a small INTEGER. ERR_FORMAT. */
MUST_CHECK int x509_take(struct cursor *c, int tag, struct bytes *ret_content);
MUST_CHECK int x509_take_number(struct cursor *c, uint64_t *ret);

/* The test attester's roots bear this organisation. A program takes them all, or refuses them even
 * when they are given as anchors. */
#define X509_TEST_ORGANISATION "Enfilade test attester"
bool x509_takes_test_roots(void);

#endif
