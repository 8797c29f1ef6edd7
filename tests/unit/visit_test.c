/* visit_test: stories of visits to one door. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/ledger/entry.h"
#include "node/release/holders.h"
#include "node/release/visit_inside.h"
#include "node/store/salts.h"
#include "tests/lib/visit_world.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static struct visit_world world;
static struct guest w1, w2;
static bool nothing_is_light; /* as on a busy node, so that a story can go on while a thread works */

bool __real_light_is(const struct visit *v, enum visit_state state);
bool __wrap_light_is(const struct visit *v, enum visit_state state);
bool __wrap_light_is(const struct visit *v, enum visit_state state)
{
    return !nothing_is_light && __real_light_is(v, state);
}

static int open_world(void **state)
{
    (void)state;
    visit_world_open(&world, NULL);
    guest_init(&w1, &world, "w1");
    guest_init(&w2, &world, "w2");
    return 0;
}

static int close_world(void **state)
{
    (void)state;
    guest_done(&w1);
    guest_done(&w2);
    visit_world_close(&world);
    world_syncs_to_fail = 0;
    nothing_is_light = false;
    return 0;
}

static bool same(const struct buf *a, const struct buf *b)
{
    return bytes_equal(buf_view(a), buf_view(b));
}

/* ---- the ordinary visit */

static void a_release(void **state)
{
    (void)state;
    guest_walk(&w1);
    assert_true(trace_is(&world, "[    0] n1 > w1 challenge device network\n"
                                 "[    0] n1 > w1 release entry 0 of 1\n"));
    assert_null(w1.visit);
    assert_int_equal(world.releases_asked, 1);
}

static void a_stranger_is_denied(void **state)
{
    (void)state;
    memset(w1.peer.key_hash, 9, HASH_LEN);
    w2.peer.address[12] = 10;
    guest_walk(&w1);
    guest_walk(&w2);
    assert_true(trace_is(&world, "[    0] n1 > w1 challenge device network\n"
                                 "[    0] n1 > w1 deny device\n"
                                 "[    0] n1 > w2 challenge device network\n"
                                 "[    0] n1 > w2 deny network\n"));
    assert_int_equal(world.releases_asked, 0);
}

static void documents_are_asked_for(void **state)
{
    (void)state;
    char *other = network_replace(world.chain_text, "operation: unlock-db", "operation: rotate-db");
    char hash[2 * HASH_LEN + 1];
    hex_encode(BYTES_OF(world.envelope->hash), hash);
    char *text = network_replace(other, hash, "1111111111111111111111111111111111111111111111111111111111111111");
    char *kept = world.chain_text;
    world.chain_text = text;
    guest_walk(&w1);
    world.chain_text = kept;
    free(other);
    free(text);
    assert_true(trace_is(&world, "[    0] n1 > w1 need envelope\n"));
    assert_null(w1.visit);
}

static void a_challenge_runs_out(void **state)
{
    (void)state;
    guest_begin(&w1);
    guest_await(&w1, 1);
    world_tick(&world.log, NODE_CHALLENGE_TTL_MS + 1);
    guest_attest(&w1);
    guest_await(&w1, 2);
    assert_true(trace_is(&world, "[    0] n1 > w1 challenge device network\n"
                                 "[30001] n1 > w1 deny nonce\n"));
}

static bool last_entry(struct message **ret)
{
    struct store_txn *t = NULL;
    struct bytes key, value;
    struct err err = {.code = 0};
    int rc = store_begin(world.log.store, false, &t, &err);
    if (rc == 0)
        rc = store_last(t, STORE_ENTRIES, &key, &value);
    if (rc == 0)
        rc = entry_parse(value, ret, &err);
    store_abort(t);
    return rc == 0;
}

static void a_denial_is_an_entry_whatever_was_asked(void **state)
{
    (void)state;
    struct message *m = NULL;
    w1.stage = UINT64_MAX;
    w1.slot = UINT64_MAX;
    guest_walk(&w1);
    assert_true(trace_is(&world, "[    0] n1 > w1 deny stage\n"));
    assert_true(last_entry(&m));
    assert_int_equal(m->entry.type, ENTRY_DENY);
    assert_int_equal(m->entry.code, err_wire(ERR_STAGE));
    assert_int_equal(m->entry.walk_id.len, 0); /* there was no session yet */
    message_free(m);
}

static void a_revoked_device_is_refused_where_none_is_asked_for(void **state)
{
    (void)state;
    close_world(NULL);
    visit_world_open(&world, "      network: {cidrs: [\"127.0.0.0/8\"]}\n");
    guest_init(&w1, &world, "w1");
    guest_init(&w2, &world, "w2");
    memset(w2.peer.key_hash, 9, HASH_LEN); /* not enrolled: the policy does not mind */
    visit_world_status(&world, "revocations:", "  - {kind: device, id: web-1}\n");
    guest_walk(&w1);
    guest_walk(&w2);
    assert_true(trace_is(&world, "[    0] n1 > w1 deny revoked\n"
                                 "[    0] n1 > w2 challenge network\n"
                                 "[    0] n1 > w2 release entry 1 of 2\n"));
}

static uint64_t record_count(void)
{
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    uint64_t count = 0;
    assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
    assert_int_equal(store_count(t, STORE_DENIALS, &count), 0);
    store_abort(t);
    return count;
}

static void denials_tick_now(void)
{
    denials_tick(world.visits.denials);
    visit_world_block(&world); /* behind the sweep in the store thread's queue */
    visit_world_unblock(&world);
}

/* Records live for denial_days; the table is in order of time, so that looking for old ones costs nothing. None leaves
 * by a clock that runs ahead of all documents. */
static void explanations_have_a_lifetime(void **state)
{
    (void)state;
    memset(w1.peer.key_hash, 9, HASH_LEN);
    world.log.now_ms -= 30ull * 86400000u + 500;
    guest_walk(&w1);
    assert_int_equal(w1.denial_id_len, DENIAL_ID_LEN);
    world.log.now_ms += 1000;
    uint8_t first[DENIAL_ID_LEN];
    memcpy(first, w1.denial_id, sizeof(first));
    guest_walk(&w1);
    assert_true(memcmp(first, w1.denial_id, sizeof(first)) < 0);
    assert_int_equal(record_count(), 2);
    world.log.now_ms += 60ull * 86400000u;
    denials_tick_now();
    assert_int_equal(record_count(), 2);
    world.log.now_ms -= 30ull * 86400000u + 500;
    guest_walk(&w2); /* a release: no record */
    denials_tick_now();
    assert_int_equal(record_count(), 1);
    world.log.now_ms += 1000;
    denials_tick_now();
    assert_int_equal(record_count(), 0);
}

static void the_oldest_explanation_makes_room(void **state)
{
    (void)state;
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    uint8_t id[DENIAL_ID_LEN] = {0};
    assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
    for (unsigned i = 0; i < DENIALS_MAX; i++) {
        id[4] = (uint8_t)(i >> 16);
        id[5] = (uint8_t)(i >> 8);
        id[6] = (uint8_t)i;
        assert_int_equal(store_put(t, STORE_DENIALS, BYTES_OF(id), bytes_str("x"), true, &err), 0);
    }
    assert_int_equal(store_commit(t, &err), 0);
    memset(w1.peer.key_hash, 9, HASH_LEN);
    guest_walk(&w1);
    assert_int_equal(record_count(), DENIALS_MAX);
    struct bytes value;
    assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
    id[4] = id[5] = id[6] = 0;
    assert_int_equal(store_get(t, STORE_DENIALS, BYTES_OF(id), &value), ERR_NOT_FOUND);
    assert_int_equal(store_get(t, STORE_DENIALS, BYTES(w1.denial_id, DENIAL_ID_LEN), &value), 0);
    store_abort(t);
}

/* ---- twins */

static void a_twin_gets_busy(void **state)
{
    (void)state;
    struct guest twin;
    guest_init(&twin, &world, "w1");
    world.token_holds = true;
    guest_begin(&w1);
    guest_begin(&twin);
    guest_await(&w1, 1);
    guest_await(&twin, 1);
    guest_attest(&w1);
    visit_world_asked(&world);
    guest_attest(&twin);
    guest_await(&twin, 2);
    visit_world_answer(&world);
    guest_await(&w1, 2);
    assert_int_equal(twin.last, MESSAGE_BUSY);
    assert_int_equal(w1.last, MESSAGE_RELEASE);
    assert_int_equal(guest_walk(&twin), MESSAGE_RELEASE); /* the same grant */
    assert_true(same(&twin.answer, &w1.answer) && same(&twin.body, &w1.body) && same(&twin.entry, &w1.entry));
    assert_int_equal(world.releases_asked, 1);
    guest_done(&twin);
}

/* ---- what the loop does itself */

/* The state in which an Attest with so much evidence, which nobody asks for, first has to wait. */
static enum visit_state waits_in(struct guest *g, size_t len)
{
    static const uint8_t data[2048];
    struct msg_evidence e = {bytes_str("tpm2"), BYTES(data, len)};
    struct message m = {.type = MESSAGE_ATTEST, .attest.evidence = {&e, len > 0}}, *copy = NULL;
    struct buf wire;
    buf_init(&wire, message_max(m.type));
    assert_int_equal(message_pack(&m, &wire, NULL), 0);
    assert_int_equal(message_unpack(m.type, buf_view(&wire), &copy, NULL), 0);
    buf_done(&wire);
    g->nonce[0]++; /* a new walk */
    guest_begin(g);
    assert_int_equal(g->visit->state, CHALLENGED);
    visit_attest(g->visit, copy);
    return g->visit->state;
}

static void only_light_work_is_done_on_the_loop(void **state)
{
    (void)state;
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE); /* the chain is parsed */
    assert_int_equal(waits_in(&w1, 1024), ASKING);
    visit_world_empty(&world);
    assert_int_equal(waits_in(&w1, 1025), APPRAISING);
    assert_int_equal(waits_in(&w2, 1), APPRAISING); /* it has company */
    visit_world_empty(&world);
    visit_world_block(&world);
    assert_int_equal(waits_in(&w1, 0), ASKING);
    while (w1.visit->state != WRITING)
        uv_run(&world.log.loop, UV_RUN_NOWAIT);
    assert_int_equal(waits_in(&w2, 0), LOOKING); /* the disk owes a write */
    visit_world_unblock(&world);
    visit_world_empty(&world);
    assert_true(w1.last == MESSAGE_RELEASE && w2.last == MESSAGE_RELEASE);
}

/* ---- the connection is lost in each state; the workload comes back */

static void come_back(uint64_t entry)
{
    char line[128];
    visit_world_empty(&world);
    world.trace[0] = '\0';
    world.token_holds = false;
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE);
    (void)snprintf(line, sizeof(line),
                   "[    0] n1 > w1 challenge device network\n[    0] n1 > w1 release entry %llu of ",
                   (unsigned long long)entry);
    assert_int_equal(strncmp(world.trace, line, strlen(line)), 0);
}

static void lost_while_judging(void **state)
{
    (void)state;
    nothing_is_light = true;
    guest_begin(&w1);
    while (w1.visit->state != JUDGING)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    guest_leave(&w1);
    come_back(0);
}

static void lost_while_challenged(void **state)
{
    (void)state;
    guest_begin(&w1);
    guest_await(&w1, 1);
    guest_leave(&w1);
    assert_null(world.visits.first);
    come_back(0);
}

static void lost_while_appraising(void **state)
{
    (void)state;
    nothing_is_light = true;
    guest_begin(&w1);
    guest_await(&w1, 1);
    guest_attest(&w1);
    assert_int_equal(w1.visit->state, APPRAISING);
    guest_leave(&w1);
    come_back(0);
}

static void lost_while_looking(void **state)
{
    (void)state;
    nothing_is_light = true;
    visit_world_block(&world);
    guest_begin(&w1);
    guest_await(&w1, 1);
    guest_attest(&w1);
    while (w1.visit->state != LOOKING) /* the grant is looked for behind the block */
        uv_run(&world.log.loop, UV_RUN_ONCE);
    guest_leave(&w1);
    visit_world_unblock(&world);
    come_back(0);
}

static void lost_while_the_token_works(void **state)
{
    (void)state;
    world.token_holds = true;
    guest_begin(&w1);
    guest_await(&w1, 1);
    guest_attest(&w1);
    visit_world_asked(&world);
    guest_leave(&w1);
    visit_world_answer(&world);
    assert_null(world.visits.first); /* nothing was granted yet, so nothing is */
    come_back(0);
}

static void lost_while_the_entry_is_written(void **state)
{
    (void)state;
    world.token_holds = true;
    guest_begin(&w1);
    guest_await(&w1, 1);
    guest_attest(&w1);
    visit_world_asked(&world);
    visit_world_block(&world);
    visit_world_answer(&world);
    guest_leave(&w1);
    visit_world_unblock(&world);
    visit_world_empty(&world);
    come_back(0); /* reissued */
    assert_int_equal(world.releases_asked, 1);
    assert_int_equal(world.node.counters.reissues, 1);
}

static void lost_while_refused(void **state)
{
    (void)state;
    memset(w1.peer.key_hash, 9, HASH_LEN);
    guest_begin(&w1);
    guest_await(&w1, 1);
    visit_world_block(&world);
    guest_attest(&w1);
    while (world.node.counters.denials == 0)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    guest_leave(&w1);
    visit_world_unblock(&world);
    memset(w1.peer.key_hash, 1, HASH_LEN);
    come_back(1); /* entry 0 is the denial */
}

/* ---- reissue */

static void reissued_byte_for_byte_three_times(void **state)
{
    (void)state;
    struct guest again;
    guest_init(&again, &world, "w1");
    guest_walk(&w1);
    for (unsigned i = 0; i < GRANT_REISSUES_MAX; i++) {
        assert_int_equal(guest_walk(&again), MESSAGE_RELEASE);
        assert_true(same(&again.answer, &w1.answer) && same(&again.body, &w1.body) && same(&again.entry, &w1.entry));
        assert_false(same(&again.receipt, &w1.receipt)); /* newer: it covers the REISSUE entry */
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
    close_world(NULL);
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
    guest_walk(&w1);
    guest_walk(&w1);
    assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
    assert_int_equal(store_count(t, STORE_SALTS, &count), 0);
    assert_int_equal(count, 2); /* GRANT, REISSUE */
    store_abort(t);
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
        assert_true(last_entry(&m));
        assert_int_equal(m->entry.type, index == 0 ? ENTRY_GRANT : ENTRY_REISSUE);
        assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
        assert_int_equal(salts_get(t, index, salt, &err), 0);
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

/* What the operator is told of a denial. */
static struct message *explanation(const struct guest *g)
{
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    struct bytes record;
    struct message *m = NULL;
    assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
    assert_int_equal(denial_find(t, BYTES(g->denial_id, DENIAL_ID_LEN), &record), 0);
    assert_int_equal(message_unpack(MESSAGE_EXPLAIN, record, &m, &err), 0);
    store_abort(t);
    return m;
}

/* ---- revocation, halts, expiry against the hand-over */

static void hold_at_token(void)
{
    world.token_holds = true;
    guest_begin(&w1);
    guest_await(&w1, 1);
    guest_attest(&w1);
    visit_world_asked(&world);
}

static void refused_at_hand_over(int code)
{
    visit_world_answer(&world);
    guest_await(&w1, 2);
    assert_int_equal(w1.last, MESSAGE_DENY);
    assert_int_equal(w1.code, code);
    assert_int_equal(w1.answer.len, 0);
}

static void revoked_device_at_hand_over(void **state)
{
    (void)state;
    hold_at_token();
    visit_world_status(&world, "revocations:", "  - {kind: device, id: web-1}\n");
    refused_at_hand_over(ERR_REVOKED);
}

static void halted_at_hand_over(void **state)
{
    (void)state;
    hold_at_token();
    visit_world_status(&world, "halts:", "  - {network: halted}\n");
    refused_at_hand_over(ERR_HALTED);
}

/* The status names version 2 now, beside the hash of version 1. */
static void superseded_policy_at_hand_over(void **state)
{
    (void)state;
    char *half = network_replace(world.status_text, "\nversion: 1\n", "\nversion: 2\n");
    char *text = network_replace(half, "db-policy\n    version: 1\n", "db-policy\n    version: 2\n");
    hold_at_token();
    visit_world_offer(&world, text, KEY_BIT(KEY_STATUS));
    free(half);
    free(text);
    refused_at_hand_over(ERR_STALE);
}

static void unenrolled_at_hand_over(void **state)
{
    (void)state;
    char *half = network_replace(world.net.inventory_text, "\nversion: 1\n", "\nversion: 2\n");
    char *text = network_replace(half, "  - id: web-1\n", "  - id: web-3\n");
    char *key = network_replace(text, "0101010101010101010101010101010101010101010101010101010101010101",
                                "0505050505050505050505050505050505050505050505050505050505050505");
    hold_at_token();
    visit_world_offer(&world, key, KEY_BIT(KEY_INVENTORY) | KEYS_ROOT);
    free(half);
    free(text);
    free(key);
    refused_at_hand_over(ERR_DEVICE);
}

/* The refusal names the device by the inventory of now: that of Begin is gone, and what it said of the device with it.
 */
static void renamed_and_halted_at_hand_over(void **state)
{
    (void)state;
    char *half = network_replace(world.net.inventory_text, "\nversion: 1\n", "\nversion: 2\n");
    char *text = network_replace(half, "  - id: web-1\n", "  - id: web-3\n");
    hold_at_token();
    visit_world_offer(&world, text, KEY_BIT(KEY_INVENTORY) | KEYS_ROOT);
    visit_world_status(&world, "halts:", "  - {network: halted}\n");
    free(half);
    free(text);
    refused_at_hand_over(ERR_HALTED);
    struct message *m = explanation(&w1);
    assert_true(bytes_is(m->explain.device, "web-3"));
    message_free(m);
}

/* A new root: policies are KEY_OTHER's business now. The status of before still names the one that the visit holds. */
static void replace_policy_key(void)
{
    char *half = network_replace(world.net.root_text, "\nversion: 1\n", "\nversion: 2\n");
    struct buf from, to;
    buf_init(&from, 512);
    buf_init(&to, 512);
    note_key_text(&world.net.vkey[KEY_POLICY], &from);
    note_key_text(&world.net.vkey[KEY_OTHER], &to);
    char *text = network_replace(half, buf_cstr(&from), buf_cstr(&to));
    visit_world_offer(&world, text, KEYS_ROOT);
    buf_done(&from);
    buf_done(&to);
    free(half);
    free(text);
}

static void policy_thrown_out_before_hand_over(void **state)
{
    (void)state;
    hold_at_token();
    replace_policy_key();
    refused_at_hand_over(ERR_POLICY);
}

/* The same text, another document on the shelf. */
static void policy_signed_anew_before_hand_over(void **state)
{
    (void)state;
    hold_at_token();
    replace_policy_key();
    visit_world_offer(&world, world.policy_text, KEY_BIT(KEY_OTHER) | KEY_BIT(KEY_OWNER));
    visit_world_answer(&world);
    guest_await(&w1, 2);
    assert_int_equal(w1.last, MESSAGE_RELEASE);
}

static void certificate_expires_before_hand_over(void **state)
{
    (void)state;
    w1.peer.not_after_ms = NETWORK_NOW_MS + 60000;
    hold_at_token();
    world.log.now_ms += 60000;
    refused_at_hand_over(ERR_TLS);
}

static void policy_expires_before_hand_over(void **state)
{
    (void)state;
    hold_at_token();
    world.log.now_ms = world.chain->expires_ms;
    refused_at_hand_over(ERR_EXPIRED);
}

static void revoked_between_challenge_and_attest(void **state)
{
    (void)state;
    guest_begin(&w1);
    guest_await(&w1, 1);
    visit_world_status(&world, "revocations:", "  - {kind: device, id: web-1}\n");
    guest_attest(&w1);
    guest_await(&w1, 2);
    assert_int_equal(w1.code, ERR_REVOKED);
    assert_int_equal(world.releases_asked, 0); /* and no grant was made for nothing */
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
    struct message *m = explanation(g);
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

/* ---- token and store fail */

static void token_away_and_back(void **state)
{
    (void)state;
    world.token_away = true;
    guest_walk(&w1);
    assert_int_equal(w1.code, ERR_TOKEN);
    world.token_away = false;
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE);
}

static void signer_away_then_reissue(void **state)
{
    (void)state;
    world.log.mode = TOKEN_AWAY;
    guest_begin(&w1);
    guest_await(&w1, 1);
    guest_attest(&w1);
    while (world.log.asked == 0) /* the entry is written */
        uv_run(&world.log.loop, UV_RUN_ONCE);
    for (uint64_t waited = 0; w1.answers < 2; waited += 100) {
        uv_run(&world.log.loop, UV_RUN_NOWAIT);
        world_tick(&world.log, waited <= LOG_SIGN_WAIT_MS ? 100 : 0); /* then the store thread may take its time */
    }
    assert_int_equal(w1.last, MESSAGE_DENY);
    assert_int_equal(w1.code, ERR_TOKEN);
    world.log.mode = TOKEN_SIGNS;
    world_tick(&world.log, 1000);
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE);
    assert_int_equal(world.node.counters.reissues, 1);
    assert_int_equal(world.releases_asked, 1);
}

static void a_refusal_does_not_wait_for_the_token(void **state)
{
    (void)state;
    world.log.mode = TOKEN_HANGS;
    memset(w1.peer.key_hash, 9, HASH_LEN);
    guest_walk(&w1);
    assert_true(trace_is(&world, "[    0] n1 > w1 challenge device network\n"
                                 "[    0] n1 > w1 deny device\n"));
    world.log.mode = TOKEN_SIGNS;
    world_tick(&world.log, 1000);
}

static void store_fails(void **state)
{
    (void)state;
    hold_at_token();
    world_syncs_to_fail = 1;
    refused_at_hand_over(ERR_STORAGE);
    world_syncs_to_fail = 0;
    world.token_holds = false;
    world_tick(&world.log, 1000);
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE);
}

#define STORY(f) cmocka_unit_test_setup_teardown(f, open_world, close_world)

/* ---- the clock */

static void seconds_pass(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        world_tick(&world.log, 1000);
        node_watch(&world.node);
    }
}

#define HOUR_MS 3600000u

/* What was written while it was ahead keeps nobody from working afterwards. */
static void a_clock_that_was_ahead_for_seconds(void **state)
{
    (void)state;
    seconds_pass(1);
    guest_walk(&w1);
    world.log.now_ms += HOUR_MS;
    seconds_pass(10);
    guest_begin(&w2);
    guest_await(&w2, 1);
    assert_int_equal(w2.code, ERR_CLOCK);
    assert_int_equal(w2.denial_id_len, DENIAL_ID_LEN); /* written down, with a time that has passed */
    assert_int_equal(node_log_last_time(world.log.log), NETWORK_NOW_MS + 1000);
    world.log.now_ms -= HOUR_MS;
    seconds_pass(1);
    assert_int_equal(guest_walk(&w2), MESSAGE_RELEASE);
    assert_int_equal(node_log_last_time(world.log.log), NETWORK_NOW_MS + 12000);
}

static void a_clock_jumps_while_the_token_works(void **state)
{
    (void)state;
    seconds_pass(1);
    world.token_holds = true;
    guest_begin(&w1);
    guest_await(&w1, 1);
    guest_attest(&w1);
    visit_world_asked(&world);
    world.log.now_ms += HOUR_MS;
    visit_world_answer(&world);
    guest_await(&w1, 2);
    assert_int_equal(w1.code, ERR_CLOCK);
    assert_true(node_log_last_time(world.log.log) <= NETWORK_NOW_MS + 1000);
}

static void a_clock_is_set_right(void **state)
{
    (void)state;
    seconds_pass(1);
    world.log.now_ms += CLOCK_SKEW_MS + 1000;
    seconds_pass(CLOCK_SETTLE_MS / 1000);
    guest_begin(&w1);
    guest_await(&w1, 1);
    assert_int_equal(w1.code, ERR_CLOCK);
    seconds_pass(1);
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE);
}

/* Once the newest status has expired refusals are written, but the ledger's time stands still. */
static void nothing_is_dated_beyond_the_newest_status(void **state)
{
    (void)state;
    guest_walk(&w1);
    uint64_t last_ms = node_log_last_time(world.log.log);
    world.log.monotonic_ms += world.status->expires_ms - world.log.now_ms;
    world.log.now_ms = world.status->expires_ms;
    guest_begin(&w2);
    guest_await(&w2, 1);
    assert_int_equal(w2.code, ERR_STATUS);
    assert_int_equal(w2.denial_id_len, DENIAL_ID_LEN);
    assert_int_equal(node_log_last_time(world.log.log), last_ms);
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
    assert_int_equal(holders_check(t, other, world.log.now_ms, &err), 0);
    store_abort(t);
}

static void on_denied(void *arg, struct bytes id)
{
    size_t *counts = arg;
    counts[0]++;
    counts[1] += id.len > 0;
}

static void an_ipv6_network_has_the_denials_of_one_address(void **state)
{
    const struct err why = {ERR_DEVICE, "no"};
    uint8_t address[16] = {0xfd};
    const struct denial_facts f = {.why = &why, .address = address, .address_text = "fd00::", .device = ""};
    size_t counts[2] = {0, 0};
    (void)state;
    for (; address[15] < 2 * DENIALS_PER_SOURCE; address[15]++)
        denial_write(world.visits.denials, &f, on_denied, counts);
    world_until_count(&world.log, &counts[0], 2 * DENIALS_PER_SOURCE);
    assert_int_equal(counts[1], DENIALS_PER_SOURCE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_release),
        STORY(a_stranger_is_denied),
        STORY(documents_are_asked_for),
        STORY(a_challenge_runs_out),
        STORY(a_denial_is_an_entry_whatever_was_asked),
        STORY(a_revoked_device_is_refused_where_none_is_asked_for),
        STORY(explanations_have_a_lifetime),
        STORY(the_oldest_explanation_makes_room),
        STORY(a_twin_gets_busy),
        STORY(only_light_work_is_done_on_the_loop),
        STORY(lost_while_judging),
        STORY(lost_while_challenged),
        STORY(lost_while_appraising),
        STORY(lost_while_looking),
        STORY(lost_while_the_token_works),
        STORY(lost_while_the_entry_is_written),
        STORY(lost_while_refused),
        STORY(reissued_byte_for_byte_three_times),
        STORY(restarted_after_an_answer),
        STORY(killed_between_commit_and_answer),
        STORY(reissue_is_judged_again),
        STORY(each_entry_has_its_salt),
        STORY(a_salt_opens_its_entry),
        STORY(rubbish_in_the_store_is_this_nodes_trouble),
        STORY(other_links_before_are_denied),
        STORY(an_ipv6_network_has_the_denials_of_one_address),
        STORY(the_last_places_are_for_devices_that_have_none),
        STORY(a_grant_is_kept_for_minutes),
        STORY(revoked_device_at_hand_over),
        STORY(halted_at_hand_over),
        STORY(superseded_policy_at_hand_over),
        STORY(unenrolled_at_hand_over),
        STORY(renamed_and_halted_at_hand_over),
        STORY(policy_thrown_out_before_hand_over),
        STORY(policy_signed_anew_before_hand_over),
        STORY(certificate_expires_before_hand_over),
        STORY(policy_expires_before_hand_over),
        STORY(revoked_between_challenge_and_attest),
        STORY(a_quota_is_counted_and_renewed),
        STORY(the_last_unit_is_taken_once),
        STORY(two_quotas_and_a_secret),
        STORY(a_grant_that_was_not_written_takes_no_unit),
        STORY(token_away_and_back),
        STORY(signer_away_then_reissue),
        STORY(a_refusal_does_not_wait_for_the_token),
        STORY(store_fails),
        STORY(a_clock_that_was_ahead_for_seconds),
        STORY(a_clock_jumps_while_the_token_works),
        STORY(a_clock_is_set_right),
        STORY(nothing_is_dated_beyond_the_newest_status),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
