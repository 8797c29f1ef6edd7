/* key_operation: puts the input into the chain, and converts the walk's result into what the caller asked for. */
#include "orchestrator/seal/key_operation.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/crypto/payload.h"
#include "common/documents/write.h"
#include "orchestrator/seal/jwe.h"
#include <string.h>

static int read_message(const struct key_operation *u, struct chain_input *ret, struct err *err)
{
    ret->message = u->is_digest ? u->message : u->input;
    if (!sign_scheme_takes(ret->scheme, ret->message.len))
        return err_set(err, ERR_USAGE,
                       "an Ed25519 key signs the data itself, which must have 1 to %d bytes; for a longer file, sign a "
                       "list of checksums",
                       SIGN_MESSAGE_MAX);

    sha256(ret->message, ret->digest);
    ret->digest_len = HASH_LEN;
    return 0;
}

static int read_to_sign(const struct key_operation *u, enum key_type type, struct chain_input *ret, struct err *err)
{
    ret->scheme = u->uses_pss ? SIGN_SCHEME_PSS : sign_scheme_default(type);
    if (!sign_scheme_fits(ret->scheme, type))
        return err_set(err, ERR_USAGE, "PSS needs an RSA key, and this key has the type %s", key_type_name(type));

    if (ret->scheme == SIGN_SCHEME_EDDSA)
        return read_message(u, ret, err);
    if (!sign_scheme_takes(ret->scheme, u->input.len))
        return err_set(err, ERR_USAGE, "a digest to sign must have %s bytes, not %zu",
                       type == KEY_TYPE_P256 ? "32" : "32, 48 or 64", u->input.len);

    memcpy(ret->digest, u->input.p, u->input.len);
    ret->digest_len = u->input.len;
    return 0;
}

static int read_input(const struct key_operation *u, enum key_type type, struct chain_input *ret, uint64_t *ret_len,
                      struct err *err)
{
    struct jwe jwe;
    *ret = (struct chain_input){.use = u->use};
    if (u->use == KEY_USE_SIGN) {
        *ret_len = key_type_signature_len(type);
        return read_to_sign(u, type, ret, err);
    }

    TRY(jwe_read(u->input, &jwe, err));
    memcpy(ret->point, jwe.sender, EC_POINT_LEN);
    *ret_len = jwe.ciphertext.len;
    jwe_done(&jwe);
    return 0;
}

int key_operation_check(const struct key_operation *u, const struct document *envelope, uint64_t *ret_len,
                        struct err *err)
{
    const struct envelope *e = &envelope->envelope;
    uint8_t spki[KEY_TYPE_SPKI_MAX];

    if (e->key.use == KEY_USE_NONE)
        return err_set(
            err, ERR_USAGE,
            "'%s' holds a secret to open, not a key in an HSM to %s with. If its value is a key file, give that to "
            "the program with `enfilade run --file` (manual: guides/signing.md)",
            e->secret_name[0] != '\0' ? e->secret_name : e->operation, context_use_name(u->use));
    if (e->key.use != u->use)
        return err_set(err, ERR_USAGE, "the key of '%s' may only %s", e->operation, context_use_name(e->key.use));

    *ret_len = key_type_to_spki(e->key.type, e->key.public, spki);
    if (u->is_public_only)
        return 0;

    struct chain_input input;
    return read_input(u, e->key.type, &input, ret_len, err);
}

int key_operation_check_open(const struct key_operation *u, const struct document *envelope, const char *name,
                             struct err *err)
{
    const enum key_use use = envelope->envelope.key.use;
    if (use == KEY_USE_NONE || u->opens_public_key)
        return 0;
    return err_set(err, ERR_USAGE,
                   "'%s' is a key that stays in an HSM, so it has no value to open. Use it with `enfilade %s`, whose "
                   "--public prints its public key, or with the library's calls for keys",
                   name, context_use_name(use));
}

int key_operation_chain(const struct key_operation *u, const struct document *envelope, struct document *chain,
                        struct document **ret, struct err *err)
{
    if (u->use == KEY_USE_NONE) {
        *ret = document_ref(chain);
        return 0;
    }

    struct document filled = *chain;
    uint64_t len;
    TRY(read_input(u, envelope->envelope.key.type, &filled.chain.input, &len, err));

    CLEANUP(buf_done) struct buf text = {0};
    TRY(document_write(&filled, &text, err));
    return document_parse(buf_view(&text), "chain", ret, err);
}

static int deliver_plain(struct bytes text, const struct secret *z, int (*sink)(void *arg, struct bytes piece),
                         void *arg, struct err *err)
{
    struct jwe jwe;
    struct secret *plain = NULL;
    TRY(jwe_read(text, &jwe, err));

    int rc = jwe_open(&jwe, z, &plain, err);
    for (size_t at = 0, len = jwe.ciphertext.len; rc == 0 && at < len; at += PAYLOAD_CHUNK)
        rc = sink(arg, BYTES(secret_borrow(plain).p + at, min_size(len - at, PAYLOAD_CHUNK)));

    secret_free(plain);
    jwe_done(&jwe);
    return rc;
}

int key_operation_deliver(const struct key_operation *u, const struct document *envelope, const struct secret *result,
                          int (*sink)(void *arg, struct bytes piece), void *arg, struct err *err)
{
    const struct envelope_key *key = &envelope->envelope.key;
    uint8_t spki[KEY_TYPE_SPKI_MAX], der[SIGN_DER_MAX];
    if (u->is_public_only)
        return sink(arg, BYTES(spki, key_type_to_spki(key->type, key->public, spki)));
    if (u->use == KEY_USE_DECRYPT)
        return deliver_plain(u->input, result, sink, arg, err);

    if (!u->wants_der || (key->type != KEY_TYPE_P256 && key->type != KEY_TYPE_P384))
        return sink(arg, secret_borrow(result));

    size_t len = sign_scheme_ecdsa_der(secret_borrow(result), der);
    if (len == 0)
        return err_nomem(err);
    return sink(arg, BYTES(der, len));
}
