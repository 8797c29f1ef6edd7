/* shelf: which documents are in force, and how they are found. */
#include "common/documents/expiry_advice.h"
#include "common/documents/payload_holders.h"
#include "common/documents/shelf_inside.h"
#include "common/documents/succession.h"
#include <stdlib.h>
#include <string.h>

#define HASH_KEY_LEN 4u

/* ---- rows */

static bool row_new(struct row *r, size_t max)
{
    r->at = calloc(max, sizeof(*r->at));
    r->max = max;
    return r->at != NULL;
}

static void row_free(struct row *r)
{
    for (size_t i = 0; i < r->count; i++)
        document_unref(r->at[i]);
    free(r->at);
}

static size_t bucket_of(struct bytes key)
{
    size_t bucket = 0;
    for (size_t i = 0; i < key.len; i++)
        bucket = (bucket * 37 + key.p[i]) % ROW_BUCKETS;
    return bucket;
}

static void index_add(struct row_index *index, struct bytes key, size_t position)
{
    uint16_t *first = &index->first[bucket_of(key)];
    index->next[position] = *first;
    *first = (uint16_t)position;
}

/* These two give the positions that may have the key. Without an index, those are all. */
static size_t first_position(const struct row *r, const struct row_index *index, struct bytes key)
{
    return index != NULL ? index->first[bucket_of(key)] : r->count > 0;
}

static size_t next_position(const struct row *r, const struct row_index *index, size_t position)
{
    if (index != NULL)
        return index->next[position];
    return position < r->count ? position + 1 : 0;
}

void shelf_row_append(struct row *r, struct document *d)
{
    r->at[r->count++] = d;
    r->edit_count++;
    if (r->by_name == NULL)
        return;

    index_add(r->by_name, bytes_str(d->name), r->count);
    index_add(r->by_hash, BYTES(d->hash, HASH_KEY_LEN), r->count);
}

void shelf_row_remove(struct row *r, size_t i)
{
    document_unref(r->at[i]);
    memmove(&r->at[i], &r->at[i + 1], (r->count - i - 1) * sizeof(*r->at));
    r->count--;
    r->edit_count++;
    if (r->by_name == NULL)
        return;

    /* The positions have changed. */
    const size_t count = r->count;
    memset(r->by_name->first, 0, sizeof(r->by_name->first));
    memset(r->by_hash->first, 0, sizeof(r->by_hash->first));
    for (r->count = 0; r->count < count;)
        shelf_row_append(r, r->at[r->count]);
}

struct row *shelf_row(const struct shelf *s, enum document_type type)
{
    struct shelf *m = (struct shelf *)s;
    struct row *const rows[] = {
        [DOCUMENT_ROOT] = &m->roots,   [DOCUMENT_POLICY] = &m->policies, [DOCUMENT_ENVELOPE] = &m->envelopes,
        [DOCUMENT_CHAIN] = &m->chains, [DOCUMENT_RECORD] = &m->records,  [DOCUMENT_REMOVAL] = &m->removals};
    ASSERT_ROW_FOR_EACH_TYPE(rows);
    return (size_t)type < DOCUMENT_TYPE_COUNT ? rows[type] : NULL;
}

bool shelf_is_exempt(const struct shelf *s, enum shelf_exemption exemption)
{
    return ((unsigned)s->user & (unsigned)exemption) != 0;
}

int shelf_slot(enum document_type type)
{
    return type == DOCUMENT_ROSTER      ? IN_FORCE_ROSTER
           : type == DOCUMENT_INVENTORY ? IN_FORCE_INVENTORY
           : type == DOCUMENT_STATUS    ? IN_FORCE_STATUS
                                        : -1;
}

int shelf_new(enum shelf_user user, const char *network, const uint8_t root_hash[HASH_LEN], struct shelf **ret)
{
    if (__builtin_popcount(user) != 1)
        return ERR_INTERNAL;
    TRY(text_name(network, "network", NULL));
    struct shelf *s = calloc(1, sizeof(*s));
    if (s == NULL)
        return ERR_NOMEM;
    s->user = user;
    memcpy(s->network, network, strlen(network) + 1);
    s->pinned = root_hash != NULL;
    if (s->pinned)
        memcpy(s->root_hash, root_hash, HASH_LEN);
    if (!row_new(&s->roots, SHELF_ROOTS_MAX) || !row_new(&s->policies, (size_t)SHELF_VERSIONS_MAX) ||
        !row_new(&s->envelopes, SHELF_ENVELOPES_MAX) || !row_new(&s->chains, SHELF_CHAINS_MAX) ||
        !row_new(&s->records, SHELF_RECORDS_MAX) || !row_new(&s->removals, ROOT_TEAM_LINES_MAX)) {
        shelf_free(s);
        return ERR_NOMEM;
    }
    s->policies.by_name = &s->policies_by_name;
    s->policies.by_hash = &s->policies_by_hash;
    *ret = s;
    return 0;
}

void shelf_free(struct shelf *s)
{
    if (s == NULL)
        return;
    row_free(&s->roots);
    row_free(&s->policies);
    row_free(&s->envelopes);
    row_free(&s->chains);
    row_free(&s->records);
    row_free(&s->removals);
    for (size_t i = 0; i < IN_FORCE_COUNT; i++) {
        document_unref(s->in_force[i]);
        document_unref(s->last[i]);
        document_unref(s->baseline[i]);
        document_unref(s->waiting[i]);
        document_unref(s->incomplete[i]);
        parts_unref(s->lent[i]);
    }
    parts_dirs_done(&s->folders);
    arena_done(&s->part_texts);
    free(s);
}

static void row_copy(struct row *to, const struct row *from)
{
    for (size_t i = 0; i < from->count; i++)
        shelf_row_append(to, document_ref(from->at[i]));
}

static struct document *ref_if_any(struct document *d)
{
    return d != NULL ? document_ref(d) : NULL;
}

int shelf_copy(const struct shelf *s, struct shelf **ret)
{
    struct shelf *copy = NULL;
    TRY(shelf_new(s->user, s->network, s->root_hash, &copy));
    copy->archive = s->archive;
    copy->archive.recall = NULL; /* it would load into s */

    row_copy(&copy->roots, &s->roots);
    row_copy(&copy->removals, &s->removals);
    row_copy(&copy->policies, &s->policies);
    for (size_t i = 0; i < IN_FORCE_COUNT; i++) {
        copy->in_force[i] = ref_if_any(s->in_force[i]);
        copy->last[i] = ref_if_any(s->last[i]);
        copy->baseline[i] = ref_if_any(s->baseline[i]);
        copy->incomplete[i] = ref_if_any(s->incomplete[i]);
    }

    *ret = copy;
    return 0;
}

/* ---- finding */

struct document *shelf_root(const struct shelf *s)
{
    return s->roots.count > 0 ? s->roots.at[s->roots.count - 1] : NULL;
}

/* Chains have no version: the one that lives longest. An envelope may be renewed under the same generation. */
static bool is_newer(const struct document *d, const struct document *than)
{
    if (than == NULL || d->type == DOCUMENT_CHAIN)
        return than == NULL || d->expires_ms > than->expires_ms;
    return d->version > than->version || (d->version == than->version && d->issued_ms > than->issued_ms);
}

struct document *shelf_find(const struct shelf *s, enum document_type type, struct bytes name)
{
    int slot = shelf_slot(type);
    if (slot >= 0)
        return s->in_force[slot];
    if (type == DOCUMENT_ROOT)
        return shelf_root(s);
    const struct row *r = shelf_row(s, type);
    if (r == NULL)
        return NULL;

    struct document *best = NULL;
    for (size_t i = first_position(r, r->by_name, name); i != 0; i = next_position(r, r->by_name, i))
        if (bytes_is(name, r->at[i - 1]->name) && is_newer(r->at[i - 1], best))
            best = r->at[i - 1];
    return best;
}

struct document *shelf_roster(const struct shelf *s)
{
    return shelf_find(s, DOCUMENT_ROSTER, BYTES_NONE);
}

struct document *shelf_inventory(const struct shelf *s)
{
    return shelf_find(s, DOCUMENT_INVENTORY, BYTES_NONE);
}

struct document *shelf_status(const struct shelf *s)
{
    return shelf_find(s, DOCUMENT_STATUS, BYTES_NONE);
}

struct document *shelf_find_hash(const struct shelf *s, enum document_type type, const uint8_t hash[HASH_LEN])
{
    int slot = shelf_slot(type);
    if (slot >= 0) {
        struct document *d = s->in_force[slot];
        return d != NULL && memcmp(d->hash, hash, HASH_LEN) == 0 ? d : NULL;
    }
    const struct row *r = shelf_row(s, type);
    if (r == NULL)
        return NULL;

    const struct bytes key = BYTES(hash, HASH_KEY_LEN);
    for (size_t i = first_position(r, r->by_hash, key); i != 0; i = next_position(r, r->by_hash, i))
        if (memcmp(r->at[i - 1]->hash, hash, HASH_LEN) == 0)
            return r->at[i - 1];
    return NULL;
}

struct document *shelf_policy_in_force(const struct shelf *s, struct bytes name)
{
    const struct document *status = s->in_force[IN_FORCE_STATUS];
    const struct status_entry *e = status != NULL ? status_find_entry(&status->status, DOCUMENT_POLICY, name) : NULL;
    return e != NULL ? shelf_policy_of_entry(s, e) : NULL;
}

struct document *shelf_policy_of_entry(const struct shelf *s, const struct status_entry *e)
{
    struct document *d = shelf_find_hash(s, DOCUMENT_POLICY, e->hash);
    return d != NULL && status_entry_names(e, d) ? d : NULL;
}

bool shelf_is_of_secret(const struct document *envelope, const uint8_t owner[ED25519_PUBLIC_LEN],
                        const uint8_t id[ENVELOPE_ID_LEN])
{
    return memcmp(envelope->envelope.id, id, ENVELOPE_ID_LEN) == 0 &&
           memcmp(envelope->envelope.owner, owner, ED25519_PUBLIC_LEN) == 0;
}

/* `generation` is NULL for any. */
static struct document *find_newest(const struct shelf *s, const uint8_t *owner, const uint8_t *id,
                                    const uint64_t *generation)
{
    struct document *best = NULL;
    for (size_t i = 0; i < s->envelopes.count; i++) {
        struct document *d = s->envelopes.at[i];
        if ((generation == NULL || d->version == *generation) && shelf_is_of_secret(d, owner, id) && is_newer(d, best))
            best = d;
    }
    return best;
}

struct document *shelf_find_envelope(const struct shelf *s, const uint8_t owner[ED25519_PUBLIC_LEN],
                                     const uint8_t id[ENVELOPE_ID_LEN])
{
    return find_newest(s, owner, id, NULL);
}

struct document *shelf_find_generation(const struct shelf *s, const uint8_t owner[ED25519_PUBLIC_LEN],
                                       const uint8_t id[ENVELOPE_ID_LEN], uint64_t generation)
{
    return find_newest(s, owner, id, &generation);
}

void shelf_drop_superseded(struct shelf *s, const struct document *envelope)
{
    const struct envelope *e = &envelope->envelope;
    for (size_t i = s->envelopes.count; i-- > 0;) {
        const struct document *d = s->envelopes.at[i];
        if (shelf_is_of_secret(d, e->owner, e->id) && is_newer(envelope, d))
            shelf_row_remove(&s->envelopes, i);
    }
}

void shelf_drop_large_envelopes(struct shelf *s)
{
    for (size_t i = s->envelopes.count; i-- > 0;)
        if (payload_is_on_nodes(&s->envelopes.at[i]->envelope))
            shelf_row_remove(&s->envelopes, i);
}

static void each_row(const struct row *r, void (*visit)(void *arg, struct document *d), void *arg)
{
    for (size_t i = 0; i < r->count; i++)
        visit(arg, r->at[i]);
}

void shelf_each(const struct shelf *s, void (*visit)(void *arg, struct document *d), void *arg)
{
    each_row(&s->roots, visit, arg);
    each_row(&s->removals, visit, arg);
    for (size_t i = 0; i < IN_FORCE_STATUS; i++)
        if (s->in_force[i] != NULL)
            visit(arg, s->in_force[i]);
    each_row(&s->policies, visit, arg);
    each_row(&s->envelopes, visit, arg);
    if (s->in_force[IN_FORCE_STATUS] != NULL)
        visit(arg, s->in_force[IN_FORCE_STATUS]);
    each_row(&s->chains, visit, arg);
}

const struct document *shelf_root_before(const struct shelf *s, uint64_t version)
{
    size_t i = s->roots.count;
    while (i > 1 && s->roots.at[i - 1]->version >= version)
        i--;
    return i > 0 ? s->roots.at[i - 1] : NULL;
}

/* ---- what binds the next one */

const struct root *shelf_root_of(const struct shelf *s, const struct document *status)
{
    const struct status_entry *e = status_find_entry(&status->status, DOCUMENT_ROOT, BYTES_NONE);
    const uint64_t version = e != NULL ? e->version : 0;
    return &shelf_root_before(s, version + 1)->root;
}

const struct document *shelf_last_status(const struct shelf *s)
{
    return s->last[IN_FORCE_STATUS];
}

const struct document *shelf_last_inventory(const struct shelf *s)
{
    return s->last[IN_FORCE_INVENTORY];
}

unsigned shelf_written_level(const struct shelf *s)
{
    const struct document *status = shelf_last_status(s);
    return status != NULL ? status->status.written_level : 1;
}

bool shelf_binds(const struct shelf *s, enum document_type type)
{
    const struct document *last = s->last[IN_FORCE_STATUS];
    return last != NULL && succession_binds(shelf_root_of(s, last), &shelf_root(s)->root, type);
}

struct document *shelf_baseline(const struct shelf *s, enum document_type type)
{
    int slot = shelf_slot(type);
    return slot >= 0 ? s->baseline[slot] : NULL;
}

/* ---- freshness */

static int check_fresh(const struct document *status, const struct document *d, enum document_type type,
                       uint64_t now_ms, struct err *err)
{
    const char *name = document_type_name(type);
    if (d == NULL)
        return err_set(err, ERR_DOCUMENTS, "the %s document is missing here", name);
    if (d->expires_ms <= now_ms)
        return err_set(err, ERR_EXPIRED, "the %s document, version %llu, has expired; %s", name,
                       (unsigned long long)d->version, expiry_advice(d).text);
    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        if (e->type != type)
            continue;
        if (d->version < e->version)
            return err_set(err, ERR_STALE, "the %s document held is version %llu, the status names version %llu", name,
                           (unsigned long long)d->version, (unsigned long long)e->version);
        if (d->version == e->version && memcmp(d->hash, e->hash, HASH_LEN) != 0)
            return err_set(err, ERR_STALE, "the %s document held differs from the version %llu that the status names",
                           name, (unsigned long long)d->version);
        return 0;
    }
    return err_set(err, ERR_STATUS, "the status does not name the %s document", name);
}

int shelf_fresh(const struct shelf *s, uint64_t now_ms, struct err *err)
{
    const struct document *status = s->in_force[IN_FORCE_STATUS];
    if (s->incomplete[IN_FORCE_STATUS] != NULL)
        return err_set(err, ERR_STATUS,
                       "parts of the status document, version %llu, are missing here; put the directory `" PARTS_DIR
                       "` next to it on the configuration servers",
                       (unsigned long long)s->incomplete[IN_FORCE_STATUS]->version);
    if (status == NULL)
        return err_set(err, ERR_STATUS, "the status document is missing here");
    if (status->expires_ms <= now_ms)
        return err_set(err, ERR_STATUS, "the status document, version %llu, has expired; %s",
                       (unsigned long long)status->version, expiry_advice(status).text);
    TRY(check_fresh(status, shelf_root(s), DOCUMENT_ROOT, now_ms, err));
    TRY(check_fresh(status, s->in_force[IN_FORCE_ROSTER], DOCUMENT_ROSTER, now_ms, err));
    if (s->forgoes_inventory || (s->postpones_inventory && shelf_missing_inventory(s) != NULL))
        return 0;
    return check_fresh(status, s->in_force[IN_FORCE_INVENTORY], DOCUMENT_INVENTORY, now_ms, err);
}

const struct status_entry *shelf_missing_inventory(const struct shelf *s)
{
    const struct document *status = s->in_force[IN_FORCE_STATUS], *held = s->in_force[IN_FORCE_INVENTORY];
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        if (e->type == DOCUMENT_INVENTORY && (held == NULL || held->version < e->version))
            return e;
    }
    return NULL;
}

void shelf_postpone_inventory(struct shelf *s, bool postpones)
{
    s->postpones_inventory = postpones;
}

void shelf_ignore_inventory(struct shelf *s)
{
    s->forgoes_inventory = true;
}
