/* key_ids: derives the id from the envelope's fields, as tokend does. */
#include "common/admission/key_ids.h"
#include "common/walk/context.h"
#include <string.h>

void key_ids_compute(const struct document *envelope, uint8_t ret[HASH_LEN])
{
    const struct envelope *e = &envelope->envelope;
    struct share_fields f = {.network = bytes_str(envelope->network), .policy_name = bytes_str(e->policy_name)};
    memcpy(f.owner, e->owner, sizeof(f.owner));
    memcpy(f.envelope_id, e->id, sizeof(f.envelope_id));
    context_key(&f, e->key.use, ret);
}

void key_ids_fingerprint(const struct document *envelope, uint8_t ret[HASH_LEN])
{
    const struct envelope_key *key = &envelope->envelope.key;
    uint8_t id[HASH_LEN];
    key_ids_compute(envelope, id);
    context_key_fingerprint(id, BYTES(key->public, key_type_public_len(key->type)), ret);
}

bool key_ids_is_due(const struct document *envelope, const char *node)
{
    const struct envelope *e = &envelope->envelope;
    for (size_t i = 0; e->key.use != KEY_USE_NONE && i < e->sharing_count; i++) {
        const struct envelope_stage *last = &e->sharings[i].stages[e->sharings[i].stage_count - 1];
        for (size_t k = 0; k < last->count; k++)
            if (str_equal(last->members[k].node, node))
                return true;
    }
    return false;
}

bool key_ids_include(struct bytes fingerprints, const struct document *envelope)
{
    uint8_t wanted[HASH_LEN];
    key_ids_fingerprint(envelope, wanted);

    for (size_t at = 0; at + HASH_LEN <= fingerprints.len; at += HASH_LEN)
        if (hash_equal(fingerprints.p + at, wanted))
            return true;
    return false;
}
