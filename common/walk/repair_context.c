/* repair_context: the lists of fields, in the order in which they are hashed. */
#include "common/walk/repair_context.h"
#include <assert.h>
#include <string.h>

void context_party(struct bytes network, struct bytes node, const uint8_t seal[EC_POINT_LEN], struct bytes mlkem_hash,
                   uint8_t ret[PARTY_FINGERPRINT_LEN])
{
    uint8_t hash[HASH_LEN];
    struct th *t = th_begin("party");
    th_add(t, network);
    th_add(t, node);
    th_add(t, BYTES(seal, EC_POINT_LEN));
    th_add(t, mlkem_hash);
    th_finish(t, hash);

    memcpy(ret, hash, PARTY_FINGERPRINT_LEN);
}

void context_repair(const struct repair_fields *f, uint8_t ret[HASH_LEN])
{
    assert(f->helper_count <= SLOT_MAX);
    struct th *t = th_begin("repair");
    th_add(t, BYTES_OF(f->subject));
    th_add(t, f->replaced);
    th_add_u64(t, f->is_hybrid);
    th_add(t, BYTES_OF(f->successor));

    for (size_t i = 0; i < f->helper_count; i++) {
        th_add_u64(t, f->slot[i]);
        th_add(t, BYTES_OF(f->helper[i]));
    }
    th_finish(t, ret);
}

void context_parcel(const struct parcel_fields *f, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("parcel");
    th_add(t, BYTES_OF(f->repair));
    th_add_u64(t, f->kind);
    th_add_u64(t, f->from);
    th_add_u64(t, f->to);
    th_add(t, BYTES_OF(f->nonce));
    th_finish(t, ret);
}

void context_attempt(const uint8_t (*nonces)[NONCE_LEN], size_t count, uint8_t ret[NONCE_LEN])
{
    struct th *t = th_begin("attempt");
    for (size_t i = 0; i < count; i++)
        th_add(t, BYTES_OF(nonces[i]));
    th_finish(t, ret);
}

void context_reseal(const uint8_t repair[HASH_LEN], uint64_t counter, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("reseal");
    th_add(t, BYTES(repair, HASH_LEN));
    th_add_u64(t, counter);
    th_finish(t, ret);
}
