/* tpm: a connection to a TPM 2.0 with one attestation key.
 *
 * The keys are primary keys of the endorsement hierarchy. The TPM derives the same key each time, so nothing is
 * stored. Keys are loaded on first use and flushed by tpm_close. Calls may come from several threads, and are
 * serialised.
 *
 * Every function that takes a TPM can return: ERR_IO if the TPM or the connection failed, after one reconnect;
 * ERR_EVIDENCE if its answer is unacceptable; ERR_UNAVAILABLE if its device or socket does not exist yet, or if it is
 * full, locked or not started; ERR_CONFIG if the device never will exist, or this user may not use it; ERR_NOMEM. */
#ifndef ENFILADE_ATTEST_TPM_H
#define ENFILADE_ATTEST_TPM_H

#include "common/evidence/evidence.h"

#define TPM_DEVICE_DEFAULT "device:/dev/tpmrm0"
#define TPM_AREA_MAX 1024u /* of a public area, a quote, a signature */
#define TPM_NV_MAX (16u * 1024u)

struct tpm;
/* `device` is a TCTI string or a path. `key` is "p256", "p384", "rsa2048", "rsa3072", the handle of a persistent key
 * ("0x81000003"), or an NV index that holds a template ("0x01c10003"). NULL means p256, or rsa2048 if the TPM lacks
 * that curve. */
MUST_CHECK int tpm_open(const char *device, const char *key, struct tpm **ret, struct err *err);
void tpm_close(struct tpm *t); /* NULL is fine */
/* Leaves the TPM to other programs until the next call, which loads the same keys without deriving them again. */
void tpm_suspend(struct tpm *t);
/* Asks the TPM for its vendor string. This guards against mistakes but proves nothing. */
MUST_CHECK int tpm_is_software(struct tpm *t, bool *ret, struct err *err);
/* Appends the maker, the model and the firmware's version, as the TPM reports them. */
MUST_CHECK int tpm_model(struct tpm *t, struct buf *out, struct err *err);
/* Returns ERR_EVIDENCE with the remedy if the SHA-256 bank is not active, or if the firmware measures the boot only
 * into other banks. A TPM in which no bank holds a measurement passes. */
MUST_CHECK int tpm_check_banks(struct tpm *t, struct err *err);

/* Loads the attestation key, and appends its TPMT_PUBLIC unless `out` is NULL. Returns ERR_NOT_FOUND if the TPM has
 * nothing at the key's handle. */
MUST_CHECK int tpm_ak(struct tpm *t, struct buf *out, struct err *err);
/* Appends all of an NV index. ERR_NOT_FOUND: it is not defined, or was never written. */
MUST_CHECK int tpm_nv_read(struct tpm *t, uint32_t index, struct buf *out, struct err *err);

struct tpm_quote {
    struct registers registers;       /* that were quoted */
    struct buf attest, signature, ak; /* TPMS_ATTEST, TPMT_SIGNATURE, TPMT_PUBLIC */
    struct buf pcrs;                  /* their values, in the quote's order */
    struct buf time, time_signature;  /* set if the time since boot is wanted and the TPM signs it */
};
/* Quotes the wanted PCRs, with SHA-256(bind) as extraData. Banks that the TPM lacks are skipped, but at least one
 * must remain. If no register is wanted, PCR 0 is quoted. The caller calls tpm_quote_done, also after an error. */
MUST_CHECK int tpm_quote(struct tpm *t, const uint8_t bind[64], struct registers wanted, struct tpm_quote *ret,
                         struct err *err);
void tpm_quote_done(struct tpm_quote *q);

#endif
