/* read: logs and forks as this node holds them, for its operator: read, not judged. */
#include "common/base/cleanup.h"
#include "common/ledger/pruned.h"
#include "common/ledger/subtrees.h"
#include "node/ledger/held.h"
#include "node/ledger/mirror.h"
#include "node/replication/inside.h"
#include <stdlib.h>
#include <string.h>

#define FORKS_SHOWN_MAX 128u
#define FORKS_BYTES_MAX (3u * 1024u * 1024u)

struct reading {
    struct worker_job worker;
    struct mesh *mesh;
    char author[NAME_MAX_LEN + 1];
    uint64_t from, count, reset_index;
    struct buf data, note;
    struct segment_out low; /* only its range is used */
    size_t range_count;
    size_t *end; /* of each piece in data */
    size_t piece_count, piece_max;
    struct err err;
    void (*done)(void *arg, const struct message *answer, const struct err *err);
    void *arg;
};

static void reading_free(struct reading *r)
{
    buf_done(&r->data);
    buf_done(&r->note);
    free(r->end);
    free(r);
}

/* Answers the caller, and frees r. */
static void deliver(struct reading *r, const struct message *answer)
{
    struct mesh *m = r->mesh;
    if (r->err.code == 0)
        r->done(r->arg, answer, NULL);
    else
        r->done(r->arg, NULL, &r->err);

    reading_free(r);
    mesh_leave(m);
}

static bool add_piece(struct reading *r, struct bytes piece)
{
    if (r->piece_count == r->piece_max || piece.len > r->data.max - r->data.len)
        return false;
    buf_put(&r->data, piece);
    r->end[r->piece_count++] = r->data.len;
    return buf_ok(&r->data);
}

static struct bytes piece(const struct reading *r, size_t i)
{
    size_t begin = i > 0 ? r->end[i - 1] : 0;
    return BYTES(r->data.p + begin, r->end[i] - begin);
}

static int start(struct mesh *m, size_t pieces, size_t bytes, void (*run)(struct worker_job *),
                 void (*done)(struct worker_job *, bool), struct reading *r)
{
    r->worker = (struct worker_job){.run = run, .done = done};
    r->mesh = m;
    r->piece_max = pieces;
    r->end = calloc(pieces + 1, sizeof(*r->end));
    buf_init(&r->data, bytes);
    buf_init(&r->note, CHECKPOINT_MAX);
    int rc = r->end != NULL ? worker_submit(m->node->store_thread, &r->worker) : ERR_NOMEM;
    if (rc != 0)
        reading_free(r);
    else
        m->busy++;
    return rc == 0 || rc == ERR_NOMEM ? rc : ERR_BUSY;
}

/* ---- entries */

/* As they stand there: whoever asks recomputes them. */
static int read_entries(struct reading *r, struct store_txn *t)
{
    struct mirror_state state;
    const struct held_log log = {.txn = t, .author = bytes_str(r->author)};
    TRY(mirror_state(t, bytes_str(r->author), &state, &r->err));
    TRY(segment_begin(t, bytes_str(r->author), &r->from, &r->low, &r->range_count, &r->err));
    for (uint64_t i = r->from; i < state.held.size && i - r->from < r->count; i++) {
        struct bytes entry;
        TRY(held_entry(&log, i, &entry));
        if (!add_piece(r, entry))
            break;
    }
    return buf_ok(&r->data) ? 0 : ERR_NOMEM;
}

static void entries_run(struct worker_job *worker)
{
    struct reading *r = (struct reading *)worker;
    struct store *s = r->mesh->node->store;
    struct store_txn *t = NULL;
    int rc = store_begin(s, false, &t, &r->err);
    if (rc == 0)
        rc = read_entries(r, t);
    store_abort(t);
    if (rc == 0)
        rc = mirror_notes(s, bytes_str(r->author), &r->note, NULL, NULL, &r->err);
    (void)err_complete(&r->err, rc);
}

static void entries_done(struct worker_job *worker, bool cancelled)
{
    struct reading *r = (struct reading *)worker;
    struct msg_entry_bytes *at = calloc(r->piece_count + 1, sizeof(*at));
    if (cancelled || at == NULL)
        (void)err_set(&r->err, cancelled ? ERR_CLOSED : ERR_NOMEM, "the entries cannot be read now");
    for (size_t i = 0; at != NULL && i < r->piece_count; i++)
        at[i].entry = piece(r, i);
    struct message answer = {.type = MESSAGE_ENTRIES, .entries = {.from = r->from, .checkpoint = buf_view(&r->note)}};
    answer.entries.range.at = r->low.range;
    answer.entries.range.count = r->range_count;
    answer.entries.entries.at = at;
    answer.entries.entries.count = r->piece_count;
    deliver(r, &answer);
    free(at);
}

int mesh_read(struct mesh *m, struct bytes author, uint64_t from, uint64_t count,
              void (*done)(void *arg, const struct message *entries, const struct err *err), void *arg)
{
    /* The store decides whether there is a copy: after a restart, gossip no longer knows a removed node. */
    if (!name_ok(author) || gossip_number(m->gossip, author) == MESH_ME)
        return ERR_NOT_FOUND;
    struct reading *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return ERR_NOMEM;
    count = count < LOG_READ_COUNT_MAX ? count : LOG_READ_COUNT_MAX;
    *r = (struct reading){.from = from, .count = count, .done = done, .arg = arg};
    memcpy(r->author, author.p, author.len);
    return start(m, count, LOG_READ_MAX, entries_run, entries_done, r);
}

/* ---- the hashes of entries that a reader skips */

/* The tiles of an export need one hash for each 256 pruned entries. A log that was restored lacks them. */
static int read_pruned_tiles(struct reading *r, struct held_log *log)
{
    for (uint64_t at = r->from; at < r->from + r->count; at += PRUNED_TILE) {
        uint8_t hash[HASH_LEN];
        if (held_node(log, MIRROR_NODE_LEVEL, at / PRUNED_TILE, hash) != 0)
            return err_set(&r->err, ERR_NOT_FOUND, "the hashes of those pruned entries are not stored");
        buf_put(&r->data, BYTES_OF(hash));
    }
    return buf_ok(&r->data) && buf_ok(&r->note) ? 0 : ERR_NOMEM;
}

static int read_subtrees(struct reading *r, struct store_txn *t)
{
    struct held_log log = {.txn = t, .author = bytes_str(r->author)};
    CLEANUP(record_done) struct mirror_record record;
    TRY(record_get(t, log.author, &record, &r->err));
    buf_put(&r->note, record.confirmed.note);
    r->reset_index = record.order.reset_index;

    const uint64_t to = r->from + r->count;
    const bool is_tiles = r->from % PRUNED_TILE == 0 && to % PRUNED_TILE == 0 && r->count / PRUNED_TILE <= SUBTREES_MAX;
    if (is_tiles && to <= record.low.size)
        return read_pruned_tiles(r, &log);
    if (r->count > 0 && (r->from < record.low.size || to > record.confirmed.head.size))
        return err_set(&r->err, ERR_NOT_FOUND, "those entries are pruned or not confirmed");

    for (uint64_t at = r->from; at < to;) {
        const unsigned level = subtrees_first_level(at, to);
        uint8_t hash[HASH_LEN];
        TRY(held_node(&log, level, at >> level, hash));
        buf_put(&r->data, BYTES_OF(hash));
        at += UINT64_C(1) << level;
    }
    return buf_ok(&r->data) && buf_ok(&r->note) ? 0 : ERR_NOMEM;
}

static void subtrees_run(struct worker_job *worker)
{
    struct reading *r = (struct reading *)worker;
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    int rc = store_begin(r->mesh->node->store, false, &t, &r->err);
    if (rc == 0)
        rc = read_subtrees(r, t);
    (void)err_complete(&r->err, rc);
}

static void subtrees_done(struct worker_job *worker, bool cancelled)
{
    struct reading *r = (struct reading *)worker;
    if (cancelled)
        (void)err_set(&r->err, ERR_CLOSED, "the node is stopping");

    const struct message answer = {.type = MESSAGE_SUBTREES,
                                   .subtrees = {buf_view(&r->data), buf_view(&r->note), r->reset_index}};
    deliver(r, &answer);
}

int mesh_subtrees(struct mesh *m, const struct msg_subtrees_get *request,
                  void (*done)(void *arg, const struct message *subtrees, const struct err *err), void *arg)
{
    if (!name_ok(request->author) || request->from > request->to)
        return ERR_NOT_FOUND;
    struct reading *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return ERR_NOMEM;

    *r = (struct reading){.from = request->from, .count = request->to - request->from, .done = done, .arg = arg};
    if (!bytes_is(request->author, m->node->config->name))
        memcpy(r->author, request->author.p, request->author.len);
    return start(m, 0, (size_t)SUBTREES_MAX * HASH_LEN, subtrees_run, subtrees_done, r);
}

/* ---- forks */

static bool visit_fork(void *arg, struct bytes fork)
{
    return add_piece(arg, fork);
}

static void forks_run(struct worker_job *worker)
{
    struct reading *r = (struct reading *)worker;
    int rc = forks_each(r->mesh->node->store, visit_fork, r, &r->err);
    (void)err_complete(&r->err, rc);
}

static void forks_done(struct worker_job *worker, bool cancelled)
{
    struct reading *r = (struct reading *)worker;
    struct msg_fork_bytes at[FORKS_SHOWN_MAX];
    if (cancelled || !buf_ok(&r->data))
        (void)err_set(&r->err, cancelled ? ERR_CLOSED : ERR_NOMEM, "the forks cannot be read now");
    for (size_t i = 0; i < r->piece_count; i++)
        at[i].fork = piece(r, i);
    const struct message answer = {.type = MESSAGE_FORKS, .forks.forks = {at, r->piece_count}};
    deliver(r, &answer);
}

int mesh_forks(struct mesh *m, void (*done)(void *arg, const struct message *forks, const struct err *err), void *arg)
{
    struct reading *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return ERR_NOMEM;
    *r = (struct reading){.done = done, .arg = arg};
    return start(m, FORKS_SHOWN_MAX, FORKS_BYTES_MAX, forks_run, forks_done, r);
}
