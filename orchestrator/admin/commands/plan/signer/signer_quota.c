/* signer_quota: counts each owner's statuses and withdrawn secrets. */
#include "orchestrator/admin/commands/plan/signer/signer_quota.h"
#include "common/base/minmax.h"
#include "common/documents/policy_owners.h"
#include "common/documents/revoked.h"
#include "common/documents/team.h"
#include <string.h>

struct owner_search {
    const uint8_t *key;
    bool is_in_a_root, is_in_a_policy;
};

static void search_owner(void *arg, struct document *d)
{
    struct owner_search *s = arg;
    s->is_in_a_root |= d->type == DOCUMENT_ROOT && team_has_member(&d->root, s->key, s->key, TEAM_HOLDER);
    s->is_in_a_policy |= policy_owners_find(d, s->key) != NULL;
}

/* Policies go on listing a former owner, so that its secrets open. A request has no name, so a key that has left one of
 * its teams cannot make any. Neither can a revoked one, because a request has the effect of a record. */
bool signer_quota_is_owner(const struct shelf *s, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct document *root = shelf_root(s);
    struct owner_search search = {.key = key};
    shelf_each(s, search_owner, &search);

    if (team_find_removal(root, key, "", key) != NULL || revoked_check_member(shelf_last_status(s), key) == ERR_REVOKED)
        return false;
    return search.is_in_a_root ? team_has_member(&root->root, key, key, TEAM_HOLDER) : search.is_in_a_policy;
}

/* An owner without an entry takes over the one that has been unused for longest. */
static struct owner_pace *find_pace(struct signer_quota *q, const uint8_t owner[ED25519_PUBLIC_LEN])
{
    struct owner_pace *oldest = &q->paces[0];
    for (size_t i = 0; i < SIGNER_PACED_OWNERS_MAX; i++) {
        if (memcmp(q->paces[i].owner, owner, ED25519_PUBLIC_LEN) == 0)
            return &q->paces[i];
        if (q->paces[i].paid_until_ms < oldest->paid_until_ms)
            oldest = &q->paces[i];
    }

    *oldest = (struct owner_pace){.paid_until_ms = 0};
    memcpy(oldest->owner, owner, ED25519_PUBLIC_LEN);
    return oldest;
}

bool signer_quota_take_status(struct signer_quota *q, const uint8_t owner[ED25519_PUBLIC_LEN], uint64_t now_ms)
{
    struct owner_pace *p = find_pace(q, owner);
    uint64_t until_ms = max_u64(p->paid_until_ms, now_ms) + SIGNER_OWNER_INTERVAL_MS;
    if (until_ms > now_ms + (uint64_t)SIGNER_OWNER_BURST * SIGNER_OWNER_INTERVAL_MS)
        return false;
    p->paid_until_ms = until_ms;
    return true;
}

struct free_rows {
    const uint8_t *owner;
    size_t own, all;
};

static int count_row(void *arg, const struct withdrawal *w)
{
    struct free_rows *f = arg;
    if (f->all > 0)
        f->all--;
    if (f->own > 0 && memcmp(w->owner, f->owner, ED25519_PUBLIC_LEN) == 0)
        f->own--;
    return 0;
}

int signer_quota_free_rows(const struct document *status, const uint8_t owner[ED25519_PUBLIC_LEN], size_t *ret,
                           struct err *err)
{
    struct free_rows f = {owner, SIGNER_OWNER_ROWS_MAX, SIGNER_ROWS_MAX};
    for (size_t i = 0; status != NULL && i < status->status.withdrawal_count; i++)
        (void)count_row(&f, &status->status.withdrawals[i]);
    if (status != NULL)
        TRY(revoked_each_in_parts(status, NULL, &(struct revoked_visits){.withdrawal = count_row, .arg = &f}, err));

    *ret = min_size(f.own, f.all);
    return 0;
}

int signer_quota_count_neighbours(const struct document *status, const struct withdrawal *w, size_t *ret,
                                  struct err *err)
{
    const uint16_t shard_key = revoked_envelope_shard_key(w->envelope);
    *ret = 0;
    if (status == NULL || status->parts == NULL)
        return 0;

    TRY(parts_load_shard(status->parts, shard_key, err));
    const struct part *part = status->parts->at[part_number(shard_key, status->parts->count)];
    for (size_t i = 0; i < part->count; i++) {
        const struct part_row *row = part_row(part, i);
        *ret += bytes_equal(part_row_value(row, REVOKED_OWNER), BYTES_OF(w->owner)) &&
                part_number(part_row_shard_key(PART_REVOKED, row), PARTS_MAX) == part_number(shard_key, PARTS_MAX);
    }
    return 0;
}
