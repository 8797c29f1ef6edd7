/* key_names: tries the keys of all roots, because a signer may have left since. */
#include "orchestrator/admin/ledger/key_names.h"
#include "common/base/word_list.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/describe/describe_published.h"

struct owner_search {
    const uint8_t *key;
    const char *name;
};

/* The roots come first, and the newest of them decides. */
static void find_owner(void *arg, struct document *d)
{
    struct owner_search *s = arg;
    const char *member = d->type == DOCUMENT_ROOT ? describe_published_member(&d->root, s->key) : NULL;
    const struct note_key *owner = policy_owners_find(d, s->key);
    if (member != NULL)
        s->name = member;
    else if (s->name == NULL && owner != NULL)
        s->name = owner->name;
}

const char *key_names_owner(const struct shelf *s, const uint8_t key[ED25519_PUBLIC_LEN])
{
    struct owner_search search = {key, NULL};
    shelf_each(s, find_owner, &search);
    return search.name;
}

struct signed_thing { /* one of the two */
    struct bytes note;
    const struct change_signatures *signatures;
};

static bool has_signed(struct signed_thing thing, const struct note_key *key)
{
    if (thing.signatures != NULL)
        return change_signatures_has(thing.signatures, key->public);

    bool is_signed = false;
    struct bytes text;
    return note_verify_forms(SIGNATURE_ANY_FORM, thing.note, key, 1, &is_signed, &text, NULL) == 0 && is_signed;
}

static bool is_same_key(const struct note_key *a, const struct note_key *b)
{
    return str_equal(a->name, b->name) && memcmp(a->public, b->public, sizeof(a->public)) == 0;
}

static void add_if_signed(struct signed_thing thing, const struct note_key *key, struct signers *to)
{
    for (size_t i = 0; i < to->key_count; i++)
        if (is_same_key(to->keys[i], key))
            return;
    if (to->key_count == NOTE_SIGNATURES_MAX || !has_signed(thing, key))
        return;

    to->keys[to->key_count++] = key;
    if (!word_list_has(to->names, to->count, key->name))
        to->names[to->count++] = key->name;
}

static bool has_key_at(const struct role_keys *role, size_t index, const struct note_key *key)
{
    return index < role->count && is_same_key(&role->keys[index], key);
}

/* Most roots repeat the keys of the one before them, which need not be tried again. */
static void add_roles(const struct shelf *s, struct signed_thing thing, struct signers *to)
{
    const struct role_keys *before = NULL;
    for (size_t i = 0; i < shelf_roots_count(s); i++) {
        const struct role_keys *roles = shelf_roots_at(s, i)->root.role;
        for (enum role role = 0; role < ROLE_COUNT; role++)
            for (size_t k = 0; k < roles[role].count; k++)
                if (before == NULL || !has_key_at(&before[role], k, &roles[role].keys[k]))
                    add_if_signed(thing, &roles[role].keys[k], to);
        before = roles;
    }
}

void key_names_add_signers(const struct shelf *s, const struct document *d, struct bytes note, struct signers *to)
{
    const struct signed_thing thing = {.note = note};
    add_roles(s, thing, to);
    if (d->type != DOCUMENT_POLICY)
        return;

    for (size_t i = 0; i < d->policy.owner_count; i++)
        add_if_signed(thing, &d->policy.owners[i], to);

    const struct root *root = &shelf_root(s)->root;
    for (size_t i = 0; i < root->team_line_count; i++)
        add_if_signed(thing, &root->team_lines[i].key, to);
}

void key_names_add_change(const struct shelf *s, const struct change_signatures *signatures, struct signers *to)
{
    add_roles(s, (struct signed_thing){.signatures = signatures}, to);
}
