/* peer_cache: a worker's results of ECDH between the key `peer` and its neighbours' keys. */
#include "node/tokend/peer_cache.h"
#include "node/tokend/objects.h"
#include <stdio.h>
#include <string.h>

#define LABEL_POINT_LEN 12

void peer_cache_done(struct peer_cache *c)
{
    for (size_t i = 0; i < PEER_CACHE_MAX; i++)
        secret_free(c->at[i].secret);
    memset(c, 0, sizeof(*c));
}

const struct peer_result *peer_cache_find(struct peer_cache *c, const uint8_t point[EC_POINT_LEN])
{
    for (struct peer_result *r = c->at; r < c->at + PEER_CACHE_MAX; r++) {
        if (r->added == 0 || memcmp(r->point, point, EC_POINT_LEN) != 0)
            continue;

        r->used = ++c->tick;
        if (r->object != CK_INVALID_HANDLE && (c->oldest_used == NULL || r->added < c->oldest_used->added))
            c->oldest_used = r;
        return r;
    }
    return NULL;
}

struct bytes peer_cache_label(const uint8_t point[EC_POINT_LEN], char ret[PEER_CACHE_LABEL_MAX])
{
    char hex[2 * LABEL_POINT_LEN + 1];
    hex_encode(BYTES(point, LABEL_POINT_LEN), hex);
    (void)snprintf(ret, PEER_CACHE_LABEL_MAX, "enf-%s", hex);
    return bytes_str(ret);
}

/* SoftHSM runs inside this process and has no connection to lose. */
static bool is_present(const struct peer_result *r, const struct partition *token)
{
    char label[PEER_CACHE_LABEL_MAX];
    return token->is_softhsm || objects_has(token, r->object, CKA_LABEL, peer_cache_label(r->point, label));
}

bool peer_cache_add(struct peer_cache *c, const struct partition *token, const uint8_t point[EC_POINT_LEN],
                    CK_OBJECT_HANDLE object, struct secret *secret)
{
    /* Evict the least recently used entry. An empty one has `used` 0. */
    struct peer_result *r = c->at;
    for (size_t i = 1; i < PEER_CACHE_MAX; i++)
        if (c->at[i].used < r->used)
            r = &c->at[i];

    /* A stale handle may refer to another object, which must not be destroyed. */
    bool is_evicted = r->object == CK_INVALID_HANDLE;
    if (!is_evicted && is_present(r, token))
        is_evicted = token->call->C_DestroyObject(token->session, r->object) == CKR_OK;
    secret_free(r->secret);

    c->tick++;
    *r = (struct peer_result){.object = object, .secret = secret, .added = c->tick, .used = c->tick};
    memcpy(r->point, point, EC_POINT_LEN);
    return is_evicted;
}

bool peer_cache_confirm(struct peer_cache *c, const struct partition *token)
{
    const struct peer_result *r = c->oldest_used;
    c->oldest_used = NULL;
    return r == NULL || is_present(r, token);
}
