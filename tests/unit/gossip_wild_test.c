/* gossip_wild_test: the gossip core takes anything in any order and stays within its bounds. */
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

/* ---- anything in any order: nothing breaks, every request is answered once, nothing is cosigned twice differently */

#define WILD_NODES 6u
#define WILD_CALLS 64u
struct wild {
    struct gossip *g;
    uint64_t random, now, requests, answered, call[WILD_CALLS], job[512];
    uint32_t call_peer[WILD_CALLS];
    size_t calls, jobs;
    uint8_t is_answered[200000];
    bool is_cosign[512];
    struct tree_head job_head[512], signed_[WILD_NODES];
    unsigned job_author[512], to_peer[16];
    bool frozen[16], halted;
};

static uint32_t wild(struct wild *w, uint32_t below)
{
    w->random = w->random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(w->random >> 33) % below;
}

static void wild_act(struct wild *w, const struct gossip_action *a)
{
    if (a->type <= GOSSIP_SEND_FORK) {
        assert_true(w->calls < WILD_CALLS && a->call != 0);
        w->call[w->calls] = a->call;
        w->call_peer[w->calls++] = a->peer;
        assert_true(++w->to_peer[a->peer] <= GOSSIP_CALLS_PER_PEER);
    } else if (a->type == GOSSIP_STORE || a->type == GOSSIP_COSIGN) {
        assert_true(w->jobs < 512);
        assert_false(w->frozen[a->author]);
        w->is_cosign[w->jobs] = a->type == GOSSIP_COSIGN;
        w->job_head[w->jobs] = a->head;
        w->job_author[w->jobs] = a->author;
        w->job[w->jobs++] = a->job;
        if (a->type == GOSSIP_COSIGN) {
            struct tree_head *s = &w->signed_[a->author];
            assert_true(a->head.size > s->size || memcmp(s, &a->head, sizeof(*s)) == 0);
            *s = a->head;
        }
    } else if (a->type == GOSSIP_ANSWER || a->type == GOSSIP_ANSWER_GET || a->type == GOSSIP_ANSWER_FRONTIER) {
        assert_true(a->request < w->requests && !w->is_answered[a->request]);
        w->is_answered[a->request] = 1;
        w->answered++;
    } else if (a->type == GOSSIP_HALT) {
        assert_false(w->halted);
        w->halted = true;
    }
}

static void wild_take(struct wild *w)
{
    struct gossip_batch batch;
    assert_int_equal(gossip_take(w->g, &batch), 0);
    for (size_t i = 0; i < batch.count; i++)
        wild_act(w, &batch.at[i]);
    gossip_batch_done(&batch);
}

static struct tree_head wild_head(struct wild *w, unsigned author)
{
    return head_of(author, wild(w, 30), wild(w, 20) == 0);
}

static void wild_answer(struct wild *w)
{
    struct gossip_item items[3];
    struct tree_head h = wild_head(w, wild(w, WILD_NODES));
    size_t at = wild(w, (uint32_t)w->calls);
    uint64_t call = w->call[at];
    w->to_peer[w->call_peer[at]]--;
    w->call[at] = w->call[--w->calls];
    w->call_peer[at] = w->call_peer[w->calls];
    for (unsigned i = 0; i < 3; i++) {
        items[i].node = wild(w, WILD_NODES + 2);
        items[i].head = wild_head(w, items[i].node);
    }
    switch (wild(w, 5)) {
    case 0:
        gossip_failed(w->g, call, w->now);
        break;
    case 1:
        gossip_got(w->g, call, wild(w, 20), wild(w, 30), &h, w->now);
        break;
    case 2:
        gossip_answered(w->g, call, (enum gossip_result)(1 + wild(w, 8)), wild(w, 30), wild(w, 2), wild(w, 3000),
                        w->now);
        break;
    default:
        gossip_frontier(w->g, call, items, wild(w, 4), wild(w, 4) > 0, wild(w, 9) == 0 ? wild(w, 8) : GOSSIP_NONE,
                        w->now);
    }
}

static void wild_job(struct wild *w)
{
    size_t at = wild(w, (uint32_t)w->jobs);
    uint64_t job = w->job[at];
    struct tree_head head = w->job_head[at];
    bool cosign = w->is_cosign[at];
    w->jobs--;
    w->job[at] = w->job[w->jobs];
    w->job_head[at] = w->job_head[w->jobs];
    w->is_cosign[at] = w->is_cosign[w->jobs];
    w->job_author[at] = w->job_author[w->jobs];
    if (cosign)
        gossip_cosigned(w->g, job, wild(w, 5) > 0, w->now);
    else if (wild(w, 3) > 0)
        gossip_stored(w->g, job, GOSSIP_STORED, head.size, &head, w->now);
    else
        gossip_stored(w->g, job, (enum gossip_result)(1 + wild(w, 8)), wild(w, 30), &head, w->now);
}

static void wild_request(struct wild *w)
{
    uint32_t peer = wild(w, WILD_NODES + 2), author = wild(w, WILD_NODES + 2);
    struct gossip_item item = {author, wild_head(w, author)};
    assert_true(w->requests < sizeof(w->is_answered));
    uint64_t from = wild(w, 30);
    switch (wild(w, 4)) {
    case 0:
        gossip_on_get(w->g, peer, w->requests++, author, from, w->now);
        break;
    case 1:
        gossip_on_frontier(w->g, peer, w->requests++, &item, wild(w, 2), wild(w, 3) == 0 ? wild(w, 8) : GOSSIP_NONE,
                           wild(w, 3) == 0, w->now);
        break;
    default:
        gossip_on_segment(w->g, peer, w->requests++, author, from, from + wild(w, 10), &item.head, false, w->now);
    }
}

static void wild_other(struct wild *w)
{
    uint32_t node = wild(w, WILD_NODES + 2);
    struct tree_head h = wild_head(w, node);
    static const char *const names[] = {"n0", "n1", "n2", "n3", "n4", "n5"};
    struct gossip_member m[6];
    size_t count = 0;
    switch (wild(w, 40)) {
    case 0:
        for (unsigned i = 0; i < 6; i++)
            if (wild(w, 5) > 0)
                m[count++] = (struct gossip_member){names[i], "op", wild(w, 9) > 0, wild(w, 9) > 0};
        assert_int_equal(gossip_roster(w->g, m, count, w->now), 0);
        break;
    case 1:
        gossip_connected(w->g, node, w->now);
        break;
    case 2:
        if (wild(w, 100) == 0) {
            gossip_fork(w->g, node, w->now);
            w->frozen[node] = node < WILD_NODES;
        }
        break;
    case 3:
        gossip_searched(w->g, node, w->now);
        break;
    case 4:
        gossip_shown(w->g, node, &h, w->now);
        break;
    case 5:
        h = head_of(0, wild(w, 30), 0);
        gossip_own(w->g, &h, w->now);
        break;
    default:
        w->now += wild(w, 60);
        gossip_tick(w->g, w->now);
    }
}

static void anything_in_any_order(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct wild *w = calloc(1, sizeof(*w));
        *w = (struct wild){.random = seed, .now = 1000};
        struct gossip_settings s = {.name = "n0"};
        assert_int_equal(gossip_new(&s, &w->g), 0);
        struct gossip_member m[] = {{"n0", "op", true, true}, {"n1", "op", true, true}, {"n2", "op", true, true},
                                    {"n3", "op", true, true}, {"n4", "op", true, true}, {"n5", "op", true, true}};
        assert_int_equal(gossip_roster(w->g, m, 6, w->now), 0);
        gossip_start(w->g, w->now);
        for (unsigned i = 0; i < 30000; i++) {
            wild_take(w);
            unsigned what = wild(w, 8);
            if (what < 3 && w->calls > 0)
                wild_answer(w);
            else if (what < 5 && w->jobs > 0)
                wild_job(w);
            else if (what < 6 && w->requests - w->answered < 300)
                wild_request(w);
            else
                wild_other(w);
        }
        for (wild_take(w); w->jobs > 0; wild_take(w))
            wild_job(w);
        assert_int_equal(w->answered, w->requests);
        gossip_free(w->g);
        free(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(anything_in_any_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
