/* gossip_world: one gossip core, its decisions on a list, and the few moves that all its tests are made of. */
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

static void record(struct one *o, const struct gossip_action *a)
{
    assert_true(o->count < GOT_MAX);
    struct got *to = &o->got[o->count++];
    to->a = *a;
    assert_true(a->item_count <= 128);
    if (a->item_count > 0)
        memcpy(to->items, a->items, a->item_count * sizeof(*a->items));
    to->a.items = to->items;
}

size_t decided(struct one *o)
{
    struct gossip_batch batch;
    assert_int_equal(gossip_take(o->g, &batch), 0);
    for (size_t i = 0; i < batch.count; i++)
        record(o, &batch.at[i]);
    gossip_batch_done(&batch);
    return o->count;
}

void forget_decided(struct one *o)
{
    (void)decided(o);
    o->count = 0;
}

struct tree_head head_of(unsigned author, uint64_t size, unsigned fork)
{
    struct tree_head h = {.size = size};
    char text[64]; /* as long as three numbers may be; 32 bytes of it are a root */
    memset(text, 0, sizeof(text));
    if (size > 0)
        (void)snprintf(text, sizeof(text), "%u/%u/%llu", author, fork, (unsigned long long)size);
    memcpy(h.root, text, sizeof(h.root));
    return h;
}

void name_of(unsigned i, char out[16])
{
    snprintf(out, 16, "n%u", i);
}

void set_roster(struct one *o, unsigned first, unsigned count)
{
    static char names[64][16];
    struct gossip_member m[64];
    assert_true(count <= 64);
    for (unsigned i = 0; i < count; i++) {
        name_of(first + i, names[i]);
        m[i] = (struct gossip_member){names[i], "op", true, true};
    }
    assert_int_equal(gossip_roster(o->g, m, count, o->now), 0);
}

void make(struct one *o, unsigned count)
{
    *o = (struct one){.got = calloc(GOT_MAX, sizeof(struct got)), .now = 1000};
    struct gossip_settings s = {.name = "n0"};
    assert_int_equal(gossip_new(&s, &o->g), 0);
    set_roster(o, 0, count);
}

void done(struct one *o)
{
    gossip_free(o->g);
    free(o->got);
}

bool find(struct one *o, enum gossip_action_type type, uint32_t peer, struct got *ret)
{
    for (size_t i = 0; i < decided(o); i++) {
        if (o->got[i].a.type != type || (peer != GOSSIP_NONE && o->got[i].a.peer != peer))
            continue;
        *ret = o->got[i];
        ret->a.items = ret->items;
        memmove(o->got + i, o->got + i + 1, (--o->count - i) * sizeof(*o->got));
        return true;
    }
    return false;
}

struct gossip_action expect(struct one *o, enum gossip_action_type type, uint32_t peer)
{
    static struct got got[8]; /* items live for a while */
    static unsigned at;
    struct got *to = &got[at++ % 8];
    if (!find(o, type, peer, to))
        fail_msg("no action %d to %u", (int)type, peer);
    to->a.items = to->items;
    return to->a;
}

struct gossip_action expect_boot(struct one *o, uint32_t peer)
{
    struct gossip_action a = expect(o, GOSSIP_SEND_FRONTIER, peer);
    return a.with_notes ? a : expect_boot(o, peer);
}

void expect_none(struct one *o, enum gossip_action_type type)
{
    for (size_t i = 0; i < decided(o); i++)
        if (o->got[i].a.type == type)
            fail_msg("an action %d to %u", (int)type, o->got[i].a.peer);
}

void tick(struct one *o, uint64_t ms)
{
    for (uint64_t end = o->now + ms; o->now < end;) {
        o->now += end - o->now < 20 ? end - o->now : 20;
        gossip_tick(o->g, o->now);
    }
}

void boot_empty(struct one *o, uint32_t peer)
{
    struct gossip_action q = expect_boot(o, peer);
    gossip_frontier(o->g, q.call, NULL, 0, true, GOSSIP_NONE, o->now);
}

void make_ready(struct one *o, unsigned count)
{
    make(o, count);
    gossip_start(o->g, o->now);
    struct got f;
    while (find(o, GOSSIP_SEND_FRONTIER, GOSSIP_NONE, &f))
        gossip_frontier(o->g, f.a.call, NULL, 0, true, GOSSIP_NONE, o->now);
    if (count > 1)
        expect(o, GOSSIP_READY, GOSSIP_NONE);
    assert_true(gossip_is_ready(o->g));
    assert_int_equal(decided(o), 0);
}

void own(struct one *o, uint64_t size)
{
    struct tree_head h = head_of(0, size, 0);
    gossip_own(o->g, &h, o->now);
}

struct gossip_action push(struct one *o, uint32_t peer, uint64_t request, uint32_t author, uint64_t from, uint64_t to,
                          struct tree_head head, enum gossip_action_type type)
{
    gossip_on_segment(o->g, peer, request, author, from, to, &head, false, o->now);
    struct gossip_action a = expect(o, type, GOSSIP_NONE);
    assert_int_equal(a.request, request);
    return a;
}

void push_whole(struct one *o, uint32_t author, uint64_t from, uint64_t size)
{
    struct tree_head h = head_of(author, size, 0);
    struct gossip_action s = push(o, author, 1, author, from, size, h, GOSSIP_STORE);
    gossip_stored(o->g, s.job, GOSSIP_STORED, size, &h, o->now);
    gossip_cosigned(o->g, expect(o, GOSSIP_COSIGN, GOSSIP_NONE).job, true, o->now);
    struct gossip_action a = expect(o, GOSSIP_ANSWER, author);
    assert_int_equal(a.result, GOSSIP_STORED);
    assert_true(a.cosigned);
}

void claims(struct one *o, uint32_t peer, uint32_t author, struct tree_head head)
{
    struct gossip_item item = {author, head};
    gossip_on_frontier(o->g, peer, 1000, &item, 1, GOSSIP_NONE, false, o->now);
    expect(o, GOSSIP_ANSWER_FRONTIER, peer);
}
