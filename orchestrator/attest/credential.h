/* credential: encrypts a secret so that only the TPM that holds two given keys can read it. */
#ifndef ENFILADE_ATTEST_CREDENTIAL_H
#define ENFILADE_ATTEST_CREDENTIAL_H

#include "common/base/secret.h"

#define CREDENTIAL_SECRET_LEN 32

/* Performs TPM2_MakeCredential in software, with a new random secret. ek and ak are TPMT_PUBLIC structures. Errors:
 * ERR_FORMAT, and ERR_EVIDENCE if the EK matches no TCG template or the AK could sign a forged quote. */
MUST_CHECK int credential_make(struct bytes ek, struct bytes ak, struct secret **ret_secret, struct buf *out,
                               struct err *err);

#endif
