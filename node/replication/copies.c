/* copies: stores the segments of other nodes' logs, cosigns them, and reads segments to send. */
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/minmax.h"
#include "common/documents/restore_floor.h"
#include "common/ledger/entry.h"
#include "node/replication/inside.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- limiting how fast a log may grow, so that one member cannot fill everybody's store */

/* Returns how much more time the entries up to *time_ms claim than has passed here. The author chooses the dates, so
 * they count for no more than this node has missed, and *time_ms is lowered to the present. */
static uint64_t caught_up_ms(const struct mesh *m, const struct member *o, uint64_t *time_ms)
{
    *time_ms = min_u64(*time_ms, clock_now_ms(&m->node->clock));
    const uint64_t written = *time_ms > o->grown_ms ? *time_ms - o->grown_ms : 0;
    const uint64_t waited = mesh_now(m) - o->grown_at_ms;

    const uint64_t claimed = written > waited ? written - waited : 0;
    const uint64_t needed = (o->grown + MESH_GROWTH_PER_MS - 1) / MESH_GROWTH_PER_MS;
    return min_u64(min_u64(claimed, needed), o->missed_ms);
}

/* Returns what is left of `grown`. The time of waiting counts too, because a refused segment is sent again
 * unchanged. */
static uint64_t grown_after(const struct mesh *m, const struct member *o, uint64_t caught_up)
{
    uint64_t earned = (mesh_now(m) - o->grown_at_ms + caught_up) * MESH_GROWTH_PER_MS;
    return o->grown > earned ? o->grown - earned : 0;
}

/* 500 entries a second of 300 bytes are 180 KB with their keys, below MESH_GROWTH_PER_MS. The
 * entries' times count, not their arrival, so a node that catches up is not slowed down. A
 * member that was taken over needs more than a day to fill 64 GiB; the remedy is a roster
 * without it. */
static bool may_grow(const struct mesh *m, struct member *o, const struct msg_segment *s)
{
    CLEANUP_POINTER(message_free) struct message *last = NULL;
    if (o->grown < MESH_GROWTH_MAX && !o->grown_said)
        return true; /* whatever its date */
    if (s->entries.count == 0 || entry_parse(s->entries.at[s->entries.count - 1].entry, &last, NULL) != 0)
        return true; /* nothing comes; or the store will refuse it */

    uint64_t time_ms = last->entry.time_ms, grown = grown_after(m, o, caught_up_ms(m, o, &time_ms));
    if (grown < MESH_GROWTH_MAX) {
        o->grown_said = o->grown_said && grown > 0;
        return true;
    }

    if (!o->grown_said)
        log_warn("%s's log grows by more than %u KiB a second and is being throttled. If that node is trying to fill "
                 "the stores, remove it from the roster",
                 o->name, MESH_GROWTH_PER_MS * 1000 / 1024);
    o->grown_said = true;
    return false;
}

/* Call this before the core learns of the segment, because only the entries beyond the core's size are new. */
static void count_growth(const struct mesh *m, const struct mesh_job *j)
{
    const struct msg_segment *s = &j->message->segment;
    struct member *o = m->members[j->author];
    struct gossip_author before;
    uint64_t time_ms = j->storing.state.last_ms;
    gossip_author(m->gossip, j->author, &before);

    uint64_t caught_up = caught_up_ms(m, o, &time_ms);
    o->grown = grown_after(m, o, caught_up);
    o->missed_ms -= caught_up;
    o->grown_ms = max_u64(o->grown_ms, time_ms);
    o->grown_at_ms = mesh_now(m);

    for (uint64_t i = before.held.size > s->from ? before.held.size - s->from : 0; i < s->entries.count; i++)
        o->grown += s->entries.at[i].entry.len + MESH_GROWTH_ENTRY;
}

/* ---- a peer's segment */

bool copies_allow_snapshot(const struct mesh *m, const struct msg_segment *s)
{
    const bool follows_restore = s->from == restore_floor_log_index(restore_floor_of(m->roster->version));
    return follows_restore ||
           retention_allows_snapshot(m->roster->roster.retention_days, s, clock_now_ms(&m->node->clock));
}

/* A snapshot counts as a segment from index 0 if this node holds nothing of the log, and if the log was restored or may
 * have been pruned. */
uint64_t copies_from(const struct mesh *m, uint32_t author, const struct msg_segment *s)
{
    struct gossip_author a;
    if (s->range.count == 0 || !copies_allow_snapshot(m, s))
        return s->from;

    gossip_author(m->gossip, author, &a);
    return a.held.size == 0 ? 0 : s->from;
}

/* Another log's confirmed note costs a quorum of signatures to verify, and serves retention only. So it is passed over,
 * except now and then, and while a PRUNE entry waits for one. */
static bool wants_confirmed(const struct mesh *m, struct member *o, const struct msg_segment *s)
{
    for (size_t i = 0; i < s->entries.count; i++)
        if (pruned_is_said(s->entries.at[i].entry) && s->from + i >= o->prune_size)
            o->prune_size = s->from + i + 1;
    return s->confirmed.len > 0 && (o->prune_size > o->quorum_size || mesh_now(m) >= o->quorum_at_ms);
}

struct mirror_segment copies_describe(const struct mesh *m, const struct msg_segment *s)
{
    const struct document *status = shelf_last_status(m->node->shelf);
    return (struct mirror_segment){.author = s->author,
                                   .note = s->note,
                                   .from = s->from,
                                   .entries = s->entries.at,
                                   .count = s->entries.count,
                                   .proof = s->proof.at,
                                   .proof_count = s->proof.count,
                                   .clock_resets = status != NULL ? status->status.clock_resets : 0};
}

static void prepare_storing(struct mesh_job *j, bool cosign)
{
    struct mesh *m = j->mesh;
    const struct msg_segment *s = &j->message->segment;
    struct mirror_segment in = copies_describe(m, s);
    in.author = bytes_str(j->name);

    if (copies_from(m, j->author, s) < s->from) {
        in.range = s->range.at;
        in.range_count = s->range.count;
    }
    if (wants_confirmed(m, m->members[j->author], s)) {
        in.confirmed = s->confirmed;
        members_mirrors(m, j->author, &j->mirrors);
    }

    j->storing = (struct mirror_storing){
        .segment = in, .log_key = &j->log, .mirrors = &j->mirrors, .cosign = cosign, .floor = &j->floor};
}

/* A mirror that cannot store would fall behind unnoticed, so each reason is logged once. A success in between does not
 * reset that at once, because it may have needed no room. */
static void say_storage(struct mesh *m, const struct err *err)
{
    if (err->code == 0 && mesh_now(m) - m->storage_said_ms >= MESH_SAID_MS)
        m->storage_said[0] = '\0';
    if (err->code != ERR_STORAGE || str_equal(err->text, m->storage_said))
        return;

    memcpy(m->storage_said, err->text, sizeof(m->storage_said));
    m->storage_said_ms = mesh_now(m);
    log_error("other nodes' logs cannot be stored: %s", err->text);
}

/* The stored copy was altered, so the core stops using it. The node accuses nobody and does not fetch the log again,
 * which would hide what happened. `audit verify` finds the entry by comparing the copies. */
void copies_damaged(struct mesh *m, uint32_t author, const struct err *err)
{
    struct member *o = m->members[author];
    if (err->code != ERR_INTEGRITY || o->damaged)
        return;

    o->damaged = true;
    (void)snprintf(o->words, sizeof(o->words), "%.256s", err->text);
    log_error("the copy of %s's log on this node is damaged: %s", o->name, err->text);
    gossip_damaged(m->gossip, author);
}

/* Such entries are still stored and cosigned, because a log cannot take back what it has signed. */
static void warn_if_ahead(const struct mesh *m, struct member *o, uint64_t last_ms)
{
    uint64_t now = clock_now_ms(&m->node->clock);
    bool is_ahead = last_ms > now + CLOCK_SKEW_MS;
    if (is_ahead && !o->is_ahead_logged)
        log_warn("%s's log is %" PRIu64 " s ahead of this node's clock: one of the two clocks is or was wrong. "
                 "`enfilade network status` says which",
                 o->name, (last_ms - now) / 1000);
    o->is_ahead_logged = is_ahead;
}

static void not_stored(struct mesh *m, uint64_t job)
{
    static const struct tree_head none;
    gossip_stored(m->gossip, job, GOSSIP_BUSY, 0, &none, mesh_now(m));
}

void mesh_watch_copies(struct mesh *m, mesh_copied copied, void *arg)
{
    m->copied = copied;
    m->copied_arg = arg;
}

static void on_stored(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    struct member *o = m->members[j->author];
    const struct mirror_storing *s = &j->storing;
    if (m->stopping)
        return;

    say_storage(m, &j->err);
    copies_damaged(m, j->author, &j->err);
    if (j->err.code != 0) { /* nothing changed: the peer may come again */
        not_stored(m, j->number);
        return;
    }

    if (s->recorded)
        o->recorded = s->state.cosigned;
    if (s->segment.confirmed.len > 0 && s->state.confirmed > o->quorum_size)
        o->quorum_at_ms = mesh_now(m) + MESH_QUORUM_MS;
    o->quorum_size = s->state.confirmed;

    if (s->result == GOSSIP_STORED) {
        count_growth(m, j);
        warn_if_ahead(m, o, s->state.last_ms);
        if (m->copied != NULL)
            m->copied(m->copied_arg, o->name, &j->message->segment);
        frontier_news(m, j->author, j->message);
    }
    gossip_stored(m->gossip, j->number, s->result, s->state.held.size, &s->state.head, mesh_now(m));
}

bool copies_offer(struct mesh *m, uint64_t call, struct message *segment)
{
    struct got *g = calloc(1, sizeof(*g));
    if (g == NULL)
        return false;
    *g = (struct got){call, segment, m->got};
    m->got = g;
    return true;
}

void copies_drop_offers(struct mesh *m)
{
    for (struct got *g; (g = m->got) != NULL;) {
        m->got = g->next;
        message_free(g->message);
        free(g);
    }
}

/* Returns the place that holds the segment of a STORE action until a job takes it, or NULL. */
static struct message **offered(struct mesh *m, const struct gossip_action *a)
{
    if (a->call == 0) {
        struct incoming *in = incoming_find(m, a->request);
        return in != NULL ? &in->message : NULL;
    }

    for (struct got *g = m->got; g != NULL; g = g->next)
        if (g->call == a->call)
            return &g->message;
    return NULL;
}

void copies_store(struct mesh *m, const struct gossip_action *a)
{
    struct message **at = offered(m, a), *segment = at != NULL ? *at : NULL;
    struct mesh_job *j = NULL;
    if (segment != NULL && a->author != MESH_ME && may_grow(m, m->members[a->author], &segment->segment))
        j = mesh_job_new(m, a->author, NULL, on_stored);
    if (j == NULL) {
        not_stored(m, a->job);
        return;
    }

    j->number = a->job;
    j->floor = a->floor;
    j->message = segment;
    *at = NULL;
    prepare_storing(j, a->cosigned);
    mesh_job_join_group(j);
}

/* ---- cosignatures: recorded first, then the token */

struct asking { /* of the token */
    struct mesh *mesh;
    uint32_t author;
    uint64_t job, request, time_s, asked_ms;
    struct tree_head head;
};

/* The author's last cosignature goes with the answer to `request`. */
static bool give_cosignature(struct mesh *m, const struct member *o, uint64_t request)
{
    struct incoming *in = incoming_find(m, request);
    if (in == NULL)
        return false;
    memcpy(in->cosignature, o->cosignature, COSIGN_LEN);
    in->cosigned = true;
    return true;
}

/* The signature is not verified here. The author verifies it before it counts. */
static void on_signature(void *arg, const struct message *reply, const struct err *)
{
    struct asking *q = arg;
    struct mesh *m = q->mesh;
    struct member *o = m->members[q->author];
    bool ok = reply != NULL && reply->type == MESSAGE_TOKEN_SIGNATURE &&
              reply->token_signature.signature.len == ED25519_SIGNATURE_LEN;

    if (ok) {
        node_log_measure(m->node->log, mesh_now(m) - q->asked_ms);
        o->cosigned = q->head;
        u64be_put(q->time_s, o->cosignature);
        memcpy(o->cosignature + COSIGN_LEN - ED25519_SIGNATURE_LEN, reply->token_signature.signature.p,
               ED25519_SIGNATURE_LEN);
    }

    if (!m->stopping) {
        const bool is_given = ok && give_cosignature(m, o, q->request);
        gossip_cosigned(m->gossip, q->job, is_given, mesh_now(m));
    }
    free(q);
    mesh_leave(m);
}

static int ask_for_signature(struct asking *q)
{
    struct message ask = {.type = MESSAGE_TOKEN_COSIGN,
                          .token_cosign = {.origin = bytes_str(q->mesh->members[q->author]->log.name),
                                           .size = q->head.size,
                                           .root = BYTES_OF(q->head.root),
                                           .time_s = q->time_s}};
    struct token *token = q->mesh->node->token;
    return token->ask(token, &ask, MESH_TOKEN_MS, on_signature, q);
}

/* The token is never asked to sign the same bytes twice. Ed25519 is deterministic, so a faulty signature together with
 * a correct one of the same bytes would reveal the key. */
static bool is_signed_already(const struct member *o, const struct tree_head *head, uint64_t time_s)
{
    uint8_t time[COSIGN_LEN - ED25519_SIGNATURE_LEN];
    u64be_put(time_s, time);
    return head_equal(&o->cosigned, head) && memcmp(o->cosignature, time, sizeof(time)) == 0;
}

/* `job`, `request` and `head` belong to a GOSSIP_COSIGN whose head has been recorded in the store. */
static void ask_mirror_key(struct mesh *m, uint32_t author, uint64_t job, uint64_t request,
                           const struct tree_head *head)
{
    uint64_t now_ms = 0;
    bool has_time = node_now_for_others(m->node, &now_ms, NULL) == 0;
    if (has_time && is_signed_already(m->members[author], head, now_ms / 1000)) {
        gossip_cosigned(m->gossip, job, give_cosignature(m, m->members[author], request), mesh_now(m));
        return;
    }

    struct asking *q = has_time ? calloc(1, sizeof(*q)) : NULL;
    if (q != NULL) {
        *q = (struct asking){m, author, job, request, now_ms / 1000, mesh_now(m), *head};
        if (ask_for_signature(q) == 0) {
            m->busy++;
            return;
        }
    }

    free(q);
    gossip_cosigned(m->gossip, job, false, mesh_now(m));
}

static void record_run(struct mesh_job *j)
{
    int rc = mirror_cosign(j->mesh->node->store, bytes_str(j->name), &j->floor, &j->state, &j->flag, &j->err);
    (void)err_complete(&j->err, rc);
}

static void on_recorded(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    if (m->stopping)
        return;
    say_storage(m, &j->err);
    copies_damaged(m, j->author, &j->err);

    if (j->err.code != 0 || !j->flag || !head_equal(&j->state.cosigned, &j->head)) {
        gossip_cosigned(m->gossip, j->number, false, mesh_now(m));
        return;
    }

    m->members[j->author]->recorded = j->head;
    ask_mirror_key(m, j->author, j->number, j->request, &j->head);
}

void copies_cosign(struct mesh *m, const struct gossip_action *a)
{
    if (head_equal(&m->members[a->author]->recorded, &a->head)) {
        ask_mirror_key(m, a->author, a->job, a->request, &a->head);
        return;
    }

    struct mesh_job *j = mesh_job_new(m, a->author, record_run, on_recorded);
    if (j == NULL) {
        gossip_cosigned(m->gossip, a->job, false, mesh_now(m));
        return;
    }

    j->number = a->job;
    j->request = a->request;
    j->head = a->head;
    j->floor = a->floor;
    mesh_job_submit(j, m->node->store_thread);
}

/* ---- out of the store */

/* Reads the node's own log up to exactly one head, because all mirrors must cosign the same one. */
static int read_own(struct mesh_job *j)
{
    struct checkpoint c;
    struct store *s = j->mesh->node->store;
    int rc;
    if (j->note.len > 0)
        rc = segment_read_under(s, j->from, buf_view(&j->note), &j->segment, &j->err);
    else
        rc = segment_read_at(s, j->from, &j->head, &j->segment, &j->err);
    j->pruned = rc == ERR_NOT_FOUND;
    TRY(rc);

    return checkpoint_open(j->segment.message.segment.note, &j->log, &c, &j->err);
}

void copies_read_run(struct mesh_job *j)
{
    const struct bytes author = j->own ? BYTES_NONE : bytes_str(j->name);
    int rc;
    if (j->own && j->head.size > 0)
        rc = read_own(j);
    else
        rc = segment_read(j->mesh->node->store, author, j->from, j->head.size, &j->segment, &j->err);
    (void)err_complete(&j->err, rc);
}
