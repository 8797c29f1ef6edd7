/* mesh: start, time and stop of the node's part in gossip, and who carries out which decision of the core. */
#include "node/replication/mesh.h"
#include "common/base/log.h"
#include "node/replication/inside.h"
#include "node/replication/scrub.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SAY_AFTER_MS 1500u /* a start that takes longer says what it waits for, and again so much later */

/* ---- the core's decisions */

static void halt(struct mesh *m, const struct err *why)
{
    if (m->phase == MESH_HALTED)
        return;
    m->phase = MESH_HALTED;
    m->halted = *why;
    log_error("%s", why->text);
    node_log_halt(m->node->log, why);
}

static void on_halt(struct mesh *m, const struct gossip_action *)
{
    const struct err why = {
        ERR_EQUIVOCATION,
        "this node's log has forked: two of its checkpoints contradict each other, because a clone of the "
        "node or a rolled-back disk signed one. The node has stopped appending and can only rejoin under a "
        "new name. 'enfilade audit evidence' shows the proof"};
    halt(m, &why);
}

static void on_ready(struct mesh *m, const struct gossip_action *)
{
    if (m->phase != MESH_HALTED)
        m->phase = MESH_OPEN; /* the owner is told with the next tick */
}

static void on_action_lost(struct mesh *m, int code)
{
    const struct err why = {code, "gossip has run out of memory and stopped: restart this node"};
    halt(m, &why);
}

/* A fast token signs the next checkpoint as soon as a round is late. A slow one waits for the end of the round, because
 * a checkpoint that is replaced before its own round begins has cost a signature for nothing. */
static bool should_hold_log(const struct mesh *m)
{
    if (!node_log_is_slow(m->node->log))
        return gossip_awaits_quorum(m->gossip);
    return gossip_expects_quorum(m->gossip, AUDIT_MAJORITY) || mesh_now(m) < m->batch_until_ms;
}

/* What fails at once is told to the core at once; what that leads to is for the next turn. */
void mesh_act(struct mesh *m)
{
    static void (*const table[])(struct mesh *, const struct gossip_action *) = {
        [GOSSIP_SEND_SEGMENT] = send_segment,
        [GOSSIP_SEND_GET] = send_get,
        [GOSSIP_SEND_FRONTIER] = send_frontier,
        [GOSSIP_SEND_FORK] = send_fork,
        [GOSSIP_STORE] = copies_store,
        [GOSSIP_COSIGN] = copies_cosign,
        [GOSSIP_ANSWER] = reply_segment,
        [GOSSIP_ANSWER_GET] = reply_get,
        [GOSSIP_ANSWER_FRONTIER] = reply_frontier,
        [GOSSIP_CONFIRMED] = confirm_reached,
        [GOSSIP_MAJORITY] = confirm_majority_reached,
        [GOSSIP_READY] = on_ready,
        [GOSSIP_RECOVER] = recover_start,
        [GOSSIP_SEARCH] = search_start,
        [GOSSIP_HALT] = on_halt,
    };
    struct gossip_batch batch;
    int rc = gossip_take(m->gossip, &batch);
    if (rc != 0)
        on_action_lost(m, rc);
    for (size_t i = 0; i < batch.count && !m->stopping; i++)
        table[batch.at[i].type](m, &batch.at[i]);
    gossip_batch_done(&batch);
    send_flush(m);
    mesh_job_submit_group(m);
    copies_drop_offers(m);
    if (!m->stopping)
        node_log_hold(m->node->log, should_hold_log(m));
}

/* ---- start: what the disk holds, then the others */

struct loaded {
    uint32_t author;
    char name[NAME_MAX_LEN + 1];
    struct note_key log;
    struct mirror_state state;
    struct buf fork;
    struct err err;
};

struct loading {
    struct worker_job worker;
    struct mesh *mesh;
    struct loaded *at; /* at[0]: this node; only its fork */
    size_t count;
    struct buf confirmed;
    struct err err;
};

static bool keep_fork(void *arg, struct bytes fork)
{
    struct loading *l = arg;
    char name[NAME_MAX_LEN + 1];
    if (fork_author(fork, name, sizeof(name), NULL) != 0)
        return true;
    for (size_t i = 0; i < l->count; i++)
        if (str_equal(l->at[i].name, name) && l->at[i].fork.len == 0)
            buf_put(&l->at[i].fork, fork);
    return true;
}

static void load_run(struct worker_job *worker)
{
    struct loading *l = (struct loading *)worker;
    struct store *s = l->mesh->node->store;
    for (size_t i = 1; i < l->count; i++) {
        struct loaded *a = &l->at[i];
        int rc = mirror_load(s, bytes_str(a->name), &a->log, &a->state, &a->err);
        if (rc == ERR_NOT_FOUND)
            a->err.code = 0;
    }
    int rc = forks_each(s, keep_fork, l, &l->err);
    if (rc == 0)
        rc = mirror_notes(s, BYTES_NONE, NULL, &l->confirmed, NULL, &l->err);
    if (rc != 0 && l->err.code == 0)
        (void)err_set(&l->err, rc, "the mirrors' tables cannot be read");
}

static void free_loading(struct loading *l)
{
    for (size_t i = 0; i < l->count; i++)
        buf_done(&l->at[i].fork);
    buf_done(&l->confirmed);
    free(l->at);
    free(l);
}

static void find_first_root_time(void *arg, struct document *d)
{
    if (d->type == DOCUMENT_ROOT && d->version == 1)
        *(uint64_t *)arg = d->issued_ms;
}

/* How long this node was away: since its last entry, or since the network began. */
static uint64_t missed_ms(const struct node *n)
{
    uint64_t since = node_log_last_time(n->log), now = n->clock.now_ms(n->clock.arg);
    if (since == 0)
        shelf_each(n->shelf, find_first_root_time, &since);
    return now > since ? now - since : 0;
}

/* What does not hold stays as it is, for the operator; nothing is built on it. */
static void restore_one(struct mesh *m, struct loaded *a)
{
    struct member *o = m->members[a->author];
    bool damaged = a->err.code != 0;
    if (damaged) {
        o->damaged = true;
        (void)snprintf(o->words, sizeof(o->words), "%.256s", a->err.text);
        log_error("the copy of %s's log on this node is damaged: %s", o->name, a->err.text);
    }
    buf_put(&o->fork, buf_view(&a->fork));
    gossip_restore(m->gossip, a->author, &a->state.held, &a->state.cosigned, a->fork.len > 0);
    if (damaged)
        gossip_damaged(m->gossip, a->author);
    o->missed_ms = missed_ms(m->node);
    o->recorded = a->state.cosigned;
    o->news = a->state.held.size > 0;
}

static void restore_own(struct mesh *m, struct loading *l)
{
    static const struct tree_head none;
    struct tree_head head = {.size = 0};
    node_log_head(m->node->log, &head.size, head.root);
    bool forked = l->at[MESH_ME].fork.len > 0;
    buf_put(&m->members[MESH_ME]->fork, buf_view(&l->at[MESH_ME].fork));
    gossip_restore(m->gossip, MESH_ME, &head, &none, forked);
    if (l->confirmed.len > 0 && seen_checkpoints_verify(m, MESH_ME, buf_view(&l->confirmed), &m->confirmed) == 0)
        buf_put(&m->confirmed_note, buf_view(&l->confirmed));
    if (forked) {
        struct gossip_action a = {.type = GOSSIP_HALT};
        on_halt(m, &a);
    }
}

static void load_done(struct worker_job *worker, bool cancelled)
{
    struct loading *l = (struct loading *)worker;
    struct mesh *m = l->mesh;
    if (cancelled)
        (void)err_set(&l->err, ERR_CLOSED, "the node is stopping");
    struct err err = l->err;
    if (err.code == 0 && !m->stopping) {
        for (size_t i = 1; i < l->count; i++)
            restore_one(m, &l->at[i]);
        restore_own(m, l);
        (void)!peers_connect(m, &err);
    }
    /* An address may come later. A node whose log has forked stays what it is, and answers as soon as it can. */
    if (l->err.code == 0 && (m->carrier != NULL || m->phase == MESH_HALTED || err.code == ERR_UNAVAILABLE)) {
        peers_connect_failed(m, &err);
        err.code = 0;
    }
    if (err.code == 0 && !m->stopping) {
        if (m->phase == MESH_LOADING)
            m->phase = MESH_STARTING;
        gossip_start(m->gossip, mesh_now(m));
    } else if (!m->stopping) {
        m->halted = err;
        m->phase = MESH_HALTED;
    }
    free_loading(l);
    mesh_leave(m);
}

static int start_loading(struct mesh *m, struct err *err)
{
    struct loading *l = calloc(1, sizeof(*l));
    struct loaded *at = calloc(m->member_count, sizeof(*at));
    if (l == NULL || at == NULL) {
        free(l);
        free(at);
        return err_nomem(err);
    }
    *l = (struct loading){.worker = {.run = load_run, .done = load_done}, .mesh = m, .at = at};
    buf_init(&l->confirmed, CHECKPOINT_MAX);
    for (uint32_t i = 0; i < m->member_count; i++) {
        const struct member *o = m->members[i];
        if (i != MESH_ME && !o->has_log)
            continue;
        at[l->count] = (struct loaded){.author = i, .log = o->log};
        memcpy(at[l->count].name, o->name, sizeof(o->name));
        buf_init(&at[l->count++].fork, FORK_MAX);
    }
    int rc = worker_submit(m->node->store_thread, &l->worker);
    if (rc != 0) {
        free_loading(l);
        return err_set(err, rc, "the store thread's queue is full");
    }
    m->busy++;
    return 0;
}

static void free_mesh(struct mesh *m)
{
    copies_drop_offers(m);
    incoming_drop_all(m);
    search_done(m);
    recover_done(m);
    frontier_done(m);
    scrub_done(m);
    prune_done(m);
    former_logs_done(m);
    names_fetch_done(m);
    logs_done(m);
    members_done(m);
    hello_free(m->hello);
    gossip_free(m->gossip);
    document_unref(m->roster);
    for (size_t i = 0; i < MESH_ROUNDS; i++)
        buf_done(&m->rounds[i].note);
    buf_done(&m->newest_note);
    buf_done(&m->confirmed_note);
    buf_done(&m->majority_note);
    free(m);
}

int mesh_start(struct node *n, const struct leaf *leaf, uv_loop_t *loop,
               void (*ready)(void *arg, const struct err *err), void *arg, struct mesh **ret, struct err *err)
{
    struct mesh *m = calloc(1, sizeof(*m));
    if (m == NULL)
        return err_nomem(err);
    m->node = n;
    m->leaf = leaf;
    m->loop = loop;
    m->ready = ready;
    m->ready_arg = arg;
    m->said_ms = m->news_ms = mesh_now(m);
    for (size_t i = 0; i < MESH_ROUNDS; i++)
        buf_init(&m->rounds[i].note, CHECKPOINT_MAX);
    buf_init(&m->newest_note, CHECKPOINT_MAX);
    buf_init(&m->confirmed_note, CHECKPOINT_MAX);
    buf_init(&m->majority_note, CHECKPOINT_MAX);
    struct gossip_settings s = {.name = n->config->name, .rng = n->rng};
    int rc = gossip_new(&s, &m->gossip);
    if (rc == 0)
        rc = hello_new(n->config->network, n->config->name, n->rng, &m->hello);
    if (rc == 0)
        rc = members_roster(m, err);
    if (rc == 0)
        rc = start_loading(m, err);
    if (rc != 0) {
        free_mesh(m);
        return err != NULL && err->code == 0 ? err_set(err, rc, "gossip cannot be started") : rc;
    }
    *ret = m;
    return 0;
}

/* ---- time */

static void tell_ready(struct mesh *m)
{
    bool is_over = m->phase == MESH_OPEN || m->phase == MESH_HALTED;
    if (m->told || !is_over)
        return;
    m->told = true;
    m->ready(m->ready_arg, m->phase == MESH_HALTED ? &m->halted : NULL);
}

static void say_waiting(struct mesh *m)
{
    char words[ERR_TEXT_MAX];
    if (m->phase != MESH_STARTING || mesh_now(m) - m->said_ms < SAY_AFTER_MS)
        return;
    mesh_words(m, words);
    if (str_equal(words, m->said))
        return;
    memcpy(m->said, words, sizeof(words));
    m->said_ms = mesh_now(m);
    log_warn("%s", words);
}

static void finish_stop(struct mesh *m)
{
    void (*stopped)(void *arg) = m->stopped;
    void *arg = m->stopped_arg;
    free_mesh(m);
    stopped(arg);
}

/* Does anything but the core wait for a tick? */
static bool needs_tick_soon(const struct mesh *m)
{
    return m->stopping || m->node->draining || !m->told || m->has_new_work || m->prune_busy || m->late_calls != NULL ||
           m->late_jobs != NULL || m->waits != NULL || m->searches != NULL || m->evidence_count > 0 ||
           scrub_is_running(m) || peers_are_waiting(m);
}

uint64_t mesh_rest_ms(const struct mesh *m)
{
    uint64_t now = mesh_now(m), due = needs_tick_soon(m) ? 0 : gossip_due_ms(m->gossip);
    uint64_t first = m->ticked_ms + MESH_TICK_MS, last = m->ticked_ms + MESH_REST_MS;
    due = due < first ? first : due < last ? due : last;
    return due > now ? due - now : 0;
}

void mesh_tick(struct mesh *m)
{
    m->ticked_ms = mesh_now(m);
    mesh_call_finish_failed(m);
    mesh_job_finish_failed(m);
    if (m->stopping) {
        const struct err closed = {ERR_CLOSED, "the node is stopping"};
        confirm_done(m, &closed);
        if (m->carrier_gone && m->busy == 0)
            finish_stop(m);
        return;
    }
    if (m->phase == MESH_LOADING)
        return;
    size_t busy = m->busy;
    if (m->node->draining)
        gossip_hurry(m->gossip, mesh_now(m));
    confirm_follow_policies(m);
    gossip_tick(m->gossip, mesh_now(m));
    peers_tick(m);
    seen_checkpoints_tick(m);
    confirm_tick(m);
    search_tick(m);
    recover_tick(m);
    frontier_tick(m);
    former_logs_tick(m);
    names_fetch_tick(m);
    scrub_tick(m);
    prune_tick(m);
    prune_departed_tick(m);
    m->has_new_work = m->busy > busy;
    say_waiting(m);
    tell_ready(m);
}

void mesh_own_head(struct mesh *m, uint64_t size, const uint8_t root[HASH_LEN])
{
    struct tree_head head = {.size = size};
    if (m->stopping || m->phase == MESH_LOADING || size == 0)
        return; /* it is asked for when everything is loaded */
    if (size <= m->newest.size)
        return; /* it was told when it was signed */
    memcpy(head.root, root, HASH_LEN);
    m->figures.heads++;
    gossip_own(m->gossip, &head, mesh_now(m));
}

void mesh_own_signed(struct mesh *m, uint64_t size, const uint8_t root[HASH_LEN], struct bytes note)
{
    struct tree_head head = {.size = size};
    memcpy(head.root, root, HASH_LEN);
    m->batch_until_ms = 0;
    if (m->stopping || !confirm_signed(m, &head, note) || m->phase == MESH_LOADING)
        return;
    m->figures.heads++;
    gossip_own(m->gossip, &head, mesh_now(m));
    if (should_hold_log(m))
        node_log_hold(m->node->log, true);
}

void mesh_own_entry(struct mesh *m, uint64_t index, uint64_t since_ms)
{
    figures_entry(&m->figures, index, since_ms);
}

/* ---- stop */

static void on_carrier_stopped(void *arg)
{
    struct mesh *m = arg;
    m->carrier_gone = true;
}

void mesh_stop(struct mesh *m, void (*stopped)(void *arg), void *arg)
{
    const struct err closed = {ERR_CLOSED, "the node is stopping"};
    struct carrier *carrier = m->carrier;
    confirm_save(m);
    m->stopping = true;
    m->stopped = stopped;
    m->stopped_arg = arg;
    confirm_done(m, &closed);
    m->carrier = NULL;
    m->carrier_gone = carrier == NULL;
    if (carrier != NULL)
        carrier_stop(carrier, on_carrier_stopped, m);
}
