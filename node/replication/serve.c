/* serve: turns a peer's request into an event for the core, if its session and its rate limit allow that. */
#include "common/base/macros.h"
#include "node/replication/inside.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* ---- requests, by type. The message is in `in`. */

/* A node whose log has forked gets the proof as its answer, once for each connection. It may not learn of it otherwise,
 * because a node that mirrors nobody needs no address. */
static bool hears_of_its_fork(struct mesh *m, struct incoming *in)
{
    struct member *o = m->members[in->peer];
    const struct message answer = {.type = MESSAGE_FORK_PUSH, .fork_push = {.fork = buf_view(&o->fork)}};
    if (o->fork.len == 0 || o->fork_told)
        return false;

    o->fork_told = true;
    incoming_answer(m, in->request, &answer);
    return true;
}

static void on_segment(struct mesh *m, struct incoming *in)
{
    const struct msg_segment *s = &in->message->segment;
    struct tree_head head;
    uint32_t author = gossip_number(m->gossip, s->author);
    uint64_t to = s->from + s->entries.count;
    if (author == GOSSIP_NONE) {
        incoming_answer_segment(m, in->request, GOSSIP_UNKNOWN);
        return;
    }

    /* The author must have signed a checkpoint that covers the entries. They are later verified against it, so a peer
     * cannot add entries of its own. */
    if (to < s->from || seen_checkpoints_verify(m, author, s->note, &head) != 0 || to > head.size) {
        incoming_answer_segment(m, in->request, GOSSIP_BAD);
        return;
    }

    seen_checkpoints_add(m, author, &head, s->note);
    if (author == in->peer && hears_of_its_fork(m, in))
        return;

    /* A fast token cosigns even as a spare, so that it can replace a slower mirror in the quorum. */
    uint64_t from = copies_from(m, author, s);
    const bool is_spare = s->is_spare != 0 && node_log_is_slow(m->node->log);
    gossip_on_segment(m->gossip, in->peer, in->request, author, from, to, &head, is_spare, mesh_now(m));
}

static void on_segment_get(struct mesh *m, struct incoming *in)
{
    const struct msg_segment_get *g = &in->message->segment_get;
    uint32_t author = gossip_number(m->gossip, g->author);
    if (g->names.len > 0)
        names_serve(m, in);
    else if (g->former != 0)
        former_logs_serve(m, in);
    else if (author == GOSSIP_NONE)
        incoming_answer_segment(m, in->request, GOSSIP_UNKNOWN);
    else
        gossip_on_get(m->gossip, in->peer, in->request, author, g->from, mesh_now(m));
}

/* Skips unknown nodes and malformed roots, and returns the number of items that it has copied. */
static size_t copy_items(struct mesh *m, const struct msg_frontier *f, struct gossip_item *items)
{
    size_t count = 0;
    for (size_t i = 0; i < f->items.count; i++) {
        uint32_t number = gossip_number(m->gossip, f->items.at[i].node);
        if (number == GOSSIP_NONE || f->items.at[i].root.len != HASH_LEN)
            continue;
        items[count] = (struct gossip_item){.node = number, .head = {.size = f->items.at[i].size}};
        memcpy(items[count++].head.root, f->items.at[i].root.p, HASH_LEN);
    }
    return count;
}

static void on_frontier(struct mesh *m, struct incoming *in)
{
    const struct msg_frontier *f = &in->message->frontier;
    size_t all = f->items.count;
    struct gossip_item *items = all <= GOSSIP_PAGE_MAX ? calloc(all + 1, sizeof(*items)) : NULL;
    size_t count = items != NULL ? copy_items(m, f, items) : 0;

    in->with_notes = f->with_notes != 0;
    if (in->with_notes && hears_of_its_fork(m, in)) { /* it asks whether it may go on */
        free(items);
        return;
    }

    uint32_t after = f->after.len > 0 ? gossip_number(m->gossip, f->after) : GOSSIP_NONE;
    if (items == NULL)
        incoming_answer_error(m, in->request, all > GOSSIP_PAGE_MAX ? ERR_TOO_LONG : ERR_BUSY);
    else
        gossip_on_frontier(m->gossip, in->peer, in->request, items, count, after, in->with_notes, mesh_now(m));
    free(items);
}

static void on_proven(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    struct msg_hash path[MERKLE_PROOF_MAX];
    if (m->stopping)
        return;
    if (j->err.code != 0) {
        incoming_answer_error(m, j->request, j->err.code);
        return;
    }

    for (unsigned i = 0; i < j->proof.count; i++)
        path[i].hash = BYTES(j->proof.path[i], HASH_LEN);
    struct message answer = {.type = MESSAGE_PROOF,
                             .proof = {.leaf = BYTES_OF(j->proof.leaf), .note = buf_view(&j->proof.note)}};
    if (j->own && j->proof.note.len == 0)
        answer.proof.note = confirm_note(m, j->to);
    answer.proof.path.at = path;
    answer.proof.path.count = j->proof.count;
    incoming_answer(m, j->request, &answer);
}

static void on_proof_get(struct mesh *m, struct incoming *in)
{
    const struct msg_proof_get *g = &in->message->proof_get;
    uint32_t author = gossip_number(m->gossip, g->author);
    struct mesh_job *j = NULL;
    if (author != GOSSIP_NONE)
        j = mesh_job_new(m, author, search_prove_run, on_proven);
    if (j == NULL) {
        incoming_answer_error(m, in->request, author == GOSSIP_NONE ? ERR_NOT_FOUND : ERR_BUSY);
        return;
    }

    j->request = in->request;
    j->index = g->index;
    j->to = g->size;
    mesh_job_submit(j, m->node->store_thread);
}

static void on_fork_push(struct mesh *m, struct incoming *in)
{
    struct bytes fork = in->message->fork_push.fork;
    uint32_t author;
    int rc = search_judge(m, fork, &author);
    if (rc != 0 || m->members[author]->fork.len > 0) /* one is enough */
        incoming_answer_error(m, in->request, rc);
    else
        search_found(m, author, fork, in->request);
}

static const struct {
    enum message_type type;
    void (*handle)(struct mesh *m, struct incoming *in);
    unsigned cost; /* of MESH_REQUESTS_PER_S: a signature is verified, or a transaction read */
} handlers[] = {
    {MESSAGE_SEGMENT, on_segment, 1},     {MESSAGE_SEGMENT_GET, on_segment_get, 1},
    {MESSAGE_FRONTIER, on_frontier, 1},   {MESSAGE_PROOF_GET, on_proof_get, 1},
    {MESSAGE_FORK_PUSH, on_fork_push, 2}, {MESSAGE_PEER_STATE_GET, peer_state_answer, 1},
};
#define NOTES_COST 100u /* a frontier with notes: a transaction for each of up to GOSSIP_PAGE_MAX */

/* ---- who asks */

/* A SegmentAnswer has a result for "busy". Other requests get the error with the same meaning. */
static void refuse(struct mesh *m, uint64_t request, enum message_type type)
{
    if (type == MESSAGE_SEGMENT || type == MESSAGE_SEGMENT_GET)
        incoming_answer_segment(m, request, GOSSIP_BUSY);
    else
        incoming_answer_error(m, request, ERR_BUSY);
}

static void greet(struct mesh *m, uint64_t guest, uint64_t request, const struct message *message)
{
    struct message answer;
    struct err err = {.code = 0};
    int rc = hello_answer(m->hello, m->roster, message, clock_now_ms(&m->node->clock), &answer, &err);
    if (rc != 0) {
        incoming_answer_error(m, request, rc);
        return;
    }

    const bool opens_session = answer.type == MESSAGE_GOSSIP_SESSION;
    if (opens_session)
        answer.gossip_session.release = bytes_str(ENFILADE_VERSION);
    incoming_answer(m, request, &answer);

    const char *who = opens_session ? hello_who(m->hello, answer.gossip_session.session) : NULL;
    uint32_t peer = who != NULL ? gossip_number(m->gossip, bytes_str(who)) : GOSSIP_NONE;
    if (peer != GOSSIP_NONE && peer != MESH_ME) {
        carrier_guest_is(m->carrier, guest, peer);
        m->members[peer]->greeted = true;
        m->members[peer]->fork_told = false;
    }
}

static void serve_known(struct mesh *m, uint64_t request, uint32_t peer, struct message *message, size_t len)
{
    struct member *o = m->members[peer];
    size_t kind = 0;
    while (kind < COUNT_OF(handlers) && handlers[kind].type != message->type)
        kind++;
    if (kind == COUNT_OF(handlers)) {
        incoming_answer_error(m, request, ERR_ORDER);
        message_free(message);
        return;
    }

    bool with_notes = message->type == MESSAGE_FRONTIER && message->frontier.with_notes != 0;
    bool may = rate_limit_member(m, o, len, with_notes ? NOTES_COST : handlers[kind].cost);
    struct incoming *in = may ? calloc(1, sizeof(*in)) : NULL;
    if (in == NULL) {
        refuse(m, request, message->type);
        message_free(message);
        return;
    }

    *in = (struct incoming){.request = request, .peer = peer, .message = message, .next = m->incoming};
    m->incoming = in;
    o->serving++;
    handlers[kind].handle(m, in);
}

void serve_request(void *mesh, uint64_t guest, uint64_t request, struct bytes record)
{
    struct mesh *m = mesh;
    if (m->carrier == NULL)
        return;

    struct message *message = NULL;
    if (record_unpack(record, &message, NULL) != 0) {
        const bool is_within_limit = rate_limit_unauthenticated(m, guest);
        incoming_answer_error(m, request, is_within_limit ? ERR_FORMAT : ERR_RATE);
        return;
    }

    struct bytes *session = mesh_call_session(message);
    bool greets = message->type == MESSAGE_GOSSIP_HELLO || message->type == MESSAGE_GOSSIP_PROOF;
    const char *who = session != NULL ? hello_who(m->hello, *session) : NULL;
    uint32_t peer = who != NULL ? gossip_number(m->gossip, bytes_str(who)) : GOSSIP_NONE;
    if (peer != GOSSIP_NONE && peer != MESH_ME && m->members[peer]->active) {
        serve_known(m, request, peer, message, record.len);
        return;
    }

    /* Without a session, a peer may only try to open one, and at a low rate. */
    if (!rate_limit_unauthenticated(m, guest))
        incoming_answer_error(m, request, ERR_RATE);
    else if (greets)
        greet(m, guest, request, message);
    else
        incoming_answer_error(m, request, session != NULL ? ERR_IDENTITY : ERR_ORDER);
    message_free(message);
}
