/* init: creates the PIN, the two tokens, the keys and the identity certificate of a new node, and replaces keys
 * later. */
#ifndef ENFILADE_NODE_TOKEND_INIT_H
#define ENFILADE_NODE_TOKEND_INIT_H

#include "node/tokend/keys.h"

/* Writes identity.pem and public.yaml to the directory `out`. Its last step writes the certificate to the configured
 * path, if that is a different one. Once that file exists, init refuses to run. Until then it can be run again after an
 * interruption or an error: it keeps complete keys (provision.h), and writes only the missing files.
 *
 * With is_existing, the tokens and the PIN exist already. Existing keys are used, the others are generated, and nothing
 * is removed. Only a log token in SoftHSM may be missing (provision_log_token).
 *
 * Errors: ERR_USAGE (something exists already, and the message names it), ERR_BUSY, ERR_CONFIG, ERR_IO, ERR_TOKEN,
 * ERR_KEYS. */
MUST_CHECK int init_run(const struct tokend_config *c, const char *out, bool is_existing, struct err *err);

/* Replaces KEY_MIRROR, or KEY_IDENTITY and its certificate. No tokend may be serving this token. It writes public.yaml
 * to the directory `out`, where that file must not exist yet. The node then needs a roster with the new key.
 *
 * The old key stays until a new login has passed the self-test with the new one, and the certificate is signed.
 * It can be run again after an interruption. With softhsm_conf, it changes the keys in a copy and then exchanges the
 * token's whole directory (softhsm.h).
 *
 * Errors: those of init_run, ERR_INTEGRITY, and ERR_BUSY (another command is changing the PIN or a key). */
MUST_CHECK int init_replace(const struct tokend_config *c, enum key key, const char *out, struct err *err);

/* Writes public.yaml to `path`. ERR_USAGE if a different file is there; ERR_IO. */
MUST_CHECK int init_write_public(const struct tokend_config *c, const struct keys *k, const char *path,
                                 struct err *err);

/* Loads the module and logs in, with sessions that may change keys. `copy` is from softhsm_copy or
 * softhsm_copy_beside. *ret_is_in_copy tells whether this token is in it, so that a change needs softhsm_exchange. */
MUST_CHECK int init_open_copy(const struct tokend_config *copy, enum pkcs11_token token, struct pkcs11 *p,
                              bool *ret_is_in_copy, struct err *err);

#endif
