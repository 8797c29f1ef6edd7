/* gossip_net_test: small networks of gossip cores, wired together with messages that get lost. */
#include "tests/lib/gossip_world.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

/* ---- a network of cores wired together: a queue of what is on its way, messages that get lost */

#define NET_MAX 24
#define NET_SEGMENT 16 /* entries in one message */
enum what {
    W_SEGMENT,
    W_GET,
    W_FRONTIER,
    W_FORK,
    W_ANSWER,
    W_GOT,
    W_ITEMS,
    W_FAILED,
    W_STORE,
    W_COSIGN,
    W_RECOVER,
    W_SEARCH
};
struct event {
    uint64_t at, seq;
    enum what what;
    unsigned to, from; /* global numbers */
    struct gossip_action a;
    uint64_t size, limit;
    size_t item_count;
    struct gossip_item items[128]; /* nodes by global number */
};
struct disk {
    uint64_t held;
    struct tree_head head, cosigned;
};
struct node {
    struct net *net;
    struct gossip *g;
    unsigned index;
    bool up, halted, ready;
    struct disk disk[NET_MAX];
    struct tree_head ever[NET_MAX]; /* cosigned, whatever the disk says */
    struct tree_head confirmed;
    unsigned sent_segments, generation;
};
struct net {
    unsigned count, loss, cut; /* loss in percent; nodes below cut and the others do not hear one another */
    uint64_t now, seq, random;
    struct node node[NET_MAX];
    struct event *heap[20000];
    size_t events;
    struct {
        unsigned from;
        uint64_t call;
        unsigned generation;
    } request[100000];
    uint64_t requests, items, answered;
};

static uint32_t chance(struct net *n)
{
    n->random = n->random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(n->random >> 33);
}

static unsigned global(struct node *x, uint32_t node)
{
    return node == GOSSIP_NONE ? GOSSIP_NONE : (unsigned)atoi(gossip_name(x->g, node) + 1);
}

static uint32_t local(struct node *x, unsigned index)
{
    char name[16];
    name_of(index, name);
    return index == GOSSIP_NONE ? GOSSIP_NONE : gossip_number(x->g, bytes_str(name));
}

static struct event *post(struct net *n, uint64_t delay, enum what what, unsigned to, unsigned from,
                          const struct gossip_action *a)
{
    assert_true(n->events < 20000);
    struct event *e = calloc(1, sizeof(*e));
    *e = (struct event){.at = n->now + delay, .seq = n->seq++, .what = what, .to = to, .from = from};
    if (a != NULL)
        e->a = *a;
    n->heap[n->events++] = e;
    return e;
}

static bool is_lost(struct net *n, unsigned a, unsigned b)
{
    return chance(n) % 100 < n->loss || (a < n->cut) != (b < n->cut) || !n->node[a].up || !n->node[b].up;
}

static void net_send(struct node *x, const struct gossip_action *a, enum what what)
{
    struct net *n = x->net;
    unsigned to = global(x, a->peer);
    post(n, GOSSIP_CALL_MS, W_FAILED, x->index, to, a)->size = x->generation; /* too late when there was an answer */
    if (is_lost(n, x->index, to))
        return;
    struct event *e = post(n, 1 + chance(n) % 20, what, to, x->index, a);
    uint64_t request = n->requests++;
    assert_true(request < 100000);
    n->request[request].from = x->index;
    n->request[request].call = a->call;
    n->request[request].generation = x->generation;
    e->a.request = request;
    e->a.author = global(x, a->author);
    e->a.after = global(x, a->after);
    e->limit = x->disk[e->a.author].held;
    for (size_t i = 0; i < a->item_count; i++)
        e->items[i] = (struct gossip_item){global(x, a->items[i].node), a->items[i].head};
    e->item_count = a->item_count;
}

static void net_answer(struct node *x, const struct gossip_action *a, enum what what)
{
    struct net *n = x->net;
    unsigned to = n->request[a->request].from;
    assert_int_not_equal(to, GOSSIP_NONE); /* answered once */
    n->request[a->request].from = GOSSIP_NONE;
    n->answered++;
    struct gossip_action b = *a;
    b.call = n->request[a->request].call;
    if (is_lost(n, x->index, to))
        return;
    struct event *e = post(n, 1 + chance(n) % 20, what, to, x->index, &b);
    e->size = n->request[a->request].generation;
    if (what == W_ITEMS) {
        for (size_t i = 0; i < a->item_count; i++)
            e->items[i] = (struct gossip_item){global(x, a->items[i].node), a->items[i].head};
        e->item_count = a->item_count;
        e->a.next = global(x, a->next);
        e->a.after = 0;
    }
    e->a.author = global(x, a->author);
}

static void net_act(struct node *x, const struct gossip_action *a)
{
    struct net *n = x->net;
    struct event *e = NULL;
    switch (a->type) {
    case GOSSIP_SEND_SEGMENT:
        x->sent_segments++;
        net_send(x, a, W_SEGMENT);
        break;
    case GOSSIP_SEND_GET:
        net_send(x, a, W_GET);
        break;
    case GOSSIP_SEND_FRONTIER:
        n->items += a->item_count;
        net_send(x, a, W_FRONTIER);
        break;
    case GOSSIP_SEND_FORK:
        net_send(x, a, W_FORK);
        break;
    case GOSSIP_ANSWER:
        net_answer(x, a, W_ANSWER);
        break;
    case GOSSIP_ANSWER_GET:
        net_answer(x, a, W_GOT);
        break;
    case GOSSIP_ANSWER_FRONTIER:
        net_answer(x, a, W_ITEMS);
        break;
    case GOSSIP_STORE:
        e = post(n, 1 + chance(n) % 5, W_STORE, x->index, 0, a);
        break;
    case GOSSIP_COSIGN:
        e = post(n, 1 + chance(n) % 5, W_COSIGN, x->index, 0, a);
        break;
    case GOSSIP_RECOVER:
        e = post(n, 30, W_RECOVER, x->index, 0, a);
        break;
    case GOSSIP_SEARCH:
        e = post(n, 5, W_SEARCH, x->index, 0, a);
        break;
    case GOSSIP_CONFIRMED:
        x->confirmed = a->head;
        break;
    case GOSSIP_MAJORITY: /* no policy asks for one here */
        fail();
        break;
    case GOSSIP_READY:
        assert_false(x->ready);
        x->ready = true;
        break;
    case GOSSIP_HALT:
        x->halted = true;
        break;
    }
    if (e != NULL)
        e->size = x->generation;
}

/* A store that knows what is right: entries [from, …) up to NET_SEGMENT of the author's true log. */
static void net_store(struct node *x, const struct gossip_action *a)
{
    unsigned author = global(x, a->author);
    struct disk *d = &x->disk[author];
    uint64_t to = a->head.size < a->from + NET_SEGMENT ? a->head.size : a->from + NET_SEGMENT;
    struct tree_head truth = head_of(author, a->head.size, 0);
    enum gossip_result r = GOSSIP_KNOWN;
    if (memcmp(truth.root, a->head.root, HASH_LEN) != 0)
        r = GOSSIP_CONFLICT;
    else if (a->from > d->held)
        r = GOSSIP_GAP;
    else if (to > d->held) {
        r = GOSSIP_STORED;
        d->held = to;
    }
    if (r != GOSSIP_CONFLICT && a->head.size >= d->head.size)
        d->head = a->head;
    if (d->head.size < d->held)
        d->head = head_of(author, d->held, 0);
    gossip_stored(x->g, a->job, r, d->held, &d->head, x->net->now);
}

static void net_cosign(struct node *x, const struct gossip_action *a)
{
    unsigned author = global(x, a->author);
    struct disk *d = &x->disk[author];
    assert_true(a->head.size <= d->held && a->head.size >= d->cosigned.size); /* held, and never backwards */
    if (a->head.size == d->cosigned.size)
        assert_memory_equal(&a->head, &d->cosigned, sizeof(a->head));
    assert_true(a->head.size >= x->ever[author].size);
    x->ever[author] = d->cosigned = a->head;
    gossip_cosigned(x->g, a->job, true, x->net->now);
}

static void net_got(struct node *x, struct event *e)
{
    struct net *n = x->net;
    uint64_t held = n->node[e->from].disk[e->a.author].held, from = e->a.from;
    struct tree_head head = n->node[e->from].disk[e->a.author].head;
    uint64_t to = held < from + NET_SEGMENT ? held : from + NET_SEGMENT;
    gossip_got(x->g, e->a.call, from, to, &head, n->now);
}

static void deliver(struct net *n, struct event *e)
{
    struct node *x = &n->node[e->to];
    struct gossip_action *a = &e->a;
    uint64_t to;
    if (!x->up || (e->what >= W_ANSWER && e->size != x->generation))
        return;
    for (size_t i = 0; i < e->item_count; i++)
        e->items[i].node = local(x, e->items[i].node);
    switch (e->what) {
    case W_SEGMENT:
        to = a->from + NET_SEGMENT < e->limit ? a->from + NET_SEGMENT : e->limit;
        to = to < a->head.size ? to : a->head.size;
        gossip_on_segment(x->g, local(x, e->from), a->request, local(x, a->author), a->from, to, &a->head, false,
                          n->now);
        break;
    case W_GET:
        gossip_on_get(x->g, local(x, e->from), a->request, local(x, a->author), a->from, n->now);
        break;
    case W_FRONTIER:
        gossip_on_frontier(x->g, local(x, e->from), a->request, e->items, e->item_count, local(x, a->after),
                           a->with_notes, n->now);
        break;
    case W_FORK:
        gossip_fork(x->g, local(x, a->author), n->now);
        net_answer(x, &(struct gossip_action){.request = a->request, .result = GOSSIP_STORED, .peer = 0}, W_ANSWER);
        break;
    case W_ANSWER:
        gossip_answered(x->g, a->call, a->result, a->size, a->cosigned, a->retry_after_ms, n->now);
        break;
    case W_GOT:
        net_got(x, e);
        break;
    case W_ITEMS:
        gossip_frontier(x->g, a->call, e->items, e->item_count, true, local(x, a->next), n->now);
        break;
    case W_FAILED:
        gossip_failed(x->g, a->call, n->now);
        break;
    case W_STORE:
        net_store(x, a);
        break;
    case W_COSIGN:
        net_cosign(x, a);
        break;
    case W_RECOVER:
        x->disk[x->index].held = a->head.size;
        x->disk[x->index].head = a->head;
        gossip_own(x->g, &a->head, n->now);
        break;
    case W_SEARCH:
        gossip_searched(x->g, a->author, n->now);
        break;
    }
}

static void net_take(struct node *x)
{
    struct gossip_batch batch;
    assert_int_equal(gossip_take(x->g, &batch), 0);
    for (size_t i = 0; i < batch.count; i++)
        net_act(x, &batch.at[i]);
    gossip_batch_done(&batch);
}

static void net_run(struct net *n, uint64_t ms)
{
    for (uint64_t end = n->now + ms; n->now < end; n->now++) {
        for (;;) {
            size_t first = n->events;
            for (size_t i = 0; i < n->events; i++)
                if (n->heap[i]->at <= n->now &&
                    (first == n->events || n->heap[i]->at < n->heap[first]->at ||
                     (n->heap[i]->at == n->heap[first]->at && n->heap[i]->seq < n->heap[first]->seq)))
                    first = i;
            if (first == n->events)
                break;
            struct event *e = n->heap[first];
            n->heap[first] = n->heap[--n->events];
            deliver(n, e);
            if (n->node[e->to].up)
                net_take(&n->node[e->to]);
            free(e);
        }
        for (unsigned i = 0; i < n->count; i++) {
            if (!n->node[i].up)
                continue;
            if ((n->now + i) % 20 == 0)
                gossip_tick(n->node[i].g, n->now);
            net_take(&n->node[i]);
        }
    }
}

static int rng_fill(void *arg, uint8_t *out, size_t len)
{
    for (size_t i = 0; i < len; i++)
        out[i] = (uint8_t)chance(arg);
    return 0;
}

static void net_up(struct net *n, unsigned i)
{
    struct node *x = &n->node[i];
    char name[16], names[NET_MAX][16];
    struct gossip_member m[NET_MAX];
    name_of(i, name);
    x->net = n;
    x->index = i;
    x->up = true;
    x->ready = false;
    struct gossip_settings s = {.name = name, .rng = {rng_fill, n}};
    for (unsigned k = 0; k < n->count && s.like == NULL; k++)
        s.like = k != i ? n->node[k].g : NULL;
    assert_int_equal(gossip_new(&s, &x->g), 0);
    for (unsigned k = 0; k < n->count; k++) {
        name_of(k, names[k]);
        m[k] = (struct gossip_member){names[k], "op", true, true};
    }
    assert_int_equal(gossip_roster(x->g, m, n->count, n->now), 0);
    for (unsigned k = 0; k < n->count; k++) {
        struct tree_head held = head_of(k, x->disk[k].held, 0);
        gossip_restore(x->g, local(x, k), &held, &x->disk[k].cosigned, false);
    }
    gossip_start(x->g, n->now);
    for (unsigned k = 0; k < n->count; k++)
        if (k != i && n->node[k].up)
            gossip_connected(n->node[k].g, local(&n->node[k], i), n->now);
}

static void net_down(struct net *n, unsigned i)
{
    n->node[i].up = false;
    n->node[i].generation++;
    gossip_free(n->node[i].g);
    n->node[i].g = NULL;
}

static struct net *net_new(unsigned count, unsigned loss, uint64_t seed)
{
    struct net *n = calloc(1, sizeof(*n));
    *n = (struct net){.count = count, .loss = loss, .random = seed, .now = 1000};
    for (unsigned i = 0; i < count; i++)
        net_up(n, i);
    return n;
}

static void net_free(struct net *n)
{
    for (unsigned i = 0; i < n->count; i++)
        gossip_free(n->node[i].g);
    for (size_t i = 0; i < n->events; i++)
        free(n->heap[i]);
    free(n);
}

static void net_append(struct net *n, unsigned i, uint64_t entries)
{
    struct disk *d = &n->node[i].disk[i];
    d->held += entries;
    d->head = head_of(i, d->held, 0);
    gossip_own(n->node[i].g, &d->head, n->now);
}

static bool net_is_whole(const struct net *n)
{
    for (unsigned i = 0; i < n->count; i++)
        for (unsigned k = 0; k < n->count; k++)
            if (n->node[k].disk[i].held != n->node[i].disk[i].held)
                return false;
    return true;
}

/* Runs until everybody holds everything and every log is confirmed; how long it took. */
static uint64_t net_converge(struct net *n, uint64_t most_ms)
{
    uint64_t began = n->now;
    for (;; net_run(n, 10)) {
        bool is_done = net_is_whole(n);
        for (unsigned i = 0; i < n->count && is_done; i++)
            is_done = gossip_confirmed(n->node[i].g)->size == n->node[i].disk[i].held;
        if (is_done)
            return n->now - began;
        if (n->now - began > most_ms)
            fail_msg("no convergence in %llu ms", (unsigned long long)most_ms);
    }
}

/* One node comes back with the disk of before: it is whole again before it appends, and never signs below. */
static void a_disk_set_back_is_caught_at_start(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct net *n = net_new(4, 5, seed);
        net_run(n, 3000);
        net_append(n, 0, 30);
        net_append(n, 1, 30);
        net_converge(n, 60000);
        struct disk old[NET_MAX];
        memcpy(old, n->node[0].disk, sizeof(old));
        net_append(n, 0, 50);
        net_append(n, 1, 50);
        net_converge(n, 60000);
        net_down(n, 0);
        memcpy(n->node[0].disk, old, sizeof(old));
        net_run(n, 5000);
        net_up(n, 0);
        while (!n->node[0].ready)
            net_run(n, 10);
        assert_int_equal(n->node[0].disk[0].held, 80);
        net_append(n, 0, 1);
        net_converge(n, 60000);
        net_free(n);
    }
}

static void four_cores_with_lost_messages_converge(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct net *n = net_new(4, 20, seed);
        for (unsigned k = 0; k < 60; k++) {
            net_run(n, chance(n) % 100);
            unsigned i = chance(n) % 4;
            if (n->node[i].ready)
                net_append(n, i, 1 + chance(n) % 40);
        }
        net_converge(n, 120000);
        net_free(n);
    }
}

static void an_overlay_with_lost_messages_converges(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        struct net *n = net_new(NET_MAX, 5, seed);
        net_run(n, 3000);
        for (unsigned k = 0; k < 60; k++) {
            net_append(n, k % 3, 1 + chance(n) % 3);
            net_run(n, 100);
        }
        uint64_t took = net_converge(n, 60000);
        unsigned sent = 0;
        for (unsigned i = 0; i < n->count; i++)
            sent += n->node[i].sent_segments;
        print_message("overlay: %llu ms to converge, %u segments for 60 heads at %u nodes\n", (unsigned long long)took,
                      sent, NET_MAX);
        net_free(n);
    }
}

/* A partition: the side with a quorum goes on confirming, the other does not; whole again soon after. */
static void a_partition_heals(void **state)
{
    (void)state;
    struct net *n = net_new(5, 0, 7); /* W = 4, q = 3 */
    net_run(n, 1000);
    n->cut = 2; /* 0, 1 | 2, 3, 4: no side has a quorum of others */
    net_append(n, 0, 5);
    net_append(n, 3, 5);
    net_run(n, 20000);
    assert_int_equal(gossip_confirmed(n->node[0].g)->size, 0);
    assert_int_equal(gossip_confirmed(n->node[3].g)->size, 0);
    assert_int_equal(n->node[1].disk[0].held, 5);
    n->cut = 1; /* 0 | 1 … 4 */
    net_append(n, 3, 5);
    net_run(n, 12000);
    assert_int_equal(gossip_confirmed(n->node[0].g)->size, 0);
    assert_int_equal(gossip_confirmed(n->node[3].g)->size, 10);
    n->cut = 0;
    for (unsigned i = 0; i < 5; i++)
        for (unsigned k = 0; k < 5; k++)
            if (i != k)
                gossip_connected(n->node[i].g, local(&n->node[i], k), n->now);
    assert_in_range(net_converge(n, 60000), 0, 3000);
    net_free(n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_disk_set_back_is_caught_at_start),
        cmocka_unit_test(four_cores_with_lost_messages_converge),
        cmocka_unit_test(an_overlay_with_lost_messages_converges),
        cmocka_unit_test(a_partition_heals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
