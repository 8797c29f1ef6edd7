/* known_keys: keeps one sorted array. */
#include "orchestrator/admin/ledger/known_keys.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include <stdlib.h>
#include <string.h>

/* Returns the position of the first key that is not below this one. Without `public`, only the name counts. */
static size_t seek(const struct known_keys *k, const char *name, const uint8_t *public)
{
    size_t low = 0, high = k->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        int order = strcmp(k->at[middle].key.name, name);
        if (order == 0 && public != NULL)
            order = memcmp(k->at[middle].key.public, public, ED25519_PUBLIC_LEN);

        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct known_key *entry_of(struct known_keys *k, const struct note_key *key)
{
    const size_t i = seek(k, key->name, key->public);
    if (i < k->count && str_equal(k->at[i].key.name, key->name) &&
        memcmp(k->at[i].key.public, key->public, sizeof(key->public)) == 0)
        return &k->at[i];

    k->at = alloc_resize(k->at, k->count + 1, sizeof(*k->at));
    memmove(&k->at[i + 1], &k->at[i], (k->count++ - i) * sizeof(*k->at));
    k->at[i] = (struct known_key){.key = *key, .since_ms = UINT64_MAX};
    return &k->at[i];
}

static void add(struct known_keys *k, const struct document *d, const struct note_key *key)
{
    struct known_key *entry = entry_of(k, key);
    entry->since_ms = min_u64(entry->since_ms, d->issued_ms);
}

static void add_document(void *keys, struct document *d)
{
    for (size_t i = 0; d->type == DOCUMENT_POLICY && i < d->policy.owner_count; i++)
        add(keys, d, &d->policy.owners[i]);
    if (d->type != DOCUMENT_ROOT)
        return;

    for (enum role role = 0; role < ROLE_COUNT; role++)
        for (size_t i = 0; i < d->root.role[role].count; i++)
            add(keys, d, &d->root.role[role].keys[i]);
    for (size_t i = 0; i < d->root.owner_count; i++)
        add(keys, d, &d->root.owners[i].key);
    for (size_t i = 0; i < d->root.team_line_count; i++)
        add(keys, d, &d->root.team_lines[i].key);
}

static void mark_members(struct known_keys *k, const struct root *root, const struct root_owner *o, enum team_role role)
{
    const struct note_key *members[TEAM_MEMBERS_MAX];
    const size_t count = team_members(root, o, role, members);
    for (size_t i = 0; i < count; i++)
        entry_of(k, members[i])->is_current = true;
}

void known_keys_init(struct known_keys *k, const struct history *h)
{
    *k = (struct known_keys){};
    history_each_document(h, add_document, k);

    const struct root *root = &shelf_root(h->shelf->shelf)->root;
    for (enum role role = 0; role < ROLE_COUNT; role++)
        for (size_t i = 0; i < root->role[role].count; i++)
            entry_of(k, &root->role[role].keys[i])->is_current = true;
    for (size_t i = 0; i < root->owner_count; i++) {
        mark_members(k, root, &root->owners[i], TEAM_HOLDER);
        mark_members(k, root, &root->owners[i], TEAM_WRITER);
    }
}

void known_keys_done(struct known_keys *k)
{
    free(k->at);
    *k = (struct known_keys){};
}

size_t known_keys_find(const struct known_keys *k, const char *name, const struct known_key **ret_first)
{
    const size_t first = seek(k, name, NULL);
    size_t end = first;
    while (end < k->count && str_equal(k->at[end].key.name, name))
        end++;

    *ret_first = end > first ? &k->at[first] : NULL;
    return end - first;
}

struct description known_keys_label(const struct known_keys *k, const char *name, const uint8_t *public)
{
    const struct known_key *namesakes = NULL;
    const size_t count = known_keys_find(k, name, &namesakes);
    if (namesakes == NULL || count == 1)
        return printed_text("%s", name);

    for (size_t i = 0; public != NULL && i < count; i++) {
        if (memcmp(namesakes[i].key.public, public, ED25519_PUBLIC_LEN) != 0)
            continue;

        uint8_t id[4];
        note_key_id_as(&namesakes[i].key, NOTE_TYPE_ED25519, id);
        return printed_text("%s (%s key %s)", name, namesakes[i].is_current ? "current" : "former",
                            hex_text(BYTES_OF(id)).text);
    }
    return printed_text("%s (one of %zu keys with that name)", name, count);
}
