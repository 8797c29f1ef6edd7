/* owner: an honest node: carries out what its core decides, on its disk, and reports back. */
#include "tests/sim/gossip/world.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define DIAL_MIN_MS 100u /* as node/replication/carrier/peers.c */
#define DIAL_MAX_MS 10000u

/* ---- numbers: a core counts itself first */

static uint32_t to_global(const struct node *n, uint32_t number)
{
    if (number == GOSSIP_NONE)
        return NOBODY;
    return number == 0 ? n->id : number <= n->id ? number - 1 : number;
}

static uint32_t to_number(const struct node *n, uint32_t id)
{
    if (id == NOBODY)
        return GOSSIP_NONE;
    return id == n->id ? 0 : id < n->id ? id + 1 : id;
}

static uint64_t clock_of(const struct world *w, const struct node *n)
{
    return w->now + n->clock_ms;
}

static bool head_same(const struct world *w, uint32_t author, struct head a, struct head b)
{
    return a.size == b.size && tree_goes(&w->logs[author], a, b);
}

/* ---- sessions */

static struct session *session_of(const struct node *n, uint32_t peer)
{
    for (size_t i = 0; i < n->session_count; i++)
        if (n->sessions[i].peer == peer)
            return &n->sessions[i];
    return NULL;
}

static void session_add(struct node *n, uint32_t peer)
{
    if (peer == n->id || session_of(n, peer) != NULL)
        return;
    n->sessions = realloc(n->sessions, (n->session_count + 1) * sizeof(*n->sessions));
    assert(n->sessions != NULL);
    n->sessions[n->session_count++] = (struct session){.peer = peer, .pause_ms = DIAL_MIN_MS};
}

static void dial(struct world *w, struct node *n, struct session *s)
{
    struct msg m = {.type = MSG_HELLO, .from = n->id, .to = s->peer, .caller_life = n->life};
    s->dialing = true;
    send(w, &m, false);
    later(w, s->pause_ms - chance(w, s->pause_ms / 2), EV_DIAL, n->id, s->peer, NULL, 0);
    s->pause_ms = s->pause_ms * 2 < DIAL_MAX_MS ? s->pause_ms * 2 : DIAL_MAX_MS;
}

static void session_down(struct world *w, struct node *n, struct session *s)
{
    if (!s->up)
        return;
    s->up = false;
    s->pause_ms = DIAL_MIN_MS;
    if (!s->dialing)
        dial(w, n, s);
}

static void greeted(struct world *w, struct node *n, uint32_t peer)
{
    struct session *s = session_of(n, peer);
    if (s == NULL || s->up)
        return;
    s->pause_ms = DIAL_MIN_MS;
    dial(w, n, s);
}

static void on_hello_answer(struct world *w, struct node *n, uint32_t peer)
{
    struct session *s = session_of(n, peer);
    if (s == NULL || s->up)
        return;
    s->up = true;
    s->pause_ms = DIAL_MIN_MS;
    gossip_connected(n->g, to_number(n, peer), clock_of(w, n));
}

/* ---- calls */

static void call(struct world *w, struct node *n, struct msg *m, bool to_lose)
{
    const struct session *s = session_of(n, m->to);
    m->from = n->id;
    m->caller_life = n->life;
    bool is_up = s == NULL || s->up;
    if (is_up)
        send(w, m, to_lose);
    uint64_t number = m->owner == OWNER_CORE ? m->call : 0;
    if (m->owner == OWNER_SEARCH)
        later(w, is_up ? GOSSIP_CALL_MS : 1, EV_SEARCH, n->id, m->to, NULL,
              (uint64_t)m->author << 32 | (uint32_t)m->call);
    else
        later(w, is_up ? GOSSIP_CALL_MS : 1, EV_TIMEOUT, n->id, m->to, NULL, number);
}

static void on_timeout(struct world *w, struct node *n, const struct event *e)
{
    struct session *s = session_of(n, e->peer);
    if (s != NULL && (!w->nodes[e->peer].up || is_cut(w, n->id, e->peer) || is_cut(w, e->peer, n->id)))
        session_down(w, n, s); /* the connection has noticed as well */
    if (e->a != 0)
        gossip_failed(n->g, e->a, clock_of(w, n));
}

static void send_segment(struct world *w, struct node *n, const struct gossip_action *a)
{
    uint32_t author = to_global(n, a->author);
    struct msg m = {.type = MSG_SEGMENT,
                    .is_segment = true,
                    .to = to_global(n, a->peer),
                    .call = a->call,
                    .author = author,
                    .begin = a->from,
                    .head = from_core(&a->head)};
    m.end = a->head.size - a->from < SEGMENT_ENTRIES ? a->head.size : a->from + SEGMENT_ENTRIES;
    m.tag = note_tag(w, author, m.head);
    call(w, n, &m, false);
}

static void send_frontier(struct world *w, struct node *n, const struct gossip_action *a)
{
    struct item items[256];
    struct msg m = {.type = MSG_FRONTIER,
                    .to = to_global(n, a->peer),
                    .call = a->call,
                    .with_notes = a->with_notes,
                    .after = to_global(n, a->after),
                    .items = items,
                    .item_count = a->item_count};
    assert(a->item_count <= 256);
    for (size_t i = 0; i < a->item_count; i++)
        items[i] = (struct item){.author = to_global(n, a->items[i].node), .head = from_core(&a->items[i].head)};
    call(w, n, &m, w->s.sabotage == SABOTAGE_NO_REPAIR && !a->with_notes);
}

static void send_fork(struct world *w, struct node *n, const struct gossip_action *a)
{
    uint32_t author = to_global(n, a->author);
    const struct hold *h = &n->disk.holds[author];
    struct msg m = {.type = MSG_FORK,
                    .to = to_global(n, a->peer),
                    .call = a->call,
                    .author = author,
                    .head = h->fork[0],
                    .other = h->fork[1]};
    m.tag = note_tag(w, author, m.head);
    m.other_tag = note_tag(w, author, m.other);
    call(w, n, &m, false);
}

static void send_get(struct world *w, struct node *n, uint32_t to, uint32_t author, uint64_t from, uint64_t number)
{
    struct msg m = {.type = MSG_GET, .to = to, .author = author, .begin = from, .call = number};
    m.owner = number == 0 ? OWNER_RECOVER : OWNER_CORE;
    call(w, n, &m, w->s.sabotage == SABOTAGE_NO_REPAIR && number != 0);
}

/* ---- the mirror's rules (node/ledger/mirror.h) */

static enum gossip_result store_result(const struct world *w, const struct hold *h, const struct msg *m)
{
    const struct log_tree *t = &w->logs[m->author];
    if (h->frozen)
        return GOSSIP_FROZEN;
    if (m->tag != note_tag(w, m->author, m->head))
        return GOSSIP_BAD;
    if (m->begin > h->held.size)
        return GOSSIP_GAP;
    if (!tree_goes(t, m->head, h->held) || !tree_goes(t, m->head, h->newest))
        return GOSSIP_CONFLICT;
    return m->end <= h->held.size ? GOSSIP_KNOWN : GOSSIP_STORED;
}

/* Compare and persist. */
static bool record(struct world *w, struct node *n, uint32_t author, struct head head, struct head floor)
{
    struct hold *h = &n->disk.holds[author];
    bool is_whole = head_same(w, author, h->held, head) && h->newest.size == h->held.size;
    bool fits = h->cosigned.size < head.size || head_same(w, author, h->cosigned, head);
    bool is_beyond = floor.size <= h->cosigned.size || tree_goes(&w->logs[author], floor, head);
    if (h->frozen || !is_whole || !fits || head.size < floor.size || !is_beyond ||
        !tree_goes(&w->logs[author], h->cosigned, head))
        return false;
    h->cosigned = tree_canonical(&w->logs[author], head);
    world_trace(w, n->id, "record author=%u size=%llu root=%u", author, (unsigned long long)head.size,
                h->cosigned.branch);
    return true;
}

static void on_store(struct world *w, struct node *n, const struct msg *m)
{
    struct hold *h = &n->disk.holds[m->author];
    const struct log_tree *t = &w->logs[m->author];
    enum gossip_result result = store_result(w, h, m);
    w->stores++;
    if (result == GOSSIP_STORED) {
        struct head end = {m->head.branch, m->end};
        oracle_stored(w, m->author, h->held.size, m->end);
        h->held = tree_canonical(t, end);
    }
    if ((result == GOSSIP_STORED || result == GOSSIP_KNOWN) && m->head.size > h->newest.size)
        h->newest = tree_canonical(t, m->head);
    if (m->cosigned && (result == GOSSIP_STORED || result == GOSSIP_KNOWN))
        (void)record(w, n, m->author, m->head, m->other);
    struct tree_head newest = to_core(w, m->author, h->newest);
    gossip_stored(n->g, m->call, result, h->held.size, &newest, clock_of(w, n));
}

/* First the record, then (a != 0) the signature. */
static void on_cosign(struct world *w, struct node *n, struct msg *m, uint64_t a)
{
    struct hold *h = &n->disk.holds[m->author];
    if (a == 0) {
        bool ok = head_same(w, m->author, h->cosigned, m->head) || record(w, n, m->author, m->head, m->other);
        if (ok)
            later(w, 1 + chance(w, 2), EV_COSIGN, n->id, NOBODY, msg_copy(m), 1);
        else
            gossip_cosigned(n->g, m->call, false, clock_of(w, n));
        return;
    }
    struct job *j = &n->jobs[n->job_next++ % 64];
    w->cosignatures++;
    *j = (struct job){m->call, cosign_tag(w, n->roster, n->id, m->author, m->head)};
    oracle_cosigned(w, n, m->author, m->head);
    gossip_cosigned(n->g, m->call, true, clock_of(w, n));
}

static void act_store(struct world *w, struct node *n, const struct gossip_action *a)
{
    const struct msg *from = a->call != 0 ? n->got : NULL;
    for (const struct request *r = n->requests; r != NULL && a->call == 0; r = r->next)
        if (r->id == a->request)
            from = r->msg;
    assert(from != NULL);
    struct msg *job = msg_copy(from);
    job->call = a->job;
    job->other = from_core(&a->floor);
    job->cosigned = a->cosigned;
    if (a->cosigned && w->s.sabotage == SABOTAGE_SIGN_FIRST)
        oracle_cosigned(w, n, job->author, job->head);
    later(w, 1 + chance(w, 3), EV_STORE, n->id, NOBODY, job, 0);
}

static void act_cosign(struct world *w, struct node *n, const struct gossip_action *a)
{
    struct msg m = {
        .call = a->job, .author = to_global(n, a->author), .head = from_core(&a->head), .other = from_core(&a->floor)};
    later(w, 1 + chance(w, 2), EV_COSIGN, n->id, NOBODY, msg_copy(&m), 0);
}

/* ---- answers */

static void answer(struct world *w, struct node *n, uint64_t id, struct msg *m)
{
    for (struct request **at = &n->requests; *at != NULL; at = &(*at)->next) {
        struct request *r = *at;
        if (r->id != id)
            continue;
        *at = r->next;
        m->head = m->is_segment ? m->head : r->msg->head;
        reply(w, r->msg, m);
        msg_free(r->msg);
        free(r);
        return;
    }
}

static void act_answer(struct world *w, struct node *n, const struct gossip_action *a)
{
    struct msg m = {.result = a->result, .size = a->size, .retry_after_ms = a->retry_after_ms};
    for (unsigned i = 0; i < 64 && a->job != 0; i++)
        if (n->jobs[i].id == a->job) {
            m.cosigned = true;
            m.cosignature = n->jobs[i].tag;
        }
    answer(w, n, a->request, &m);
}

static void act_answer_get(struct world *w, struct node *n, const struct gossip_action *a)
{
    uint32_t author = to_global(n, a->author);
    const struct hold *h = &n->disk.holds[author];
    struct head held = author == n->id ? n->disk.own : h->held, newest = author == n->id ? held : h->newest;
    struct msg m = {.is_segment = true, .begin = a->from, .head = newest};
    m.end = held.size - a->from < SEGMENT_ENTRIES ? held.size : a->from + SEGMENT_ENTRIES;
    if (held.size <= a->from)
        m = (struct msg){.result = GOSSIP_KNOWN, .size = held.size};
    else
        m.tag = note_tag(w, author, m.head);
    answer(w, n, a->request, &m);
}

static uint32_t asker(const struct node *n, uint64_t id)
{
    for (const struct request *r = n->requests; r != NULL; r = r->next)
        if (r->id == id)
            return r->msg->from;
    return NOBODY;
}

static void act_answer_frontier(struct world *w, struct node *n, const struct gossip_action *a)
{
    struct item items[256];
    struct msg m = {.with_notes = a->with_notes, .next = to_global(n, a->next), .items = items};
    uint32_t who = asker(n, a->request);
    assert(a->item_count <= 256);
    m.truth = who < w->s.authors ? n->disk.holds[who].held : (struct head){0};
    for (size_t i = 0; i < a->item_count; i++) {
        struct item *to = &items[m.item_count];
        bool own = a->with_notes && to_global(n, a->items[i].node) == who;
        bool unknown = own && a->items[i].head.size == 0 && who < w->s.authors; /* else it writes no log */
        *to = (struct item){.author = to_global(n, a->items[i].node)};
        to->head = unknown ? n->disk.holds[who].newest : from_core(&a->items[i].head);
        if (own && w->s.sabotage == SABOTAGE_SHORT_TAIL)
            to->head = w->oracle.confirmed[who];
        to->tag = a->with_notes && to->head.size > 0 ? note_tag(w, to->author, to->head) : 0;
        m.item_count += to->head.size > 0 && !(own && w->s.sabotage == SABOTAGE_LOST_TAIL);
    }
    answer(w, n, a->request, &m);
}

/* ---- the own log */

static void on_write(struct world *w, struct node *n)
{
    if (w->write_every_ms == 0 || !n->writes)
        return;
    bool may = gossip_is_ready(n->g) && n->recovering == 0;
    if ((may || w->s.sabotage == SABOTAGE_EAGER_AUTHOR) && !n->halted && !n->committing) {
        n->committing = true;
        uint64_t ms = 1 + chance(w, 3), count = 1 + chance(w, 3); /* in this order, whatever the compiler */
        later(w, ms, EV_COMMIT, n->id, NOBODY, NULL, count);
    }
    later(w, w->write_every_ms / 2 + chance(w, w->write_every_ms), EV_WRITE, n->id, NOBODY, NULL, 0);
}

static void on_commit(struct world *w, struct node *n, uint64_t count)
{
    struct log_tree *t = &w->logs[n->id];
    struct head *own = &n->disk.own;
    if (own->size < t->branches[own->branch].tip) {
        uint32_t b = tree_branch(t, own->branch, own->size);
        world_trace(w, n->id, "branch author=%u id=%u parent=%u at=%llu", n->id, b, own->branch,
                    (unsigned long long)own->size);
        own->branch = b;
    }
    oracle_append(w, n, n->id);
    own->size += count;
    t->branches[own->branch].tip = own->size;
    later(w, 1 + chance(w, 2), EV_SIGN, n->id, NOBODY, NULL, 0);
}

static void on_sign(struct world *w, struct node *n)
{
    n->committing = false;
    if (n->disk.own.size == 0)
        return;
    oracle_signed(w, n, n->id, n->disk.own);
    struct tree_head h = to_core(w, n->id, n->disk.own);
    gossip_own(n->g, &h, clock_of(w, n));
}

static void act_recover(struct world *w, struct node *n, const struct gossip_action *a)
{
    if (n->recovering == 0)
        w->oracle.recovers++;
    n->recovering = a->head.size;
    n->recover_peer = to_global(n, a->peer);
    send_get(w, n, n->recover_peer, n->id, n->disk.own.size, 0);
}

static void on_recovered(struct world *w, struct node *n, const struct msg *m)
{
    if (n->recovering == 0 || !m->is_segment || m->author != n->id || m->begin > n->disk.own.size ||
        m->tag != note_tag(w, n->id, m->head) || !tree_goes(&w->logs[n->id], m->head, n->disk.own))
        return; /* the core asks again */
    if (m->end > n->disk.own.size)
        n->disk.own = tree_canonical(&w->logs[n->id], (struct head){m->head.branch, m->end});
    if (n->disk.own.size < n->recovering) {
        send_get(w, n, n->recover_peer, n->id, n->disk.own.size, 0);
        return;
    }
    n->recovering = 0;
    w->oracle.recovered++;
    world_trace(w, n->id, "recovered size=%llu", (unsigned long long)n->disk.own.size);
    on_sign(w, n);
}

static void act_confirmed(struct world *w, struct node *n, const struct gossip_action *a)
{
    struct head h = from_core(&a->head);
    for (unsigned i = 0; i < 8; i++)
        if (head_same(w, n->id, n->rounds[i].head, h)) {
            oracle_confirmed(w, n->id, h, &n->rounds[i].signed_by);
            return;
        }
    oracle_confirmed(w, n->id, h, &(struct set){0});
}

static bool count_cosignature(struct world *w, struct node *n, const struct msg *m)
{
    if (m->type != MSG_SEGMENT || m->author != n->id)
        return false;
    if (!m->cosigned || m->cosignature != cosign_tag(w, n->roster, m->from, n->id, m->head))
        return w->s.sabotage == SABOTAGE_BLIND_COUNT;
    struct own_round *r = NULL;
    for (unsigned i = 0; i < 8; i++)
        if (head_same(w, n->id, n->rounds[i].head, m->head))
            r = &n->rounds[i];
    if (r == NULL) {
        r = &n->rounds[n->round_next++ % 8];
        *r = (struct own_round){.head = m->head};
    }
    set_add(&r->signed_by, m->from);
    return true;
}

/* ---- forks */

static void fork_proven(struct world *w, struct node *n, uint32_t author, struct head a, struct head b,
                        uint64_t request)
{
    struct msg m = {.author = author, .head = a, .other = b};
    later(w, 1 + chance(w, 2), EV_FORK, n->id, NOBODY, msg_copy(&m), request);
}

static void on_fork_kept(struct world *w, struct node *n, const struct msg *m, uint64_t request)
{
    struct hold *h = &n->disk.holds[m->author];
    if (!h->frozen) {
        h->frozen = true;
        h->fork[0] = m->head;
        h->fork[1] = m->other;
        oracle_frozen(w, n, m->author);
    }
    gossip_fork(n->g, to_number(n, m->author), clock_of(w, n));
    owner_act(w, n);
    struct msg ok = {.result = GOSSIP_STORED};
    if (request != 0)
        answer(w, n, request, &ok);
}

static bool is_proof(const struct world *w, const struct msg *m)
{
    bool is_signed = m->tag == note_tag(w, m->author, m->head) && m->other_tag == note_tag(w, m->author, m->other);
    return w->s.sabotage == SABOTAGE_FALSE_PROOF || (is_signed && !tree_goes(&w->logs[m->author], m->head, m->other));
}

static void on_fork(struct world *w, struct node *n, const struct msg *m, uint64_t request)
{
    struct msg bad = {.result = GOSSIP_BAD}, stored = {.result = GOSSIP_STORED};
    if (w->s.sabotage == SABOTAGE_DEAF_TO_FORKS)
        answer(w, n, request, &stored);
    else if (is_proof(w, m))
        fork_proven(w, n, m->author, m->head, m->other, request);
    else
        answer(w, n, request, &bad);
}

static struct head newest_of(const struct node *n, uint32_t author)
{
    return author == n->id ? n->disk.own : n->disk.holds[author].newest;
}

static void act_search(struct world *w, struct node *n, const struct gossip_action *a)
{
    uint32_t author = to_global(n, a->author);
    struct msg m = {.type = MSG_PROBE,
                    .owner = OWNER_SEARCH,
                    .to = a->peer == GOSSIP_NONE ? NOBODY : to_global(n, a->peer),
                    .author = author,
                    .head = from_core(&a->head),
                    .call = (uint32_t)++n->searching[author]};
    if (m.to != NOBODY) {
        call(w, n, &m, false);
        return;
    }
    struct head ours = newest_of(n, author); /* its note was shown, and is at hand */
    bool is_fork = m.head.branch != NOBODY && !tree_goes(&w->logs[author], ours, m.head);
    if (is_fork && w->s.sabotage != SABOTAGE_DEAF_TO_FORKS)
        fork_proven(w, n, author, ours, m.head, 0);
    else
        later(w, 1, EV_SEARCH, n->id, NOBODY, NULL, (uint64_t)author << 32 | (uint32_t)m.call);
}

static void on_probe(struct world *w, struct node *n, const struct msg *m)
{
    struct msg out = {.head = newest_of(n, m->author)};
    out.tag = out.head.size > 0 ? note_tag(w, m->author, out.head) : 0;
    reply(w, m, &out);
}

static void search_over(struct world *w, struct node *n, uint32_t author, uint64_t number)
{
    if ((uint32_t)n->searching[author] != (uint32_t)number)
        return;
    n->searching[author]++;
    gossip_searched(n->g, to_number(n, author), clock_of(w, n));
}

static void on_probed(struct world *w, struct node *n, const struct msg *m)
{
    struct head ours = newest_of(n, m->author);
    bool is_signed = m->head.size > 0 && m->tag == note_tag(w, m->author, m->head);
    if (is_signed && !tree_goes(&w->logs[m->author], ours, m->head) && w->s.sabotage != SABOTAGE_DEAF_TO_FORKS) {
        if ((uint32_t)n->searching[m->author] == (uint32_t)m->call)
            fork_proven(w, n, m->author, ours, m->head, 0);
        return;
    }
    search_over(w, n, m->author, m->call);
}

/* ---- what comes in */

static void to_items(const struct world *w, const struct node *n, const struct msg *m, struct gossip_item *out)
{
    for (size_t i = 0; i < m->item_count; i++)
        out[i] =
            (struct gossip_item){to_number(n, m->items[i].author), to_core(w, m->items[i].author, m->items[i].head)};
}

static bool are_signed(const struct world *w, const struct msg *m)
{
    for (size_t i = 0; i < m->item_count; i++) {
        const struct item *t = &m->items[i];
        if (t->author >= w->s.authors || t->head.branch >= w->logs[t->author].count ||
            t->tag != note_tag(w, t->author, t->head))
            return false;
    }
    return true;
}

static void on_request(struct world *w, struct node *n, struct msg *m)
{
    struct request *r = calloc(1, sizeof(*r));
    struct gossip_item items[256];
    assert(r != NULL && m->item_count <= 256);
    *r = (struct request){.id = ++w->next_request, .msg = m, .next = n->requests};
    n->requests = r;
    uint64_t now = clock_of(w, n);
    uint32_t peer = to_number(n, m->from), author = to_number(n, m->author);
    struct tree_head head = {0};
    struct msg bad = {.result = GOSSIP_BAD};
    if (m->type == MSG_SEGMENT && m->tag != note_tag(w, m->author, m->head)) {
        answer(w, n, r->id, &bad);
    } else if (m->type == MSG_SEGMENT) {
        w->copies += m->end - m->begin;
        head = to_core(w, m->author, m->head);
        if (w->s.sabotage == SABOTAGE_CARELESS_MIRROR && m->author != n->id) {
            n->disk.holds[m->author].cosigned = m->head;
            oracle_cosigned(w, n, m->author, m->head);
        }
        gossip_on_segment(n->g, peer, r->id, author, m->begin, m->end, &head, false, now);
    } else if (m->type == MSG_GET) {
        gossip_on_get(n->g, peer, r->id, author, m->begin, now);
    } else if (m->type == MSG_FRONTIER) {
        to_items(w, n, m, items);
        gossip_on_frontier(n->g, peer, r->id, items, m->item_count, to_number(n, m->after), m->with_notes, now);
    } else {
        on_fork(w, n, m, r->id);
    }
}

static void on_frontier_answer(struct world *w, struct node *n, const struct msg *m)
{
    struct gossip_item items[256];
    assert(m->item_count <= 256);
    bool is_signed = !m->with_notes || are_signed(w, m);
    struct session *s = session_of(n, m->from);
    bool is_first = s == NULL || s->boot_call != m->call; /* a question that came twice has two answers; one counts */
    if (m->with_notes && is_signed && m->next == NOBODY && !gossip_is_ready(n->g) && is_first) {
        if (s != NULL)
            s->boot_call = m->call;
        set_add(&n->answered, m->from);
        n->heard = m->truth.size > n->heard.size ? m->truth : n->heard;
        world_trace(w, n->id, "answer from=%u", m->from);
    }
    to_items(w, n, m, items);
    gossip_frontier(n->g, m->call, items, m->item_count, is_signed, to_number(n, m->next), clock_of(w, n));
}

static void on_answer(struct world *w, struct node *n, struct msg *m)
{
    uint64_t now = clock_of(w, n);
    if (m->type == MSG_HELLO) {
        on_hello_answer(w, n, m->from);
    } else if (m->owner == OWNER_RECOVER) {
        on_recovered(w, n, m);
    } else if (m->owner == OWNER_SEARCH) {
        on_probed(w, n, m);
    } else if (m->type == MSG_FRONTIER) {
        on_frontier_answer(w, n, m);
    } else if (m->type == MSG_GET && m->is_segment) {
        struct tree_head head = to_core(w, m->author, m->head);
        w->copies += m->end - m->begin;
        if (m->tag != note_tag(w, m->author, m->head)) {
            gossip_failed(n->g, m->call, now);
        } else {
            n->got = m;
            gossip_got(n->g, m->call, m->begin, m->end, &head, now);
            owner_act(w, n);
            n->got = NULL;
        }
    } else {
        bool counted = count_cosignature(w, n, m);
        gossip_answered(n->g, m->call, m->result, m->size, counted, m->retry_after_ms, now);
    }
}

void owner_message(struct world *w, struct node *n, struct msg *m)
{
    bool is_kept = !m->is_reply && m->type != MSG_HELLO && m->type != MSG_PROBE;
    if (m->is_reply) {
        on_answer(w, n, m);
    } else if (m->type == MSG_HELLO && !set_has(&w->rosters[n->roster].in, m->from)) {
        world_trace(w, n->id, "stranger n%u", m->from);
    } else if (m->type == MSG_HELLO) {
        struct msg ok = {0};
        reply(w, m, &ok);
        greeted(w, n, m->from);
    } else if (m->type == MSG_PROBE) {
        on_probe(w, n, m);
    } else {
        on_request(w, n, m);
    }
    owner_act(w, n);
    if (!is_kept)
        msg_free(m);
}

/* ---- events and decisions */

void owner_event(struct world *w, struct event *e)
{
    struct node *n = &w->nodes[e->node];
    struct msg *m = e->p;
    struct session *s;
    switch (e->type) {
    case EV_TIMEOUT:
        on_timeout(w, n, e);
        break;
    case EV_DIAL:
        s = session_of(n, e->peer);
        if (s != NULL && !s->up)
            dial(w, n, s);
        else if (s != NULL)
            s->dialing = false;
        break;
    case EV_STORE:
        on_store(w, n, m);
        break;
    case EV_COSIGN:
        on_cosign(w, n, m, e->a);
        break;
    case EV_COMMIT:
        on_commit(w, n, e->a);
        break;
    case EV_SIGN:
        on_sign(w, n);
        break;
    case EV_WRITE:
        on_write(w, n);
        break;
    case EV_FORK:
        on_fork_kept(w, n, m, e->a);
        break;
    default:
        search_over(w, n, (uint32_t)(e->a >> 32), e->a);
        break;
    }
    owner_act(w, n);
    msg_free(m);
}

static void carry_out(struct world *w, struct node *n, const struct gossip_action *a)
{
    static void (*const table[])(struct world *, struct node *, const struct gossip_action *) = {
        [GOSSIP_SEND_SEGMENT] = send_segment, [GOSSIP_SEND_FRONTIER] = send_frontier,
        [GOSSIP_SEND_FORK] = send_fork,       [GOSSIP_STORE] = act_store,
        [GOSSIP_COSIGN] = act_cosign,         [GOSSIP_ANSWER] = act_answer,
        [GOSSIP_ANSWER_GET] = act_answer_get, [GOSSIP_ANSWER_FRONTIER] = act_answer_frontier,
        [GOSSIP_CONFIRMED] = act_confirmed,   [GOSSIP_RECOVER] = act_recover,
        [GOSSIP_SEARCH] = act_search,         [GOSSIP_HALT] = NULL,
    };
    if (a->type == GOSSIP_SEND_GET) {
        send_get(w, n, to_global(n, a->peer), to_global(n, a->author), a->from, a->call);
    } else if (a->type == GOSSIP_READY) {
        oracle_ready(w, n);
        later(w, 1 + chance(w, 2), EV_SIGN, n->id, NOBODY, NULL, 0); /* what was committed and not signed */
    } else if (a->type == GOSSIP_HALT) {
        n->halted = true;
        world_trace(w, n->id, "halt");
    } else {
        table[a->type](w, n, a);
    }
}

void owner_act(struct world *w, struct node *n)
{
    struct gossip_batch batch;
    int rc = gossip_take(n->g, &batch);
    assert(rc == 0);
    for (size_t i = 0; i < batch.count; i++)
        carry_out(w, n, &batch.at[i]);
    gossip_batch_done(&batch);
}

/* ---- its life */

/* From a source of the core's own: what it draws moves nothing else in the world. */
static int fill(void *arg, uint8_t *out, size_t len)
{
    uint64_t *jitter = arg;
    for (size_t i = 0; i < len; i++)
        out[i] = (uint8_t)mix(*jitter += UINT64_C(0x9e3779b97f4a7c15));
    return 0;
}

static void restore(struct world *w, struct node *n)
{
    for (uint32_t i = 0; i < w->s.authors; i++) {
        const struct hold *h = &n->disk.holds[i];
        struct head mine = i == n->id ? n->disk.own : h->held;
        struct tree_head held = to_core(w, i, mine), cosigned = to_core(w, i, h->cosigned);
        if (mine.size > 0 || h->frozen)
            gossip_restore(n->g, to_number(n, i), &held, &cosigned, h->frozen);
    }
}

static void choose_sessions(struct world *w, struct node *n)
{
    const struct roster *r = &w->rosters[n->roster];
    uint32_t list[COSIGN_MIRRORS_MAX + GOSSIP_DEGREE];
    size_t known = n->session_count;
    for (uint32_t i = 0; i < w->s.nodes && r->count <= GOSSIP_DIRECT_MAX; i++)
        if (set_has(&r->in, i))
            session_add(n, i);
    size_t count = mirrors_of(w, n->id, list);
    count += gossip_neighbours(r->core, n->id, list + count);
    for (size_t i = 0; i < count; i++)
        session_add(n, list[i]);
    for (size_t i = known; i < n->session_count; i++) {
        n->sessions[i].dialing = true;
        later(w, 1 + chance(w, 50), EV_DIAL, n->id, n->sessions[i].peer, NULL, 0);
    }
}

void owner_roster(struct world *w, struct node *n)
{
    const struct roster *r = &w->rosters[n->roster];
    int rc = gossip_roster(n->g, r->members, r->count, clock_of(w, n));
    assert(rc == 0);
    owner_act(w, n);
    choose_sessions(w, n);
}

void owner_start(struct world *w, struct node *n)
{
    n->jitter = mix(w->s.seed) ^ (uint64_t)n->life << 32 ^ n->id;
    n->searching = calloc(w->s.authors + 1, sizeof(*n->searching));
    assert(n->searching != NULL);
    struct gossip_settings s = {.name = w->members[n->id].name, .rng = {fill, &n->jitter}, .like = w->names};
    int rc = gossip_new(&s, &n->g);
    assert(rc == 0);
    owner_roster(w, n);
    assert(gossip_number(n->g, bytes_str(w->members[w->s.nodes - 1].name)) == to_number(n, w->s.nodes - 1));
    n->halted = false;
    restore(w, n);
    gossip_start(n->g, clock_of(w, n));
    owner_act(w, n);
    if (n->writes)
        later(w, 1 + chance(w, w->write_every_ms + 1), EV_WRITE, n->id, NOBODY, NULL, 0);
}

void owner_stop(struct node *n)
{
    gossip_free(n->g);
    n->g = NULL;
    while (n->requests != NULL) {
        struct request *r = n->requests;
        n->requests = r->next;
        msg_free(r->msg);
        free(r);
    }
    free(n->sessions);
    free(n->searching);
    n->sessions = NULL;
    n->searching = NULL;
    n->session_count = 0;
    n->committing = false;
    n->recovering = 0;
    n->answered = (struct set){0};
    n->asked = false;
    n->heard = (struct head){0};
    memset(n->jobs, 0, sizeof(n->jobs));
    memset(n->rounds, 0, sizeof(n->rounds));
}
