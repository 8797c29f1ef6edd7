/* signature: builds the signed bytes of the SSHSIG form itself, and takes only flags and a counter from a signature. */
#include "common/crypto/signature.h"
#include "common/base/mutant.h"
#include "common/crypto/hash.h"
#include <string.h>

/* The magic word, our namespace, an empty reserved string, the name of the hash, and the length of the hash. */
#define MESSAGE_HEAD "SSHSIG\0\0\0\x08" SSHSIG_NAMESPACE "\0\0\0\0\0\0\0\x06sha512\0\0\0\x40"
#define GIT_MESSAGE_HEAD "SSHSIG\0\0\0\x03git\0\0\0\0\0\0\0\x06sha512\0\0\0\x40"
#define CARD_HEAD "\0\0\0\x0b" SSH_ED25519 "\0\0\0\x40"
#define FIDO2_HEAD "\0\0\0\x1a" SSH_FIDO2_ED25519 "\0\0\0\x40"
#define LITERAL(text) BYTES(text, sizeof(text) - 1)

#define FIDO2_TAIL_LEN 5u /* the flags and the counter */
#define FIDO2_USER_PRESENT 0x01u

_Static_assert(sizeof(MESSAGE_HEAD) - 1 + HASH512_LEN == SSHSIG_MESSAGE_LEN, "the length of a message");
_Static_assert(sizeof(CARD_HEAD) - 1 + ED25519_SIGNATURE_LEN == SIGNATURE_CARD_LEN, "the length of a card's signature");
_Static_assert(sizeof(FIDO2_HEAD) - 1 + ED25519_SIGNATURE_LEN + FIDO2_TAIL_LEN == SIGNATURE_FIDO2_LEN,
               "the length of a FIDO2 signature");

bool signature_is_sshsig(struct bytes signature)
{
    return signature.len == SIGNATURE_CARD_LEN || signature.len == SIGNATURE_FIDO2_LEN;
}

bool signature_copy(struct bytes signature, struct signature *ret)
{
    if (signature.len != ED25519_SIGNATURE_LEN && !signature_is_sshsig(signature))
        return false;

    *ret = (struct signature){.len = (uint8_t)signature.len};
    memcpy(ret->bytes, signature.p, signature.len);
    return true;
}

struct bytes signature_sshsig_message(struct bytes text, uint8_t memory[SSHSIG_MESSAGE_LEN])
{
    const struct bytes head = mutant("SSHSIG_NAMESPACE") ? LITERAL(GIT_MESSAGE_HEAD) : LITERAL(MESSAGE_HEAD);
    memcpy(memory, head.p, head.len);
    sha512(text, memory + head.len);
    return BYTES(memory, head.len + HASH512_LEN);
}

void signature_wrap_card(struct signature *s)
{
    memmove(s->bytes + sizeof(CARD_HEAD) - 1, s->bytes, ED25519_SIGNATURE_LEN);
    memcpy(s->bytes, CARD_HEAD, sizeof(CARD_HEAD) - 1);
    s->len = SIGNATURE_CARD_LEN;
}

/* Returns false unless the signature consists of this head, 64 bytes and a tail of this length. */
static bool take_apart(struct bytes signature, struct bytes head, size_t tail_len, struct bytes *ret_sig)
{
    if (signature.len != head.len + ED25519_SIGNATURE_LEN + tail_len || memcmp(signature.p, head.p, head.len) != 0)
        return false;

    *ret_sig = BYTES(signature.p + head.len, ED25519_SIGNATURE_LEN);
    return true;
}

static bool is_of_fido2(const uint8_t *public, struct bytes message, struct bytes sig, const uint8_t *tail)
{
    uint8_t data[HASH_LEN + FIDO2_TAIL_LEN + HASH_LEN];
    sha256(bytes_str(mutant("FIDO2_APPLICATION") ? "example.net" : SSH_FIDO2_APPLICATION), data);
    memcpy(data + HASH_LEN, tail, FIDO2_TAIL_LEN);
    sha256(message, data + HASH_LEN + FIDO2_TAIL_LEN);
    return ed25519_verify(public, BYTES_OF(data), sig) == 0;
}

static int verify_sshsig(const uint8_t *public, struct bytes text, struct bytes signature, struct err *err)
{
    uint8_t memory[SSHSIG_MESSAGE_LEN];
    const struct bytes message = mutant("SSHSIG_MESSAGE") ? text : signature_sshsig_message(text, memory);

    struct bytes sig;
    if (take_apart(signature, LITERAL(CARD_HEAD), 0, &sig) && ed25519_verify(public, message, sig) == 0)
        return 0;

    const uint8_t *tail = signature.p + signature.len - FIDO2_TAIL_LEN;
    if (!take_apart(signature, LITERAL(FIDO2_HEAD), FIDO2_TAIL_LEN, &sig) || !is_of_fido2(public, message, sig, tail))
        return err_set(err, ERR_SIGNATURE, "the signature is wrong");
    if ((tail[0] & FIDO2_USER_PRESENT) == 0 && !mutant("FIDO2_PRESENCE"))
        return err_set(err, ERR_SIGNATURE, "the FIDO2 key has signed without a touch");
    return 0;
}

int signature_verify(enum signature_forms forms, const uint8_t public[ED25519_PUBLIC_LEN], struct bytes text,
                     struct bytes signature, struct err *err)
{
    if (!signature_is_sshsig(signature))
        return ed25519_verify(public, text, signature) == 0 ? 0 : err_set(err, ERR_SIGNATURE, "the signature is wrong");
    if (forms == SIGNATURE_PLAIN_ONLY && !mutant("SSHSIG_FORMS"))
        return err_set(err, ERR_SIGNATURE, "the signature of a FIDO2 key or a card is not accepted here");
    return verify_sshsig(public, text, signature, err);
}

static int sign_in_memory(void *key, struct bytes text, struct signature *ret, struct err *err)
{
    *ret = (struct signature){.len = ED25519_SIGNATURE_LEN};
    return ed25519_sign(key, text, ret->bytes) == 0 ? 0 : err_set(err, ERR_INTERNAL, "the key did not sign");
}

struct ed25519_signer ed25519_key_signer(const struct ed25519_key *key)
{
    struct ed25519_signer signer = {.sign = sign_in_memory, .holder = (void *)key};
    ed25519_key_public(key, signer.public);
    return signer;
}
