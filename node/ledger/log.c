/* log: groups of appends into the store, a signature over each, receipts out.
 *
 * Two machines that overlap: the writer (one job at a time on the store thread) and the signer (one question at a time
 * at the token). An append is an item that moves from list to list:
 *
 *          log_step()           job_done()         sign_ask()          on_signature()
 *   queue ───────────► job.group ─────┬──► signing ────────► (token) ─────────────► done
 *                                     │                          │ fails
 *                                     └──► waiting ◄─────────────┘
 *                                             └──► job.covered of the next job that prepares
 *
 * A job that prepares reads back what was committed, compares the root and makes the proofs for everything that the
 * signature will cover. When the token is still busy with the last question by then, this was in vain and is done again
 * later. The checkpoint is written with a later group or by a tick; at once only for an owner without on_signed.
 *
 * Writing and signing overlap, or the log would be as slow as both together. A checkpoint gets
 * no transaction of its own before the answer: that would double the syncs of every release. Nor does each group take
 * one along: it is two of a commit's fourteen pages. */
#include "common/ledger/entry.h"
#include "node/ledger/log_inside.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ASK_DEADLINE_MS 2000u
#define PREPARE_AHEAD_MAX 256u /* items to prepare for while the token is busy */

/* ---- on the loop: the signer */

static void on_signature(void *arg, const struct message *reply, const struct err *err)
{
    sign_take(arg, reply, err);
    log_step(arg);
}

static void sign_ask(struct node_log *l)
{
    if (l->ask_size == l->head.size) { /* only receipts were waiting */
        sign_finish(l);
        return;
    }
    struct message m = {.type = MESSAGE_TOKEN_SIGN, .token_sign = {.size = l->ask_size, .root = BYTES_OF(l->ask_root)}};
    l->asked_ms = log_monotonic(l);
    int rc = l->token->ask(l->token, &m, ASK_DEADLINE_MS, on_signature, l);
    if (rc != 0) {
        struct err err = {.code = 0};
        (void)err_set(&err, rc, "%s", err_advice_text(rc));
        sign_failed(l, &err);
    }
}

/* ---- on the loop: the writer */

static void job_failed(struct node_log *l, const struct err *err)
{
    l->save_at_ms = log_monotonic(l) + LOG_RETRY_MS;
    if (err->code == ERR_INTEGRITY || store_is_stuck(l->store))
        log_break(l, err);
    if (l->job.refused)
        return;
    l->retry_at_ms = log_monotonic(l) + LOG_RETRY_MS;
    l->sign_err = *err;
}

static void job_done(struct worker_job *worker, bool cancelled)
{
    struct node_log *l = log_of(worker);
    struct log_job j = l->job; /* a copy: what is done may lead to the next job */
    struct list rest = j.covered;
    l->job.in_flight = false;
    l->committed = l->tree.range.size;
    l->order = l->tree.order;
    l->head_unsaved = l->head_unsaved || (j.save && (j.err.code != 0 || cancelled));
    if (j.err.code != 0)
        job_failed(l, &j.err);
    bool asks = j.prepared && !cancelled && sign_may_ask(l);
    if (asks) {
        l->asking = true;
        l->ask_size = j.size;
        memcpy(l->ask_root, j.root, HASH_LEN);
    }
    items_sort(l, &j.group, &rest, buf_view(&j.note), cancelled);
    buf_done(&j.note);
    struct list *to = asks ? &l->signing : &l->waiting;
    for (struct item *item; (item = list_pop(&rest)) != NULL;)
        list_push(to, item);
    if (asks)
        sign_ask(l);
    if (l->broken.code != 0)
        log_drop_all(l);
    if (j.save && j.err.code == 0 && !cancelled && !l->halted)
        log_tell_head(l, j.head.size, j.head.root);
    log_step(l);
}

/* A job that changes or reads something, with what is in the lists now. False: the store thread's queue is full. */
static bool submit(struct node_log *l, bool prepares, bool saves)
{
    struct log_job *j = &l->job;
    *j = (struct log_job){.worker = {.run = group_run, .done = job_done},
                          .in_flight = true,
                          .prepare = prepares,
                          .save = saves,
                          .group = l->queue,
                          .head = l->head};
    if (l->stamp == NULL)
        j->now_ms = l->clock.now_ms(l->clock.arg);
    else if (l->stamp(l->stamp_arg, &j->now_ms, &j->no_clock) == 0)
        j->no_clock.code = 0;
    buf_init(&j->note, CHECKPOINT_MAX);
    buf_put(&j->note, buf_view(&l->head_note));
    l->queue = (struct list){NULL, NULL, 0};
    if (prepares) {
        j->covered = l->waiting;
        l->waiting = (struct list){NULL, NULL, 0};
    }
    if (buf_ok(&j->note) && worker_submit(l->store_thread, &j->worker) == 0) {
        l->head_unsaved = l->head_unsaved && !saves;
        l->next_group_save_ms = saves ? log_monotonic(l) + LOG_KEEP_MS : l->next_group_save_ms;
        return true;
    }
    j->in_flight = false;
    buf_done(&j->note);
    list_move_front(&l->queue, &j->group);
    list_move_front(&l->waiting, &j->covered);
    return false;
}

static void restore_done(struct worker_job *worker, bool cancelled)
{
    struct node_log *l = log_of(worker);
    restore_finish(l, cancelled);
    log_step(l);
}

/* False: no restore is wanted, or not now. */
static bool restore_begin(struct node_log *l)
{
    if (l->restore.done == NULL || l->state != LOG_OPEN)
        return false;
    l->restore.running = true;
    l->job = (struct log_job){.worker = {.run = restore_run, .done = restore_done}, .in_flight = true};
    if (worker_submit(l->store_thread, &l->job.worker) == 0)
        return true;
    l->job.in_flight = l->restore.running = false; /* node_log_tick tries again */
    return true;
}

/* Is all that is queued content with the next group? */
static bool queue_waits(const struct node_log *l)
{
    const struct item *item = l->queue.first;
    uint64_t patience_ms = node_log_is_slow(l) ? LOG_SLOW_PATIENCE_MS : LOG_PATIENCE_MS;
    if (item == NULL || l->on_signed == NULL || l->state != LOG_OPEN || !(l->is_held || l->asking) ||
        l->queue.count >= PREPARE_AHEAD_MAX || log_monotonic(l) - item->since_ms >= patience_ms)
        return false;
    while (item != NULL && item->a->may_wait_for_round && !item->receipt_only)
        item = item->next;
    return item == NULL;
}

static void close_log(struct node_log *l);

void log_step(struct node_log *l)
{
    if (l->job.in_flight || l->state == LOG_CLOSING)
        return;
    bool drained =
        l->queue.count == 0 && l->waiting.count == 0 && !l->asking && l->reads == 0 && l->restore.done == NULL;
    if (l->state == LOG_STOPPING && drained) {
        close_log(l);
        return;
    }
    if (l->state == LOG_FAILED || l->broken.code != 0)
        return;
    if (restore_begin(l))
        return;
    bool has_queue = l->queue.count > 0, is_behind = l->committed > l->head.size && !l->holds_back;
    if (!(is_behind && sign_may_ask(l)) && l->waiting.count == 0 && queue_waits(l))
        return;
    bool prepares = sign_may_ask(l) ? has_queue || l->waiting.count > 0 || is_behind
                                    : has_queue && l->asking && l->queue.count + l->waiting.count <= PREPARE_AHEAD_MAX;
    bool tells = l->on_head != NULL && (l->on_signed == NULL || l->closed) && l->state == LOG_OPEN &&
                 log_monotonic(l) >= l->save_at_ms;
    bool rides = group_has_writes(&l->queue) && (l->on_signed == NULL || log_monotonic(l) >= l->next_group_save_ms);
    bool saves = l->head_unsaved && (rides || tells);
    if (has_queue || prepares || saves)
        (void)submit(l, prepares, saves); /* when full, node_log_tick tries again */
}

void node_log_hold(struct node_log *l, bool is_held)
{
    bool ends = l->is_held && !is_held;
    l->is_held = is_held;
    if (ends)
        log_step(l);
}

void node_log_tick(struct node_log *l)
{
    uint64_t now_ms = log_monotonic(l);
    if (l->state == LOG_CLOSING)
        return;
    items_expire(l, &l->waiting, now_ms, sign_why_not(l));
    items_expire(l, &l->signing, now_ms, sign_why_not(l));
    if (l->state == LOG_STARTING && !l->job.in_flight &&
        now_ms - l->started_ms > token_wait_ms(l->token, LOG_SIGN_WAIT_MS)) {
        struct err err = {.code = 0};
        (void)err_set(&err, ERR_TOKEN, "entries from before the restart are not signed yet: %s", sign_why_not(l));
        log_ready(l, &err);
    }
    log_step(l);
    bool usable = l->state == LOG_OPEN && l->broken.code == 0;
    bool may_wait = l->on_signed != NULL && now_ms < l->signed_ms + LOG_KEEP_MS; /* for the next group */
    bool is_batching = node_log_is_slow(l) && queue_waits(l);                    /* a job would take the queue along */
    if (usable && l->head_unsaved && !may_wait && !is_batching && !l->job.in_flight)
        (void)submit(l, false, true);
}

/* ---- the owner's side */

static int add_item(struct node_log *l, struct log_append *a, bool receipt_only, uint64_t index, struct bytes under)
{
    TRY(log_refusal(l));
    if (l->items >= LOG_QUEUE_MAX || (l->closed && !receipt_only))
        return ERR_BUSY;
    struct item *item = calloc(1, sizeof(*item));
    if (item == NULL)
        return ERR_NOMEM;
    *item = (struct item){.a = a, .receipt_only = receipt_only, .index = index, .since_ms = log_monotonic(l)};
    buf_init(&item->entry, ENTRY_MAX);
    buf_init(&item->under, CHECKPOINT_MAX);
    buf_put(&item->under, under);
    if (!buf_ok(&item->under)) {
        buf_done(&item->under);
        free(item);
        return ERR_NOMEM;
    }
    l->items++;
    list_push(&l->queue, item);
    log_step(l);
    return 0;
}

int node_log_append(struct node_log *l, struct log_append *a)
{
    return add_item(l, a, false, 0, BYTES_NONE);
}

int node_log_receipt(struct node_log *l, struct log_append *a, uint64_t entry_index)
{
    return add_item(l, a, true, entry_index, BYTES_NONE);
}

int node_log_receipt_under(struct node_log *l, struct log_append *a, uint64_t entry_index, struct bytes note)
{
    return note.len == 0 || note.len > CHECKPOINT_MAX ? ERR_FORMAT : add_item(l, a, true, entry_index, note);
}

int node_log_restore(struct node_log *l, const struct msg_segment *segment,
                     void (*done)(void *arg, const struct err *err), void *arg)
{
    TRY(log_refusal(l));
    if (!l->closed || l->restore.done != NULL)
        return ERR_BUSY;
    l->restore = (struct restore){.segment = segment, .done = done, .arg = arg};
    log_step(l);
    return 0;
}

void node_log_open(struct node_log *l)
{
    l->closed = l->holds_back = false;
    log_step(l);
}

void node_log_halt(struct node_log *l, const struct err *err)
{
    assert(err->code != 0);
    l->broken = *err;
    l->halted = true;
    log_drop_all(l);
}

void node_log_head(const struct node_log *l, uint64_t *ret_size, uint8_t ret_root[HASH_LEN])
{
    *ret_size = l->head.size;
    memcpy(ret_root, l->head.root, HASH_LEN);
}

bool node_log_is_idle(const struct node_log *l)
{
    return l->items == 0 && !l->job.in_flight && l->committed == l->head.size;
}

uint64_t node_log_last_time(const struct node_log *l)
{
    return l->order.last_ms;
}

struct entry_order node_log_order(const struct node_log *l)
{
    return l->order;
}

const struct err *node_log_broken(const struct node_log *l)
{
    return l->broken.code != 0 ? &l->broken : NULL;
}

/* ---- start and stop */

static void start_run(struct worker_job *worker)
{
    struct node_log *l = log_of(worker);
    struct log_job *j = &l->job; /* the loop reads the log's own head meanwhile */
    (void)!tree_load(&l->tree, l->store, &l->key, &j->head, &j->note, &j->err);
}

static void start_done(struct worker_job *worker, bool cancelled)
{
    struct node_log *l = log_of(worker);
    struct err err = l->job.err;
    l->job.in_flight = false;
    l->head = l->job.head;
    l->head_note = l->job.note;
    l->committed = l->tree.range.size;
    l->order = l->tree.order;
    l->started_ms = log_monotonic(l);
    if (cancelled)
        (void)err_set(&err, ERR_CLOSED, "the log is stopping");
    if (err.code == 0 && l->halted)
        err = l->broken;
    if (l->state == LOG_STARTING && err.code == 0 && l->head.size > 0)
        log_tell_head(l, l->head.size, l->head.root);
    if (l->state == LOG_STARTING && err.code != 0)
        log_ready(l, &err);
    else if (l->state == LOG_STARTING && l->committed == l->head.size)
        log_ready(l, NULL);
    log_step(l);
}

int node_log_start(const struct node_log_settings *s, void (*ready)(void *arg, const struct err *err), void *arg,
                   struct node_log **ret, struct err *err)
{
    char origin[NOTE_NAME_MAX + 2]; /* one that is cut is still longer than any key's name */
    (void)snprintf(origin, sizeof(origin), "%s/%s/log", s->network, s->node);
    if (!str_equal(origin, s->key.name))
        return err_set(err, ERR_KEYS, "the log key is named %s instead of %s/%s/log", s->key.name, s->network, s->node);

    struct node_log *l = calloc(1, sizeof(*l));
    if (l == NULL)
        return err_set(err, ERR_NOMEM, "no memory for the log");
    *l = (struct node_log){.store = s->store,
                           .store_thread = s->store_thread,
                           .token = s->token,
                           .clock = s->clock,
                           .key = s->key,
                           .closed = s->closed,
                           .on_head = s->on_head,
                           .on_entry = s->on_entry,
                           .on_signed = s->on_signed,
                           .head_arg = s->head_arg,
                           .stamp = s->stamp,
                           .stamp_arg = s->stamp_arg,
                           .ready = ready,
                           .ready_arg = arg};
    buf_init(&l->job.note, CHECKPOINT_MAX);
    buf_init(&l->under.note, CHECKPOINT_MAX);
    l->job.worker = (struct worker_job){.run = start_run, .done = start_done};
    l->job.in_flight = true;
    if (worker_submit(l->store_thread, &l->job.worker) != 0) {
        free(l);
        return err_set(err, ERR_FULL, "the store thread's queue is full");
    }
    *ret = l;
    return 0;
}

static void close_run(struct worker_job *worker)
{
    struct node_log *l = log_of(worker);
    struct store_txn *txn = NULL;
    struct err err;
    if (!l->head_unsaved || l->broken.code != 0 || store_begin(l->store, true, &txn, &err) != 0)
        return; /* it is signed again, with the same bytes, at the next start */
    const int rc = tree_put_checkpoint(txn, l->head.size, buf_view(&l->head_note), &err);
    (void)!store_finish(txn, rc, true, &err);
}

static void close_done(struct worker_job *worker, [[maybe_unused]] bool cancelled)
{
    struct node_log *l = log_of(worker);
    void (*stopped)(void *arg) = l->stopped;
    void *arg = l->stopped_arg;
    assert(l->items == 0);
    buf_done(&l->head_note);
    buf_done(&l->under.note);
    free(l);
    stopped(arg);
}

static void close_log(struct node_log *l)
{
    l->job.worker = (struct worker_job){.run = close_run, .done = close_done};
    l->job.in_flight = true;
    l->state = LOG_CLOSING;
    if (worker_submit(l->store_thread, &l->job.worker) != 0) {
        l->job.in_flight = false;
        l->state = LOG_STOPPING;
    }
}

void node_log_stop(struct node_log *l, void (*stopped)(void *arg), void *arg)
{
    l->stopped = stopped;
    l->stopped_arg = arg;
    l->state = LOG_STOPPING;
    log_drop_restore(l, &(const struct err){ERR_CLOSED, "the log is stopping"});
    log_step(l);
}
