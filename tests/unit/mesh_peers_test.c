/* mesh_peers_test: what happens when the carrier does not take a peer, does not start, or is told of two changes; when
 * a roster is not here yet, or gives a mirror another key. */
#include "tests/lib/fixed_keys.h"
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

static int setup(void **state)
{
    (void)state;
    alarm(300);
    mesh_world_prepare(&w, 4);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    mesh_world_close(&w);
    return 0;
}

static void one_peer_keeps_nobody_else_out(void **state)
{
    (void)state;
    w.peer_fails[2] = true;
    mesh_world_start(&w);
    assert_true(w.is_set[1] && !w.is_set[2] && w.is_set[3]);
    mesh_world_ready(&w);
    assert_int_equal(w.ready_err.code, 0);
    w.peer_fails[2] = false;
    mesh_world_pass(&w, 2100);
    assert_true(w.is_set[2]);
    unsigned before = w.peers_set;
    mesh_world_pass(&w, 5000);
    assert_int_equal(w.peers_set, before); /* nothing is left to be tried again */
}

static void a_listener_that_does_not_start_ends_the_start(void **state)
{
    (void)state;
    w.start_fails = ERR_CONFIG;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    assert_int_equal(w.ready_err.code, ERR_CONFIG);
}

/* Not a mistake: the network may still be starting. */
static void an_address_that_does_not_exist_yet_is_waited_for(void **state)
{
    char words[ERR_TEXT_MAX];
    (void)state;
    w.config.gossip_listen = (char *)(uintptr_t) "192.0.2.1:7700";
    w.start_fails = ERR_UNAVAILABLE;
    mesh_world_start(&w);
    mesh_world_pass(&w, 5000);
    assert_false(w.is_ready);
    mesh_words(w.mesh, words);
    assert_non_null(strstr(words, "waiting for 192.0.2.1:7700 (field gossip_listen"));
    unsigned tries = w.starts;
    assert_in_range(tries, 2, 4);
    w.start_fails = 0;
    mesh_world_pass(&w, 2100);
    assert_int_equal(w.starts, tries + 1);
    for (uint32_t i = 1; i < w.count; i++)
        w.handlers.connected(w.handlers.arg, i, true);
    mesh_world_ready(&w);
    assert_int_equal(w.ready_err.code, 0);
}

static void make_own_fork(struct buf *ret)
{
    struct made_log other;
    struct buf note[2];
    struct err err = {.code = 0};
    made_log_new(&other, "n1", 1, MESH_WORLD_ENTRIES, 10);
    made_note(&w.author[0], 40, &note[0]);
    made_note(&other, 40, &note[1]);
    const struct fork_side a = {.note = buf_view(&note[0])}, b = {.note = buf_view(&note[1])};
    buf_init(ret, FORK_MAX);
    assert_int_equal(fork_make(bytes_str("n1"), &other.key, 0, &a, &b, ret, &err), 0);
    buf_done(&note[0]);
    buf_done(&note[1]);
    made_log_done(&other);
}

static void keep_own_fork(void)
{
    struct buf fork;
    struct err err = {.code = 0};
    bool is_new = false;
    make_own_fork(&fork);
    assert_int_equal(forks_put(w.log.store, buf_view(&fork), &is_new, &err), 0);
    assert_true(is_new);
    buf_done(&fork);
}

/* Every mirror says so when it is asked whether this node may begin. */
static bool has_forked(struct mesh_world *x, uint32_t peer, const struct message *asked, struct buf *ret,
                       bool *ret_silent)
{
    struct buf fork;
    (void)x;
    (void)peer;
    (void)ret_silent;
    if (asked->type != MESSAGE_FRONTIER || !asked->frontier.with_notes)
        return false;
    make_own_fork(&fork);
    const struct message m = {.type = MESSAGE_FORK_PUSH, .fork_push = {.fork = buf_view(&fork)}};
    mesh_world_pack(&m, ret);
    buf_done(&fork);
    return true;
}

static void a_node_that_hears_of_its_fork_halts(void **state)
{
    (void)state;
    w.reply = has_forked;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    assert_int_equal(w.ready_err.code, ERR_EQUIVOCATION);
}

/* It must not end for the listener: then nobody would see why it is halted. It listens as soon as it can. */
static void a_forked_node_says_that_it_forked(void **state)
{
    char words[ERR_TEXT_MAX];
    (void)state;
    keep_own_fork();
    w.start_fails = ERR_CONFIG;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    assert_int_equal(w.ready_err.code, ERR_EQUIVOCATION);
    mesh_words(w.mesh, words);
    assert_non_null(strstr(words, "forked"));
    w.start_fails = 0;
    mesh_world_pass(&w, 2100);
    assert_int_equal(w.starts, 2);
    assert_true(w.is_set[1] && w.is_set[2] && w.is_set[3]);
}

static void two_changes_are_told_once(void **state)
{
    (void)state;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    unsigned before = w.peers_set;
    mesh_roster_changed(w.mesh);
    mesh_leaf_changed(w.mesh);
    mesh_world_pass(&w, 200);
    assert_int_equal(w.peers_set, before + 3);
    assert_int_equal(w.renewals, 0); /* neither certificate nor anchors are new */
}

/* ---- a new root gives the roster role to others: their first roster comes later */

static int roster_fails; /* what gossip_roster says; 0: what it says by itself */

int __real_gossip_roster(struct gossip *g, const struct gossip_member *members, size_t count, uint64_t now_ms);
int __wrap_gossip_roster(struct gossip *g, const struct gossip_member *members, size_t count, uint64_t now_ms);
int __wrap_gossip_roster(struct gossip *g, const struct gossip_member *members, size_t count, uint64_t now_ms)
{
    return roster_fails != 0 ? roster_fails : __real_gossip_roster(g, members, count, now_ms);
}

static void offer(const char *text, unsigned keys)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    struct err err = {.code = 0};
    char *note = network_sign(&w.net, text, keys);
    if (shelf_offer(w.node.shelf, bytes_str(note), "test", w.log.now_ms, &outcome, &d, &err) != 0)
        fail_msg("%s", err.text);
    free(note);
    mesh_roster_changed(w.mesh);
}

static void give_role_away(void)
{
    struct document d = *w.net.root;
    d.version = 2;
    d.root.role[ROLE_ROSTER] = (struct role_keys){1, &w.net.vkey[KEY_OTHER], 1};
    char *text = network_write(&d);
    offer(text, KEYS_ROOT);
    free(text);
    assert_null(shelf_find(w.node.shelf, DOCUMENT_ROSTER, BYTES_NONE));
}

static void gossip_goes_on_with_the_last_roster(void **state)
{
    uint8_t session[HELLO_SESSION_LEN];
    struct mirrors mirrors;
    (void)state;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    const struct document *held = shelf_find(w.node.shelf, DOCUMENT_ROSTER, BYTES_NONE);
    char *roster = strndup((const char *)held->text.p, held->text.len);
    give_role_away();
    mesh_world_pass(&w, 2100);
    assert_true(w.is_set[1] && w.is_set[2] && w.is_set[3]);
    mesh_world_session(&w, 1, session);
    members_mirrors(w.mesh, MESH_ME, &mirrors);
    assert_int_equal(mirrors.count, 3);
    const char *last = strstr(roster, "  - name: n4\n");
    char *without = strndup(roster, (size_t)(last - roster));
    offer(without, KEY_BIT(KEY_OTHER));
    mesh_world_pass(&w, 2100);
    assert_true(w.is_set[1] && w.is_set[2] && !w.is_set[3]);
    free(without);
    free(roster);
}

/* So says the core while too many that left have calls open (gossip_round_test). */
static void a_roster_that_cannot_be_taken_yet_is_taken_later(void **state)
{
    (void)state;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    const struct document *held = shelf_find(w.node.shelf, DOCUMENT_ROSTER, BYTES_NONE);
    char *without = strndup((const char *)held->text.p, held->text.len);
    *strstr(without, "  - name: n4\n") = '\0';
    char *version = strstr(without, "\nversion: ");
    version[strlen("\nversion: ")]++;
    roster_fails = ERR_FULL;
    offer(without, KEY_BIT(KEY_ROSTER));
    mesh_world_pass(&w, 2100);
    assert_true(w.is_set[3]);
    assert_int_equal(w.mesh->roster->version, 1); /* all of it is the former one's */
    roster_fails = 0;
    mesh_world_pass(&w, 2100);
    assert_false(w.is_set[3]);
    assert_int_equal(w.mesh->roster->version, 2);
    free(without);
}

/* ---- a mirror gets another key: what it cosigned before counts no more */

static struct {
    struct ed25519_key *key[5]; /* of n1 to n5; NULL: it cosigns nothing */
    struct mesh_wait wait;
    bool done;
    struct err err;
    bool knew;               /* they answer that a segment brought nothing new */
    unsigned segments, told; /* to n2; those with a confirmed note */
} mirrors;

static int setup_mirrors(void **state)
{
    (void)state;
    alarm(300);
    memset(&mirrors, 0, sizeof(mirrors));
    mesh_world_prepare(&w, 5);
    return 0;
}

static int teardown_mirrors(void **state)
{
    for (size_t i = 0; i < 5; i++)
        ed25519_key_free(mirrors.key[i]);
    return teardown(state);
}

/* A roster of the first `count` nodes, in which that one has this mirror key. */
static void give_key(size_t node, uint8_t seed, size_t count)
{
    uint8_t bytes[32] = {seed}, public[ED25519_PUBLIC_LEN];
    struct secret *s = NULL;
    struct document d = *shelf_find(w.node.shelf, DOCUMENT_ROSTER, BYTES_NONE);
    struct roster_node nodes[5];
    memcpy(nodes, d.roster.nodes, count * sizeof(nodes[0]));
    ed25519_key_free(mirrors.key[node]);
    assert_int_equal(secret_copy(BYTES_OF(bytes), &s), 0);
    assert_int_equal(ed25519_key_from_seed(s, &mirrors.key[node]), 0);
    secret_free(s);
    ed25519_key_public(mirrors.key[node], public);
    assert_int_equal(note_key_make(nodes[node].mirror.name, public, &nodes[node].mirror), 0);
    d.roster = (struct roster){.nodes = nodes, .count = count};
    d.version++;
    char *text = network_write(&d);
    offer(text, KEY_BIT(KEY_ROSTER));
    free(text);
}

static bool cosigns(struct mesh_world *x, uint32_t peer, const struct message *asked, struct buf *ret, bool *ret_silent)
{
    struct checkpoint c;
    struct buf text;
    uint8_t cosignature[COSIGN_LEN] = {0, 0, 0, 0, 0x60};
    (void)ret_silent;
    if (asked->type != MESSAGE_SEGMENT || mirrors.key[peer] == NULL)
        return false;
    mirrors.segments += peer == 1;
    mirrors.told += peer == 1 && asked->segment.confirmed.len > 0;
    assert_int_equal(checkpoint_open(asked->segment.note, &x->author[0].key, &c, NULL), 0);
    buf_init(&text, CHECKPOINT_MAX);
    assert_int_equal(cosign_message(&c, UINT64_C(0x60000000), &text), 0);
    assert_int_equal(ed25519_sign(mirrors.key[peer], buf_view(&text), cosignature + 8), 0);
    buf_done(&text);
    const struct message m = {.type = MESSAGE_SEGMENT_ANSWER,
                              .segment_answer = {.result = mirrors.knew ? GOSSIP_KNOWN : GOSSIP_STORED,
                                                 .size = c.size,
                                                 .cosignature = BYTES_OF(cosignature)}};
    mesh_world_pack(&m, ret);
    return true;
}

/* Every receipt is one that the next door takes. */
static void on_confirmed(struct mesh_wait *wait, struct bytes receipt, const struct err *err)
{
    struct mirrors now;
    struct bytes note;
    struct checkpoint c;
    (void)wait;
    mirrors.done = true;
    mirrors.err = err != NULL ? *err : (struct err){.code = 0};
    if (err != NULL)
        return;
    members_mirrors(w.mesh, MESH_ME, &now);
    if (receipt_note(receipt, &note, &mirrors.err) == 0)
        (void)!checkpoint_confirmed(note, &w.author[0].key, &now, &c, &mirrors.err);
}

static bool is_confirmed(void)
{
    mirrors.done = false;
    mirrors.err = (struct err){.code = 0};
    mirrors.wait = (struct mesh_wait){.done = on_confirmed};
    mesh_confirm(w.mesh, &mirrors.wait, 0);
    mesh_world_pass(&w, 500);
    if (mirrors.err.code != 0)
        fail_msg("%s", mirrors.err.text);
    return mirrors.done;
}

static void start_mirrors(void)
{
    w.reply = cosigns;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    give_key(1, 1, 5);
    give_key(3, 3, 5);
    give_key(4, 4, 5);
    world_append(&w.log, 0, 1, 1);
    assert_true(is_confirmed()); /* by n2, n4 and n5: three of four */
}

static void a_receipt_waits_for_mirrors_of_now(void **state)
{
    (void)state;
    start_mirrors();
    give_key(3, 13, 5);
    assert_false(is_confirmed());
    world_append(&w.log, 1, 1, 1); /* as the node does for every roster */
    mesh_world_pass(&w, 500);
    assert_true(mirrors.done);
    assert_int_equal(mirrors.err.code, 0);
    assert_true(is_confirmed());
}

/* n3 signed later than the three that it took. */
static void a_replaced_key_costs_its_own_cosignature_only(void **state)
{
    (void)state;
    start_mirrors();
    give_key(2, 2, 5);
    mesh_world_pass(&w, 2000);
    assert_int_equal(w.mesh->rounds[0].count, 4);
    give_key(3, 13, 5);
    give_key(3, 13, 4); /* of n2, n3 and n4 it takes two */
    assert_true(is_confirmed());
}

/* Every later stage would verify the others too. */
static void cosignatures_beyond_the_quorum_stay_out_of_receipts(void **state)
{
    (void)state;
    start_mirrors();
    size_t with_three = w.mesh->confirmed_note.len;
    give_key(2, 2, 5);
    mesh_world_pass(&w, 2000);
    world_append(&w.log, 1, 1, 1); /* all four answer in one turn of the loop */
    mesh_world_pass(&w, 500);
    assert_int_equal(w.mesh->confirmed.size, 2);
    assert_int_equal(w.mesh->rounds[1].count, 4);
    assert_int_equal(w.mesh->confirmed_note.len, with_three);
}

/* To judge one costs a mirror a quorum of signatures. */
static void a_mirror_is_told_now_and_then_what_is_confirmed(void **state)
{
    (void)state;
    start_mirrors();
    mesh_world_pass(&w, MESH_CONFIRMED_MS);
    mirrors.segments = mirrors.told = 0;
    for (uint64_t i = 1; i <= 4; i++) {
        world_append(&w.log, i, 1, 1);
        mesh_world_pass(&w, MESH_TICK_MS);
    }
    assert_int_equal(mirrors.segments, 4);
    assert_int_equal(mirrors.told, 1);
    mesh_world_pass(&w, MESH_CONFIRMED_MS);
    world_append(&w.log, 5, 1, 1);
    mesh_world_pass(&w, MESH_CONFIRMED_MS);
    assert_int_equal(mirrors.told, 2);
}

/* Of a segment that it knows, a mirror reads nothing. */
static void a_mirror_that_stored_nothing_is_told_again(void **state)
{
    (void)state;
    start_mirrors();
    mesh_world_pass(&w, MESH_CONFIRMED_MS);
    mirrors.told = 0;
    for (uint64_t i = 1; i <= 3; i++) {
        mirrors.knew = i == 1;
        world_append(&w.log, i, 1, 1);
        mesh_world_pass(&w, MESH_TICK_MS);
    }
    assert_int_equal(mirrors.told, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_mirror_that_stored_nothing_is_told_again, setup_mirrors, teardown_mirrors),
        cmocka_unit_test_setup_teardown(one_peer_keeps_nobody_else_out, setup, teardown),
        cmocka_unit_test_setup_teardown(a_listener_that_does_not_start_ends_the_start, setup, teardown),
        cmocka_unit_test_setup_teardown(an_address_that_does_not_exist_yet_is_waited_for, setup, teardown),
        cmocka_unit_test_setup_teardown(a_node_that_hears_of_its_fork_halts, setup, teardown),
        cmocka_unit_test_setup_teardown(a_forked_node_says_that_it_forked, setup, teardown),
        cmocka_unit_test_setup_teardown(two_changes_are_told_once, setup, teardown),
        cmocka_unit_test_setup_teardown(gossip_goes_on_with_the_last_roster, setup, teardown),
        cmocka_unit_test_setup_teardown(a_roster_that_cannot_be_taken_yet_is_taken_later, setup, teardown),
        cmocka_unit_test_setup_teardown(a_receipt_waits_for_mirrors_of_now, setup_mirrors, teardown_mirrors),
        cmocka_unit_test_setup_teardown(cosignatures_beyond_the_quorum_stay_out_of_receipts, setup_mirrors,
                                        teardown_mirrors),
        cmocka_unit_test_setup_teardown(a_mirror_is_told_now_and_then_what_is_confirmed, setup_mirrors,
                                        teardown_mirrors),
        cmocka_unit_test_setup_teardown(a_replaced_key_costs_its_own_cosignature_only, setup_mirrors, teardown_mirrors),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
