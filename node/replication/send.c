/* send: what the core wants sent becomes a call; the answer becomes the core's next event. */
#include "node/replication/inside.h"
#include <stdlib.h>
#include <string.h>

/* The core's call; NULL: it was reported as failed. */
static struct mesh_call *core_call(struct mesh *m, const struct gossip_action *a,
                                   void (*done)(struct mesh_call *c, struct message *answer))
{
    struct mesh_call *c = mesh_call_new(m, a->peer, done);
    if (c == NULL) {
        gossip_failed(m->gossip, a->call, mesh_now(m));
        return NULL;
    }
    c->number = a->call;
    c->author = a->author;
    c->head = a->head;
    c->with_notes = a->with_notes;
    c->is_spare = a->is_spare;
    return c;
}

/* The answer is none, or one of no sense; or it says "later", and then nothing is wrong with the peer. */
static void call_failed(struct mesh_call *c, const struct message *answer)
{
    struct gossip *g = c->mesh->gossip;
    if (mesh_call_is_busy(answer))
        gossip_answered(g, c->number, GOSSIP_BUSY, 0, false, MESH_RETRY_MS, mesh_now(c->mesh));
    else
        gossip_failed(g, c->number, mesh_now(c->mesh));
}

/* Instead of an answer a proof that the own log has forked. The same is asked again, by then halted. */
static bool is_fork(struct mesh_call *c, const struct message *answer)
{
    struct mesh *m = c->mesh;
    uint32_t author;
    if (answer == NULL || answer->type != MESSAGE_FORK_PUSH)
        return false;
    if (search_judge(m, answer->fork_push.fork, &author) == 0 && m->members[author]->fork.len == 0)
        search_found(m, author, answer->fork_push.fork, 0);
    gossip_answered(m->gossip, c->number, GOSSIP_BUSY, 0, false, MESH_RETRY_MS, mesh_now(m));
    return true;
}

/* ---- segments */

static void on_segment_answer(struct mesh_call *c, struct message *answer)
{
    struct mesh *m = c->mesh;
    if (is_fork(c, answer))
        return;
    if (answer == NULL || answer->type != MESSAGE_SEGMENT_ANSWER || answer->segment_answer.result < GOSSIP_STORED ||
        answer->segment_answer.result > GOSSIP_UNKNOWN) {
        call_failed(c, answer);
        return;
    }
    const struct msg_segment_answer *s = &answer->segment_answer;
    bool cosigned = s->cosignature.len > 0 && c->author == MESH_ME && confirm_take(m, c, s->cosignature);
    if (c->author == MESH_ME && s->result != GOSSIP_STORED) /* it has not read what is confirmed */
        m->members[c->peer]->told = m->members[c->peer]->told_ms = 0;
    bool is_deferred =
        c->is_spare && s->size == c->head.size && (s->result == GOSSIP_STORED || s->result == GOSSIP_KNOWN);
    if (cosigned || is_deferred) {
        m->members[c->peer]->owes_since_ms = 0;
        m->members[c->peer]->lacks_pruned = false;
    }
    uint64_t confirmed = gossip_confirmed(m->gossip)->size;
    gossip_answered(m->gossip, c->number, (enum gossip_result)s->result, s->size, cosigned, s->retry_after_ms,
                    mesh_now(m));
    if (gossip_confirmed(m->gossip)->size > confirmed)
        confirm_enough(m);
    if (c->author == MESH_ME)
        confirm_held(m);
}

/* A mirror wants it for its retention only, so it is sent rarely. */
static struct bytes confirmed_for(const struct mesh *m, struct member *o)
{
    if (m->confirmed.size <= o->told || mesh_now(m) - o->told_ms < MESH_CONFIRMED_MS)
        return BYTES_NONE;
    o->told = m->confirmed.size;
    o->told_ms = mesh_now(m);
    return buf_view(&m->confirmed_note);
}

static void send_read(struct mesh_job *j, struct mesh_call *c)
{
    struct mesh *m = j->mesh;
    if (j->err.code != 0 && j->pruned && !m->stopping) { /* nothing is wrong with the connection */
        m->members[c->peer]->lacks_pruned |= c->author == MESH_ME;
        gossip_answered(m->gossip, c->number, GOSSIP_UNKNOWN, 0, false, 0, mesh_now(m));
        free(c);
        mesh_leave(m);
        return;
    }
    if (j->err.code != 0 || m->stopping) {
        mesh_call_fail_later(c);
        return;
    }
    confirm_round(m, &j->head, buf_view(&j->segment.note));
    j->segment.message.segment.author = bytes_str(j->name);
    j->segment.message.segment.confirmed = confirmed_for(m, m->members[c->peer]);
    j->segment.message.segment.is_spare = c->is_spare;
    c->deadline_ms = MESH_SEGMENT_MS;
    if (m->members[c->peer]->owes_since_ms == 0)
        m->members[c->peer]->owes_since_ms = mesh_now(m);
    mesh_call_send(c, &j->segment.message);
}

static void on_segment_read(struct mesh_job *j)
{
    for (struct mesh_call *c; (c = j->call) != NULL;) {
        j->call = c->next;
        send_read(j, c);
    }
}

/* The log's newest entries were just written and are in memory, so the loop reads them itself. On the store thread a
 * round would wait behind other logs' commits. */
void send_flush(struct mesh *m)
{
    struct mesh_job *j = m->reading;
    struct tree_head own;
    if (j == NULL)
        return;
    m->reading = NULL;
    node_log_head(m->node->log, &own.size, own.root);
    if (own.size - j->from <= MESH_FRESH_MAX)
        mesh_job_run_now(j);
    else
        mesh_job_submit(j, m->node->store_thread);
}

/* The mirrors of a quorum lack the same, and share one read. */
void send_segment(struct mesh *m, const struct gossip_action *a)
{
    struct mesh_call *c = core_call(m, a, on_segment_answer);
    struct mesh_job *j = m->reading;
    if (c == NULL)
        return;
    if (j != NULL && j->from == a->from && head_equal(&j->head, &a->head)) {
        struct mesh_call *last = j->call;
        while (last->next != NULL)
            last = last->next;
        last->next = c;
        return;
    }
    send_flush(m);
    j = m->reading = mesh_job_new(m, MESH_ME, copies_read_run, on_segment_read);
    if (j == NULL) {
        mesh_call_fail_later(c);
        return;
    }
    j->call = c;
    j->from = a->from;
    j->head = a->head;
    buf_put(&j->note, confirm_note(m, a->head.size));
}

static void on_get_answer(struct mesh_call *c, struct message *answer)
{
    struct mesh *m = c->mesh;
    struct tree_head head;
    if (answer != NULL && answer->type == MESSAGE_SEGMENT_ANSWER) { /* why there is none */
        on_segment_answer(c, answer);
        return;
    }
    if (answer == NULL || answer->type != MESSAGE_SEGMENT ||
        !bytes_is(answer->segment.author, m->members[c->author]->name) ||
        answer->segment.from > UINT64_MAX - answer->segment.entries.count ||
        seen_checkpoints_verify(m, c->author, answer->segment.note, &head) != 0) {
        call_failed(c, answer);
        return;
    }
    const struct msg_segment *s = &answer->segment;
    seen_checkpoints_add(m, c->author, &head, s->note);
    c->taken = copies_offer(m, c->number, answer);
    if (c->taken)
        gossip_got(m->gossip, c->number, copies_from(m, c->author, s), s->from + s->entries.count, &head, mesh_now(m));
    else
        call_failed(c, NULL);
}

void send_get(struct mesh *m, const struct gossip_action *a)
{
    struct mesh_call *c = core_call(m, a, on_get_answer);
    if (c == NULL)
        return;
    struct message get = {.type = MESSAGE_SEGMENT_GET,
                          .segment_get = {.author = bytes_str(m->members[a->author]->name), .from = a->from}};
    mesh_call_send(c, &get);
}

/* ---- frontiers */

static void tell_frontier(struct mesh_call *c, const struct message *answer, const struct gossip_item *items,
                          size_t count, bool verified)
{
    struct mesh *m = c->mesh;
    const struct msg_frontier_answer *f = &answer->frontier_answer;
    uint32_t next = f->next.len > 0 ? gossip_number(m->gossip, f->next) : GOSSIP_NONE;
    if (f->next.len > 0 && next == GOSSIP_NONE)
        call_failed(c, answer);
    else
        gossip_frontier(m->gossip, c->number, items, count, verified, next, mesh_now(m));
}

static struct gossip_item *known_items(struct mesh *m, const struct msg_frontier_item *at, size_t count,
                                       bool with_notes, size_t *ret_count, bool *ret_verified)
{
    struct gossip_item *items = calloc(count + 1, sizeof(*items));
    *ret_count = 0;
    *ret_verified = with_notes && items != NULL;
    for (size_t i = 0; items != NULL && i < count; i++) {
        uint32_t number = gossip_number(m->gossip, at[i].node);
        struct tree_head head = {.size = at[i].size};
        struct tree_head noted;
        if (number == GOSSIP_NONE || at[i].root.len != HASH_LEN || at[i].size == 0)
            continue;
        memcpy(head.root, at[i].root.p, HASH_LEN);
        if (with_notes) {
            bool holds = seen_checkpoints_verify(m, number, at[i].note, &noted) == 0 && head_equal(&noted, &head);
            *ret_verified = *ret_verified && holds;
            if (!holds)
                continue;
            seen_checkpoints_add(m, number, &head, at[i].note);
        }
        items[(*ret_count)++] = (struct gossip_item){number, head};
    }
    return items;
}

static void on_frontier_answer(struct mesh_call *c, struct message *answer)
{
    bool verified = false;
    size_t count = 0;
    if (is_fork(c, answer))
        return;
    if (answer == NULL || answer->type != MESSAGE_FRONTIER_ANSWER ||
        answer->frontier_answer.items.count > GOSSIP_PAGE_MAX) {
        call_failed(c, answer);
        return;
    }
    const struct msg_frontier_answer *f = &answer->frontier_answer;
    struct gossip_item *items = known_items(c->mesh, f->items.at, f->items.count, c->with_notes, &count, &verified);
    if (items == NULL)
        call_failed(c, answer);
    else
        tell_frontier(c, answer, items, count, verified);
    free(items);
}

void send_frontier(struct mesh *m, const struct gossip_action *a)
{
    struct mesh_call *c = core_call(m, a, on_frontier_answer);
    struct msg_frontier_item *at = calloc(a->item_count + 1, sizeof(*at));
    if (c == NULL || at == NULL) {
        free(at);
        if (c != NULL)
            mesh_call_fail_later(c);
        return;
    }
    for (size_t i = 0; i < a->item_count; i++)
        at[i] = (struct msg_frontier_item){.node = bytes_str(m->members[a->items[i].node]->name),
                                           .size = a->items[i].head.size,
                                           .root = BYTES(a->items[i].head.root, HASH_LEN)};
    struct message f = {.type = MESSAGE_FRONTIER, .frontier = {.with_notes = a->with_notes}};
    f.frontier.items.at = at;
    f.frontier.items.count = a->item_count;
    if (a->after != GOSSIP_NONE)
        f.frontier.after = bytes_str(m->members[a->after]->name);
    mesh_call_send(c, &f);
    free(at);
}

/* ---- forks */

static void on_fork_answer(struct mesh_call *c, struct message *answer)
{
    struct mesh *m = c->mesh;
    bool sent = m->members[c->author]->fork.len > 0;
    if (sent && (answer == NULL || answer->type != MESSAGE_GOSSIP_OK)) {
        call_failed(c, answer);
        return;
    }
    bool taken = sent && answer->gossip_ok.result == 0; /* else not now: nothing is wrong with the peer */
    if (taken && c->author == c->peer)
        m->members[c->peer]->fork_told = true;
    gossip_answered(m->gossip, c->number, taken ? GOSSIP_STORED : GOSSIP_BAD, 0, false, 0, mesh_now(m));
}

void send_fork(struct mesh *m, const struct gossip_action *a)
{
    struct mesh_call *c = core_call(m, a, on_fork_answer);
    if (c == NULL)
        return;
    struct message push = {.type = MESSAGE_FORK_PUSH, .fork_push = {.fork = buf_view(&m->members[a->author]->fork)}};
    if (push.fork_push.fork.len > 0)
        mesh_call_send(c, &push);
    else
        mesh_call_fail_later(c); /* there was no memory for it */
}
