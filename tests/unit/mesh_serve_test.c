/* mesh_serve_test: what one peer may ask for, and what a peer that is asked for too much is taken for. */
#include "tests/lib/ledger_shorthand.h"
#include "tests/lib/mesh_world.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

static struct mesh_world w;
static uint8_t session[HELLO_SESSION_LEN]; /* of n3 here */
static unsigned frontiers;                 /* that n2 was asked for */

static int setup(void **state)
{
    (void)state;
    alarm(300);
    mesh_world_prepare(&w, 4);
    frontiers = 0;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    mesh_world_close(&w);
    return 0;
}

static void start(void)
{
    mesh_world_start(&w);
    mesh_world_ready(&w);
    mesh_world_session(&w, 2, session);
}

static const struct message *asked(const struct message *m)
{
    return w.answer[mesh_world_ask(&w, m)];
}

/* ---- what comes in */

static uint64_t bad_segment(void)
{
    struct message m = {.type = MESSAGE_SEGMENT,
                        .segment = {.session = BYTES_OF(session), .author = bytes_str("n2"), .note = bytes_str("?")}};
    const struct message *a = asked(&m);
    assert_int_equal(a->type, MESSAGE_SEGMENT_ANSWER);
    assert_int_equal(a->segment_answer.retry_after_ms > 0, a->segment_answer.result == GOSSIP_BUSY);
    return a->segment_answer.result;
}

static void each_note_that_is_judged_counts(void **state)
{
    unsigned bad = 0;
    (void)state;
    start();
    while (bad_segment() == GOSSIP_BAD)
        bad++;
    assert_int_equal(bad, MESH_REQUESTS_PER_S);
    mesh_world_pass(&w, 100);
    for (bad = 0; bad_segment() == GOSSIP_BAD;)
        bad++;
    assert_int_equal(bad, MESH_REQUESTS_PER_S / 10);
}

static void frontiers_with_notes_count_for_more(void **state)
{
    struct message m = {.type = MESSAGE_FRONTIER, .frontier = {.session = BYTES_OF(session), .with_notes = 1}};
    unsigned answered = 0, busy = 0;
    (void)state;
    start();
    for (unsigned i = 0; i < 30; i++) {
        uint64_t request = mesh_world_ask(&w, &m);
        mesh_world_settle(&w);
        const struct message *a = w.answer[request];
        answered += a->type == MESSAGE_FRONTIER_ANSWER;
        busy += mesh_call_is_busy(a);
    }
    assert_int_equal(answered, 10);
    assert_int_equal(busy, 20);
}

static void what_is_sent_counts_as_what_comes(void **state)
{
    struct made_log large;
    unsigned given = 0, busy = 0;
    (void)state;
    start();
    made_log_new(&large, "n4", 4, 2000, 2000);
    assert_int_equal(mesh_world_push(&w, session, &large, 0, 1000, 2000), GOSSIP_STORED);
    assert_int_equal(mesh_world_push(&w, session, &large, 1000, 2000, 2000), GOSSIP_STORED);
    mesh_world_pass(&w, 1000);
    struct message get = {.type = MESSAGE_SEGMENT_GET,
                          .segment_get = {.session = BYTES_OF(session), .author = bytes_str("n4")}};
    for (unsigned i = 0; i < 60; i++) {
        uint64_t request = mesh_world_ask(&w, &get);
        mesh_world_settle(&w);
        const struct message *a = w.answer[request];
        given += a->type == MESSAGE_SEGMENT;
        busy += a->type == MESSAGE_SEGMENT_ANSWER && a->segment_answer.result == GOSSIP_BUSY;
    }
    assert_int_equal(given + busy, 60);
    assert_in_range(given, 31, 34); /* a quarter of a megabyte each */
    mesh_world_pass(&w, 100);
    uint64_t request = mesh_world_ask(&w, &get);
    mesh_world_settle(&w);
    assert_int_equal(w.answer[request]->type, MESSAGE_SEGMENT);
    made_log_done(&large);
}

static void a_frontier_has_one_page(void **state)
{
    static const uint8_t root[HASH_LEN] = {1};
    struct msg_frontier_item items[GOSSIP_PAGE_MAX + 1];
    (void)state;
    start();
    for (size_t i = 0; i < GOSSIP_PAGE_MAX + 1; i++)
        items[i] = (struct msg_frontier_item){.node = bytes_str("n2"), .size = 1, .root = BYTES_OF(root)};
    struct message m = {.type = MESSAGE_FRONTIER,
                        .frontier = {.session = BYTES_OF(session), .items = {items, GOSSIP_PAGE_MAX}}};
    assert_int_equal(asked(&m)->type, MESSAGE_FRONTIER_ANSWER);
    m.frontier.items.count++;
    const struct message *a = asked(&m);
    assert_int_equal(a->type, MESSAGE_GOSSIP_OK);
    assert_int_equal(a->gossip_ok.result, err_wire(ERR_TOO_LONG));
}

/* ---- notes of 8 KB: about 60 fill an answer */

#define MANY 72u

static int setup_many(void **state)
{
    (void)state;
    alarm(300);
    mesh_world_prepare(&w, MANY);
    return 0;
}

/* With a line of somebody whom nobody knows. */
static void store_with_long_note(const struct made_log *l)
{
    static const uint8_t blob[5600] = {1};
    struct made_segment s;
    struct mirror_state held;
    enum gossip_result result;
    bool cosign;
    struct err err = {.code = 0};
    made_segment(l, 0, 8, 8, &s);
    note_line("somebody", BYTES_OF(blob), &s.note);
    s.segment.note = buf_view(&s.note);
    if (mirror_store(w.log.store, &s.segment, &l->key, NULL, false, NULL, &result, &held, &cosign, &err) != 0)
        fail_msg("%s", err.text);
    assert_int_equal(result, GOSSIP_STORED);
    made_segment_done(&s);
}

/* From n<from+1> on, so many. */
static void leave(size_t from, size_t count)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    struct err err = {.code = 0};
    struct document roster = *shelf_find(w.node.shelf, DOCUMENT_ROSTER, BYTES_NONE);
    struct roster_node nodes[MANY];
    assert_int_equal(roster.roster.count, MANY);
    memcpy(nodes, roster.roster.nodes, sizeof(nodes));
    memmove(nodes + from, nodes + from + count, (MANY - from - count) * sizeof(nodes[0]));
    roster.roster.nodes = nodes;
    roster.roster.count -= count;
    roster.version++;
    char *text = network_write(&roster), *note = network_sign(&w.net, text, KEY_BIT(KEY_ROSTER) | KEYS_ROOT);
    if (shelf_offer(w.node.shelf, bytes_str(note), "test", w.log.now_ms, &outcome, &d, &err) != 0)
        fail_msg("%s", err.text);
    mesh_roster_changed(w.mesh);
    free(text);
    free(note);
}

static void a_full_answer_ends_with_a_node_of_the_roster(void **state)
{
    struct message m = {.type = MESSAGE_FRONTIER, .frontier = {.session = BYTES_OF(session), .with_notes = 1}};
    unsigned pages = 0, items = 0;
    (void)state;
    for (size_t i = 1; i < MANY; i++)
        store_with_long_note(&w.author[i]);
    start();
    leave(50, 20);
    do {
        uint64_t request = mesh_world_ask(&w, &m);
        mesh_world_settle(&w);
        const struct message *a = w.answer[request];
        assert_int_equal(a->type, MESSAGE_FRONTIER_ANSWER);
        m.frontier.after = a->frontier_answer.next;
        items += (unsigned)a->frontier_answer.items.count;
        if (m.frontier.after.len > 0)
            assert_true(w.mesh->members[gossip_number(w.mesh->gossip, m.frontier.after)]->active);
    } while (++pages < 5 && m.frontier.after.len > 0);
    assert_int_equal(pages, 2);
    assert_int_equal(items, MANY - 1);
}

/* ---- strangers */

static void one_connection_shuts_out_nobody_else(void **state)
{
    struct message hello = {
        .type = MESSAGE_GOSSIP_HELLO,
        .gossip_hello = {.network = bytes_str(NETWORK_NAME), .node = bytes_str("n2"), .to = bytes_str("n1")}};
    (void)state;
    start();
    w.guest = 7;
    for (unsigned i = 0; i < MESH_STRANGER_PER_S; i++)
        assert_int_equal(asked(&hello)->type, MESSAGE_GOSSIP_NONCE);
    for (unsigned i = 0; i < 300; i++) {
        const struct message *a = asked(&hello);
        assert_int_equal(a->type, MESSAGE_GOSSIP_OK);
        assert_int_equal(a->gossip_ok.result, err_wire(ERR_RATE));
    }
    w.guest = 8;
    mesh_world_session(&w, 1, session); /* asserts that it gets one */
    assert_int_equal(w.named_guest, 8);
    assert_int_equal(w.named_member, mesh_world_number(&w, 1));
    w.guest = 7;
    mesh_world_pass(&w, 1000);
    assert_int_equal(asked(&hello)->type, MESSAGE_GOSSIP_NONCE);
}

/* ---- what goes out */

static bool is_connected(size_t node)
{
    struct gossip_peer p;
    gossip_peer(w.mesh->gossip, mesh_world_number(&w, node), &p);
    return p.connected;
}

static bool n2_is_busy(struct mesh_world *x, uint32_t peer, const struct message *m, struct buf *ret, bool *ret_silent)
{
    (void)ret_silent;
    if (peer != mesh_world_number(x, 1) || m->type != MESSAGE_FRONTIER)
        return false;
    frontiers++;
    struct message busy = {.type = MESSAGE_GOSSIP_OK, .gossip_ok = {.result = (uint64_t)err_wire(ERR_BUSY)}};
    mesh_world_pack(&busy, ret);
    return true;
}

static void a_peer_that_is_busy_has_not_gone(void **state)
{
    (void)state;
    w.reply = n2_is_busy;
    start();
    for (unsigned i = 0; i < 50; i++) {
        mesh_world_pass(&w, MESH_TICK_MS);
        assert_true(is_connected(1));
    }
    assert_in_range(frontiers, 5, 20); /* about every tenth of a second, not at once and not ever more rarely */
}

static bool n2_says_too_much(struct mesh_world *x, uint32_t peer, const struct message *m, struct buf *ret,
                             bool *ret_silent)
{
    static const uint8_t root[HASH_LEN] = {1};
    struct msg_frontier_item items[GOSSIP_PAGE_MAX + 1];
    (void)ret_silent;
    if (peer != mesh_world_number(x, 1) || m->type != MESSAGE_FRONTIER || m->frontier.with_notes != 0)
        return false;
    for (size_t i = 0; i < GOSSIP_PAGE_MAX + 1; i++)
        items[i] = (struct msg_frontier_item){.node = bytes_str("n99"), .size = 1, .root = BYTES_OF(root)};
    struct message answer = {.type = MESSAGE_FRONTIER_ANSWER,
                             .frontier_answer = {.items = {items, GOSSIP_PAGE_MAX + 1}}};
    mesh_world_pack(&answer, ret);
    return true;
}

static void more_than_a_page_is_no_answer(void **state)
{
    (void)state;
    w.reply = n2_says_too_much;
    start();
    mesh_world_pass(&w, 100);
    assert_false(is_connected(1));
    assert_true(is_connected(2));
}

/* What each peer has of the own log, and how many heads it was whole under. */
static struct {
    struct merkle_range range[4];
    unsigned heads[4];
} had;

static bool peers_look(struct mesh_world *x, uint32_t peer, const struct message *m, struct buf *ret, bool *ret_silent)
{
    struct checkpoint c;
    uint8_t leaf[HASH_LEN], root[HASH_LEN];
    (void)ret, (void)ret_silent;
    if (m->type != MESSAGE_SEGMENT)
        return false;
    assert_int_equal(m->segment.from, had.range[peer].size);
    for (size_t i = 0; i < m->segment.entries.count; i++) {
        merkle_leaf(m->segment.entries.at[i].entry, leaf);
        merkle_range_append(&had.range[peer], leaf, NULL, NULL);
    }
    assert_int_equal(checkpoint_open(m->segment.note, &x->author[0].key, &c, NULL), 0);
    assert_int_equal(c.size, had.range[peer].size);
    merkle_range_root(&had.range[peer], root);
    assert_memory_equal(root, c.root, HASH_LEN);
    had.heads[peer]++;
    return false;
}

static void the_own_log_goes_out_under_its_heads(void **state)
{
    struct segment_out o;
    struct err err = {.code = 0};
    struct tree_head head, before;
    struct checkpoint c;
    (void)state;
    for (size_t i = 0; i < 4; i++)
        merkle_range_init(&had.range[i]);
    w.reply = peers_look;
    start();
    for (unsigned i = 0; i < 5; i++) {
        node_log_head(w.log.log, &before.size, before.root);
        world_append(&w.log, 100 * i, 100, 100);
        mesh_world_pass(&w, 300);
    }
    mesh_world_pass(&w, 2 * GOSSIP_RETRY_MAX_MS); /* they cosign nothing, and are asked again ever more rarely */
    for (uint32_t i = 1; i < 4; i++)
        assert_true(had.range[i].size == 500 && had.heads[i] >= 2);
    node_log_head(w.log.log, &head.size, head.root);
    assert_int_equal(segment_read_at(w.log.store, 390, &before, &o, &err), 0);
    assert_int_equal(o.message.segment.entries.count, 10);
    assert_int_equal(checkpoint_open(o.message.segment.note, &w.log.key, &c, &err), 0);
    assert_true(c.size == 400 && memcmp(c.root, before.root, HASH_LEN) == 0);
    segment_done(&o);
    assert_int_equal(segment_read_at(w.log.store, 500, &head, &o, &err), 0);
    assert_int_equal(o.message.segment.entries.count, 0);
    segment_done(&o);
    assert_int_equal(segment_read_at(w.log.store, 501, &head, &o, &err), ERR_PROOF);
    assert_int_equal(mirror_prune(w.log.store, BYTES_NONE, 256, &err), 0);
    assert_int_equal(segment_read_at(w.log.store, 255, &head, &o, &err), ERR_NOT_FOUND);
    assert_int_equal(segment_read_at(w.log.store, 0, &head, &o, &err), 0);
    assert_true(o.message.segment.from == 256 && o.message.segment.range.count == 1);
    segment_done(&o);
    head.root[0] ^= 1;
    assert_int_equal(segment_read_at(w.log.store, 256, &head, &o, &err), ERR_INTEGRITY);
    head.size = 499;
    assert_int_equal(segment_read_at(w.log.store, 256, &head, &o, &err), ERR_PROOF);
}

/* As if a new request had been given a session, and no handler yet. */
struct bytes *__real_mesh_call_session(struct message *m);
struct bytes *__wrap_mesh_call_session(struct message *m);
struct bytes *__wrap_mesh_call_session(struct message *m)
{
    return m->type == MESSAGE_GOSSIP_SESSION ? &m->gossip_session.session : __real_mesh_call_session(m);
}

static void a_message_with_a_session_but_no_handler_is_refused(void **state)
{
    const struct message m = {.type = MESSAGE_GOSSIP_SESSION, .gossip_session.session = BYTES_OF(session)};
    (void)state;
    start();
    assert_int_equal(asked(&m)->gossip_ok.result, err_wire(ERR_ORDER));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_note_that_is_judged_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(a_message_with_a_session_but_no_handler_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(frontiers_with_notes_count_for_more, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_sent_counts_as_what_comes, setup, teardown),
        cmocka_unit_test_setup_teardown(a_frontier_has_one_page, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_answer_ends_with_a_node_of_the_roster, setup_many, teardown),
        cmocka_unit_test_setup_teardown(one_connection_shuts_out_nobody_else, setup, teardown),
        cmocka_unit_test_setup_teardown(a_peer_that_is_busy_has_not_gone, setup, teardown),
        cmocka_unit_test_setup_teardown(more_than_a_page_is_no_answer, setup, teardown),
        cmocka_unit_test_setup_teardown(the_own_log_goes_out_under_its_heads, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
