/* tpm_key: templates and public areas of TPM keys. These functions do not need a TPM.
 *
 * Source: TCG EK Credential Profile, annex B (templates L-1, L-2, H-1, H-2, H-3, H-6). */
#ifndef ENFILADE_ATTEST_TPM_KEY_H
#define ENFILADE_ATTEST_TPM_KEY_H

#include "common/base/bytes.h"
#include <openssl/evp.h>
#include <tss2/tss2_tpm2_types.h>

#define TPM_KEY_TYPES "p256, p384, rsa2048, rsa3072"

struct tpm_key_type {
    const char *name;
    TPM2_ECC_CURVE curve; /* 0: RSA */
    uint16_t bits;
    TPM2_ALG_ID hash;
};
const struct tpm_key_type *tpm_key_type(const char *name); /* NULL when unknown */

struct tpm_ek_kind {
    const char *type;
    uint32_t certificate, nonce, template; /* NV indexes; only the low range has a nonce */
};
extern const struct tpm_ek_kind tpm_ek_kinds[]; /* in order of preference; the last has no type */

/* The AK is a restricted signing key: it signs only data that the TPM itself produced. */
TPMT_PUBLIC tpm_key_ak_template(const struct tpm_key_type *type);
TPMT_PUBLIC tpm_key_ek_template(const struct tpm_ek_kind *kind);
bool tpm_key_equal(const TPMT_PUBLIC *a, const TPMT_PUBLIC *b);
bool tpm_key_is_from(const TPMT_PUBLIC *key, TPMT_PUBLIC template); /* compares all but `unique` */
const struct tpm_ek_kind *tpm_key_ek_kind(const TPMT_PUBLIC *key);  /* NULL if it is not an EK */
bool tpm_key_is_our_ak(const TPMT_PUBLIC *key);

MUST_CHECK int tpm_key_read(struct bytes area, TPMT_PUBLIC *ret, struct err *err); /* ERR_FORMAT */
MUST_CHECK int tpm_key_write(const TPMT_PUBLIC *key, struct buf *out, struct err *err);
EVP_PKEY *tpm_key_import(const TPMT_PUBLIC *key);                           /* the caller frees it; NULL if invalid */
bool tpm_key_is_certified(const TPMT_PUBLIC *key, const X509 *certificate); /* the same key */
const EVP_MD *tpm_key_digest(TPM2_ALG_ID hash);                             /* NULL unless SHA-256, -384 or -512 */

#endif
