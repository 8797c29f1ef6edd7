/* hardware_key: chooses the form in which a key in ssh-agent or a token signs, and tells the person when to touch it.
 *
 * A FIDO2 key always signs in the SSHSIG form. A card does so only for a text that is too long for it, and only if the
 * network's root marks the card and accepts that form. No error changes the form. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_KEY_HARDWARE_KEY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_KEY_HARDWARE_KEY_H

#include "common/documents/types.h"
#include "orchestrator/admin/key/user_key.h"

/* Replaces a backend, which signs the bytes that it is given, by a key that signs texts. That key owns the backend. */
MUST_CHECK int hardware_key_wrap(struct user_key *key, struct err *err);

/* Tells all keys of this process what the root says about them. Call it before signing, whenever a root has been
 * loaded. `root` may be NULL, and is not kept. */
void hardware_key_follow(const struct document *root);

/* After a hardware key has failed to sign, a person at the terminal is asked whether to try again, if `is_allowed`
 * returns true then. Without this call, nobody is asked. */
void hardware_key_allow_retries(bool (*is_allowed)(void));

/* Returns HARDWARE_NONE for a key that is neither a FIDO2 key nor marked in that root. */
enum hardware_kind hardware_key_kind(const struct ed25519_signer *key);
/* Returns false if this kind rules out the plain form for a text of this length, which is above 0. */
bool hardware_key_signs_plain(enum hardware_kind kind, size_t len);
/* Finds the kind by up to three trial signatures. It fails unless the key makes a valid one in the SSHSIG form. A key
 * in a PEM file is not tried. */
MUST_CHECK int hardware_key_try(const struct ed25519_signer *key, enum hardware_kind *ret, struct err *err);
/* Has any key sign a trial text of `len` bytes in the plain form, and discards the signature. */
MUST_CHECK int hardware_key_try_plain(const struct ed25519_signer *key, size_t len, struct err *err);

/* These print nothing for a key of HARDWARE_NONE. The first says how many signatures `work` needs, as in "the import".
 * The second tells a service that runs unattended how often it needs one, as in "every hour", and what to use instead.
 */
void hardware_key_announce(const struct ed25519_signer *key, const char *work, size_t count);
void hardware_key_warn_unattended(const struct ed25519_signer *key, const char *how_often);
/* A hardware key that has failed to sign is not asked again, so a service must end. This returns that failure. */
MUST_CHECK int hardware_key_check(const struct ed25519_signer *key, struct err *err);

#endif
