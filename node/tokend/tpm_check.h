/* tpm_check: refuses a request for a release that fails the TPM check, unless root has switched that off. */
#ifndef ENFILADE_NODE_TOKEND_TPM_CHECK_H
#define ENFILADE_NODE_TOKEND_TPM_CHECK_H

#include "node/tokend/request.h"

/* Refuses with ERR_EVIDENCE, which no other request returns. Without a usable list, it refuses everything. */
MUST_CHECK int tpm_check_release(const struct msg_token_release *m, const struct request_self *self, struct err *err);

#endif
