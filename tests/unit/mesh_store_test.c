/* mesh_store_test: what does a node cosign and pass on when its own disk was set back, is damaged, or a peer's is full?
 */
#include "node/ledger/held.h"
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
static struct made_log other;            /* n2's other branch: different from entry 10 on */
static unsigned forks[MESH_WORLD_NODES]; /* FORK_PUSH by peer */

static int setup(void **state)
{
    (void)state;
    alarm(300);
    mesh_world_prepare(&w, 4);
    made_log_new(&other, "n2", 2, MESH_WORLD_ENTRIES, 10);
    memset(forks, 0, sizeof(forks));
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    mesh_world_close(&w);
    made_log_done(&other);
    return 0;
}

static const struct member *n2(void)
{
    return w.mesh->members[mesh_world_number(&w, 1)];
}

static uint64_t cosigned(void)
{
    struct store_txn *t = NULL;
    struct mirror_state held;
    struct err err = {.code = 0};
    assert_int_equal(store_begin(w.log.store, false, &t, &err), 0);
    assert_int_equal(mirror_state(t, bytes_str("n2"), &held, &err), 0);
    store_abort(t);
    return held.cosigned.size;
}

/* ---- the disk was set back */

/* Answers what this node asks at its start: so much is held of that log, and nothing of others. */
static void say_held(const struct made_log *l, uint64_t size, struct buf *ret)
{
    uint8_t root[HASH_LEN];
    struct buf note;
    made_note(l, size, &note);
    made_root(l, size, root);
    struct msg_frontier_item item = {
        .node = bytes_str(l->name), .size = size, .root = BYTES_OF(root), .note = buf_view(&note)};
    struct message m = {.type = MESSAGE_FRONTIER_ANSWER, .frontier_answer = {.items = {&item, 1}}};
    mesh_world_pack(&m, ret);
    buf_done(&note);
}

/* Every mirror holds 40 of n2's log, and none answers what it is asked about it. */
static bool floor_of_40(struct mesh_world *x, uint32_t peer, const struct message *asked, struct buf *ret,
                        bool *ret_silent)
{
    (void)peer;
    *ret_silent = asked->type == MESSAGE_PROOF_GET;
    if (asked->type != MESSAGE_FRONTIER || !asked->frontier.with_notes)
        return false;
    say_held(&x->author[1], 40, ret);
    return true;
}

static void start_and_greet_n2(uint8_t session[HELLO_SESSION_LEN])
{
    mesh_world_start(&w);
    mesh_world_ready(&w);
    mesh_world_session(&w, 1, session);
}

static void a_longer_branch_than_the_floor_is_not_cosigned(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    w.reply = floor_of_40;
    start_and_greet_n2(session);
    assert_int_equal(mesh_world_push(&w, session, &other, 0, 46, 46), GOSSIP_STORED);
    assert_int_equal(cosigned(), 0);
    mesh_world_pass(&w, 3000); /* whatever was asked meanwhile got no answer */
    assert_int_equal(mesh_world_push(&w, session, &other, 46, 46, 46), GOSSIP_KNOWN);
    assert_int_equal(cosigned(), 0);
    assert_int_equal(mesh_world_push(&w, session, &other, 46, 48, 48), GOSSIP_STORED);
    assert_int_equal(cosigned(), 0);
    assert_int_equal(n2()->recorded.size, 0);
}

static void what_continues_the_floor_is_cosigned(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    w.reply = floor_of_40;
    start_and_greet_n2(session);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 39, 39), GOSSIP_STORED);
    assert_int_equal(cosigned(), 0);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 39, 46, 46), GOSSIP_STORED);
    assert_int_equal(cosigned(), 46);
    assert_int_equal(n2()->recorded.size, 46);
}

/* ---- the own log was set back: every mirror holds 48 entries, of which it sends 16 at a time */

static struct {
    uint32_t busy;         /* GOSSIP_NONE: nobody; 0: who is asked first, for ever */
    unsigned gets, silent; /* segments asked for; that one gets no answer */
} mirrors;

static void say_segment(const struct made_log *l, uint64_t from, struct buf *ret)
{
    struct made_segment s;
    uint64_t to = from + 16 < l->size ? from + 16 : l->size;
    made_segment(l, from, to, l->size, &s);
    struct message m = {.type = MESSAGE_SEGMENT,
                        .segment = {.author = bytes_str(l->name),
                                    .from = from,
                                    .entries = {s.entries, to - from},
                                    .proof = {s.proof, s.segment.proof_count},
                                    .note = buf_view(&s.note)}};
    mesh_world_pack(&m, ret);
    made_segment_done(&s);
}

static bool own_log_of_48(struct mesh_world *x, uint32_t peer, const struct message *asked, struct buf *ret,
                          bool *ret_silent)
{
    const struct message busy = {.type = MESSAGE_SEGMENT_ANSWER,
                                 .segment_answer = {.result = GOSSIP_BUSY, .retry_after_ms = MESH_RETRY_MS}};
    if (asked->type == MESSAGE_FRONTIER && asked->frontier.with_notes) {
        say_held(&x->author[0], x->author[0].size, ret);
        return true;
    }
    if (asked->type != MESSAGE_SEGMENT_GET)
        return false;
    mirrors.busy = mirrors.busy == 0 ? peer : mirrors.busy;
    *ret_silent = ++mirrors.gets == mirrors.silent;
    if (*ret_silent)
        return false;
    if (peer == mirrors.busy)
        mesh_world_pack(&busy, ret);
    else
        say_segment(&x->author[0], asked->segment_get.from, ret);
    return true;
}

static uint64_t own_size(void)
{
    uint64_t size;
    uint8_t root[HASH_LEN];
    node_log_head(w.log.log, &size, root);
    return size;
}

static void a_recovery_that_was_interrupted_goes_on(void **state)
{
    (void)state;
    mirrors.busy = GOSSIP_NONE;
    mirrors.gets = 0;
    mirrors.silent = 3;
    w.reply = own_log_of_48;
    mesh_world_start(&w);
    mesh_world_pass(&w, GOSSIP_RECOVER_MS / 2);
    assert_int_equal(mirrors.gets, 3);
    assert_int_equal(own_size(), 0); /* 32 are here, unsigned */
    mesh_world_pass(&w, GOSSIP_RECOVER_MS);
    assert_int_equal(own_size(), MESH_WORLD_ENTRIES);
    mesh_world_ready(&w);
    assert_int_equal(w.ready_err.code, 0);
}

static void a_busy_mirror_does_not_keep_a_node_from_starting(void **state)
{
    (void)state;
    mirrors.busy = mirrors.gets = mirrors.silent = 0;
    w.reply = own_log_of_48;
    mesh_world_start(&w);
    mesh_world_pass(&w, GOSSIP_RECOVER_MS / 2);
    assert_true(mirrors.gets > 10); /* it may have been for a moment */
    assert_int_equal(own_size(), 0);
    mesh_world_pass(&w, GOSSIP_RECOVER_MS);
    assert_int_equal(own_size(), MESH_WORLD_ENTRIES);
    mesh_world_ready(&w);
    assert_int_equal(w.ready_err.code, 0);
}

/* ---- a copy that does not hold */

static void put(enum store_table table, struct bytes key, const char *value)
{
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    assert_int_equal(store_begin(w.log.store, true, &t, &err), 0);
    assert_int_equal(store_put(t, table, key, bytes_str(value), false, &err), 0);
    assert_int_equal(store_commit(t, &err), 0);
}

static void store_40(void)
{
    struct made_segment s;
    struct mirror_state held;
    enum gossip_result result;
    bool cosign;
    struct err err = {.code = 0};
    made_segment(&w.author[1], 0, 40, 40, &s);
    assert_int_equal(
        mirror_store(w.log.store, &s.segment, &w.author[1].key, NULL, false, NULL, &result, &held, &cosign, &err), 0);
    assert_int_equal(result, GOSSIP_STORED);
    made_segment_done(&s);
}

static void nobody_is_accused(void)
{
    struct gossip_author a;
    mesh_world_pass(&w, 3000);
    gossip_author(w.mesh->gossip, mesh_world_number(&w, 1), &a);
    assert_true(a.frozen);
    assert_true(n2()->damaged);
    assert_int_equal(n2()->fork.len, 0);
    assert_int_equal(w.asked[MESSAGE_FORK_PUSH], 0);
}

static void a_copy_that_is_damaged_at_start_accuses_nobody(void **state)
{
    uint8_t session[HELLO_SESSION_LEN], key[HELD_KEY_MAX];
    (void)state;
    store_40();
    put(STORE_MIRROR_ENTRIES, BYTES(key, held_entry_key(bytes_str("n2"), 7, key)), "not what it was");
    start_and_greet_n2(session);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 46, 46), GOSSIP_FROZEN);
    nobody_is_accused();
}

static void a_copy_that_is_found_damaged_later_neither(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    start_and_greet_n2(session);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 40, 40), GOSSIP_STORED);
    put(STORE_MIRRORS, bytes_str("n2"), "torn");
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 46, 46), GOSSIP_BUSY);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 46, 46), GOSSIP_FROZEN);
    nobody_is_accused();
}

/* ---- a member that would fill the store */

/* Entry 39 is of the time 1013, entry 45 of 1015. */
static void a_log_grows_no_faster_than_its_entries_times_allow(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    start_and_greet_n2(session);
    struct member *o = w.mesh->members[mesh_world_number(&w, 1)];
    const uint64_t now_ms = w.log.now_ms;
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 20, 20), GOSSIP_STORED);
    uint64_t first = o->grown;
    assert_true(first > 20 * MESH_GROWTH_ENTRY);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 40, 40), GOSSIP_STORED);
    assert_in_range(o->grown, first, 2 * first + 100); /* what comes again is not counted again */
    assert_int_equal(o->grown_ms, 1013);
    o->grown = MESH_GROWTH_MAX + 2 * MESH_GROWTH_PER_MS;
    o->grown_at_ms = mesh_now(w.mesh);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 46, 46), GOSSIP_BUSY);
    assert_true(o->grown_said);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 40, 40), GOSSIP_KNOWN); /* it is cosigned on */
    o->grown--;
    o->grown_at_ms = mesh_now(w.mesh);
    w.log.now_ms = 1014; /* what lies in the future earns nothing */
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 46, 46), GOSSIP_BUSY);
    w.log.now_ms = now_ms;
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 46, 46), GOSSIP_STORED);
    assert_in_range(o->grown, MESH_GROWTH_MAX - 100 * MESH_GROWTH_PER_MS,
                    MESH_GROWTH_MAX + 6 * (MESH_GROWTH_ENTRY + 300));
}

/* It is stored all the same: its author could not take it back. */
static void a_log_from_the_future_is_told_to_the_operator(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    struct made_log ahead;
    (void)state;
    start_and_greet_n2(session);
    struct member *o = w.mesh->members[mesh_world_number(&w, 1)];
    made_log_from_ms = w.log.now_ms + CLOCK_SKEW_MS + 1;
    made_log_new(&ahead, "n2", 2, 9, 9);
    made_log_from_ms = 1000;
    assert_int_equal(mesh_world_push(&w, session, &ahead, 0, 3, 3), GOSSIP_STORED);
    assert_true(o->is_ahead_logged);
    w.log.now_ms += 100;
    assert_int_equal(mesh_world_push(&w, session, &ahead, 3, 9, 9), GOSSIP_STORED);
    assert_false(o->is_ahead_logged);
    made_log_done(&ahead);
}

/* The next segment is the same each time: its entries' times alone would keep it out for ever. */
static void who_grew_too_fast_is_stored_later(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    start_and_greet_n2(session);
    struct member *o = w.mesh->members[mesh_world_number(&w, 1)];
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 40, 40), GOSSIP_STORED);
    o->grown = MESH_GROWTH_MAX + 1000 * MESH_GROWTH_PER_MS;
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 46, 46), GOSSIP_BUSY);
    mesh_world_pass(&w, 1000 + MESH_TICK_MS);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 46, 46), GOSSIP_STORED);
}

/* Whoever pushes what needs no room in between would have it said without an end. */
static void a_full_store_is_said_once_a_minute(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    start_and_greet_n2(session);
    world_disk_full = true;
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 20, 20), GOSSIP_BUSY);
    assert_string_not_equal(w.mesh->storage_said, "");
    world_disk_full = false;
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 20, 20), GOSSIP_STORED);
    assert_string_not_equal(w.mesh->storage_said, "");
    w.mesh->storage_said_ms -= MESH_SAID_MS;
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 20, 40, 40), GOSSIP_STORED);
    assert_string_equal(w.mesh->storage_said, "");
}

/* ---- a log that the store has and the core was not told of: its node had left the roster, and is back */

static const struct message *n2_asks(struct message m)
{
    uint64_t request = mesh_world_ask(&w, &m);
    mesh_world_settle(&w);
    return w.answer[request];
}

static void who_comes_back_hears_what_it_once_signed(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    store_40();
    mesh_world_session(&w, 1, session);
    const struct message begins = {.type = MESSAGE_FRONTIER,
                                   .frontier = {.session = BYTES_OF(session), .with_notes = 1}};
    const struct message get = {.type = MESSAGE_SEGMENT_GET,
                                .segment_get = {.session = BYTES_OF(session), .author = bytes_str("n2")}};
    const struct message *a = n2_asks(begins);
    assert_int_equal(a->type, MESSAGE_FRONTIER_ANSWER);
    assert_int_equal(a->frontier_answer.items.count, 1);
    assert_true(bytes_is(a->frontier_answer.items.at[0].node, "n2"));
    assert_int_equal(a->frontier_answer.items.at[0].size, 40);
    a = n2_asks(get);
    assert_int_equal(a->type, MESSAGE_SEGMENT);
    assert_int_equal(a->segment.entries.count, 40);
    put(STORE_MIRRORS, bytes_str("n2"), "torn");
    assert_true(mesh_call_is_busy(n2_asks(begins))); /* not: there is nothing */
    a = n2_asks(get);
    assert_int_equal(a->type, MESSAGE_SEGMENT_ANSWER);
    assert_int_equal(a->segment_answer.result, GOSSIP_FROZEN); /* it is to ask others */
}

/* ---- a proof that a peer cannot store */

static bool full_at_n3(struct mesh_world *x, uint32_t peer, const struct message *asked, struct buf *ret,
                       bool *ret_silent)
{
    (void)ret_silent;
    if (asked->type != MESSAGE_FORK_PUSH)
        return false;
    forks[peer]++;
    assert_true(asked->fork_push.fork.len > 0);
    struct message m = {.type = MESSAGE_GOSSIP_OK, .gossip_ok = {.result = 0}};
    if (peer == mesh_world_number(x, 2))
        m.gossip_ok.result = (uint64_t)err_wire(ERR_STORAGE);
    mesh_world_pack(&m, ret);
    return true;
}

static void a_proof_that_cannot_be_stored_does_not_end_the_connection(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    struct gossip_peer p;
    (void)state;
    w.reply = full_at_n3;
    start_and_greet_n2(session);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 40, 40), GOSSIP_STORED);
    assert_int_equal(mesh_world_push(&w, session, &other, 40, 40, 40), GOSSIP_CONFLICT);
    for (unsigned i = 0; i < 500; i++) {
        mesh_world_pass(&w, MESH_TICK_MS);
        gossip_peer(w.mesh->gossip, mesh_world_number(&w, 2), &p);
        assert_true(p.connected);
    }
    assert_true(n2()->fork.len > 0);
    assert_int_equal(forks[mesh_world_number(&w, 1)], 1);
    assert_int_equal(forks[mesh_world_number(&w, 3)], 1);
    assert_in_range(forks[mesh_world_number(&w, 2)], 4, 12); /* after 100 ms, then twice as long each time */
    assert_true(w.asked[MESSAGE_FRONTIER] > 0);
}

/* ---- an author that mirrors nobody: the core does not call it */

static void n2_mirrors_nobody(void)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    struct err err = {.code = 0};
    struct document roster = *shelf_find(w.node.shelf, DOCUMENT_ROSTER, BYTES_NONE);
    struct roster_node nodes[4];
    assert_int_equal(roster.roster.count, 4);
    memcpy(nodes, roster.roster.nodes, sizeof(nodes));
    nodes[1].roles = NODE_HSM;
    roster.roster.nodes = nodes;
    roster.version++;
    char *text = network_write(&roster), *note = network_sign(&w.net, text, KEY_BIT(KEY_ROSTER));
    if (shelf_offer(w.node.shelf, bytes_str(note), "test", w.log.now_ms, &outcome, &d, &err) != 0)
        fail_msg("%s", err.text);
    mesh_roster_changed(w.mesh);
    free(text);
    free(note);
}

static void an_author_that_mirrors_nobody_hears_of_its_fork(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    n2_mirrors_nobody();
    mesh_world_pass(&w, 3000);
    mesh_world_session(&w, 1, session);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 40, 40), GOSSIP_STORED);
    assert_int_equal(mesh_world_push(&w, session, &other, 40, 40, 40), GOSSIP_CONFLICT);
    mesh_world_pass(&w, 3000);
    assert_true(n2()->fork.len > 0);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 46, 46), MESH_WORLD_FORK);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 46, 46), GOSSIP_FROZEN);
    mesh_world_session(&w, 1, session); /* it was started again */
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 40, 46, 46), MESH_WORLD_FORK);
}

/* The made logs are dated 1970, three entries to the millisecond. */
static void dates_earn_no_more_than_this_node_has_missed(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    start_and_greet_n2(session);
    struct member *o = w.mesh->members[mesh_world_number(&w, 1)];
    assert_in_range(o->missed_ms, 1, w.log.now_ms - w.net.root->issued_ms);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 3, 3), GOSSIP_STORED);
    o->missed_ms = 1;
    o->grown = MESH_GROWTH_MAX;
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 3, 9, 9), GOSSIP_STORED);
    assert_int_equal(o->missed_ms, 0); /* as for a member that has just joined */
    o->grown = MESH_GROWTH_MAX;
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 9, 46, 46), GOSSIP_BUSY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_longer_branch_than_the_floor_is_not_cosigned, setup, teardown),
        cmocka_unit_test_setup_teardown(what_continues_the_floor_is_cosigned, setup, teardown),
        cmocka_unit_test_setup_teardown(a_recovery_that_was_interrupted_goes_on, setup, teardown),
        cmocka_unit_test_setup_teardown(a_busy_mirror_does_not_keep_a_node_from_starting, setup, teardown),
        cmocka_unit_test_setup_teardown(a_copy_that_is_damaged_at_start_accuses_nobody, setup, teardown),
        cmocka_unit_test_setup_teardown(a_copy_that_is_found_damaged_later_neither, setup, teardown),
        cmocka_unit_test_setup_teardown(a_log_grows_no_faster_than_its_entries_times_allow, setup, teardown),
        cmocka_unit_test_setup_teardown(a_log_from_the_future_is_told_to_the_operator, setup, teardown),
        cmocka_unit_test_setup_teardown(who_grew_too_fast_is_stored_later, setup, teardown),
        cmocka_unit_test_setup_teardown(dates_earn_no_more_than_this_node_has_missed, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_store_is_said_once_a_minute, setup, teardown),
        cmocka_unit_test_setup_teardown(who_comes_back_hears_what_it_once_signed, setup, teardown),
        cmocka_unit_test_setup_teardown(an_author_that_mirrors_nobody_hears_of_its_fork, setup, teardown),
        cmocka_unit_test_setup_teardown(a_proof_that_cannot_be_stored_does_not_end_the_connection, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
