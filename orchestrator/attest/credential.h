/* credential: a secret that only the TPM which holds two given keys can read. */
#ifndef ENFILADE_ATTEST_CREDENTIAL_H
#define ENFILADE_ATTEST_CREDENTIAL_H

#include "common/base/secret.h"

#define CREDENTIAL_SECRET_LEN 32
#define CREDENTIAL_MAX 1024u

/* TPM2_MakeCredential in software, with a new secret. ek, ak: TPMT_PUBLIC. ERR_FORMAT;
 * ERR_EVIDENCE: the EK is of no template of the TCG's, or the AK could sign a forged quote. */
MUST_CHECK int credential_make(struct bytes ek, struct bytes ak, struct secret **ret_secret, struct buf *out,
                               struct err *err);
/* Is it of the P-256 template L-2, which every release knows without being told? */
bool credential_is_usual_ek(struct bytes ek);

#endif
