/* key_operation: puts the input into the chain, and converts the walk's result into what the caller asked for. */
#include "orchestrator/seal/key_operation.h"
#include "common/crypto/payload.h"
#include "common/documents/write.h"
#include "orchestrator/seal/jwe.h"
#include <string.h>

static int read_input(const struct key_operation *u, struct chain_input *ret, uint64_t *ret_len, struct err *err)
{
    struct jwe jwe;
    *ret = (struct chain_input){.use = u->use};
    if (u->use == KEY_USE_SIGN) {
        if (u->input.len != HASH_LEN)
            return err_set(err, ERR_USAGE, "a digest to sign must have %d bytes, not %zu", HASH_LEN, u->input.len);
        memcpy(ret->digest, u->input.p, HASH_LEN);
        *ret_len = EC_SIGNATURE_LEN;
        return 0;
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
    struct chain_input input;
    if (e->key.use == KEY_USE_NONE)
        return err_set(err, ERR_USAGE, "envelope %s of '%s' holds a secret to open, not a key to %s with",
                       envelope->name, e->operation, context_use_name(u->use));
    if (e->key.use != u->use)
        return err_set(err, ERR_USAGE, "the key of '%s' may only %s", e->operation, context_use_name(e->key.use));
    *ret_len = EC_SPKI_LEN;
    return u->is_public_only ? 0 : read_input(u, &input, ret_len, err);
}

int key_operation_chain(const struct key_operation *u, struct document *chain, struct document **ret, struct err *err)
{
    struct document filled = *chain;
    struct buf text;
    uint64_t len;
    if (u->use == KEY_USE_NONE) {
        *ret = document_ref(chain);
        return 0;
    }
    TRY(read_input(u, &filled.chain.input, &len, err));
    TRY(document_write(&filled, &text, err));
    int rc = document_parse(buf_view(&text), "chain", ret, err);
    buf_done(&text);
    return rc;
}

static int deliver_plain(struct bytes text, const struct secret *z, int (*sink)(void *arg, struct bytes piece),
                         void *arg, struct err *err)
{
    struct jwe jwe;
    struct secret *plain = NULL;
    TRY(jwe_read(text, &jwe, err));
    int rc = jwe_open(&jwe, z, &plain, err);
    for (size_t at = 0, len = jwe.ciphertext.len; rc == 0 && at < len; at += PAYLOAD_CHUNK)
        rc = sink(arg, BYTES(secret_borrow(plain).p + at, len - at < PAYLOAD_CHUNK ? len - at : PAYLOAD_CHUNK));
    secret_free(plain);
    jwe_done(&jwe);
    return rc;
}

int key_operation_deliver(const struct key_operation *u, const struct document *envelope, const struct secret *result,
                          int (*sink)(void *arg, struct bytes piece), void *arg, struct err *err)
{
    uint8_t spki[EC_SPKI_LEN];
    if (u->is_public_only) {
        ec_point_spki(envelope->envelope.key.public, spki);
        return sink(arg, BYTES_OF(spki));
    }
    return u->use == KEY_USE_SIGN ? sink(arg, secret_borrow(result)) : deliver_plain(u->input, result, sink, arg, err);
}
