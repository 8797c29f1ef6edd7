/* names_fetch: copies the rows beside the entries that this node holds, one window of one log at a time.
 *
 *   choose a log ──► examine a window ──► ask its author, then the other peers ──► move the log's position
 *                                            ▲                    │
 *                                            └── store the rows ◄─┘     until none is wanted, or all were asked
 *
 * New entries come first. If grants stay without names, or a peer could not be asked, the log has a gap. From there on
 * it is examined again after a pause that doubles, and at once when a peer returns or the roster changes.
 *
 * The copies give way to everything else. They do not count for pruning, and are deleted before mirroring would stop.
 */
#include "common/base/log.h"
#include "node/ledger/names_window.h"
#include "node/replication/inside.h"
#include <stdlib.h>

/* Percentages of the store. The rows of a gap are fetched only below the first, so that deleted ones stay deleted. */
#define REFETCH_PERCENT 75u
#define EVICT_PERCENT 82u /* mirroring stops at 87.5 % */
#define STOP_PERCENT 84u
#define FULL_ANSWER_BYTES (NAMES_BYTES_MAX / 4)
#define UNSAVED_MAX 65536u /* entries without new rows that may have to be examined again after a restart */

struct names_fetch {
    struct mesh_log *log;
    struct mesh_log seen; /* the store thread's copy of it */
    bool is_retry;        /* the window lies in the log's gap */
    struct names_window window;
    struct names_delivery delivery;
    uint32_t peer; /* the one that was asked last */
    bool was_asked[GOSSIP_NODES_MAX];
    name_text last_operator; /* of the last peer that has sent rows */
    bool has_skipped_peer, has_got_rows;
};

static void choose_log(struct mesh *m);

void names_fetch_done(struct mesh *m)
{
    free(m->names_fetch);
    m->names_fetch = NULL;
}

static void pause_fetching(struct mesh *m)
{
    names_fetch_done(m);
    m->names_at_ms = 0;
}

static void start_job(struct mesh *m, struct message *rows, void (*run)(struct mesh_job *),
                      void (*done)(struct mesh_job *))
{
    struct mesh_job *j = mesh_job_new(m, GOSSIP_NONE, run, done);
    if (j == NULL) {
        message_free(rows);
        pause_fetching(m);
        return;
    }
    j->message = rows;
    mesh_job_submit(j, m->node->store_thread);
}

/* Returns true if the work has ended. A log that has failed is left alone for a minute. */
static bool has_failed(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    if (j->err.code == 0 && !m->stopping)
        return false;

    struct mesh_log *log = m->names_fetch->log;
    if (log != NULL && !m->stopping) {
        log_warn("cannot copy the names of %s's log: %s", log->name, j->err.text);
        log->failed_until_ms = mesh_now(m) + MESH_SAID_MS;
        log->behind_ms = 1;
        log->must_read = true;
    }
    pause_fetching(m);
    return true;
}

/* The store monitor measures too seldom for a flood of large rows. The result is in j->to. */
static void measure_store(struct mesh_job *j)
{
    struct store_fill fill;
    if (store_fill(j->mesh->node->store, &fill, &j->err) == 0)
        j->to = retention_percent_with_names(&fill);
}

static void note_measurement(const struct mesh_job *j)
{
    if (j->to > 0)
        j->mesh->node->percent_with_names = (unsigned)j->to;
}

/* ---- the end of a window */

static void finish_window(struct mesh *m)
{
    const struct names_fetch *f = m->names_fetch;
    const struct names_window *w = &f->window;
    struct mesh_log *log = f->log;
    struct names_position *counted = f->is_retry ? &log->retried : &log->names;

    for (uint64_t i = max_u64(w->from, log->names.from); i < w->to; i++) {
        const bool is_nameless = names_window_has(w->nameless, i - w->from);
        counted->missing += is_nameless;
        if (is_nameless || (f->has_skipped_peer && names_window_has(w->wanted, i - w->from)))
            counted->gap = min_u64(counted->gap, i);
    }
    counted->next = w->to;

    if (!f->is_retry)
        log->behind_ms = w->to < log->size ? w->last_ms : 0;
    if (f->is_retry && w->to >= log->names.next) {
        log->must_save = log->names.gap != counted->gap || log->names.missing != counted->missing;
        log->must_read |= log->must_save;
        log->names.gap = counted->gap;
        log->names.missing = counted->missing;
        log->is_retrying = false;
    }
    if (log->names.gap == UINT64_MAX)
        log->gap_retry = (struct retry){0, 0};

    names_fetch_done(m);
    choose_log(m);
}

static void settle_run(struct mesh_job *j)
{
    struct store_txn *t = NULL;
    if (store_begin(j->mesh->node->store, true, &t, &j->err) == 0)
        j->err.code = store_finish(t, names_window_settle(t, &j->mesh->names_fetch->window, &j->err), true, &j->err);
}

static void on_settled(struct mesh_job *j)
{
    if (!has_failed(j))
        finish_window(j->mesh);
}

/* ---- asking the holders */

static void ask_next(struct mesh *m, bool has_more);

static const char *operator_of(const struct mesh *m, uint32_t peer)
{
    const struct roster_node *n = roster_find(m->roster, bytes_str(m->members[peer]->name));
    return n != NULL ? n->operator_ : "";
}

static void take_run(struct mesh_job *j)
{
    struct names_fetch *f = j->mesh->names_fetch;
    struct held_log log = {.author = f->window.author};
    if (store_begin(j->mesh->node->store, true, &log.txn, &j->err) != 0)
        return;

    int rc = names_window_take(log.txn, &f->window, &f->delivery, &j->err);
    if (rc == 0)
        rc = names_write_position(&log, &f->seen.names, &j->err);
    j->err.code = store_finish(log.txn, rc, f->delivery.stored_bytes > 0, &j->err);
    if (j->err.code == 0 && f->delivery.stored_bytes >= FULL_ANSWER_BYTES)
        measure_store(j);
}

static void on_taken(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    if (has_failed(j))
        return;

    struct names_fetch *f = m->names_fetch;
    struct member *o = m->members[f->peer];
    note_measurement(j);
    f->has_got_rows |= f->delivery.true_bytes > 0;
    if (f->delivery.true_bytes > 0)
        WORDS_COPY(f->last_operator, operator_of(m, f->peer));
    if (f->delivery.has_false_row && !o->has_sent_false_names)
        log_warn("%s has sent names that do not match the log of %s. They were not stored", o->name, f->log->name);
    o->has_sent_false_names |= f->delivery.has_false_row;

    /* Only a full answer earns another request, so a peer cannot delay this node by sending one row at a time. */
    ask_next(m, f->delivery.true_bytes >= FULL_ANSWER_BYTES && !bytes_is_zero(BYTES_OF(f->window.asked)));
}

static void on_rows(struct mesh_call *c, struct message *answer)
{
    struct mesh *m = c->mesh;
    struct names_fetch *f = m->names_fetch;
    const bool is_answered = answer != NULL && answer->type == MESSAGE_NAMES;
    if (answer == NULL)
        m->members[c->peer]->copy_at_ms = mesh_now(m) + MESH_COPY_SILENT_MS;
    if (!is_answered || answer->names.salts.count == 0) {
        f->has_skipped_peer |= !is_answered;
        ask_next(m, false);
        return;
    }

    f->delivery = (struct names_delivery){.network = m->node->config->network,
                                          .sender = m->members[c->peer]->name,
                                          .is_from_author = f->peer == f->seen.member,
                                          .now_ms = clock_now_ms(&m->node->clock),
                                          .rows = &answer->names};
    c->taken = true;
    start_job(m, answer, take_run, on_taken);
}

/* Chooses the author first, and then a peer of another operator than the last holder's if there is one. It skips the
 * peers that cannot be asked, and returns false if none is left. */
static bool find_peer(struct mesh *m, struct names_fetch *f, bool has_more)
{
    if (has_more && logs_may_ask(m, f->peer))
        return true;
    f->has_skipped_peer |= has_more;

    f->peer = GOSSIP_NONE;
    for (uint32_t turn = 0; turn < gossip_count(m->gossip); turn++) {
        const uint32_t peer = turn == 0 ? f->seen.member : turn;
        if (peer == GOSSIP_NONE || peer == MESH_ME || f->was_asked[peer])
            continue;
        if (!logs_may_ask(m, peer)) {
            f->has_skipped_peer |= m->members[peer]->active && !bytes_is_zero(BYTES_OF(m->members[peer]->identity));
            continue;
        }

        const bool has_other_operator = !str_equal(operator_of(m, peer), f->last_operator);
        if (has_other_operator || f->peer == GOSSIP_NONE)
            f->peer = peer;
        if (has_other_operator)
            break;
    }
    return f->peer != GOSSIP_NONE;
}

/* `has_more` says that the peer which has just answered may have further rows. */
static void ask_next(struct mesh *m, bool has_more)
{
    struct names_fetch *f = m->names_fetch;
    const bool has_room = m->node->percent_with_names < (f->is_retry ? REFETCH_PERCENT : STOP_PERCENT);
    const bool wants_rows = !bytes_is_zero(BYTES_OF(f->window.wanted));
    struct mesh_call *c = NULL;
    if (wants_rows && has_room && !m->stopping && find_peer(m, f, has_more))
        c = mesh_call_new(m, f->peer, on_rows);
    if (c == NULL) {
        f->has_skipped_peer |= !has_room || m->stopping;
        if (wants_rows && f->has_got_rows && !f->has_skipped_peer)
            start_job(m, NULL, settle_run, on_settled);
        else
            finish_window(m);
        return;
    }

    if (!f->was_asked[f->peer])
        memcpy(f->window.asked, f->window.wanted, sizeof(f->window.asked));
    f->was_asked[f->peer] = true;

    struct message request = {
        .type = MESSAGE_SEGMENT_GET,
        .segment_get = {.author = bytes_str(f->log->name), .from = f->window.from, .names = BYTES_OF(f->window.asked)}};
    mesh_call_send(c, &request);
}

/* ---- examining a window */

/* A store that release 0.7 has written to can have the rows of a log that was pruned or deleted. */
static int load(struct names_fetch *f, const struct held_log *log, struct err *err)
{
    struct mesh_log *seen = &f->seen;
    CLEANUP(record_done) struct mirror_record record;
    TRY(record_get(log->txn, log->author, &record, err));
    if (!seen->is_loaded)
        names_read_position(log, &seen->names);
    if (log->author.len > 0)
        seen->size = record.held.size;
    seen->is_unwanted |= record.forks > 0 && seen->is_former;

    if (seen->size == 0)
        seen->names = (struct names_position){.gap = UINT64_MAX};
    seen->names.from = max_u64(seen->names.from, record.low.size);
    seen->names.next = max_u64(seen->names.from, min_u64(seen->names.next, seen->size));
    return 0;
}

static int examine(struct names_fetch *f, const struct held_log *log, struct err *err)
{
    struct mesh_log *seen = &f->seen;
    struct names_window *w = &f->window;
    TRY(load(f, log, err));

    w->from = max_u64(seen->names.from, f->is_retry ? seen->retried.next : seen->names.next);
    w->to = max_u64(w->from, min_u64(w->from + NAMES_WINDOW, f->is_retry ? seen->names.next : seen->size));
    if (!seen->keeps_names)
        w->to = w->from;
    return names_window_examine(log->txn, w, &seen->names.from, err);
}

static int save_position(struct store *s, const struct names_fetch *f, struct err *err)
{
    struct held_log log = {.author = f->window.author};
    TRY(store_begin(s, true, &log.txn, err));
    return store_finish(log.txn, names_write_position(&log, &f->seen.names, err), true, err);
}

static void examine_run(struct mesh_job *j)
{
    struct store *s = j->mesh->node->store;
    struct names_fetch *f = j->mesh->names_fetch;
    struct mesh_log *seen = &f->seen;
    struct held_log log = {.author = f->window.author};
    int rc = store_begin(s, false, &log.txn, &j->err);
    if (rc == 0)
        rc = examine(f, &log, &j->err);
    store_abort(log.txn);

    if (rc == 0 && !seen->is_loaded)
        rc = names_erase(s, log.author, seen->size > 0 ? seen->names.from : UINT64_MAX, &j->err);
    const bool has_moved_far = !f->is_retry && f->window.from / UNSAVED_MAX < f->window.to / UNSAVED_MAX;
    if (rc == 0 && (seen->must_save || has_moved_far))
        rc = save_position(s, f, &j->err);
    j->err.code = rc;
}

static void on_examined(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    if (has_failed(j))
        return;

    struct names_fetch *f = m->names_fetch;
    struct mesh_log *log = f->log;
    if (f->seen.names.from > log->names.from)
        log->gap_retry.at_ms = 0; /* `missing` is counted again */
    log->names = f->seen.names;
    log->size = f->seen.size;
    log->is_unwanted |= f->seen.is_unwanted;
    log->is_loaded = true;
    ask_next(m, false);
}

/* ---- making room */

static void evict_run(struct mesh_job *j)
{
    measure_store(j);
    j->flag = j->to >= EVICT_PERCENT && names_evict(j->mesh->node->store, j->name, &j->err) == 0;
}

static void on_evicted(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    if (has_failed(j))
        return;

    struct mesh_log *log = j->name[0] == '\0' ? m->logs[MESH_ME] : logs_find(m, bytes_str(j->name));
    if (j->flag && log != NULL) {
        log->names.gap = log->names.from;
        log->is_retrying = false;
    }

    note_measurement(j);
    m->evict_at_ms = j->flag ? 0 : mesh_now(m) + MESH_COPY_MS;
    names_fetch_done(m);
    choose_log(m);
}

/* ---- choosing the work */

static bool must_evict(const struct mesh *m)
{
    return m->node->percent_with_names >= EVICT_PERCENT && mesh_now(m) >= m->evict_at_ms;
}

static bool has_new_entries(const struct mesh *m, const struct mesh_log *log)
{
    struct gossip_author a = {.active = false};
    if (log->member != GOSSIP_NONE && log->member != MESH_ME)
        gossip_author(m->gossip, log->member, &a);
    return log->must_read || (log->keeps_names && log->names.next < max_u64(log->size, a.held.size));
}

static bool is_retry_due(const struct mesh *m, const struct mesh_log *log)
{
    const bool is_due = log->names.gap != UINT64_MAX && mesh_now(m) >= log->gap_retry.at_ms;
    return log->keeps_names && (log->is_retrying || is_due);
}

/* The logs take turns. A log that was caught up in this round waits for the next, so that its rows share a commit. */
static struct mesh_log *find_work(struct mesh *m, bool *ret_is_retry)
{
    for (size_t i = 0; i < m->log_count; i++) {
        struct mesh_log *log = m->logs[++m->names_turn % m->log_count];
        const bool is_new = has_new_entries(m, log) && (log->round != m->names_round || log->behind_ms != 0);
        *ret_is_retry = !is_new;
        if (mesh_now(m) >= log->failed_until_ms && (is_new || is_retry_due(m, log)))
            return log;
    }
    return NULL;
}

static void choose_log(struct mesh *m)
{
    bool is_retry = false;
    const bool evicts = must_evict(m);
    struct mesh_log *log = evicts ? NULL : find_work(m, &is_retry);
    struct names_fetch *f = !m->stopping && (evicts || log != NULL) ? calloc(1, sizeof(*f)) : NULL;
    m->names_fetch = f;
    if (f == NULL) {
        pause_fetching(m);
        return;
    }
    if (evicts) {
        start_job(m, NULL, evict_run, on_evicted);
        return;
    }

    if (is_retry && !log->is_retrying) {
        log->retried = (struct names_position){.next = log->names.gap, .gap = UINT64_MAX};
        log->is_retrying = true;
        logs_retry_later(m, &log->gap_retry);
    }
    if (!is_retry)
        log->round = m->names_round;

    *f = (struct names_fetch){.log = log, .seen = *log, .is_retry = is_retry};
    log->must_read = log->must_save = false;
    f->window.author = log->member == MESH_ME ? OWN_LOG : bytes_str(f->seen.name);
    start_job(m, NULL, examine_run, on_examined);
}

/* A round begins MESH_COPY_MS after the first news, so that it does not compete with the walk that has caused it. */
void names_fetch_tick(struct mesh *m)
{
    if (m->phase != MESH_OPEN || mesh_now(m) < m->names_at_ms)
        return;

    struct mesh_log *own = m->logs[MESH_ME];
    if (m->names_round == 0) { /* the later entries have their rows from the start */
        uint8_t root[HASH_LEN];
        node_log_head(m->node->log, &own->size, root);
    }

    bool has_news = must_evict(m);
    for (size_t i = 0; i < m->log_count && !has_news; i++)
        has_news = has_new_entries(m, m->logs[i]) || is_retry_due(m, m->logs[i]);
    if (m->names_at_ms == 0 && m->names_round > 0) {
        m->names_at_ms = has_news ? mesh_now(m) + MESH_COPY_MS : 0;
        return;
    }

    m->names_round++;
    m->names_at_ms = 0;
    if (m->names_fetch == NULL)
        choose_log(m);
}
