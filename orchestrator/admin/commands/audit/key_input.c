/* key_input: recomputes the hashes that lead from a stored chain to an entry. */
#include "orchestrator/admin/commands/audit/key_input.h"
#include "common/base/cleanup.h"
#include "common/walk/link.h"
#include "orchestrator/admin/base/alloc.h"
#include <string.h>

static bool is_of_walk(const struct msg_key_input *k, const struct msg_link_body *link,
                       const uint8_t walk_id[WALK_ID_LEN])
{
    struct sid_fields f = {.network = link->network};
    uint8_t sid[HASH_LEN], computed[WALK_ID_LEN];
    if (k->device_key.len != HASH_LEN || k->client_nonce.len != NONCE_LEN)
        return false;

    memcpy(f.eid, link->eid.p, HASH_LEN);
    memcpy(f.client_key_hash, k->device_key.p, HASH_LEN);
    memcpy(f.client_nonce, k->client_nonce.p, NONCE_LEN);
    sha256(k->chain, f.chain_hash);
    context_sid(&f, sid);
    context_walk_id(sid, computed);

    /* The walk's id depends on the chain, so a node cannot show a chain with another input. */
    return bytes_equal(link->chain_hash, BYTES_OF(f.chain_hash)) && bytes_equal(link->sid, BYTES_OF(sid)) &&
           memcmp(computed, walk_id, WALK_ID_LEN) == 0;
}

static int check(const struct msg_key_input *k, const uint8_t link_hash[HASH_LEN], const uint8_t walk_id[WALK_ID_LEN],
                 struct err *err)
{
    struct message *link = NULL;
    uint8_t hash[HASH_LEN];
    sha256(k->link_body, hash);
    TRY(link_parse(k->link_body, &link, err));
    bool is_right = hash_equal(hash, link_hash) && is_of_walk(k, &link->link_body, walk_id);
    message_free(link);

    if (!is_right)
        return err_set(err, ERR_INTEGRITY, "the stored input is not the one that the entry commits to");
    return 0;
}

int key_input_open(struct bytes record, const uint8_t link_hash[HASH_LEN], const uint8_t walk_id[WALK_ID_LEN],
                   struct arena *memory, struct chain_input *ret, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(message_unpack(MESSAGE_KEY_INPUT, record, &m, err));
    TRY(check(&m->key_input, link_hash, walk_id, err));

    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    TRY(document_parse(m->key_input.chain, "chain", &chain, err));
    if (chain->type != DOCUMENT_CHAIN)
        return err_set(err, ERR_FORMAT, "the stored input is not a chain");

    *ret = chain->chain.input;
    if (memory != NULL && ret->message.len > 0)
        ret->message.p = memcpy(alloc_in(memory, ret->message.len, 1), ret->message.p, ret->message.len);
    else
        ret->message = BYTES_NONE; /* it is freed with the chain */
    return 0;
}

struct bytes key_input_bytes(const struct chain_input *input)
{
    if (input->use == KEY_USE_NONE)
        return BYTES_NONE;
    return input->use == KEY_USE_SIGN ? BYTES(input->digest, input->digest_len) : BYTES_OF(input->point);
}
