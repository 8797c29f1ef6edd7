/* pcr_signature: verifies the signatures over PCR 11 that `systemd-measure sign` writes.
 *
 *   {"sha256": [{"pcrs": [11], "pkfp": HEX, "pol": HEX, "sig": BASE64}, …], "sha384": …}
 *
 * There is one entry for each phase of the boot. `pol` is the digest of TPM2_PolicyPCR for the PCR's value, and `sig`
 * is an RSA PKCS#1 v1.5 signature with SHA-256 over it. Only the SHA-256 bank is read. Source: systemd-measure(1), and
 * TPM 2.0 Library part 3, section 23.7. */
#ifndef ENFILADE_EVIDENCE_PCR_SIGNATURE_H
#define ENFILADE_EVIDENCE_PCR_SIGNATURE_H

#include "common/crypto/hash.h"

#define PCR_SIGNATURE_INDEX 11
#define PCR_SIGNATURE_FILE_MAX ((size_t)64 * 1024) /* bytes; must match proto/shape.c */
#define PCR_SIGNATURE_ENTRIES_MAX 64u              /* of the SHA-256 bank */
#define PCR_SIGNATURE_TRIES_MAX 4u                 /* signatures that are tried for one value */

bool pcr_signature_is_key(struct bytes spki); /* DER of an RSA key with 2048 to 4096 bits */
void pcr_signature_digest(const uint8_t pcr[HASH_LEN], uint8_t ret[HASH_LEN]); /* the `pol` of a value of PCR 11 */

/* Checks that the file has a signature over this digest by one of the keys. Returns ERR_FORMAT, ERR_TOO_LONG,
 * ERR_NOT_FOUND (no entry has the digest) or ERR_SIGNATURE. */
MUST_CHECK int pcr_signature_verify(struct bytes file, const uint8_t digest[HASH_LEN], const struct bytes *keys,
                                    size_t key_count, struct err *err);
/* Lists the digests of all entries, without verifying them. Returns ERR_FORMAT or ERR_TOO_LONG. */
MUST_CHECK int pcr_signature_list(struct bytes file, uint8_t ret[PCR_SIGNATURE_ENTRIES_MAX][HASH_LEN],
                                  size_t *ret_count, struct err *err);

#endif
