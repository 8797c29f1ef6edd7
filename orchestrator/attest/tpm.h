/* tpm: a connection to a TPM 2.0 with one attestation key.
 *
 * Keys are primary keys of the endorsement hierarchy, which the TPM derives alike each time, so
 * nothing is stored. They are loaded when first needed and flushed by close. Calls may come from
 * several threads and are served one after another.
 *
 * Errors of all that take a TPM: ERR_IO (it or the way to it failed; one reopen was tried),
 * ERR_EVIDENCE (it answered, but not acceptably), ERR_UNAVAILABLE (its device or socket is not
 * there: it may come), ERR_CONFIG (it cannot come, or not to this user), ERR_NOMEM. */
#ifndef ENFILADE_ATTEST_TPM_H
#define ENFILADE_ATTEST_TPM_H

#include "common/evidence/evidence.h"

#define TPM_DEVICE_DEFAULT "device:/dev/tpmrm0"
#define TPM_AREA_MAX 1024u /* of a public area, a quote, a signature */
#define TPM_NV_MAX (16u * 1024u)

struct tpm;
/* device: a TCTI string or a path. key: "p256", "p384", "rsa2048", "rsa3072", the handle of a
 * persistent key ("0x81000003") or of an NV index with a template ("0x01c10003"); NULL: p256, or
 * rsa2048 in a TPM without that curve. */
MUST_CHECK int tpm_open(const char *device, const char *key, struct tpm **ret, struct err *err);
void tpm_close(struct tpm *t); /* NULL is fine */
/* By its own word, which guards against a mistake and proves nothing. */
MUST_CHECK int tpm_is_software(struct tpm *t, bool *ret, struct err *err);

/* Loads the attestation key; appends its TPMT_PUBLIC unless out is NULL. ERR_NOT_FOUND: nothing
 * is at that handle. */
MUST_CHECK int tpm_ak(struct tpm *t, struct buf *out, struct err *err);
/* Appends all of an NV index. ERR_NOT_FOUND: it is not defined, or was never written. */
MUST_CHECK int tpm_nv_read(struct tpm *t, uint32_t index, struct buf *out, struct err *err);

struct tpm_quote {
    struct registers registers;       /* that were quoted */
    struct buf attest, signature, ak; /* TPMS_ATTEST, TPMT_SIGNATURE, TPMT_PUBLIC */
    struct buf pcrs;                  /* their values, in the quote's order */
    struct buf time, time_signature;  /* where the boot's age is wanted and the TPM tells it */
};
/* With SHA-256(bind) as extraData. Banks that the TPM lacks are left out, unless none remains;
 * where no register is wanted, PCR 0 is quoted. tpm_quote_done is the caller's, also after an
 * error. */
MUST_CHECK int tpm_quote(struct tpm *t, const uint8_t bind[64], struct registers wanted, struct tpm_quote *ret,
                         struct err *err);
void tpm_quote_done(struct tpm_quote *q);

#endif
