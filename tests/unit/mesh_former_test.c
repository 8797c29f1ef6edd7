/* mesh_former_test: does a new node get the true log of a node that has left, whatever one peer with its key does? */
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/ledger/entry.h"
#include "node/ledger/departed_logs.h"
#include "node/ledger/retention.h"
#include "tests/lib/names_case.h"

#define SIZE 40u /* of the log of n6, which has left */
#define CONFIRMED 30u
#define MIRRORS 5u
#define QUORUM 4u

struct copy { /* what a peer shows of n6's log */
    const struct made_log *log;
    uint64_t confirmed, newest; /* the sizes of its two checkpoints; 0 if it has none */
    size_t cosigner_count;
    uint64_t most; /* entries in one segment, unless it is 0 */
    bool is_silent;
    unsigned segment_count; /* that it has sent */
};

static struct copy copies[N6];
static struct made_mirrors mirrors;
static struct made_log forged; /* with n6's key */
static struct former_node former = {.name = "n6"};

/* ---- the peers */

static void send_copy(struct copy *c, const struct msg_segment_get *g, uint64_t size, struct buf *ret)
{
    const uint64_t to = c->most > 0 ? min_u64(size, g->from + c->most) : size;
    const bool is_confirmed = g->former == FORMER_CONFIRMED;
    struct made_segment s;
    struct buf cosigned;
    made_segment(c->log, g->from, to, size, &s);
    made_confirmed(c->log, &mirrors, size, is_confirmed ? c->cosigner_count : 0, &cosigned);

    const struct msg_segment segment = {.author = g->author,
                                        .from = g->from,
                                        .entries = {s.entries, to - g->from},
                                        .proof = {s.proof, s.segment.proof_count},
                                        .note = buf_view(&cosigned),
                                        .confirmed = is_confirmed ? buf_view(&cosigned) : BYTES_NONE,
                                        .named_size = 1};
    mesh_world_pack(&(struct message){MESSAGE_SEGMENT, .segment = segment}, ret);
    c->segment_count++;
    buf_done(&cosigned);
    made_segment_done(&s);
}

static bool reply(struct mesh_world *world, uint32_t peer, const struct message *asked, struct buf *ret,
                  bool *ret_silent)
{
    const struct msg_segment_get *g = &asked->segment_get;
    if (asked->type != MESSAGE_SEGMENT_GET || g->former == 0)
        return names_case_reply(world, peer, asked, ret, ret_silent);

    struct copy *c = &copies[peer];
    const uint64_t size = g->former == FORMER_CONFIRMED ? c->confirmed : c->newest;
    *ret_silent = c->is_silent;
    if (g->from < size)
        send_copy(c, g, size, ret);
    else if (!c->is_silent)
        mesh_world_pack(&(struct message){MESSAGE_SEGMENT_ANSWER, .segment_answer.result = GOSSIP_KNOWN}, ret);
    return !c->is_silent;
}

static struct msg_frontier_item item;

static void use_frontier(struct msg_entry *e)
{
    *e = (struct msg_entry){.type = ENTRY_FRONTIER, .time_ms = e->time_ms, .root = item.root, .items = {&item, 1}};
}

/* The peer's own log begins with an entry that names this head of n6's log. */
static void name_in_log(size_t node, const struct made_log *log, uint64_t size)
{
    uint8_t root[HASH_LEN];
    name_text name;
    made_root(log, size, root);
    item = (struct msg_frontier_item){.node = bytes_str("n6"), .size = size, .root = BYTES_OF(root)};
    WORDS_COPY(name, w.author[node].name);

    made_log_done(&w.author[node]);
    made_log_edit = use_frontier;
    made_log_new(&w.author[node], name, (uint8_t)(node + 1), 1, 1);
    made_log_edit = NULL;
}

/* ---- the network */

static void let_n6_leave(uint64_t size)
{
    memset(copies, 0, sizeof(copies));
    w.reply = reply;
    names_case_make_log(N6, size, OLD_MS, 100);
    for (size_t i = 0; i < MIRRORS; i++) {
        struct note_key *key = &w.roster.nodes[i].mirror;
        const struct note_key named = *key;
        assert_int_equal(note_key_make(named.name, mirrors.mirrors.key[i].public, key), 0);
        mirrors.mirrors.key[i] = *key;
    }
    mesh_world_publish(&w, NULL);

    memcpy(former.log_key, w.author[N6].key.public, sizeof(former.log_key));
    w.roster.former = &former;
    w.roster.former_count = 1;
    w.roster.count--;
    mesh_world_publish(&w, NULL);
}

static struct copy true_copy(void)
{
    return (struct copy){.log = &w.author[N6], .confirmed = CONFIRMED, .newest = SIZE, .cosigner_count = QUORUM};
}

/* Returns how many entries of n6 this node holds, or 0 if they are not those of this log. */
static uint64_t held_of(const struct made_log *log)
{
    struct store_txn *t = NULL;
    struct mirror_state state = {.minimum = 0};
    assert_int_equal(store_begin(w.node.store, false, &t, NULL), 0);
    const int rc = mirror_state(t, bytes_str("n6"), &state, &(struct err){0});
    store_abort(t);
    if (rc != 0 || state.held.size > log->size)
        return 0;

    uint8_t root[HASH_LEN];
    made_root(log, state.held.size, root);
    return hash_equal(root, state.held.root) ? state.held.size : 0;
}

static void fetch_confirmed_part(void)
{
    let_n6_leave(SIZE);
    copies[N3] = true_copy();
    holders[N3].has_rows = true;
    name_in_log(N3, &w.author[N6], SIZE);
    names_case_start();
    names_case_skip(0);
    assert_int_equal(held_of(&w.author[N6]), CONFIRMED);
}

/* ---- fetching */

static void the_end_is_taken_once_a_log_names_it(void **state)
{
    (void)state;
    fetch_confirmed_part();
    names_case_push(N3, 0, 1);
    names_case_skip(MESH_SAID_MS);
    names_case_skip(0);

    assert_int_equal(held_of(&w.author[N6]), SIZE);
    assert_int_equal(names_case_stored(N6).true_count, SIZE);
    assert_int_equal(names_case_reported(N6).size, SIZE);
}

/* The liar has one cosignature too few, and its log names the true head of the same size. */
static bool a_forged_log_is_stored(void)
{
    let_n6_leave(SIZE);
    copies[N2] = (struct copy){.log = &forged, .confirmed = SIZE, .newest = SIZE, .cosigner_count = QUORUM - 1};
    name_in_log(N2, &w.author[N6], SIZE);
    names_case_start();
    names_case_push(N2, 0, 1);
    names_case_skip(MESH_SAID_MS);

    assert_true(copies[N2].segment_count > 0);
    return held_of(&forged) > 0;
}

static void a_log_needs_a_quorum_or_an_entry_that_names_it(void **state)
{
    (void)state;
    assert_defended_by("FORMER_BACKED", a_forged_log_is_stored);
}

/* Starts with the liar's entry already stored, and with no other peer that answers. */
static void start_with_a_liar(struct copy lie)
{
    for (size_t i = N2; i < N6; i++)
        copies[i].is_silent = true;
    name_in_log(N2, &forged, lie.newest);
    names_case_start();
    names_case_push(N2, 0, 1);
    copies[N2] = lie;
}

static void a_confirmed_copy_comes_before_a_named_one(void **state)
{
    (void)state;
    let_n6_leave(SIZE);
    start_with_a_liar((struct copy){.log = &forged, .newest = SIZE});
    copies[N3].is_silent = copies[N4].is_silent = false;
    copies[N5] = true_copy();

    mesh_world_restart(&w);
    names_case_skip(0);
    assert_true(copies[N2].segment_count > 0);
    assert_int_equal(held_of(&w.author[N6]), CONFIRMED);
}

static void assert_liar_must_wait(void)
{
    mesh_world_restart(&w);
    names_case_skip(0);
    assert_int_equal(held_of(&forged), 0);

    copies[N5] = true_copy();
    names_case_skip(MESH_COPY_SILENT_MS);
    assert_int_equal(held_of(&w.author[N6]), CONFIRMED);
}

static void a_sole_answer_is_not_enough_for_a_named_log(void **state)
{
    (void)state;
    let_n6_leave(SIZE);
    start_with_a_liar((struct copy){.log = &forged, .newest = SIZE});
    assert_liar_must_wait();
}

#define LONG_SIZE 1000u /* half of it makes a full segment */

/* The liar sends a true and confirmed beginning in two answers, and then has a forged end that its log names. */
static void two_answers_of_one_peer_count_once(void **state)
{
    (void)state;
    let_n6_leave(SIZE);
    made_log_done(&w.author[N6]);
    made_log_new(&w.author[N6], "n6", N6 + 1, LONG_SIZE, LONG_SIZE);
    start_with_a_liar(
        (struct copy){.log = &forged, .confirmed = LONG_SIZE / 2, .newest = LONG_SIZE, .cosigner_count = QUORUM});

    mesh_world_restart(&w);
    names_case_skip(0);
    assert_int_equal(held_of(&forged), LONG_SIZE / 2);
}

static void a_trickling_peer_does_not_hold_up_the_others(void **state)
{
    (void)state;
    let_n6_leave(SIZE);
    copies[N2] = copies[N3] = true_copy();
    copies[N2].newest = copies[N3].newest = CONFIRMED;
    copies[N2].most = 1;
    names_case_start();
    names_case_skip(0);

    assert_int_equal(held_of(&w.author[N6]), CONFIRMED);
    assert_int_equal(copies[N2].segment_count, 1);
}

static void a_long_log_comes_in_one_pass(void **state)
{
    (void)state;
    let_n6_leave(LONG_SIZE);
    copies[N2] = (struct copy){.log = &w.author[N6], .confirmed = LONG_SIZE, .cosigner_count = QUORUM, .most = 300};
    names_case_start();
    assert_int_equal(held_of(&w.author[N6]), LONG_SIZE);
}

static void a_revoked_peer_is_not_asked(void **state)
{
    (void)state;
    let_n6_leave(SIZE);
    copies[N2] = true_copy();
    mesh_world_publish(&w, "n2");
    names_case_start();
    names_case_skip(0);
    assert_int_equal(copies[N2].segment_count, 0);
}

static void nothing_is_fetched_into_a_store_that_is_filling_up(void **state)
{
    (void)state;
    let_n6_leave(SIZE);
    copies[N2] = true_copy();
    w.node.counters.store_percent = 70;
    names_case_start();
    names_case_skip(0);
    assert_int_equal(held_of(&w.author[N6]), 0);

    w.node.counters.store_percent = 69;
    names_case_skip(MESH_SAID_MS);
    assert_int_equal(held_of(&w.author[N6]), CONFIRMED);
}

/* ---- serving */

static const struct message *ask_for(const uint8_t session[HELLO_SESSION_LEN], uint64_t which)
{
    return names_case_ask(session, (struct msg_segment_get){.author = bytes_str("n6"), .former = which});
}

static void assert_own_entry_names(uint64_t index, uint64_t size)
{
    struct held_log log = {.author = OWN_LOG};
    struct message *m = NULL;
    struct bytes entry;
    assert_int_equal(store_begin(w.node.store, false, &log.txn, NULL), 0);
    assert_int_equal(held_entry(&log, index, &entry), 0);
    assert_int_equal(entry_parse(entry, &m, NULL), 0);
    store_abort(log.txn);

    assert_int_equal(m->entry.items.count, 1);
    assert_true(bytes_is(m->entry.items.at[0].node, "n6"));
    assert_int_equal(m->entry.items.at[0].size, size);
    message_free(m);
}

static void this_node_names_what_it_passes_on(void **state)
{
    (void)state;
    uint8_t session[HELLO_SESSION_LEN];
    fetch_confirmed_part();
    mesh_world_session(&w, N4, session);
    assert_int_equal(ask_for(session, FORMER_CONFIRMED)->segment.entries.count, CONFIRMED);
    assert_int_equal(ask_for(session, FORMER_NEWEST)->segment_answer.result, GOSSIP_BUSY);

    names_case_skip(0);
    const struct message *named = ask_for(session, FORMER_NEWEST);
    assert_int_equal(named->type, MESSAGE_SEGMENT);
    assert_own_entry_names(named->segment.named_size - 1, CONFIRMED);

    mesh_world_publish(&w, "n4");
    assert_int_equal(ask_for(session, FORMER_CONFIRMED)->type, MESSAGE_SEGMENT_ANSWER);
}

/* ---- the retention period */

static void pass_over_departed_logs(void)
{
    struct departed_logs_scan round = {.only_marks = false};
    while (!round.is_over)
        assert_int_equal(departed_logs_step(w.node.store, w.mesh->roster, w.log.now_ms, &round, &(struct err){0}), 0);
}

static void an_expired_log_is_deleted_with_its_names_and_stays_away(void **state)
{
    (void)state;
    w.roster.retention_days = 1;
    fetch_confirmed_part();
    pass_over_departed_logs();
    assert_int_equal(names_case_stored(N6).count, CONFIRMED);

    w.log.now_ms += RETENTION_DAY_MS;
    pass_over_departed_logs();
    assert_int_equal(held_of(&w.author[N6]), 0);
    assert_int_equal(names_case_stored(N6).count, 0);

    copies[N3].segment_count = 0;
    mesh_world_restart(&w);
    names_case_skip(0);
    names_case_skip(MESH_COPY_MAX_MS);
    assert_int_equal(copies[N3].segment_count, 1);
    assert_int_equal(held_of(&w.author[N6]), 0);
}

static int setup_all(void **state)
{
    (void)state;
    made_mirrors_new(&mirrors, MIRRORS);
    made_log_new(&forged, "n6", N6 + 1, LONG_SIZE, LONG_SIZE / 2);
    return 0;
}

static int teardown_all(void **state)
{
    (void)state;
    made_mirrors_done(&mirrors);
    made_log_done(&forged);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        NAMES_CASE(the_end_is_taken_once_a_log_names_it),
        NAMES_CASE(a_log_needs_a_quorum_or_an_entry_that_names_it),
        NAMES_CASE(a_confirmed_copy_comes_before_a_named_one),
        NAMES_CASE(a_sole_answer_is_not_enough_for_a_named_log),
        NAMES_CASE(two_answers_of_one_peer_count_once),
        NAMES_CASE(a_trickling_peer_does_not_hold_up_the_others),
        NAMES_CASE(a_long_log_comes_in_one_pass),
        NAMES_CASE(a_revoked_peer_is_not_asked),
        NAMES_CASE(nothing_is_fetched_into_a_store_that_is_filling_up),
        NAMES_CASE(this_node_names_what_it_passes_on),
        NAMES_CASE(an_expired_log_is_deleted_with_its_names_and_stays_away),
    };
    return cmocka_run_group_tests(tests, setup_all, teardown_all);
}
