/* reply: turns the gossip core's answers into messages, adding data from the store where needed. */
#include "node/replication/inside.h"
#include <stdlib.h>
#include <string.h>

void reply_segment(struct mesh *m, const struct gossip_action *a)
{
    struct message answer = {
        .type = MESSAGE_SEGMENT_ANSWER,
        .segment_answer = {.result = a->result, .size = a->size, .retry_after_ms = a->retry_after_ms}};
    const struct incoming *in = incoming_find(m, a->request);
    if (a->cosigned && in != NULL && in->cosigned)
        answer.segment_answer.cosignature = BYTES_OF(in->cosignature);
    incoming_answer(m, a->request, &answer);
}

/* After BUSY, the peer retries here. If the entries are missing or damaged, it should ask another node at once. */
static enum gossip_result why_no_segment(int code)
{
    if (code == ERR_NOT_FOUND)
        return GOSSIP_UNKNOWN;
    return code == ERR_INTEGRITY ? GOSSIP_FROZEN : GOSSIP_BUSY;
}

static void on_get_read(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    if (m->stopping)
        return;
    if (j->err.code != 0) {
        incoming_answer_segment(m, j->request, why_no_segment(j->err.code));
        return;
    }

    j->segment.message.segment.author = bytes_str(j->name);
    incoming_answer(m, j->request, &j->segment.message);
}

void reply_get(struct mesh *m, const struct gossip_action *a)
{
    struct mesh_job *j = mesh_job_new(m, a->author, copies_read_run, on_get_read);
    if (j == NULL) {
        incoming_answer_segment(m, a->request, GOSSIP_BUSY);
        return;
    }

    j->request = a->request;
    j->from = a->from;
    if (j->own && a->from < m->newest.size) { /* the peer may know the newest checkpoint before it is stored */
        j->head = m->newest;
        buf_put(&j->note, buf_view(&m->newest_note));
    }
    mesh_job_submit(j, m->node->store_thread);
}

/* ---- frontiers */

struct shown_item { /* a frontier item with its signed checkpoint, read on the store thread */
    struct msg_frontier_item item;
    char name[NAME_MAX_LEN + 1];
    struct note_key log;
    struct tree_head head;
    struct buf note;
    bool is_askers; /* this is the requesting node's log */
    bool is_active; /* in the roster */
};

struct noting {
    struct worker_job worker;
    struct mesh *mesh;
    uint64_t request;
    struct shown_item *at;
    size_t count, used;
    char next[NAME_MAX_LEN + 1];
    bool unsure; /* the requester's log is unreadable here; omitting it would tell the requester that it is empty */
};

/* Reads the newest checkpoint, even if not all of its entries are stored, because a node that was rolled back must
 * learn the largest size that it signed. The size stays 0 if there is no checkpoint. */
static int note_of(struct noting *n, struct shown_item *o, bool own)
{
    struct checkpoint c;
    struct err err = {.code = 0};
    TRY(mirror_notes(n->mesh->node->store, own ? BYTES_NONE : bytes_str(o->name), &o->note, NULL, NULL, &err));
    if (o->note.len == 0)
        return 0;

    TRY(checkpoint_open(buf_view(&o->note), &o->log, &c, &err));
    o->head = checkpoint_head(&c);
    return 0;
}

/* Ends a full page before item `at`. Like the core's pages, it must end with a current member. Returns false if all
 * items so far are former members, which are then omitted. */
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
        struct shown_item *o = &n->at[i];
        int rc = note_of(n, o, str_equal(o->name, n->mesh->node->config->name));
        n->unsure = n->unsure || (rc != 0 && o->is_askers);
        if (rc != 0 || o->head.size == 0)
            continue;

        size_t len = o->note.len + 256;
        if (bytes + len > MESH_ANSWER_BYTES) { /* the rest goes on the next page */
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
        incoming_answer(m, n->request, &answer);
    else if (!m->stopping)
        incoming_answer_error(m, n->request, ERR_BUSY);

    free(at);
    free_noting(n, n->used);
    mesh_leave(m);
}

static bool start_noting(struct mesh *m, const struct gossip_action *a)
{
    struct noting *n = calloc(1, sizeof(*n));
    struct shown_item *at = calloc(a->item_count + 1, sizeof(*at));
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
        incoming_answer_error(m, a->request, ERR_BUSY);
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

    incoming_answer(m, a->request, &answer);
    free(at);
}

void reply_frontier(struct mesh *m, const struct gossip_action *a)
{
    const struct incoming *in = incoming_find(m, a->request);
    bool with_notes = in != NULL && in->with_notes;
    if (!with_notes)
        plain_frontier(m, a);
    else if (!start_noting(m, a))
        incoming_answer_error(m, a->request, ERR_BUSY);
}
