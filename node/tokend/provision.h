/* provision: creates the PIN, the tokens and all keys of a new node, and starts over after an interruption.
 *
 * pin_file is written last, when the keys are complete and on disk, so nothing can have used the keys before that.
 * Until then the PIN is stored in a file with the suffix ".making", together with the security officer's PIN. The
 * officer's PIN proves that a token with our label belongs to the interrupted attempt, and only such a token is
 * initialised again.
 *
 * The officer's PIN is deleted once the keys are complete. After that the user PIN cannot be reset, so a node that
 * loses it must be replaced. */
#ifndef ENFILADE_NODE_TOKEND_PROVISION_H
#define ENFILADE_NODE_TOKEND_PROVISION_H

#include "node/tokend/keys.h"
#include "node/tokend/vault.h"

/* Needs a module with a free slot to initialise a token in, such as SoftHSM. Writes softhsm_conf if it is configured
 * and does not exist. Errors: ERR_USAGE (a token with one of the labels exists), ERR_BUSY (another init is running),
 * ERR_CONFIG, ERR_IO, ERR_TOKEN, ERR_KEYS, ERR_NOMEM. */
MUST_CHECK int provision_tokens(const struct tokend_config *c, struct err *err);
/* Creates log_token, without keys, and writes its PIN to log_pin_file. It does nothing if that file exists, or unless
 * log_module is SoftHSM and softhsm_conf is set. Errors are as above. */
MUST_CHECK int provision_log_token(const struct tokend_config *c, struct err *err);
/* Deletes the temporary files, including the security officer's PIN. Call it once pin_file exists. Errors: ERR_IO. */
MUST_CHECK int provision_finish(const struct tokend_config *c, struct err *err);

/* Completes a change to the keys, whose result is rc. If that is 0, it reads the keys back and runs the canary. It
 * always finalises the module, so that libp11 can load it or its directory can be exchanged. Errors: rc, ERR_KEYS,
 * ERR_TOKEN. */
MUST_CHECK int provision_verify_keys(struct vault *v, int rc, struct keys *ret, struct err *err);
MUST_CHECK int provision_check_absent(const char *path, struct err *err); /* ERR_USAGE if the path exists */

#endif
