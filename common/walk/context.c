/* context: the lists of fields, in the order in which they are hashed. */
#include "common/walk/context.h"
#include "common/base/mutant.h"
#include <assert.h>
#include <string.h>

#define ADD(t, array) th_add((t), BYTES_OF(array)) /* array members of structs */

static void add(struct th *t, const uint8_t *p, size_t len)
{
    th_add(t, BYTES(p, len));
}

void context_sid(const struct sid_fields *f, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("sid");
    th_add(t, f->network);
    ADD(t, f->eid);
    ADD(t, f->client_key_hash);
    ADD(t, f->client_nonce);
    ADD(t, f->chain_hash);
    th_finish(t, ret);
}

void context_walk_id(const uint8_t sid[HASH_LEN], uint8_t ret[WALK_ID_LEN])
{
    uint8_t hash[HASH_LEN];
    struct th *t = th_begin("walk");
    add(t, sid, HASH_LEN);
    th_finish(t, hash);
    memcpy(ret, hash, WALK_ID_LEN);
}

void context_secret_walk_id(const uint8_t sid[HASH_LEN], size_t position, uint8_t ret[WALK_ID_LEN])
{
    context_walk_id(sid, ret);
    ret[WALK_ID_LEN - 1] ^= (uint8_t)position;
}

bool context_is_same_walk(const uint8_t a[WALK_ID_LEN], const uint8_t b[WALK_ID_LEN])
{
    return memcmp(a, b, WALK_ID_LEN - 1) == 0 && (a[WALK_ID_LEN - 1] ^ b[WALK_ID_LEN - 1]) < CHAIN_ENVELOPES_MAX;
}

static void hash_binding(const struct bind_fields *f, bool is_for_walk, uint8_t ret[BIND_LEN])
{
    struct th *t = th_begin(is_for_walk ? "walk-bind" : "bind");
    ADD(t, f->sid);
    th_add(t, f->node);
    ADD(t, f->kem_hash);
    th_add_u64(t, f->stage);
    th_add_u64(t, f->slot);
    ADD(t, f->nonce);
    ADD(t, f->exporter);
    ADD(t, f->client_leaf_hash);
    ADD(t, f->server_key_hash);
    if (!is_for_walk)
        ADD(t, f->prevhash);
    th_finish512(t, ret);
}

void context_bind(const struct bind_fields *f, uint8_t ret[BIND_LEN])
{
    hash_binding(f, false, ret);
}

void context_walk_bind(const struct bind_fields *f, uint8_t ret[BIND_LEN])
{
    hash_binding(f, true, ret);
}

void context_bindings(struct bytes list, uint8_t ret[BIND_LEN])
{
    struct th *t = th_begin("bindings");
    for (size_t i = 0; i < list.len / BIND_LEN; i++) {
        const uint8_t *bind = list.p + i * BIND_LEN;
        add(t, bind, BIND_LEN);
    }
    th_finish512(t, ret);
}

void context_other_secrets(const uint8_t *const *id, size_t count, other_secrets_text ret)
{
    ret[0] = '\0';
    if (count == 0)
        return;

    uint8_t hash[HASH_LEN];
    struct th *t = th_begin("other-secrets");
    for (size_t i = 0; i < count; i++)
        add(t, id[i], ENVELOPE_ID_LEN);
    th_finish(t, hash);
    hex_encode(BYTES_OF(hash), stpcpy(ret, OTHER_SECRETS_WORD));
}

bool context_bindings_have(struct bytes list, const uint8_t bind[BIND_LEN])
{
    for (size_t at = 0; at + BIND_LEN <= list.len; at += BIND_LEN)
        if (memcmp(list.p + at, bind, BIND_LEN) == 0)
            return true;
    return false;
}

void context_prevhash(const uint8_t (*link_hash)[HASH_LEN], size_t count, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("prev");
    for (size_t i = 0; i < count; i++)
        add(t, link_hash[i], HASH_LEN);
    th_finish(t, ret);
}

void context_share(const struct share_fields *f, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin(f->is_bound ? "template-share" : f->pin.len > 0 ? "pinned-share" : "share");
    th_add_u64(t, f->profile);
    th_add(t, f->network);
    ADD(t, f->owner);
    th_add(t, f->policy_name);
    ADD(t, f->envelope_id);
    th_add_u64(t, f->generation);
    th_add_u64(t, f->stage);
    th_add_u64(t, f->slot);
    if (f->is_bound && !mutant("TEMPLATE_BOUND")) {
        th_add(t, f->operation);
        th_add(t, f->template);
    }
    if (f->is_bound || f->pin.len > 0)
        th_add(t, f->pin);
    th_finish(t, ret);
}

void context_pin(const struct pin_value *values, size_t count, uint8_t ret[HASH_LEN])
{
    assert(count <= PIN_VALUES_MAX);
    struct th *t = th_begin("pin");
    for (size_t i = 0; i < count; i++) {
        th_add_str(t, values[i].format);
        th_add_str(t, values[i].claim);
        th_add_str(t, values[i].value);
    }
    th_finish(t, ret);
}

const char *context_use_name(enum key_use use)
{
    assert(use != KEY_USE_NONE);
    return use == KEY_USE_SIGN ? "sign" : "decrypt";
}

void context_key(const struct share_fields *f, enum key_use use, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("key");
    th_add(t, f->network);
    ADD(t, f->owner);
    th_add(t, f->policy_name);
    ADD(t, f->envelope_id);
    th_add_str(t, context_use_name(use));
    th_finish(t, ret);
}

void context_key_fingerprint(const uint8_t key_id[HASH_LEN], struct bytes public, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("key-fingerprint");
    add(t, key_id, HASH_LEN);
    th_add(t, public);
    th_finish(t, ret);
}

void context_key_weakest(const uint8_t key_id[HASH_LEN], struct bytes template, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("key-weakest");
    add(t, key_id, HASH_LEN);
    th_add(t, template);
    th_finish(t, ret);
}

void context_commitment(const uint8_t envelope_id[ENVELOPE_ID_LEN], uint64_t generation, uint64_t stage, uint64_t slot,
                        const uint8_t share[SHARE_LEN], const uint8_t salt[SALT_LEN], uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("commitment");
    add(t, envelope_id, ENVELOPE_ID_LEN);
    th_add_u64(t, generation);
    th_add_u64(t, stage);
    th_add_u64(t, slot);
    add(t, share, SHARE_LEN);
    add(t, salt, SALT_LEN);
    th_finish(t, ret);
}

void context_tag(uint64_t profile, const uint8_t sid[HASH_LEN], struct bytes a, struct bytes b,
                 const uint8_t link_hash[HASH_LEN], uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("tag");
    th_add_u64(t, profile);
    add(t, sid, HASH_LEN);
    th_add(t, a);
    th_add(t, b);
    add(t, link_hash, HASH_LEN);
    th_finish(t, ret);
}

void context_lock(struct bytes a, struct bytes node, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("lock");
    th_add(t, a);
    th_add(t, node);
    th_finish(t, ret);
}

void context_session(const struct session_fields *f, uint8_t ret[HASH_LEN])
{
    assert(f->lock_count <= SLOT_MAX);
    struct th *t = th_begin("session");
    th_add_u64(t, f->profile);
    th_add(t, f->node);
    ADD(t, f->kem_hash);
    th_add_u64(t, f->stage);
    th_add_u64(t, f->slot);
    ADD(t, f->sid);
    ADD(t, f->prevhash);
    for (size_t i = 0; i < f->lock_count; i++)
        ADD(t, f->lock[i]);
    th_finish(t, ret);
}

void context_signature(const uint8_t ctx_session[HASH_LEN], uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("signature");
    add(t, ctx_session, HASH_LEN);
    th_finish(t, ret);
}

void context_dek_salt(const uint8_t envelope_id[ENVELOPE_ID_LEN], uint64_t generation, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("dek-salt");
    add(t, envelope_id, ENVELOPE_ID_LEN);
    th_add_u64(t, generation);
    th_finish(t, ret);
}

void context_payload(const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t envelope_id[ENVELOPE_ID_LEN],
                     uint64_t generation, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("payload");
    add(t, owner, ED25519_PUBLIC_LEN);
    add(t, envelope_id, ENVELOPE_ID_LEN);
    th_add_u64(t, generation);
    th_finish(t, ret);
}

void context_committee(struct bytes author, struct bytes mirror, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("committee");
    th_add(t, author);
    th_add(t, mirror);
    th_finish(t, ret);
}

void context_overlay(uint64_t cycle, struct bytes node, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("overlay");
    th_add_u64(t, cycle);
    th_add(t, node);
    th_finish(t, ret);
}

void context_hello(struct bytes network, struct bytes node, struct bytes to, const uint8_t nonce[NONCE_LEN],
                   uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("hello");
    th_add(t, network);
    th_add(t, node);
    th_add(t, to);
    add(t, nonce, NONCE_LEN);
    th_finish(t, ret);
}

void context_frontier(struct bytes node, uint64_t size, const uint8_t root[HASH_LEN], uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("frontier");
    th_add(t, node);
    th_add_u64(t, size);
    add(t, root, HASH_LEN);
    th_finish(t, ret);
}
