/* mesh_search_test: does the node find a fork that was shown to it once, and one of its own log that it has pruned? */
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
static struct made_log other; /* the branch that is not given to mirrors */
static unsigned proofs;       /* asked of peers */

static void show(const struct made_log *l, uint64_t size)
{
    struct buf note;
    made_note(l, size, &note);
    mesh_shown(w.mesh, bytes_str(l->name), buf_view(&note));
    buf_done(&note);
}

static bool is_frozen(size_t node)
{
    struct gossip_author a;
    gossip_author(w.mesh->gossip, mesh_world_number(&w, node), &a);
    return a.frozen;
}

/* The author knows only the branch that it gave to its mirrors. */
static bool lie(struct mesh_world *x, uint32_t peer, const struct message *asked, struct buf *ret, bool *ret_silent)
{
    (void)peer;
    if (asked->type != MESSAGE_PROOF_GET || asked->proof_get.size > x->author[1].size)
        return false;
    proofs++;
    *ret_silent = false;
    mesh_world_prove(&x->author[1], &asked->proof_get, ret);
    return true;
}

static int setup(void **state)
{
    (void)state;
    alarm(300);
    mesh_world_prepare(&w, 4);
    proofs = 0;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    mesh_world_close(&w);
    made_log_done(&other);
    return 0;
}

/* A workload shows 45 of the hidden branch, then come as many new checkpoints as are remembered of peers, then the
 * other 45. */
static void what_was_shown_is_not_pushed_out(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    made_log_new(&other, "n2", 2, MESH_WORLD_ENTRIES, 10);
    w.reply = lie;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    mesh_world_session(&w, 2, session);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 40, 40), GOSSIP_STORED);
    show(&other, 45);
    for (uint64_t size = 41; size < 45; size++)
        assert_int_equal(mesh_world_push(&w, session, &w.author[1], size - 1, size, size), GOSSIP_STORED);
    mesh_world_pass(&w, 1100);
    assert_false(is_frozen(1));
    (void)mesh_world_push(&w, session, &w.author[1], 44, 45, 45);
    mesh_world_pass(&w, 1000);
    assert_true(is_frozen(1));
    assert_true(w.mesh->members[mesh_world_number(&w, 1)]->fork.len > 0);
}

/* Nobody has two notes of one size, and the author shows what its mirrors have: it is not believed, and the operator
 * hears of it; the proof is asked for again. */
static void an_author_does_not_talk_its_way_out(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    made_log_new(&other, "n2", 2, MESH_WORLD_ENTRIES, 10);
    w.reply = lie;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    mesh_world_session(&w, 2, session);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 40, 40), GOSSIP_STORED);
    show(&other, 35);
    mesh_world_pass(&w, 1000);
    const struct member *n2 = w.mesh->members[mesh_world_number(&w, 1)];
    assert_int_equal(n2->contradicted.size, 35);
    assert_true(proofs > 0);
    unsigned before = proofs;
    mesh_world_pass(&w, 12000);
    assert_true(proofs > before);
    assert_false(is_frozen(1)); /* without a proof nobody is accused in public */
}

/* What agrees takes no place for long. */
static void what_agrees_is_forgotten(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    (void)state;
    made_log_new(&other, "n2", 2, MESH_WORLD_ENTRIES, 10);
    w.reply = lie;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    mesh_world_session(&w, 2, session);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 20, 20), GOSSIP_STORED);
    for (uint64_t size = 22; size < 40; size++)
        show(&w.author[1], size);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 20, 46, 46), GOSSIP_STORED);
    mesh_world_pass(&w, 3000);
    const struct member *n2 = w.mesh->members[mesh_world_number(&w, 1)];
    for (size_t i = 0; i < MESH_NOTES_SHOWN; i++)
        assert_int_equal(n2->shown[i].note.len, 0);
    assert_int_equal(n2->contradicted.size, 0);
}

/* Each time it takes almost as long as a call may. */
static bool slow_and_busy(struct mesh_world *x, uint32_t peer, const struct message *asked, struct buf *ret,
                          bool *ret_silent)
{
    const struct message m = {.type = MESSAGE_GOSSIP_OK, .gossip_ok = {.result = (uint64_t)err_wire(ERR_BUSY)}};
    (void)peer;
    (void)ret_silent;
    if (asked->type != MESSAGE_PROOF_GET)
        return false;
    proofs++;
    x->log.monotonic_ms += 1900;
    mesh_world_pack(&m, ret);
    return true;
}

static void a_busy_author_is_asked_for_half_a_minute(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    struct tree_head old = {.size = 30};
    (void)state;
    made_log_new(&other, "n2", 2, MESH_WORLD_ENTRIES, 10);
    w.reply = slow_and_busy;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    mesh_world_session(&w, 1, session);
    assert_int_equal(mesh_world_push(&w, session, &w.author[1], 0, 40, 40), GOSSIP_STORED);
    made_root(&other, old.size, old.root);
    gossip_shown(w.mesh->gossip, mesh_world_number(&w, 1), &old, w.log.monotonic_ms); /* its note is gone again */
    mesh_world_pass(&w, 4000);
    assert_in_range(proofs, 10, 16);
    assert_false(gossip_doubts(w.mesh->gossip, mesh_world_number(&w, 1), &old));
}

/* ---- the own log */

static void on_restored(void *arg, const struct err *err)
{
    if (err != NULL)
        (void)fprintf(stderr, "%s\n", err->text);
    assert_null(err);
    *(bool *)arg = true;
}

/* A mirror says 590 of another branch, and shows both note and proofs. */
static bool a_mirror_holds_it(struct mesh_world *x, uint32_t peer, const struct message *asked, struct buf *ret,
                              bool *ret_silent)
{
    uint8_t root[HASH_LEN];
    struct buf note;
    (void)peer, (void)x, (void)ret_silent;
    if (asked->type == MESSAGE_PROOF_GET) {
        mesh_world_prove(&other, &asked->proof_get, ret);
        return true;
    }
    if (asked->type != MESSAGE_FRONTIER || !asked->frontier.with_notes)
        return false;
    made_note(&other, 590, &note);
    made_root(&other, 590, root);
    struct msg_frontier_item item = {
        .node = bytes_str("n1"), .size = 590, .root = BYTES_OF(root), .note = buf_view(&note)};
    struct message m = {.type = MESSAGE_FRONTIER_ANSWER, .frontier_answer = {.items = {&item, 1}}};
    mesh_world_pack(&m, ret);
    buf_done(&note);
    return true;
}

static void a_pruned_log_that_forked_does_not_go_on(void **state)
{
    struct made_log mine;
    struct made_segment s;
    struct err err = {.code = 0};
    bool restored = false;
    (void)state;
    made_log_new(&mine, "n1", 1, 600, 600);
    made_log_new(&other, "n1", 1, 600, 550);
    made_segment(&mine, 0, 600, 600, &s);
    struct msg_segment segment = {.author = bytes_str("n1"), .entries = {s.entries, 600}, .note = buf_view(&s.note)};
    assert_int_equal(node_log_restore(w.log.log, &segment, on_restored, &restored), 0);
    world_until(&w.log, &restored);
    assert_int_equal(mirror_prune(w.log.store, BYTES_NONE, 512, &err), 0);
    w.reply = a_mirror_holds_it;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    assert_int_equal(w.ready_err.code, ERR_EQUIVOCATION);
    made_segment_done(&s);
    made_log_done(&mine);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_was_shown_is_not_pushed_out, setup, teardown),
        cmocka_unit_test_setup_teardown(an_author_does_not_talk_its_way_out, setup, teardown),
        cmocka_unit_test_setup_teardown(what_agrees_is_forgotten, setup, teardown),
        cmocka_unit_test_setup_teardown(a_busy_author_is_asked_for_half_a_minute, setup, teardown),
        cmocka_unit_test_setup_teardown(a_pruned_log_that_forked_does_not_go_on, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
