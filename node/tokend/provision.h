/* provision: the PIN, two tokens and all keys of a new node, made again from the start after an interruption.
 *
 * pin_file appears last, when the keys are whole and on the disk: before that nobody can have used them. Until then the
 * PIN stands beside it, in a file named ".making", together with the security officer's: that one proves that a token
 * with our label is of the interrupted try, and only such a token is made anew.
 *
 * The security officer's PIN is forgotten once the keys are whole: nobody can reset the user
 * PIN. */
#ifndef ENFILADE_NODE_TOKEND_PROVISION_H
#define ENFILADE_NODE_TOKEND_PROVISION_H

#include "node/tokend/keys.h"
#include "node/tokend/vault.h"

/* Needs a free slot to initialise a token in, as SoftHSM has; writes softhsm_conf when it is named and missing.
 * ERR_USAGE: there is a token with one of the labels; ERR_BUSY: another init is at work; ERR_CONFIG, ERR_IO, ERR_TOKEN,
 * ERR_KEYS, ERR_NOMEM. */
MUST_CHECK int provision_tokens(const struct tokend_config *c, struct err *err);
/* Once pin_file is there. From here on nobody knows the security officer's PIN: a lost PIN means a new node. ERR_IO. */
MUST_CHECK int provision_finish(const struct tokend_config *c, struct err *err);

/* rc: of what was done to the keys. Then reads them back, runs the canary, and finalises the module in any case: for
 * libp11, or an exchange. ERR_KEYS, ERR_TOKEN. */
MUST_CHECK int provision_verify_keys(struct vault *v, int rc, struct keys *ret, struct err *err);
MUST_CHECK int provision_check_absent(const char *path, struct err *err); /* ERR_USAGE: something is there */

#endif
