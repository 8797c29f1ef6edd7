/* lease: gives the lease to the first status key that asks, until it expires or is given up. */
#include "node/coordination/lease.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/crypto/note_keys.h"
#include <string.h>

bool lease_is_held(const struct lease *l, const struct document *root, uint64_t now_ms)
{
    if (root == NULL || now_ms >= l->until_ms)
        return false;

    const struct role_keys *role = &root->root.role[ROLE_STATUS];
    return note_keys_find(role->keys, role->count, l->key) != NULL;
}

static bool is_name(struct bytes name, size_t size)
{
    for (size_t i = 0; i < name.len; i++)
        if (name.p[i] <= ' ' || name.p[i] > '~')
            return false;
    return name.len > 0 && name.len < size;
}

int lease_request(struct lease *l, const struct document *root, const struct caller *who, const struct msg_lease *m,
                  uint64_t now_ms)
{
    struct lease next = {.until_ms = now_ms + min_u64(m->duration_ms, LEASE_MS_MAX)};
    if (!who->has_key || (who->rights & LOGIN_STATUS) == 0)
        return ERR_IDENTITY;
    if (m->holder.len < LEASE_HOLDER_MIN || !is_name(m->name, sizeof(next.name)))
        return ERR_FORMAT;

    memcpy(next.key, who->key, sizeof(next.key));
    memcpy(next.name, m->name.p, m->name.len);
    sha256(m->holder, next.holder);

    bool is_holder = memcmp(l->key, next.key, sizeof(l->key)) == 0 && hash_equal(l->holder, next.holder);
    if (!is_holder && lease_is_held(l, root, now_ms) && !mutant("LEASE_HELD"))
        return ERR_BUSY;
    *l = next;
    return 0;
}
