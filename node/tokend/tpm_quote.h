/* tpm_quote: decides whether a request has the quote that the list demands for its policy.
 * Pure: no token, no files, no clock. */
#ifndef ENFILADE_NODE_TOKEND_TPM_QUOTE_H
#define ENFILADE_NODE_TOKEND_TPM_QUOTE_H

#include "common/walk/tpm_list.h"
#include "node/tokend/request.h"

/* The quote must cover the session id that tokend computes, and so the key to which it encrypts its answer. That is why
 * a quote that the node has seen before gains it nothing. The chain is hashed, but not parsed. *ret_workload is the
 * name of the TPM's workload in the list, and is empty if the policy is unchecked.
 *
 * Errors: ERR_POLICY (the list has no such policy), ERR_DEVICE (it does not admit the key), ERR_BIND, and those of
 * tpm2_wire.h. */
MUST_CHECK int tpm_quote_check(const struct tpm_list *list, const struct msg_token_release *m,
                               const struct request_self *self, struct bytes *ret_workload, struct err *err);

#endif
