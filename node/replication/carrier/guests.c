/* guests: who connects to the carrier, what they ask, and the answers to them.
 *
 * A guest has 10 s to prove its identity. Of 256 unproven ones a newcomer replaces the oldest,
 * first one without TLS: an outsider must outrun a handshake to keep a node out. Of a member the
 * two newest connections stay, so stale ones never shut out a node that restarted. An address
 * whose handshakes keep failing is turned away before TLS (common/net/limits.h).
 *
 * A member may be silent for ever: above 17 nodes, a mirror that is no neighbour has nothing to
 * say while no log grows, and an idle limit would cause handshakes all day. A record that has
 * begun has 10 s to arrive, an answer 10 s to be read.
 *
 * Arriving records share 64 MiB; a guest that finds no room is paused. Unread answers share
 * another 64 MiB; the guest with the most is dropped. A context is free once it has its answer,
 * so a guest that does not read holds none, but it is paused at 8 unsent answers. */
#include "node/replication/carrier/inside.h"
#include "proto/frame.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* ---- guests: who they are, and who may stay */

static void room_made(struct carrier *c)
{
    if (c->queue != NULL)
        mail_post(&c->on_room);
}

/* It is not counted any more, though its link takes a moment to end. */
static void guest_leaves(struct guest *g)
{
    struct carrier *c = g->carrier;
    if (g->left)
        return;
    g->left = true;
    limits_disconnect(c->sources, g->address);
    if (!g->is_member && g->name_until == 0)
        limits_failed(c->sources, g->address, carrier_now(c));
    *(g->is_member ? &c->members : &c->strangers) -= 1;
    c->arriving -= g->arriving;
    c->leaving -= g->leaving;
    g->arriving = g->leaving = 0;
    room_made(c);
}

void guest_end(struct guest *g, int code, const char *why)
{
    guest_leaves(g);
    link_end(g->link, code, why);
}

/* The oldest; one whose TLS does not stand yet before all others. */
static void end_a_stranger(struct carrier *c)
{
    struct guest *found = NULL;
    for (struct guest *g = c->guests; g != NULL; g = g->next)
        if (!g->left && !g->is_member && (g->name_until == 0 || found == NULL || found->name_until != 0))
            found = g;
    if (found != NULL)
        guest_end(found, ERR_FULL, "too many unauthenticated connections");
}

static void end_a_member(struct carrier *c)
{
    struct guest *found = NULL;
    for (struct guest *g = c->guests; g != NULL; g = g->next)
        if (!g->left && g->is_member && (found == NULL || g->heard_ms < found->heard_ms))
            found = g;
    if (found != NULL)
        guest_end(found, ERR_FULL, "too many inbound connections");
}

void carrier_guest_is(struct carrier *c, uint64_t guest, uint32_t member)
{
    struct guest *g = c->guests, *oldest = NULL;
    size_t others = 0;
    while (g != NULL && g->number != guest)
        g = g->next;
    if (g == NULL || g->left)
        return;
    for (struct guest *o = c->guests; o != NULL; o = o->next)
        if (o != g && !o->left && o->is_member && o->member == member) {
            oldest = o;
            others++;
        }
    if (others >= CARRIER_GUESTS_PER_MEMBER)
        guest_end(oldest, ERR_FULL, "newer connections of the same member");
    if (!g->is_member) {
        if (c->members >= CARRIER_GUESTS_MAX)
            end_a_member(c);
        c->strangers--;
        c->members++;
    }
    g->is_member = true;
    g->member = member;
    g->name_until = 0;
}

void guest_check(struct guest *g, uint64_t now)
{
    link_watch(g->link);
    if (!g->left && g->name_until != 0 && g->name_until <= now)
        guest_end(g, ERR_DEADLINE, "it did not authenticate in time");
}

/* ---- guests: their requests. Who finds no room waits in one queue, whatever it waits for. */

static void guest_queue(struct guest *g)
{
    struct carrier *c = g->carrier;
    if (g->queued)
        return;
    g->queued = true;
    g->queued_next = NULL;
    *c->queue_last = g;
    c->queue_last = &g->queued_next;
}

static void guest_unqueue(struct guest *g)
{
    struct carrier *c = g->carrier;
    struct guest **at = &c->queue;
    if (!g->queued)
        return;
    while (*at != g)
        at = &(*at)->queued_next;
    *at = g->queued_next;
    if (c->queue_last == &g->queued_next)
        c->queue_last = at;
    g->queued = false;
}

/* Everybody who waited tries again once, in the order in which they came. */
void guests_on_room(void *arg)
{
    struct carrier *c = arg;
    struct guest *waiting = c->queue, *next;
    c->queue = NULL;
    c->queue_last = &c->queue;
    for (struct guest *g = waiting; g != NULL; g = g->queued_next)
        g->queued = false;
    for (struct guest *g = waiting; g != NULL; g = next) {
        next = g->queued_next;
        link_resume(g->link);
    }
}

static struct slot *slot_find(struct carrier *c)
{
    for (size_t i = 0; i < CARRIER_CONTEXTS; i++)
        if (!c->slots[i].held)
            return &c->slots[i];
    return NULL;
}

static void on_guest_opened(void *arg)
{
    struct guest *g = arg;
    if (!g->is_member)
        g->name_until = carrier_now(g->carrier) + g->carrier->limits.name_ms;
}

/* One guest has at most as many requests as an honest one has calls, and nothing is read from it while it has more. */
static bool on_guest_begins(void *arg, [[maybe_unused]] uint64_t number, size_t len)
{
    struct guest *g = arg;
    struct carrier *c = g->carrier;
    if (!g->is_member && len > STRANGER_RECORD_MAX) {
        guest_end(g, ERR_TOO_LONG, "the record is too long for an unauthenticated peer");
        return false;
    }
    if (g->in_hand >= CARRIER_CALLS_PER_PEER ||
        (g->is_member && c->arriving > 0 && c->arriving + len > c->limits.arriving)) {
        guest_queue(g);
        return false;
    }
    if (g->is_member && !g->left) {
        g->arriving = len;
        c->arriving += len;
    }
    return true;
}

static bool on_guest_record(void *arg, uint64_t number, struct bytes record)
{
    struct guest *g = arg;
    struct carrier *c = g->carrier;
    struct slot *s = slot_find(c);
    if (c->stopping)
        return true;
    if (s == NULL) {
        guest_queue(g);
        return false;
    }
    count_received(c, record);
    c->arriving -= g->arriving;
    g->arriving = 0;
    room_made(c);
    g->heard_ms = carrier_now(c);
    s->held = true;
    s->turn++;
    s->number = number;
    s->guest = g;
    g->in_hand++;
    c->h.request(c->h.arg, g->number, s->turn * CARRIER_CONTEXTS + (uint64_t)(s - c->slots), record);
    return true;
}

/* ---- guests: the answers to them */

static void answer_done(struct guest *g, struct answer *a)
{
    struct answer **at = &g->answers;
    while (*at != a)
        at = &(*at)->next;
    *at = a->next;
    if (!g->left) {
        g->leaving -= a->out.bytes.len;
        g->carrier->leaving -= a->out.bytes.len;
    }
    buf_done(&a->out.bytes);
    free(a);
}

static void on_guest_sent(void *arg, struct link_out *out)
{
    struct guest *g = arg;
    answer_done(g, (struct answer *)(void *)out);
    g->in_hand--;
    room_made(g->carrier);
}

/* Who has read least of its answers makes room for the others'. */
static void make_room_to_leave(struct carrier *c, size_t len)
{
    while (c->leaving > 0 && c->leaving + len > c->limits.leaving) {
        struct guest *most = c->guests;
        for (struct guest *g = c->guests; g != NULL; g = g->next)
            if (g->leaving > most->leaving)
                most = g;
        guest_end(most, ERR_FULL, "it does not read its answers");
    }
}

static bool answer_send(struct guest *g, uint64_t number, struct bytes record)
{
    struct carrier *c = g->carrier;
    make_room_to_leave(c, record.len + LINK_HEADER_LEN);
    struct answer *a = g->left ? NULL : calloc(1, sizeof(*a));
    if (a == NULL || link_frame(&a->out, number, record) != 0) {
        free(a);
        return false;
    }
    a->next = g->answers;
    g->answers = a;
    g->leaving += a->out.bytes.len;
    c->leaving += a->out.bytes.len;
    count_sent(c, &a->out);
    if (!link_send(g->link, &a->out)) {
        answer_done(g, a);
        return false;
    }
    return true;
}

unsigned carrier_request_level(const struct carrier *c, uint64_t request)
{
    const struct guest *g = c->slots[request % CARRIER_CONTEXTS].guest;
    return g != NULL ? link_level(g->link) : 0;
}

void carrier_answer(struct carrier *c, uint64_t request, struct bytes record)
{
    struct slot *s = &c->slots[request % CARRIER_CONTEXTS];
    assert(s->held && s->turn == request / CARRIER_CONTEXTS && record.len <= RECORD_PEER_MAX);
    struct guest *g = s->guest;
    s->held = false;
    s->guest = NULL;
    if (g != NULL && (record.len == 0 || c->stopping || !answer_send(g, s->number, record)))
        g->in_hand--;
    room_made(c);
    carrier_plan_by(c, UINT64_MAX);
}

static void on_guest_ended(void *arg, int code, const char *)
{
    struct guest *g = arg;
    struct carrier *c = g->carrier;
    if (code == ERR_TLS)
        c->counts.refused_here++;
    guest_leaves(g);
    guest_unqueue(g);
    for (size_t i = 0; i < CARRIER_CONTEXTS; i++)
        if (c->slots[i].guest == g)
            c->slots[i].guest = NULL;
    while (g->answers != NULL)
        answer_done(g, g->answers);
    *g->back = g->next;
    if (g->next != NULL)
        g->next->back = g->back;
    free(g);
}

static const struct link_handlers guest_handlers = {on_guest_opened, on_guest_begins, on_guest_record, on_guest_sent,
                                                    on_guest_ended};

/* ---- connections that come */

/* IPv4 as ::ffff:a.b.c.d. Who is gone already keeps zeros. */
static void find_address(nng_stream *s, uint8_t ret[16])
{
    nng_sockaddr from;
    if (nng_stream_get_addr(s, NNG_OPT_REMADDR, &from) != 0)
        return;
    if (from.s_family == NNG_AF_INET6) {
        memcpy(ret, from.s_in6.sa_addr, 16);
        return;
    }
    ret[10] = ret[11] = 0xff;
    memcpy(ret + 12, &from.s_in.sa_addr, 4);
}

void guest_new(struct carrier *c, nng_stream *s)
{
    struct guest *g = c->stopping ? NULL : calloc(1, sizeof(*g));
    if (g != NULL)
        find_address(s, g->address);
    if (g == NULL || !limits_connect(c->sources, g->address, carrier_now(c))) {
        free(g);
        nng_stream_close(s);
        nng_stream_free(s);
        return;
    }
    if (c->strangers >= c->limits.strangers)
        end_a_stranger(c);
    g->carrier = c;
    g->number = ++c->guest_numbers;
    if (link_new(&c->box, s, c->tls, &c->times, &guest_handlers, g, &g->link) != 0) {
        limits_disconnect(c->sources, g->address);
        free(g);
        return;
    }
    g->next = c->guests;
    g->back = &c->guests;
    if (g->next != NULL)
        g->next->back = &g->next;
    c->guests = g;
    c->strangers++;
    c->counts.accepted++;
}
