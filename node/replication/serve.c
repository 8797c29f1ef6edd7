/* mesh_serve: what comes in from peers: who is it, is it within its limits, what is the answer. */
#include "node/replication/inside.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define EARN_MS_MAX 60000u /* so that nothing overflows */

/* ---- answers */

struct incoming *serve_find(struct mesh *m, uint64_t request)
{
    struct incoming *in = m->incoming;
    while (in != NULL && in->request != request)
        in = in->next;
    return in;
}

static void end_incoming(struct mesh *m, uint64_t request)
{
    for (struct incoming **at = &m->incoming; *at != NULL; at = &(*at)->next) {
        struct incoming *in = *at;
        if (in->request != request)
            continue;
        *at = in->next;
        m->members[in->peer]->serving--;
        message_free(in->message);
        free(in);
        return;
    }
}

/* How long it is. */
static size_t send_answer(struct mesh *m, uint64_t request, const struct message *answer)
{
    struct buf record;
    struct err err = {.code = 0};
    buf_init(&record, RECORD_PEER_MAX);
    if (m->carrier != NULL) {
        int rc = record_pack(answer, &record, &err);
        carrier_answer(m->carrier, request, rc == 0 ? buf_view(&record) : BYTES_NONE);
    }
    size_t len = record.len;
    buf_done(&record);
    return len;
}

/* What a peer is sent costs it as much as what it sends: a hundred bytes can ask for a quarter of a megabyte. */
static void charge(struct mesh *m, uint64_t request, size_t len)
{
    const struct incoming *in = serve_find(m, request);
    if (in != NULL)
        m->members[in->peer]->bytes_left -= (int64_t)len * 1000;
}

void serve_answer(struct mesh *m, uint64_t request, const struct message *answer)
{
    charge(m, request, send_answer(m, request, answer));
    end_incoming(m, request);
}

static void send_error(struct mesh *m, uint64_t request, int code)
{
    struct message ok = {.type = MESSAGE_GOSSIP_OK, .gossip_ok = {.result = code != 0 ? (uint64_t)err_wire(code) : 0}};
    (void)send_answer(m, request, &ok);
}

void serve_error(struct mesh *m, uint64_t request, int code)
{
    send_error(m, request, code);
    end_incoming(m, request);
}

static void answer_segment(struct mesh *m, uint64_t request, enum gossip_result result)
{
    struct message answer = {.type = MESSAGE_SEGMENT_ANSWER,
                             .segment_answer = {.result = result, .retry_after_ms = MESH_RETRY_MS}};
    if (result != GOSSIP_BUSY)
        answer.segment_answer.retry_after_ms = 0;
    serve_answer(m, request, &answer);
}

void serve_done(struct mesh *m)
{
    while (m->incoming != NULL)
        end_incoming(m, m->incoming->request);
}

/* ---- decisions of the core */

void serve_segment_answer(struct mesh *m, const struct gossip_action *a)
{
    struct message answer = {
        .type = MESSAGE_SEGMENT_ANSWER,
        .segment_answer = {.result = a->result, .size = a->size, .retry_after_ms = a->retry_after_ms}};
    const struct incoming *in = serve_find(m, a->request);
    if (a->cosigned && in != NULL && in->cosigned)
        answer.segment_answer.cosignature = BYTES_OF(in->cosignature);
    serve_answer(m, a->request, &answer);
}

/* Who hears BUSY asks here again; what is not held, or does not hold any more, is asked of others at once. */
static enum gossip_result why_no_segment(int code)
{
    return code == ERR_NOT_FOUND ? GOSSIP_UNKNOWN : code == ERR_INTEGRITY ? GOSSIP_FROZEN : GOSSIP_BUSY;
}

static void on_get_read(struct job *j)
{
    struct mesh *m = j->mesh;
    if (m->stopping)
        return;
    if (j->err.code != 0) {
        answer_segment(m, j->request, why_no_segment(j->err.code));
        return;
    }
    j->segment.message.segment.author = bytes_str(j->name);
    serve_answer(m, j->request, &j->segment.message);
}

void serve_get(struct mesh *m, const struct gossip_action *a)
{
    struct job *j = job_new(m, a->author, store_read_run, on_get_read);
    if (j == NULL) {
        answer_segment(m, a->request, GOSSIP_BUSY);
        return;
    }
    j->request = a->request;
    j->from = a->from;
    job_submit(j, m->node->store_thread);
}

/* ---- frontiers */

struct noted { /* an item with its note, made on the store thread */
    struct msg_frontier_item item;
    char name[NAME_MAX_LEN + 1];
    struct note_key log;
    struct tree_head head;
    struct buf note;
    bool is_askers; /* its own log */
    bool is_active; /* in the roster */
};

struct noting {
    struct worker_job worker;
    struct mesh *mesh;
    uint64_t request;
    struct noted *at;
    size_t count, used;
    char next[NAME_MAX_LEN + 1];
    bool unsure; /* what is held of the asker's log cannot be read: no answer, or it would take it for nothing */
};

/* The newest note, whose entries need not all be here: a node that was set back must hear of its largest. size 0:
 * nothing is held. */
static int note_of(struct noting *n, struct noted *o, bool own)
{
    struct buf confirmed, cosigned;
    struct checkpoint c;
    struct err err = {.code = 0};
    buf_init(&confirmed, CHECKPOINT_MAX);
    buf_init(&cosigned, CHECKPOINT_MAX);
    int rc = mirror_notes(n->mesh->node->store, own ? BYTES_NONE : bytes_str(o->name), &o->note, &confirmed, &cosigned,
                          &err);
    buf_done(&confirmed);
    buf_done(&cosigned);
    if (rc != 0 || o->note.len == 0)
        return rc;
    TRY(checkpoint_open(buf_view(&o->note), &o->log, &c, &err));
    o->head.size = c.size;
    memcpy(o->head.root, c.root, HASH_LEN);
    return 0;
}

/* The answer is full with those before `at`. It ends with a node of the roster, as a page of the core's does. False:
 * all of them have left the roster, and are left out. */
static bool end_noting(struct noting *n, size_t at)
{
    while (at > 0 && !n->at[at - 1].is_active)
        n->at[--at].item.size = 0;
    if (at == 0)
        return false;
    memcpy(n->next, n->at[at - 1].name, sizeof(n->next));
    n->count = at;
    return true;
}

static void noting_run(struct worker_job *worker)
{
    struct noting *n = (struct noting *)worker;
    size_t bytes = 0;
    for (size_t i = 0; i < n->count; i++) {
        struct noted *o = &n->at[i];
        int rc = note_of(n, o, strcmp(o->name, n->mesh->node->config->name) == 0);
        n->unsure = n->unsure || (rc != 0 && o->is_askers);
        if (rc != 0 || o->head.size == 0)
            continue;
        size_t len = o->note.len + 256;
        if (bytes + len > MESH_ANSWER_BYTES) { /* the rest another time */
            if (end_noting(n, i))
                return;
            bytes = 0;
        }
        bytes += len;
        o->item = (struct msg_frontier_item){.node = bytes_str(o->name),
                                             .size = o->head.size,
                                             .root = BYTES(o->head.root, HASH_LEN),
                                             .note = buf_view(&o->note)};
    }
}

static void free_noting(struct noting *n, size_t made)
{
    for (size_t i = 0; i < made; i++)
        buf_done(&n->at[i].note);
    free(n->at);
    free(n);
}

static void noting_done(struct worker_job *worker, bool cancelled)
{
    struct noting *n = (struct noting *)worker;
    struct mesh *m = n->mesh;
    struct msg_frontier_item *at = calloc(n->count + 1, sizeof(*at));
    struct message answer = {.type = MESSAGE_FRONTIER_ANSWER, .frontier_answer = {.next = bytes_str(n->next)}};
    size_t count = 0;
    for (size_t i = 0; at != NULL && i < n->count; i++)
        if (n->at[i].item.size > 0)
            at[count++] = n->at[i].item;
    answer.frontier_answer.items.at = at;
    answer.frontier_answer.items.count = count;
    if (!cancelled && at != NULL && !n->unsure && !m->stopping)
        serve_answer(m, n->request, &answer);
    else if (!m->stopping)
        serve_error(m, n->request, ERR_BUSY);
    free(at);
    free_noting(n, n->used);
    mesh_leave(m);
}

static bool start_noting(struct mesh *m, const struct gossip_action *a)
{
    struct noting *n = calloc(1, sizeof(*n));
    struct noted *at = calloc(a->item_count + 1, sizeof(*at));
    if (n == NULL || at == NULL) {
        free(n);
        free(at);
        return false;
    }
    *n =
        (struct noting){.worker = {.run = noting_run, .done = noting_done}, .mesh = m, .request = a->request, .at = at};
    for (size_t i = 0; i < a->item_count; i++) {
        const struct member *o = m->members[a->items[i].node];
        if (!o->has_log)
            continue;
        memcpy(at[n->count].name, o->name, sizeof(o->name));
        at[n->count].log = o->log;
        at[n->count].is_askers = a->items[i].node == a->peer;
        at[n->count].is_active = o->active;
        buf_init(&at[n->count++].note, CHECKPOINT_MAX);
    }
    n->used = n->count;
    if (a->next != GOSSIP_NONE)
        memcpy(n->next, m->members[a->next]->name, sizeof(n->next));
    if (worker_submit(m->node->store_thread, &n->worker) != 0) {
        free_noting(n, n->used);
        return false;
    }
    m->busy++;
    return true;
}

static void plain_frontier(struct mesh *m, const struct gossip_action *a)
{
    struct msg_frontier_item *at = calloc(a->item_count + 1, sizeof(*at));
    struct message answer = {.type = MESSAGE_FRONTIER_ANSWER};
    if (at == NULL) {
        serve_error(m, a->request, ERR_BUSY);
        return;
    }
    for (size_t i = 0; i < a->item_count; i++)
        at[i] = (struct msg_frontier_item){.node = bytes_str(m->members[a->items[i].node]->name),
                                           .size = a->items[i].head.size,
                                           .root = BYTES(a->items[i].head.root, HASH_LEN)};
    answer.frontier_answer.items.at = at;
    answer.frontier_answer.items.count = a->item_count;
    if (a->next != GOSSIP_NONE)
        answer.frontier_answer.next = bytes_str(m->members[a->next]->name);
    serve_answer(m, a->request, &answer);
    free(at);
}

void serve_frontier(struct mesh *m, const struct gossip_action *a)
{
    const struct incoming *in = serve_find(m, a->request);
    bool with_notes = in != NULL && in->with_notes;
    if (!with_notes)
        plain_frontier(m, a);
    else if (!start_noting(m, a))
        serve_error(m, a->request, ERR_BUSY);
}

/* ---- requests, by type. The message is in `in`. */

/* A node whose log has forked, and that was not told since it came, hears it for an answer. Perhaps nobody calls it:
 * who mirrors nobody needs no address. */
static bool hears_of_its_fork(struct mesh *m, struct incoming *in)
{
    struct member *o = m->members[in->peer];
    const struct message answer = {.type = MESSAGE_FORK_PUSH, .fork_push = {.fork = buf_view(&o->fork)}};
    if (o->fork.len == 0 || o->fork_told)
        return false;
    o->fork_told = true;
    serve_answer(m, in->request, &answer);
    return true;
}

static void on_segment(struct mesh *m, struct incoming *in)
{
    const struct msg_segment *s = &in->message->segment;
    struct tree_head head;
    uint32_t author = gossip_number(m->gossip, s->author);
    uint64_t to = s->from + s->entries.count;
    if (author == GOSSIP_NONE) {
        answer_segment(m, in->request, GOSSIP_UNKNOWN);
        return;
    }
    if (to < s->from || peers_note(m, author, s->note, &head) != 0 || to > head.size) {
        answer_segment(m, in->request, GOSSIP_BAD);
        return;
    }
    peers_saw(m, author, &head, s->note);
    if (author == in->peer && hears_of_its_fork(m, in))
        return;
    gossip_on_segment(m->gossip, in->peer, in->request, author, store_from(m, author, s), to, &head, mesh_now(m));
}

static void on_segment_get(struct mesh *m, struct incoming *in)
{
    const struct msg_segment_get *g = &in->message->segment_get;
    uint32_t author = gossip_number(m->gossip, g->author);
    if (author == GOSSIP_NONE)
        answer_segment(m, in->request, GOSSIP_UNKNOWN);
    else
        gossip_on_get(m->gossip, in->peer, in->request, author, g->from, mesh_now(m));
}

static void on_frontier(struct mesh *m, struct incoming *in)
{
    const struct msg_frontier *f = &in->message->frontier;
    size_t count = 0, all = f->items.count;
    struct gossip_item *items = all <= GOSSIP_PAGE_MAX ? calloc(all + 1, sizeof(*items)) : NULL;
    for (size_t i = 0; items != NULL && i < all; i++) {
        uint32_t number = gossip_number(m->gossip, f->items.at[i].node);
        if (number == GOSSIP_NONE || f->items.at[i].root.len != HASH_LEN)
            continue;
        items[count] = (struct gossip_item){.node = number, .head = {.size = f->items.at[i].size}};
        memcpy(items[count++].head.root, f->items.at[i].root.p, HASH_LEN);
    }
    in->with_notes = f->with_notes != 0;
    if (in->with_notes && hears_of_its_fork(m, in)) { /* it asks whether it may go on */
        free(items);
        return;
    }
    uint32_t after = f->after.len > 0 ? gossip_number(m->gossip, f->after) : GOSSIP_NONE;
    if (items == NULL)
        serve_error(m, in->request, all > GOSSIP_PAGE_MAX ? ERR_TOO_LONG : ERR_BUSY);
    else
        gossip_on_frontier(m->gossip, in->peer, in->request, items, count, after, in->with_notes, mesh_now(m));
    free(items);
}

static void prove_run(struct job *j)
{
    int rc = mirror_prove(j->mesh->node->store, j->own ? BYTES_NONE : bytes_str(j->name), j->index, j->to, &j->proof,
                          &j->err);
    if (rc != 0 && j->err.code == 0)
        (void)err_set(&j->err, rc, "%s", err_advice_text(rc));
}

static void on_proven(struct job *j)
{
    struct mesh *m = j->mesh;
    struct msg_hash path[MERKLE_PROOF_MAX];
    if (m->stopping)
        return;
    if (j->err.code != 0) {
        serve_error(m, j->request, j->err.code);
        return;
    }
    for (unsigned i = 0; i < j->proof.count; i++)
        path[i].hash = BYTES(j->proof.path[i], HASH_LEN);
    struct message answer = {.type = MESSAGE_PROOF,
                             .proof = {.leaf = BYTES_OF(j->proof.leaf), .note = buf_view(&j->proof.note)}};
    answer.proof.path.at = path;
    answer.proof.path.count = j->proof.count;
    serve_answer(m, j->request, &answer);
}

static void on_proof_get(struct mesh *m, struct incoming *in)
{
    const struct msg_proof_get *g = &in->message->proof_get;
    uint32_t author = gossip_number(m->gossip, g->author);
    struct job *j = author != GOSSIP_NONE ? job_new(m, author, prove_run, on_proven) : NULL;
    if (j == NULL) {
        serve_error(m, in->request, author == GOSSIP_NONE ? ERR_NOT_FOUND : ERR_BUSY);
        return;
    }
    j->request = in->request;
    j->index = g->index;
    j->to = g->size;
    job_submit(j, m->node->store_thread);
}

static void on_fork_push(struct mesh *m, struct incoming *in)
{
    struct bytes fork = in->message->fork_push.fork;
    uint32_t author;
    int rc = search_judge(m, fork, &author);
    if (rc != 0 || m->members[author]->fork.len > 0) /* one is enough */
        serve_error(m, in->request, rc);
    else
        search_found(m, author, fork, in->request);
}

static const struct {
    enum message_type type;
    void (*handle)(struct mesh *m, struct incoming *in);
    unsigned cost; /* of MESH_REQUESTS_PER_S: a signature is verified, or a transaction read */
} handlers[] = {
    {MESSAGE_SEGMENT, on_segment, 1},     {MESSAGE_SEGMENT_GET, on_segment_get, 1}, {MESSAGE_FRONTIER, on_frontier, 1},
    {MESSAGE_PROOF_GET, on_proof_get, 1}, {MESSAGE_FORK_PUSH, on_fork_push, 2},
};
#define NOTES_COST 100u /* a frontier with notes: a transaction for each of up to GOSSIP_PAGE_MAX */

/* ---- limits */

/* Each connection for itself: one that asks without an end shuts out nobody else. */
static struct stranger *stranger_of(struct mesh *m, uint64_t guest)
{
    struct stranger *oldest = &m->strangers[0];
    for (size_t i = 0; i < MESH_STRANGERS_MAX; i++) {
        struct stranger *s = &m->strangers[i];
        if (s->since_ms != 0 && s->guest == guest)
            return s;
        oldest = s->since_ms < oldest->since_ms ? s : oldest;
    }
    *oldest = (struct stranger){.guest = guest};
    return oldest;
}

static bool stranger_may(struct mesh *m, uint64_t guest)
{
    struct stranger *s = stranger_of(m, guest);
    uint64_t now = mesh_now(m);
    if (s->since_ms == 0 || now - s->since_ms >= 1000)
        *s = (struct stranger){.guest = guest, .since_ms = now};
    return ++s->count <= MESH_STRANGER_PER_S;
}

/* A thousandth of what is earned in a second is earned in a millisecond; a second's worth is kept at most. */
static void earn(int64_t *left, uint64_t ms, int64_t per_s)
{
    *left += (int64_t)(ms < EARN_MS_MAX ? ms : EARN_MS_MAX) * per_s;
    if (*left > 1000 * per_s)
        *left = 1000 * per_s;
}

static bool peer_may(struct mesh *m, struct member *o, size_t len, unsigned cost)
{
    uint64_t now = mesh_now(m), ms = o->earned_ms == 0 ? EARN_MS_MAX : now - o->earned_ms;
    earn(&o->bytes_left, ms, MESH_BYTES_PER_S);
    earn(&o->requests_left, ms, MESH_REQUESTS_PER_S);
    o->earned_ms = now;
    if (o->serving >= MESH_SERVING_MAX || o->bytes_left < (int64_t)len * 1000 ||
        o->requests_left < (int64_t)cost * 1000)
        return false;
    o->bytes_left -= (int64_t)len * 1000;
    o->requests_left -= (int64_t)cost * 1000;
    return true;
}

/* In SegmentAnswer there is a word for it; the rest is told with an error that means the same. */
static void refuse(struct mesh *m, uint64_t request, enum message_type type)
{
    if (type == MESSAGE_SEGMENT || type == MESSAGE_SEGMENT_GET)
        answer_segment(m, request, GOSSIP_BUSY);
    else
        send_error(m, request, ERR_BUSY);
}

/* A leaf is valid for a time of the clock. */
static uint64_t clock_ms(const struct mesh *m)
{
    return m->node->clock.now_ms(m->node->clock.arg);
}

static void greet(struct mesh *m, uint64_t guest, uint64_t request, const struct message *message)
{
    struct message answer;
    struct err err = {.code = 0};
    int rc = hello_answer(m->hello, mesh_roster(m), message, clock_ms(m), &answer, &err);
    if (rc == 0)
        (void)send_answer(m, request, &answer);
    else
        send_error(m, request, rc);
    const char *who =
        rc == 0 && answer.type == MESSAGE_GOSSIP_SESSION ? hello_who(m->hello, answer.gossip_session.session) : NULL;
    uint32_t peer = who != NULL ? gossip_number(m->gossip, bytes_str(who)) : GOSSIP_NONE;
    if (peer != GOSSIP_NONE && peer != MESH_ME) {
        carrier_guest_is(m->carrier, guest, peer);
        peers_greeted(m, peer);
    }
}

static void serve_known(struct mesh *m, uint64_t request, uint32_t peer, struct message *message, size_t len)
{
    struct member *o = m->members[peer];
    size_t kind = 0;
    while (handlers[kind].type != message->type)
        kind++; /* it has a session, so it is one of them */
    bool with_notes = message->type == MESSAGE_FRONTIER && message->frontier.with_notes != 0;
    bool may = peer_may(m, o, len, with_notes ? NOTES_COST : handlers[kind].cost);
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
    struct message *message = NULL;
    if (m->carrier == NULL || record_unpack(record, &message, NULL) != 0) {
        if (m->carrier != NULL)
            send_error(m, request, stranger_may(m, guest) ? ERR_FORMAT : ERR_RATE);
        return;
    }
    struct bytes *session = session_of(message);
    bool greets = message->type == MESSAGE_GOSSIP_HELLO || message->type == MESSAGE_GOSSIP_PROOF;
    const char *who = session != NULL ? hello_who(m->hello, *session) : NULL;
    uint32_t peer = who != NULL ? gossip_number(m->gossip, bytes_str(who)) : GOSSIP_NONE;
    if (peer != GOSSIP_NONE && peer != MESH_ME && m->members[peer]->active) {
        serve_known(m, request, peer, message, record.len);
        return;
    }
    if (!stranger_may(m, guest))
        send_error(m, request, ERR_RATE);
    else if (greets)
        greet(m, guest, request, message);
    else
        send_error(m, request, session != NULL ? ERR_IDENTITY : ERR_ORDER);
    message_free(message);
}
