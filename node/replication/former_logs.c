/* former_logs: passes the logs of nodes that have left on to the nodes that have joined or been restored since.
 *
 * Whoever has a former node's key can sign anything in its name. So a checkpoint counts only if a quorum of the node's
 * last mirrors has cosigned it, or if the sender has named it in a FRONTIER entry of its own log. Each pass over a log
 * asks all peers in three phases, so that one liar cannot get in before a better copy:
 *
 *   whole and confirmed ──► confirmed, even if its beginning was pruned ──► the end that a peer's log names */
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/mutant.h"
#include "common/ledger/entry.h"
#include "node/documents/roster_history.h"
#include "node/replication/inside.h"
#include <stdlib.h>

#define ROSTERS_KEPT 4u  /* the last ones that listed the node; an earlier one's quorum does not count */
#define ROOM_PERCENT 70u /* of the store; these logs must not cause the pruning of others */

enum phase { PHASE_WHOLE, PHASE_CONFIRMED, PHASE_NAMED, PHASE_COUNT };

struct former_pass {
    struct mesh_log *log;
    enum phase phase;
    uint32_t peer;
    unsigned answer_count; /* of the peers that have answered in PHASE_WHOLE */
    uint32_t counted_peer; /* the last of them */
    bool is_unfinished;    /* a peer may have more */

    /* The rest is read from the past rosters when the first segment arrives. */
    struct document *roster; /* the current one */
    struct note_key key;
    struct mirrors mirrors[ROSTERS_KEPT]; /* a ring */
    size_t roster_count;
    uint64_t left_ms;               /* 0 if that is not known */
    uint64_t last_ms, last_version; /* of the newest roster so far; those of one change come in any order */
};

/* ---- serving */

static void read_run(struct mesh_job *j)
{
    struct store *s = j->mesh->node->store;
    if (j->flag)
        j->err.code = segment_read_confirmed(s, bytes_str(j->name), j->from, &j->segment, &j->err);
    else
        j->err.code = segment_read(s, bytes_str(j->name), j->from, 0, &j->segment, &j->err);
}

static void on_read(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    struct msg_segment *s = &j->segment.message.segment;
    struct mesh_log *log = logs_find(m, bytes_str(j->name));
    struct noted newest;
    if (m->stopping)
        return;
    if (j->err.code != 0 || noted_make(s->note, &newest, NULL) != 0) {
        incoming_answer_segment(m, j->request, j->err.code == ERR_NOT_FOUND ? GOSSIP_KNOWN : GOSSIP_BUSY);
        return;
    }

    if (!j->flag && !frontier_name(m, log, &newest.head)) {
        incoming_answer_segment(m, j->request, GOSSIP_BUSY);
        return;
    }
    s->named_size = log->listed_size;
    incoming_answer(m, j->request, &j->segment.message);
}

void former_logs_serve(struct mesh *m, struct incoming *in)
{
    const struct msg_segment_get *g = &in->message->segment_get;
    const struct mesh_log *log = logs_find(m, g->author);
    const bool is_served = log != NULL && log->is_former && !logs_is_revoked(m, in->peer);
    struct mesh_job *j = is_served ? mesh_job_new(m, GOSSIP_NONE, read_run, on_read) : NULL;
    if (j == NULL) {
        incoming_answer_segment(m, in->request, GOSSIP_UNKNOWN);
        return;
    }

    WORDS_COPY(j->name, log->name);
    j->request = in->request;
    j->from = g->from;
    j->flag = g->former == FORMER_CONFIRMED;
    mesh_job_submit(j, m->node->store_thread);
}

/* ---- verifying a segment, on the store thread */

static bool take_roster(void *arg, struct bytes note)
{
    struct former_pass *p = arg;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    struct bytes text;
    if (note_text(note, &text, NULL) != 0 || document_parse(text, "store", &d, NULL) != 0)
        return true;

    const struct roster_node *n = former_nodes_find_hsm(&d->roster, p->log->name);
    const bool is_listed = n != NULL && former_nodes_has_log_key(&p->roster->roster, n->name, n->log.public);
    if (is_listed) {
        struct mirrors *mirrors = &p->mirrors[p->roster_count++ % ROSTERS_KEPT];
        mirrors->count = roster_mirrors(d, bytes_str(n->name), mirrors->key);
        p->key = n->log;
    }
    if (d->issued_ms == p->last_ms && d->version < p->last_version)
        return true;

    p->last_ms = d->issued_ms;
    p->last_version = d->version;
    if (is_listed)
        p->left_ms = 0;
    else if (p->roster_count > 0 && p->left_ms == 0)
        p->left_ms = d->issued_ms;
    return true;
}

/* Returns the mirrors of which a quorum has cosigned this checkpoint, or NULL. */
static const struct mirrors *find_quorum(const struct former_pass *p, struct bytes note)
{
    struct checkpoint c;
    for (size_t i = 0; i < min_size(p->roster_count, ROSTERS_KEPT); i++)
        if (checkpoint_confirmed(note, &p->key, &p->mirrors[i], &c, &(struct err){0}) == 0)
            return &p->mirrors[i];
    return NULL;
}

static bool is_named(struct store_txn *t, const char *sender, const struct msg_segment *s)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    struct bytes entry;
    struct noted noted;
    if (noted_make(s->note, &noted, NULL) != 0 ||
        held_entry(&(struct held_log){t, bytes_str(sender)}, s->named_size - 1, &entry) != 0 ||
        entry_parse(entry, &m, NULL) != 0)
        return false;

    for (size_t i = 0; i < m->entry.items.count; i++) {
        const struct msg_frontier_item *item = &m->entry.items.at[i];
        if (bytes_equal(item->node, s->author) && head_is(&noted.head, item->size, item->root.p))
            return true;
    }
    return false;
}

/* j->name is the sender. ERR_BUSY: the past rosters or the sender's entry may still be on their way. */
static int judge(struct mesh_job *j, struct former_pass *p, struct store_txn *t)
{
    const struct msg_segment *s = &j->message->segment;
    if (p->roster_count == 0)
        TRY(roster_history_each(t, take_roster, p));
    if (p->roster_count == 0)
        return ERR_BUSY;

    const uint64_t keep_ms = p->roster->roster.retention_days * RETENTION_DAY_MS;
    if (keep_ms > 0 && p->left_ms > 0 && p->left_ms + keep_ms < j->to)
        return ERR_EXPIRED;

    const bool is_backed = p->phase == PHASE_NAMED ? is_named(t, j->name, s) : find_quorum(p, s->note) != NULL;
    return is_backed || mutant("FORMER_BACKED") ? 0 : ERR_BUSY;
}

static void store_run(struct mesh_job *j)
{
    struct store *store = j->mesh->node->store;
    struct former_pass *p = j->mesh->former_pass;
    struct store_txn *t = NULL;
    j->err.code = store_begin(store, false, &t, &j->err);
    if (j->err.code == 0)
        j->err.code = judge(j, p, t);
    store_abort(t);
    if (j->err.code != 0)
        return;

    j->storing.log_key = &p->key;
    j->storing.mirrors = find_quorum(p, j->storing.segment.confirmed);
    mirror_store_all(store, &j->storing);
    j->err = j->storing.err;
}

/* ---- one pass over one log */

static void ask(struct mesh *m);

void former_logs_done(struct mesh *m)
{
    if (m->former_pass != NULL)
        document_unref(m->former_pass->roster);
    free(m->former_pass);
    m->former_pass = NULL;
}

static void ask_next_peer(struct mesh *m, bool may_have_more)
{
    m->former_pass->is_unfinished |= may_have_more;
    m->former_pass->peer++;
    ask(m);
}

/* Only a full segment earns another request, so a peer cannot hold up the pass by sending one entry at a time. */
static bool is_full(const struct msg_segment *s)
{
    size_t len = 0;
    for (size_t i = 0; i < s->entries.count; i++)
        len += s->entries.at[i].entry.len;
    return len >= SEGMENT_BYTES_MAX / 4 || s->entries.count == SEGMENT_COUNT_MAX;
}

static void on_stored(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    struct mesh_log *log = m->former_pass->log;
    const struct mirror_state *state = &j->storing.state;
    log->must_read |= j->err.code == 0;
    log->is_unwanted |= j->err.code == ERR_EXPIRED;
    if (j->err.code != 0 || j->storing.result != GOSSIP_STORED || state->held.size <= j->from) {
        if (j->err.code == 0 && j->storing.result == GOSSIP_CONFLICT)
            log_warn("%s has another log of the former node %s than this node: run `enfilade audit verify`", j->name,
                     log->name);
        ask_next_peer(m, j->err.code != 0);
        return;
    }

    log->former_size = state->held.size;
    if (log->listed.size > 0 && head_equal(&state->held, &state->head))
        (void)frontier_name(m, log, &state->held); /* a proof expects the last item about a log to name all of it */
    if (is_full(&j->message->segment))
        ask(m);
    else
        ask_next_peer(m, false);
}

static void on_segment(struct mesh_call *c, struct message *answer)
{
    struct mesh *m = c->mesh;
    struct former_pass *p = m->former_pass;
    if (answer == NULL)
        m->members[c->peer]->copy_at_ms = mesh_now(m) + MESH_COPY_SILENT_MS;

    const bool is_segment = answer != NULL && answer->type == MESSAGE_SEGMENT;
    const bool has_no_more =
        answer != NULL && answer->type == MESSAGE_SEGMENT_ANSWER && answer->segment_answer.result == GOSSIP_KNOWN;
    if (p->phase == PHASE_WHOLE && (is_segment || has_no_more) && p->counted_peer != c->peer) {
        p->answer_count++;
        p->counted_peer = c->peer;
    }

    const bool is_usable = is_segment && bytes_is(answer->segment.author, p->log->name);
    struct mesh_job *j = is_usable ? mesh_job_new(m, c->peer, store_run, on_stored) : NULL;
    if (j == NULL) {
        ask_next_peer(m, !has_no_more);
        return;
    }

    j->message = answer;
    c->taken = true;
    j->from = p->log->former_size;
    j->to = node_believed_ms(m->node);
    j->storing.segment = copies_describe(m, &answer->segment);
    j->storing.segment.confirmed = answer->segment.confirmed;
    if (p->phase != PHASE_WHOLE && copies_allow_snapshot(m, &answer->segment)) {
        j->storing.segment.range = answer->segment.range.at;
        j->storing.segment.range_count = answer->segment.range.count;
    }
    mesh_job_submit(j, m->node->store_thread);
}

/* Skips the peers that cannot be asked. Returns false if none is left in this phase. */
static bool find_peer(const struct mesh *m, struct former_pass *p)
{
    for (; p->peer < gossip_count(m->gossip); p->peer++) {
        const struct member *o = m->members[p->peer];
        if (!o->active || logs_is_revoked(m, p->peer))
            continue;
        if (logs_may_ask(m, p->peer))
            return true;
        p->is_unfinished |= !bytes_is_zero(BYTES_OF(o->identity));
    }
    return false;
}

/* A sole answer may be the liar's, so the later phases wait for a second one if there can be any. */
static bool may_continue(const struct mesh *m, const struct former_pass *p)
{
    const bool has_heard_enough = p->phase == PHASE_WHOLE || p->answer_count >= 2 || !p->is_unfinished ||
                                  p->log->former_retry.wait_ms >= MESH_SAID_MS;
    return p->phase < PHASE_COUNT && has_heard_enough && !p->log->is_unwanted && !m->stopping &&
           m->node->counters.store_percent < ROOM_PERCENT;
}

static void ask(struct mesh *m)
{
    struct former_pass *p = m->former_pass;
    while (may_continue(m, p) && !find_peer(m, p)) {
        p->phase++;
        p->peer = MESH_ME + 1;
    }

    struct mesh_call *c = may_continue(m, p) ? mesh_call_new(m, p->peer, on_segment) : NULL;
    if (c == NULL) {
        former_logs_done(m);
        return;
    }

    struct message request = {.type = MESSAGE_SEGMENT_GET,
                              .segment_get = {.author = bytes_str(p->log->name),
                                              .from = p->log->former_size,
                                              .former = p->phase == PHASE_NAMED ? FORMER_NEWEST : FORMER_CONFIRMED}};
    mesh_call_send(c, &request);
}

void former_logs_tick(struct mesh *m)
{
    for (size_t i = 0; i < m->log_count && m->phase == MESH_OPEN && m->former_pass == NULL; i++) {
        struct mesh_log *log = m->logs[i];
        if (!log->is_former || !log->is_loaded || log->is_unwanted || mesh_now(m) < log->former_retry.at_ms)
            continue;

        logs_retry_later(m, &log->former_retry);
        m->former_pass = calloc(1, sizeof(*m->former_pass));
        if (m->former_pass == NULL)
            return;
        log->former_size = max_u64(log->former_size, log->size);
        *m->former_pass = (struct former_pass){.log = log, .peer = MESH_ME + 1, .roster = document_ref(m->roster)};
        ask(m);
    }
}
