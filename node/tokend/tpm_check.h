/* tpm_check: refuses a request for a release that lacks its quote or its approvals, unless root has switched
 * these checks off. */
#ifndef ENFILADE_NODE_TOKEND_TPM_CHECK_H
#define ENFILADE_NODE_TOKEND_TPM_CHECK_H

#include "node/tokend/request.h"

/* It includes request_check, and has its result and its errors. Both checks refuse with ERR_EVIDENCE, which no other
 * request returns. Without a usable list, it refuses everything. */
MUST_CHECK int tpm_check_release(const struct msg_token_release *m, const struct request_self *self,
                                 struct release *ret, struct err *err);

#endif
