/* tpm_check: decides what follows if a request for a release fails the TPM check.
 *
 *   attempt (proto/tpm_check.h)   while tokend counts       while it enforces
 *   NONE, without a quote         served                    counted and refused
 *   FIRST                         refused                   refused
 *   LAST                          counted and served        counted and refused
 *   UNLISTED                      served                    refused
 *
 * A tokend that counts serves every request while it has no list. The attempt is the node's word, so it never makes an
 * enforcing tokend serve. */
#ifndef ENFILADE_NODE_TOKEND_TPM_CHECK_H
#define ENFILADE_NODE_TOKEND_TPM_CHECK_H

#include "node/tokend/request.h"

/* Refuses with ERR_EVIDENCE, which no other request returns. With NONE it is ERR_UNAVAILABLE, which the node passes on,
 * so that the workload tries another member. */
MUST_CHECK int tpm_check_release(const struct msg_token_release *m, const struct request_self *self, struct err *err);

#endif
