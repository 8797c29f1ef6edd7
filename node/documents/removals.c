/* removals: keeps one mark for each closed envelope, and the sums of their sizes. */
#include "node/documents/removals.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/secret_kind.h"
#include "node/base/node.h"
#include "node/documents/feed_store.h"
#include "node/documents/record_store.h"
#include "node/store/store_rows.h"
#include <string.h>

#define MARK_PREFIX "closed/"
#define SUM_PREFIX "removed/"
#define VERSIONS_LEN_MAX ((size_t)1 << 30)

enum mark_kind {
    MARK_FOR_WINDOW,
    MARK_KEPT, /* a key of the bridge */
    MARK_DESTROYED,
};

struct mark {
    uint64_t since_ms, len;
    enum mark_kind kind;
    uint8_t owner[ED25519_PUBLIC_LEN];
    name_text policy;
};

/* ---- rows */

static int decode_mark(struct bytes value, struct mark *ret)
{
    struct cursor c = {value};
    struct bytes owner;
    uint8_t kind = 0;
    if (cursor_u64be(&c, &ret->since_ms) != 0 || cursor_u64be(&c, &ret->len) != 0 || cursor_u8(&c, &kind) != 0 ||
        kind > MARK_DESTROYED || cursor_take(&c, sizeof(ret->owner), &owner) != 0)
        return ERR_STORAGE;

    ret->kind = (enum mark_kind)kind;
    memcpy(ret->owner, owner.p, sizeof(ret->owner));
    WORDS_COPY_BYTES(ret->policy, c.left);
    return 0;
}

static int get_mark(struct store_txn *t, const uint8_t hash[HASH_LEN], struct mark *ret)
{
    struct bytes value;
    TRY(store_get(t, STORE_DOCUMENTS, HASH_KEY(MARK_PREFIX, hash), &value));
    return decode_mark(value, ret);
}

static int put_mark(struct store_txn *t, const uint8_t hash[HASH_LEN], const struct mark *m, struct err *err)
{
    CLEANUP(buf_done) struct buf value;
    buf_init(&value, 256);
    buf_u64be(&value, m->since_ms);
    buf_u64be(&value, m->len);
    buf_u8(&value, (uint8_t)m->kind);
    buf_put(&value, BYTES_OF(m->owner));
    buf_str(&value, m->policy);

    if (!buf_ok(&value))
        return ERR_NOMEM;
    return store_put(t, STORE_DOCUMENTS, HASH_KEY(MARK_PREFIX, hash), buf_view(&value), false, err);
}

int removals_bytes(struct store_txn *t, const uint8_t *owner, uint64_t *ret)
{
    const struct bytes key = STORE_KEY(bytes_str(SUM_PREFIX), BYTES(owner, owner != NULL ? ED25519_PUBLIC_LEN : 0));
    return store_get_numbers(t, STORE_DOCUMENTS, key, ret, 1);
}

int removals_count(struct store_txn *t, const uint8_t *owner, uint64_t more, uint64_t less, struct err *err)
{
    const struct bytes own = STORE_KEY(bytes_str(SUM_PREFIX), BYTES(owner, ED25519_PUBLIC_LEN));
    TRY(store_change_number(t, STORE_DOCUMENTS, own, more, less, err));
    return store_change_number(t, STORE_DOCUMENTS, bytes_str(SUM_PREFIX), more, less, err);
}

/* ---- marking */

static int add_mark(struct store_txn *t, const struct document *envelope, uint64_t now_ms, struct err *err)
{
    const struct envelope *e = &envelope->envelope;
    struct mark m = {.since_ms = now_ms, .len = envelope->note.len};
    m.kind = secret_kind_is_kept(e) ? MARK_KEPT : MARK_FOR_WINDOW;
    memcpy(m.owner, e->owner, sizeof(m.owner));
    memcpy(m.policy, e->policy_name, sizeof(m.policy));

    TRY(put_mark(t, envelope->hash, &m, err));
    return removals_count(t, m.owner, m.len, 0, err);
}

static int drop_mark(struct store_txn *t, const uint8_t hash[HASH_LEN], const struct mark *m, struct err *err)
{
    TRY(store_delete(t, STORE_DOCUMENTS, HASH_KEY(MARK_PREFIX, hash)));
    return removals_count(t, m->owner, 0, m->len, err);
}

int removals_unmark(struct store_txn *t, const uint8_t hash[HASH_LEN], struct err *err)
{
    struct mark m;
    const int rc = get_mark(t, hash, &m);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    return drop_mark(t, hash, &m, err);
}

/* A damaged envelope gets no mark, and does not keep the record from being stored. */
static int close_version(struct store_txn *t, const uint8_t hash[HASH_LEN], uint64_t now_ms, struct err *err)
{
    struct bytes note;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    int rc = envelope_store_note(t, hash, &note);
    if (rc == 0)
        rc = document_parse_note(note, "store", &d, NULL);
    if (rc != 0)
        return rc == ERR_NOMEM || rc == ERR_STORAGE ? rc : 0;

    if (d->type == DOCUMENT_ENVELOPE)
        rc = add_mark(t, d, now_ms, err);
    return rc;
}

/* It moves to the end of the feed, because a node whose window ended earlier must fetch it again. */
static int reopen_version(struct store_txn *t, const uint8_t hash[HASH_LEN], const struct mark *m, struct err *err)
{
    struct feed_row row;
    TRY(drop_mark(t, hash, m, err));

    int rc = feed_store_find(t, hash, &row);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    return feed_store_add(t, &row, err);
}

static int apply_to_version(struct store_txn *t, const struct secret_state *state, bool destroys,
                            const struct envelope_record *c, uint64_t now_ms, struct err *err)
{
    struct mark m;
    int rc = get_mark(t, c->hash, &m);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return rc;

    if (!secret_state_is_closed(state, envelope_record_version(c)))
        return rc == 0 ? reopen_version(t, c->hash, &m, err) : 0;
    if (rc == ERR_NOT_FOUND)
        TRY(close_version(t, c->hash, now_ms, err));

    if (!destroys || get_mark(t, c->hash, &m) != 0)
        return 0;
    m.kind = MARK_DESTROYED;
    return put_mark(t, c->hash, &m, err);
}

static bool collect_version(void *versions, const struct envelope_record *c)
{
    buf_put(versions, BYTES(c, sizeof(*c)));
    return true;
}

int removals_apply_state(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                         const uint8_t id[ENVELOPE_ID_LEN], bool destroys, uint64_t now_ms, struct err *err)
{
    struct stored_state stored;
    TRY(record_store_state(t, owner, id, &stored));

    CLEANUP(buf_done) struct buf versions;
    buf_init(&versions, VERSIONS_LEN_MAX);
    TRY(envelope_store_each_of(t, owner, id, collect_version, &versions));
    if (!buf_ok(&versions))
        return ERR_NOMEM;

    for (size_t at = 0; at < versions.len; at += sizeof(struct envelope_record)) {
        struct envelope_record c;
        memcpy(&c, versions.p + at, sizeof(c));
        TRY(apply_to_version(t, &stored.state, destroys, &c, now_ms, err));
    }
    return 0;
}

int removals_apply_record(struct store_txn *t, const struct document *record, uint64_t now_ms, struct err *err)
{
    const struct owner_record *o = &record->record;
    struct stored_state stored;
    TRY(record_store_state(t, o->owner, o->id, &stored));

    if (!hash_equal(stored.hash, record->hash))
        return 0;
    return removals_apply_state(t, o->owner, o->id, o->destroys && o->is_approved, now_ms, err);
}

int removals_apply_envelope(struct store_txn *t, const struct document *envelope, uint64_t now_ms, struct err *err)
{
    const struct envelope_record c = envelope_record_of(envelope);
    struct stored_state stored;
    TRY(record_store_state(t, c.owner, c.id, &stored));

    if (stored.state.number == 0)
        return 0;
    return apply_to_version(t, &stored.state, false, &c, now_ms, err);
}

/* ---- the recovery window */

/* While a policy that the status names is missing, its window is unknown, and nothing under it is deleted. */
void removals_read_windows(const struct shelf *s, struct removal_windows *ret)
{
    const struct document *status = shelf_last_status(s);
    ret->count = 0;
    for (size_t i = 0; status != NULL && i < status->status.document_count && ret->count < SHELF_POLICIES_MAX; i++) {
        const struct status_entry *e = &status->status.documents[i];
        if (e->type != DOCUMENT_POLICY)
            continue;

        const struct document *policy = shelf_find_hash(s, DOCUMENT_POLICY, e->hash);
        memcpy(ret->at[ret->count].policy, e->name, sizeof(name_text));
        ret->at[ret->count++].ms = policy != NULL ? policy->policy.recovery_window_ms : 0;
    }
}

/* Returns 0 if the envelope is kept, and 1 if it is due at once. Each envelope follows its own policy, so an owner
 * cannot choose a shorter window with a later version. */
static uint64_t due_ms(const struct removal_windows *windows, const struct mark *m)
{
    if (m->kind != MARK_FOR_WINDOW)
        return m->kind == MARK_DESTROYED ? 1 : 0;

    for (size_t i = 0; i < windows->count; i++)
        if (str_equal(windows->at[i].policy, m->policy))
            return windows->at[i].ms > 0 ? m->since_ms + windows->at[i].ms : 0;
    return m->since_ms + RECOVERY_WINDOW_DEFAULT_MS;
}

bool removals_is_marked(struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    struct mark m;
    return get_mark(t, hash, &m) == 0;
}

uint64_t removals_delete_ms(struct store_txn *t, const struct removal_windows *windows, const uint8_t hash[HASH_LEN])
{
    struct mark m;
    return get_mark(t, hash, &m) == 0 ? due_ms(windows, &m) : 0;
}

/* ---- deleting */

struct portion {
    struct removal_pass *pass;
    size_t read_count;
};

/* The window must also have passed by the monotonic clock (node_steady_ms), so that a wall clock that is set forward
 * deletes nothing early. */
static uint64_t deletion_ms(const struct removal_pass *pass, const struct mark *m)
{
    const uint64_t end_ms = due_ms(&pass->windows, m);
    if (end_ms == 0 || m->kind != MARK_FOR_WINDOW)
        return end_ms;

    const uint64_t window_ms = end_ms - m->since_ms;
    const bool was_dated_ahead = m->since_ms > pass->now_ms + CLOCK_SKEW_MS && pass->steady_since_ms != 0;
    if (was_dated_ahead) /* it was made before the clock was corrected */
        return pass->steady_since_ms + window_ms;

    return max_u64(end_ms, pass->steady_since_ms + node_steady_needed_ms(window_ms));
}

static bool on_mark(void *arg, struct bytes key, struct bytes value)
{
    struct portion *p = arg;
    struct removal_pass *pass = p->pass;
    struct mark m;
    if (key.len != strlen(MARK_PREFIX) + HASH_LEN || memcmp(key.p, MARK_PREFIX, strlen(MARK_PREFIX)) != 0)
        return false;

    memcpy(pass->after, key.p + strlen(MARK_PREFIX), HASH_LEN);
    pass->is_done = p->read_count++ < REMOVALS_READS_MAX && pass->deleted_count < REMOVALS_DELETES_MAX;
    if (!pass->is_done) /* the next portion begins with this mark */
        return false;

    uint64_t due = decode_mark(value, &m) == 0 ? deletion_ms(pass, &m) : 0;
    if (due != 0 && due <= pass->now_ms)
        memcpy(pass->deleted[pass->deleted_count++], pass->after, HASH_LEN);
    else if (due != 0 && (pass->next_due_ms == 0 || due < pass->next_due_ms))
        pass->next_due_ms = due;
    return true;
}

/* The envelope may be gone already, because it was renewed and has expired. */
static int delete_marked(struct store_txn *t, const uint8_t hash[HASH_LEN], struct err *err)
{
    struct mark m;
    struct feed_row row;
    struct bytes note;
    TRY(get_mark(t, hash, &m));
    TRY(drop_mark(t, hash, &m, err));

    int rc = feed_store_find(t, hash, &row);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;

    TRY(record_store_raise_deleted(t, row.owner, row.id, row.version + 1, err));
    TRY(envelope_store_note(t, hash, &note));
    return envelope_store_delete(t, note, err);
}

int removals_delete_due(struct store_txn *t, struct removal_pass *pass, struct err *err)
{
    pass->deleted_count = 0;
    pass->is_done = true;
    TRY(store_scan(t, STORE_DOCUMENTS, HASH_KEY(MARK_PREFIX, pass->after), on_mark, &(struct portion){.pass = pass}));

    for (size_t i = 0; i < pass->deleted_count; i++)
        TRY(delete_marked(t, pass->deleted[i], err));
    return 0;
}
