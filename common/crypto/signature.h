/* signature: a person's Ed25519 signature, in the plain form or in OpenSSH's form SSHSIG.
 *
 *   plain    the 64 bytes of RFC 8032, over the text
 *   card     string "ssh-ed25519" ‖ string sig, over the text's SSHSIG message
 *   FIDO2    string "sk-ssh-ed25519@openssh.com" ‖ string sig ‖ u8 flags ‖ u32be counter,
 *            over SHA-256("ssh:") ‖ flags ‖ counter ‖ SHA-256(SSHSIG message)
 *
 * The last two are the SSHSIG form, exactly as ssh-agent returns it. One key has many valid signatures for one text.
 * Source: OpenSSH's PROTOCOL.sshsig and PROTOCOL.u2f. proto/PROTOCOL.md says why the forms cannot be confused. */
#ifndef ENFILADE_CRYPTO_SIGNATURE_H
#define ENFILADE_CRYPTO_SIGNATURE_H

#include "common/crypto/ec.h"

#define SSH_ED25519 "ssh-ed25519"
#define SSH_FIDO2_ED25519 "sk-ssh-ed25519@openssh.com"
#define SSH_FIDO2_APPLICATION "ssh:"
#define SSHSIG_NAMESPACE "enfilade"

#define SIGNATURE_CARD_LEN 83u
#define SIGNATURE_FIDO2_LEN 103u
#define SIGNATURE_MAX_LEN SIGNATURE_FIDO2_LEN
#define SSHSIG_MESSAGE_LEN 100u

enum signature_forms { SIGNATURE_PLAIN_ONLY, SIGNATURE_ANY_FORM }; /* that a verifier accepts */

struct signature { /* a zeroed one is empty */
    uint8_t bytes[SIGNATURE_MAX_LEN];
    uint8_t len;
};

static inline struct bytes signature_view(const struct signature *s)
{
    return BYTES(s->bytes, s->len);
}

/* These look only at the length. signature_copy returns false if no form has it. */
bool signature_is_sshsig(struct bytes signature);
bool signature_copy(struct bytes signature, struct signature *ret);

/* Writes what a key signs in place of the text. It returns a view of `memory`. */
struct bytes signature_sshsig_message(struct bytes text, uint8_t memory[SSHSIG_MESSAGE_LEN]);

/* Turns the 64 bytes that a card has made over that message into the SSHSIG form. */
void signature_wrap_card(struct signature *s);

/* ERR_SIGNATURE: it is wrong, has a form that is not accepted, or is from a FIDO2 key that nobody has touched. */
MUST_CHECK int signature_verify(enum signature_forms forms, const uint8_t public[ED25519_PUBLIC_LEN], struct bytes text,
                                struct bytes signature, struct err *err);

/* Signs with a key that may be outside this process, such as in an agent or a token. The signer chooses the form. */
struct ed25519_signer {
    uint8_t public[ED25519_PUBLIC_LEN];
    int (*sign)(void *holder, struct bytes text, struct signature *ret, struct err *err);
    void *holder;
};
struct ed25519_signer ed25519_key_signer(const struct ed25519_key *key); /* borrows the key */

#endif
