/* candidates: searches one list of devices and one of secrets, and falls back to the directory `envelopes`. */
#include "orchestrator/admin/ledger/candidates.h"
#include "common/base/arena.h"
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "common/documents/devices.h"
#include "common/documents/entry_row.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include "orchestrator/base/config.h"
#include <stdlib.h>
#include <string.h>

#define CANDIDATES_MAX 8192u /* secrets; the devices are as many as the inventory has */

struct candidate_list {
    const char *label;
    struct candidate *at;
    size_t count;
};

struct candidates {
    struct candidate_list devices, secrets;
    size_t device_max;
    struct arena memory;
    const struct loader *shelf;
    struct history *history;
    uint8_t asked[SHELF_ENVELOPES_MAX][ENVELOPE_ID_LEN]; /* by candidates_envelope */
    size_t asked_count;
    const char *name;      /* of the one secret that is wanted, or NULL */
    size_t envelope_count; /* on the shelf */
    struct envelope_index bulk;
    bool has_bulk; /* the index is built when a secret is first not found */
};

static const char *copy_bytes(struct candidates *c, struct bytes text)
{
    return text.len > 0 ? alloc_copy(&c->memory, text) : NULL;
}

static void add_secret(struct candidates *c, struct bytes owner, struct bytes id, struct bytes operation)
{
    struct candidate_list *all = &c->secrets;
    for (size_t i = 0; i < all->count; i++)
        if (bytes_equal(all->at[i].b, id) && bytes_equal(all->at[i].a, owner))
            return;
    if (all->count == CANDIDATES_MAX || owner.len != ED25519_PUBLIC_LEN || id.len != ENVELOPE_ID_LEN)
        return;

    struct candidate one = {BYTES(copy_bytes(c, owner), owner.len), BYTES(copy_bytes(c, id), id.len),
                            copy_bytes(c, operation)};
    all->at[all->count++] = one;
}

static void add_document(void *arg, struct document *d)
{
    struct candidates *c = arg;
    if (d->type != DOCUMENT_ENVELOPE)
        return;

    c->envelope_count++;
    add_secret(c, BYTES_OF(d->envelope.owner), BYTES_OF(d->envelope.id), bytes_str(d->envelope.operation));
}

static void add_named(struct candidates *c, const uint8_t owner[ED25519_PUBLIC_LEN])
{
    uint8_t id[ENVELOPE_ID_LEN];
    secret_name_id(c->shelf->config->network, owner, c->name, id);
    add_secret(c, BYTES(owner, ED25519_PUBLIC_LEN), BYTES_OF(id), BYTES_NONE);
}

static void add_owners(void *arg, struct document *d)
{
    if (d->type == DOCUMENT_ROOT)
        for (size_t i = 0; i < d->root.owner_count; i++)
            add_named(arg, d->root.owners[i].key.public);
    if (d->type == DOCUMENT_POLICY)
        for (size_t i = 0; i < d->policy.owner_count; i++)
            add_named(arg, d->policy.owners[i].public);
}

const struct candidate *candidates_named(const struct candidates *c, size_t *ret_count)
{
    *ret_count = c->secrets.count;
    return c->secrets.at;
}

/* The first pass only counts. */
static int add_device(void *arg, const struct device *d)
{
    struct candidates *c = arg;
    if (c->devices.at != NULL) {
        struct device named = *d;
        device_recall_name(&named);
        const char *id = copy_bytes(c, bytes_str(named.id)), *key = copy_bytes(c, BYTES_OF(d->key_hash));
        if (id == NULL || key == NULL)
            return ERR_NOMEM;
        c->devices.at[c->devices.count] = (struct candidate){bytes_str(id), BYTES(key, HASH_LEN), id};
    }

    c->devices.count++;
    return c->devices.count == c->device_max ? ERR_FULL : 0;
}

/* Skips the parts that an inventory shares with the one before it. */
static int each_device(struct candidates *c, const struct history *h, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; i < h->inventory_count; i++) {
        int one = devices_each_changed(h->inventories[i], i > 0 ? h->inventories[i - 1] : NULL, add_device, c, err);
        if (one == ERR_FULL || one == ERR_NOMEM)
            return one;
        if (one != 0)
            rc = one;
    }
    return rc;
}

static bool add_devices(struct candidates *c, const struct history *h)
{
    struct err why = {.code = 0};
    if (each_device(c, h, &why) != 0)
        (void)fprintf(stderr, "enfilade: some workloads cannot be identified: %s\n", why.text);

    c->device_max = c->devices.count;
    c->devices.at = alloc_in(&c->memory, c->device_max + 1, sizeof(*c->devices.at));
    c->devices.count = 0;
    return c->device_max == 0 || each_device(c, h, NULL) != ERR_NOMEM;
}

void candidates_ask(struct candidates *c, const struct client_node *node)
{
    CLEANUP_POINTER(message_free) struct message *m = node_access_get(node, MESSAGE_MARGINS_GET, MESSAGE_MARGINS, NULL);
    for (size_t i = 0; m != NULL && i < m->margins.margins.count; i++) {
        const struct msg_margin *one = &m->margins.margins.at[i];
        add_secret(c, one->owner, one->id, one->operation);
    }
}

/* A match moves to the front, because the same device or secret is likely to appear again. */
static const struct candidate *find_match(struct candidate_list *all, struct bytes salt, const uint8_t hash[HASH_LEN])
{
    for (size_t i = 0; i < all->count; i++) {
        const struct candidate one = all->at[i];
        if (!entry_row_commits_to(BYTES(hash, HASH_LEN), all->label, salt, one.a, one.b))
            continue;

        memmove(&all->at[1], &all->at[0], i * sizeof(one));
        all->at[0] = one;
        return &all->at[0];
    }
    return NULL;
}

const struct candidate *candidates_device(struct candidates *c, struct bytes salt, const uint8_t hash[HASH_LEN])
{
    if (c->devices.at == NULL && !add_devices(c, c->history))
        return NULL;
    return find_match(&c->devices, salt, hash);
}

struct trial {
    struct candidates *candidates;
    struct bytes salt;
    const uint8_t *hash;
};

static bool header_matches(void *arg, const struct envelope_header *header)
{
    const struct trial *t = arg;
    return entry_row_commits_to(BYTES(t->hash, HASH_LEN), t->candidates->secrets.label, t->salt,
                                BYTES_OF(header->owner), BYTES_OF(header->id));
}

/* Walks point to envelopes on the shelf, so the shelf must never get full enough to evict one. */
static void keep_envelope(struct candidates *c, struct bytes note, const char *policy)
{
    enum shelf_outcome outcome;
    const struct document *held = NULL;
    if (c->envelope_count >= SHELF_ENVELOPES_MAX)
        return;

    history_fetch_policy(c->history, policy, BYTES_NONE);
    c->envelope_count += shelf_restore(c->shelf->shelf, note, "", &outcome, &held, NULL) == 0;
}

static int add_found(void *arg, const struct indexed_envelope *e, struct err *)
{
    struct candidates *c = ((const struct trial *)arg)->candidates;
    const struct envelope *found = &e->document->envelope;

    if (c->secrets.count == CANDIDATES_MAX)
        c->secrets.count--; /* drops the least recently used one */
    add_secret(c, BYTES_OF(found->owner), BYTES_OF(found->id), bytes_str(found->operation));
    keep_envelope(c, e->note, found->policy_name);
    return 1;
}

const struct candidate *candidates_secret(struct candidates *c, struct bytes salt, const uint8_t hash[HASH_LEN])
{
    const struct candidate *known = find_match(&c->secrets, salt, hash);
    struct trial trial = {c, salt, hash};
    struct err why = {.code = 0};
    if (known != NULL || c->name != NULL)
        return known;

    if (!c->has_bulk && envelope_index_add(&c->bulk, c->shelf, 0, &why) != 0)
        (void)fprintf(stderr, "enfilade: some secrets cannot be identified: %s\n", why.text);
    c->has_bulk = true;
    c->bulk.is_quiet = true; /* the report prints its own progress */

    bool is_found = envelope_index_each(&c->bulk, NULL, header_matches, add_found, &trial, &why) > 0;
    return is_found ? find_match(&c->secrets, salt, hash) : NULL;
}

/* Asks the node that has granted, or the first one that answers if that node has left or is down. */
static struct message *ask_for_documents(const struct client_config *c, const char *node,
                                         struct msg_document_want *want)
{
    const struct client_node *own = node_access_find(c, node);
    struct message *m = own != NULL ? node_access_documents(own, want, 1) : NULL;
    for (size_t i = 0; m == NULL && i < c->node_count; i++)
        if (&c->nodes[i] != own)
            m = node_access_documents(&c->nodes[i], want, 1);
    return m;
}

/* Only envelopes with a new id are taken, so that none is replaced to which a walk points. */
static void fetch_envelopes(struct candidates *c, const char *node, const uint8_t id[ENVELOPE_ID_LEN])
{
    const struct value_text name = hex_text(BYTES(id, ENVELOPE_ID_LEN));
    if (shelf_find(c->shelf->shelf, DOCUMENT_ENVELOPE, bytes_str(name.text)) != NULL)
        return;

    struct msg_document_want want = {.type = bytes_str(document_type_name(DOCUMENT_ENVELOPE)),
                                     .name = bytes_str(name.text)};
    CLEANUP_POINTER(message_free) struct message *m = ask_for_documents(c->shelf->config, node, &want);
    for (size_t i = 0; m != NULL && i < m->documents.notes.count; i++) {
        const struct bytes note = m->documents.notes.at[i].text;
        struct document_claim claim;
        if (document_peek(note, &claim, NULL) == 0 && claim.type == DOCUMENT_ENVELOPE &&
            str_equal(claim.name, name.text))
            keep_envelope(c, note, claim.policy);
    }
}

const struct document *candidates_envelope(struct candidates *c, const char *node,
                                           const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN])
{
    bool must_ask = c->history->is_lazy && c->asked_count < SHELF_ENVELOPES_MAX;
    for (size_t i = 0; must_ask && i < c->asked_count; i++)
        must_ask = memcmp(c->asked[i], id, ENVELOPE_ID_LEN) != 0;

    if (must_ask) {
        memcpy(c->asked[c->asked_count++], id, ENVELOPE_ID_LEN);
        fetch_envelopes(c, node, id);
    }
    return shelf_find_envelope(c->shelf->shelf, owner, id);
}

struct candidates *candidates_new(struct history *h, const char *name)
{
    const struct loader *shelf = h->shelf;
    const struct client_config *config = shelf->config;
    struct candidates *c = alloc_zeroed(1, sizeof(*c));

    c->shelf = shelf;
    c->history = h;
    c->name = name;
    c->devices.label = "commit-subject";
    c->secrets.label = "commit-secret";
    c->secrets.at = alloc_in(&c->memory, CANDIDATES_MAX, sizeof(*c->secrets.at));

    shelf_each(shelf->shelf, name != NULL ? add_owners : add_document, c);
    if (name != NULL)
        return c;

    for (size_t i = 0; i < config->operation_count; i++) {
        const struct client_operation *o = &config->operations[i];
        add_secret(c, BYTES_OF(o->owner.public), BYTES_OF(o->envelope), bytes_str(o->name));
    }
    return c;
}

void candidates_free(struct candidates *c)
{
    if (c == NULL)
        return;
    envelope_index_done(&c->bulk);
    arena_done(&c->memory);
    free(c);
}
