/* visit_grant_test: a release stores a grant that can be reissued and a salt, and uses one unit of each quota. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/ledger/entry.h"
#include "node/release/device_grants.h"
#include "node/store/salts.h"
#include "tests/lib/ledger_shorthand.h"
#include "tests/lib/visit_case.h"
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* ---- reissue */

static void reissued_byte_for_byte_three_times(void **state)
{
    (void)state;
    struct guest again;
    guest_init(&again, &world, "w1");
    guest_walk(&w1);
    for (unsigned i = 0; i < GRANT_REISSUES_MAX; i++) {
        assert_int_equal(guest_walk(&again), MESSAGE_RELEASE);
        assert_true(case_is_same(&again.answer, &w1.answer) && case_is_same(&again.body, &w1.body) &&
                    case_is_same(&again.entry, &w1.entry));
        assert_false(case_is_same(&again.receipt, &w1.receipt)); /* newer: it covers the REISSUE entry */
    }
    world.trace[0] = '\0';
    guest_walk(&again);
    assert_true(trace_is(&world, "[    0] n1 > w1 challenge device network\n"
                                 "[    0] n1 > w1 deny reissue\n"));
    assert_int_equal(world.releases_asked, 1);
    guest_done(&again);
}

static void restarted_after_an_answer(void **state)
{
    (void)state;
    guest_walk(&w1);
    visit_world_restart(&world);
    world.trace[0] = '\0';
    guest_walk(&w1);
    assert_true(trace_is(&world, "[  400] n1 > w1 challenge device network\n"
                                 "[  400] n1 > w1 release entry 0 of 2\n"));
    assert_int_equal(world.releases_asked, 1);
}

/* The child dies by SIGKILL when the log asks the token to sign: the entry is on the disk, nobody was answered. */
static void killed_between_commit_and_answer(void **state)
{
    (void)state;
    int status = 0;
    case_close(NULL);
    visit_world_prepare(&world, NULL);
    guest_init(&w1, &world, "w1");
    guest_init(&w2, &world, "w2");
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        visit_world_start(&world);
        world.log.mode = TOKEN_KILLED;
        guest_walk(&w1);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    visit_world_start(&world);
    assert_int_equal(world.log.signed_at_ready, 1); /* what was committed is signed first */
    guest_walk(&w1);
    assert_true(trace_is(&world, "[    0] n1 > w1 challenge device network\n"
                                 "[    0] n1 > w1 release entry 0 of 2\n"));
    assert_int_equal(world.releases_asked, 0); /* the bytes that were stored before the crash */
    assert_int_equal(world.node.counters.reissues, 1);
}

static void reissue_is_judged_again(void **state)
{
    (void)state;
    guest_walk(&w1);
    visit_world_status(&world, "revocations:", "  - {kind: device, id: web-1}\n");
    world.trace[0] = '\0';
    guest_walk(&w1);
    assert_int_equal(w1.last, MESSAGE_DENY);
    assert_int_equal(w1.code, ERR_REVOKED);
}

static void each_entry_has_its_salt(void **state)
{
    (void)state;
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    uint64_t count = 0;
    uint8_t salts[2][SALT_LEN];
    guest_walk(&w1);
    guest_walk(&w1);
    assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
    assert_int_equal(store_count(t, STORE_SALTS, &count), 0);
    assert_int_equal(count, 2); /* GRANT, REISSUE */
    for (uint64_t index = 0; index < 2; index++)
        assert_int_equal(salt_of_entry(t, index, salts[index]), 0);
    store_abort(t);
    assert_false(bytes_is_zero(BYTES_OF(salts[0])) || bytes_is_zero(BYTES_OF(salts[1])));
    assert_memory_not_equal(salts[0], salts[1], SALT_LEN);
}

static void expect_opens(struct bytes commitment, const char *label, const uint8_t salt[SALT_LEN], struct bytes a,
                         struct bytes b)
{
    uint8_t hash[HASH_LEN];
    struct th *t = th_begin(label);
    th_add(t, BYTES(salt, SALT_LEN));
    if (a.len > 0)
        th_add(t, a);
    if (b.len > 0)
        th_add(t, b);
    th_finish(t, hash);
    if (!bytes_equal(commitment, BYTES_OF(hash)))
        fail_msg("%s is another one", label);
}

/* What node/store/salts.h promises to who is shown the salt. */
static void a_salt_opens_its_entry(void **state)
{
    (void)state;
    for (uint64_t index = 0; index < 2; index++) {
        struct message *m = NULL;
        struct store_txn *t = NULL;
        struct err err = {.code = 0};
        uint8_t salt[SALT_LEN];
        guest_walk(&w1);
        assert_true(case_last_entry(&m));
        assert_int_equal(m->entry.type, index == 0 ? ENTRY_GRANT : ENTRY_REISSUE);
        assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
        assert_int_equal(salt_of_entry(t, index, salt), 0);
        store_abort(t);
        expect_opens(m->entry.evidence, "commit-evidence", salt, BYTES_NONE, BYTES_NONE);
        expect_opens(m->entry.subject, "commit-subject", salt, bytes_str("web-1"), BYTES_OF(w1.peer.key_hash));
        expect_opens(m->entry.secret, "commit-secret", salt, BYTES_OF(world.net.vkey[KEY_OWNER].public),
                     BYTES_OF(world.envelope->envelope.id));
        message_free(m);
    }
}

/* Of w1's session at this door. */
static void key_of_grant(uint8_t key[GRANT_KEY_LEN])
{
    struct sid_fields f = {.network = bytes_str(NETWORK_NAME)};
    uint8_t sid[HASH_LEN];
    ec_point_spki_hash(w1.session_key, f.eid);
    memcpy(f.client_key_hash, w1.peer.key_hash, HASH_LEN);
    memcpy(f.client_nonce, w1.nonce, NONCE_LEN);
    memcpy(f.chain_hash, world.chain->hash, HASH_LEN);
    context_sid(&f, sid);
    grant_key(sid, 1, 1, key);
}

static void rubbish_in_the_store_is_this_nodes_trouble(void **state)
{
    (void)state;
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    uint8_t key[GRANT_KEY_LEN];
    key_of_grant(key);
    assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
    assert_int_equal(store_put(t, STORE_GRANTS, BYTES_OF(key), bytes_str("rubbish"), true, &err), 0);
    assert_int_equal(store_commit(t, &err), 0);
    guest_walk(&w1);
    assert_int_equal(w1.last, MESSAGE_DENY);
    assert_int_equal(w1.code, ERR_STORAGE); /* the workload goes to another member */
}

static void other_links_before_are_denied(void **state)
{
    (void)state;
    struct grant g = {.prevhash = {5},
                      .not_after_ms = world.chain->expires_ms,
                      .link_body = bytes_str("body"),
                      .answer = bytes_str("answer")};
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    uint8_t key[GRANT_KEY_LEN];
    key_of_grant(key);
    assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
    assert_int_equal(grant_create(t, key, &g, &err), 0);
    assert_int_equal(store_commit(t, &err), 0);
    guest_walk(&w1);
    assert_int_equal(w1.code, ERR_REISSUE);
    assert_int_equal(w1.body.len, 0);
}

/* ---- quota */

static void open_with(const char *factors)
{
    guest_done(&w1);
    guest_done(&w2);
    visit_world_close(&world);
    visit_world_open(&world, factors);
    guest_init(&w1, &world, "w1");
    guest_init(&w2, &world, "w2");
}

static void another_session(struct guest *g)
{
    g->nonce[0]++;
}

/* What the operator is told of a denial's quota. */
static void explained(const struct guest *g, size_t leaf, const char *expected, const char *actual)
{
    struct message *m = case_explanation(g);
    assert_true(leaf < m->explain.factors.count);
    assert_true(bytes_is(m->explain.factors.at[leaf].name, "quota"));
    assert_int_equal(m->explain.factors.at[leaf].met, 0);
    assert_true(bytes_is(m->explain.factors.at[leaf].expected, expected));
    assert_true(bytes_is(m->explain.factors.at[leaf].actual, actual));
    message_free(m);
}

static void a_quota_is_counted_and_renewed(void **state)
{
    (void)state;
    open_with("      all:\n"
              "        - device: enrolled\n"
              "        - quota: {count: 2, window_s: 300, per: device}\n");
    guest_walk(&w1);
    guest_walk(&w1); /* reissued: no second unit */
    another_session(&w1);
    guest_walk(&w1);
    another_session(&w1);
    unsigned asked = world.releases_asked;
    guest_walk(&w1);
    assert_int_equal(world.releases_asked, asked); /* the token was not bothered */
    assert_int_equal(w1.retry_after_ms, 300000 - NETWORK_NOW_MS % 300000);
    explained(&w1, 1, "at most 2 in 300 s per device", "used up until 2026-11-18T12:10:00Z");
    memset(w2.peer.key_hash, 4, HASH_LEN); /* web-2 has its own */
    guest_walk(&w2);
    visit_world_restart(&world);
    guest_walk(&w1); /* as used up as before */
    world.log.now_ms += 300000 - NETWORK_NOW_MS % 300000;
    guest_walk(&w1);
    assert_true(trace_is(&world, "[    0] n1 > w1 challenge device quota\n"
                                 "[    0] n1 > w1 release entry 0 of 1\n"
                                 "[    0] n1 > w1 challenge device quota\n"
                                 "[    0] n1 > w1 release entry 0 of 2\n"
                                 "[    0] n1 > w1 challenge device quota\n"
                                 "[    0] n1 > w1 release entry 2 of 3\n"
                                 "[    0] n1 > w1 challenge device quota\n"
                                 "[    0] n1 > w1 deny quota\n"
                                 "[    0] n1 > w2 challenge device quota\n"
                                 "[    0] n1 > w2 release entry 4 of 5\n"
                                 "[  400] n1 > w1 challenge device quota\n"
                                 "[  400] n1 > w1 deny quota\n"
                                 "[  400] n1 > w1 challenge device quota\n"
                                 "[  400] n1 > w1 release entry 6 of 7\n"));
}

/* Two sessions stand before the last unit: both passed the look, one gets it. */
static void the_last_unit_is_taken_once(void **state)
{
    (void)state;
    open_with("      quota: {count: 1, window_s: 60, per: policy}\n");
    world.token_holds = true;
    guest_begin(&w1);
    guest_begin(&w2);
    guest_await(&w1, 1);
    guest_await(&w2, 1);
    guest_attest(&w1);
    guest_attest(&w2);
    while (world.question_count < 2)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    visit_world_answer(&world);
    guest_await(&w1, 2);
    guest_await(&w2, 2);
    const struct guest *loser = w1.last == MESSAGE_DENY ? &w1 : &w2, *winner = loser == &w1 ? &w2 : &w1;
    assert_int_equal(winner->last, MESSAGE_RELEASE);
    assert_int_equal(loser->last, MESSAGE_DENY);
    assert_int_equal(loser->code, ERR_QUOTA);
    assert_int_equal(loser->answer.len, 0);
}

static void two_quotas_and_a_secret(void **state)
{
    (void)state;
    open_with("      all:\n"
              "        - quota: {count: 5, window_s: 60, per: secret}\n"
              "        - quota: {count: 1, window_s: 3600, per: secret}\n");
    guest_walk(&w1);
    memset(w2.peer.key_hash, 4, HASH_LEN);
    guest_walk(&w2); /* another device, the same secret */
    assert_int_equal(w1.last, MESSAGE_RELEASE);
    assert_int_equal(w2.code, ERR_QUOTA);
    explained(&w2, 1, "at most 1 in 3600 s per secret", "used up until 2026-11-18T13:00:00Z");
}

static void a_certificate_may_need_the_inventory(void **state)
{
    (void)state;
    open_with("      network: {cidrs: [\"127.0.0.0/8\"]}\n");
    w1.peer.needs_inventory = true;
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE);
    w2.peer.key_hash[0] ^= 0xff; /* which the inventory does not list */
    w2.peer.needs_inventory = true;
    assert_int_equal(guest_walk(&w2), MESSAGE_DENY);
    assert_int_equal(w2.code, ERR_DEVICE);
    w2.peer.needs_inventory = false;
    assert_int_equal(guest_walk(&w2), MESSAGE_RELEASE);
}

static void a_grant_that_was_not_written_takes_no_unit(void **state)
{
    (void)state;
    open_with("      quota: {count: 1, window_s: 60, per: device}\n");
    world.token_holds = true;
    guest_begin(&w1);
    guest_await(&w1, 1);
    guest_attest(&w1);
    visit_world_asked(&world);
    world_syncs_to_fail = 1;
    visit_world_answer(&world);
    guest_await(&w1, 2);
    assert_int_equal(w1.code, ERR_STORAGE);
    world.token_holds = false;
    world_tick(&world.log, 1000);
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE);
}

static void a_grant_is_kept_for_minutes(void **state)
{
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    struct grant_cursor cursor = {.is_set = false};
    const uint64_t end_ms = world.log.now_ms + GRANT_KEEP_MS;
    unsigned deleted = 0;
    (void)state;
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE);
    assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
    assert_int_equal(grant_sweep(t, end_ms, 0, &cursor, &deleted), 0);
    assert_int_equal(deleted, 0);
    assert_int_equal(grant_sweep(t, end_ms + 1000, 0, &cursor, &deleted), 0);
    assert_int_equal(deleted, 1);
    assert_int_equal(store_commit(t, &err), 0);
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE); /* who comes back then is granted anew */
    assert_int_equal(world.releases_asked, 2);
}

static void the_last_places_are_for_devices_that_have_none(void **state)
{
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    const uint8_t other[HASH_LEN] = {1};
    (void)state;
    assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
    for (uint32_t i = 0; i < GRANT_MAX - 2; i++)
        assert_int_equal(store_put(t, STORE_GRANTS, BYTES(&i, sizeof(i)), bytes_str("?"), true, &err), 0);
    assert_int_equal(store_commit(t, &err), 0);
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE);
    w1.nonce[0] ^= 1;
    assert_int_equal(guest_walk(&w1), MESSAGE_DENY);
    assert_int_equal(w1.code, ERR_FULL);
    assert_int_equal(world.releases_asked, 1);
    assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
    assert_int_equal(device_grants_check(t, other, world.log.now_ms, &err), 0);
    store_abort(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(reissued_byte_for_byte_three_times),
        STORY(restarted_after_an_answer),
        STORY(killed_between_commit_and_answer),
        STORY(reissue_is_judged_again),
        STORY(each_entry_has_its_salt),
        STORY(a_salt_opens_its_entry),
        STORY(rubbish_in_the_store_is_this_nodes_trouble),
        STORY(other_links_before_are_denied),
        STORY(a_quota_is_counted_and_renewed),
        STORY(the_last_unit_is_taken_once),
        STORY(two_quotas_and_a_secret),
        STORY(a_grant_that_was_not_written_takes_no_unit),
        STORY(a_grant_is_kept_for_minutes),
        STORY(a_certificate_may_need_the_inventory),
        STORY(the_last_places_are_for_devices_that_have_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
