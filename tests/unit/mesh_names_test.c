/* mesh_names_test: does a node get the true names of the logs that it holds, and give them only to those who may have
 * them, whatever one peer does? */
#include "common/base/macros.h"
#include "node/operator/store_monitor.h"
#include "node/store/salts.h"
#include "tests/lib/names_case.h"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define ROWS 8u
#define SMALL_CHAIN 100u
#define LARGE_CHAIN 60000u

static void copy_log_of_n2(uint64_t size, uint64_t from_ms, size_t chain_len)
{
    names_case_make_log(N2, size, from_ms, chain_len);
    names_case_start();
    names_case_push(N2, 0, size);
    names_case_skip(0);
}

/* ---- honest peers */

static void new_rows_need_only_their_author(void **state)
{
    (void)state;
    holders[N2].has_rows = holders[N3].has_rows = true;
    copy_log_of_n2(ROWS, FRESH_MS, SMALL_CHAIN);

    const struct stored_rows s = names_case_stored(N2);
    assert_int_equal(s.true_count, ROWS);
    assert_int_equal(s.settled_count, ROWS);
    assert_string_equal(s.holders, "");

    mesh_world_restart(&w);
    names_case_skip(MESH_COPY_MAX_MS);
    assert_int_equal(holders[N2].asked, 1);
    assert_int_equal(holders[N3].asked, 0);
}

static void give_rows_to_all(void)
{
    for (size_t node = N2; node <= N6; node++)
        holders[node].has_rows = true;
}

static void old_rows_need_two_holders(void **state)
{
    (void)state;
    give_rows_to_all();
    copy_log_of_n2(ROWS, OLD_MS, SMALL_CHAIN);
    assert_int_equal(names_case_stored(N2).true_count, ROWS);
    assert_int_equal(names_case_stored(N2).settled_count, ROWS);

    names_case_skip(MESH_COPY_MAX_MS);
    for (size_t node = N2; node <= N6; node++)
        assert_int_equal(holders[node].asked, node <= N3);
}

static void give_n5_and_n6_another_operator(void)
{
    for (size_t node = N2; node <= N6; node++)
        WORDS_COPY(w.roster.nodes[node].operator_, node < N5 ? "first" : "second");
    mesh_world_publish(&w, NULL);
}

static void the_second_holder_has_another_operator(void **state)
{
    (void)state;
    give_rows_to_all();
    give_n5_and_n6_another_operator();
    copy_log_of_n2(ROWS, OLD_MS, SMALL_CHAIN);
    assert_int_equal(names_case_stored(N2).settled_count, ROWS);
    for (size_t node = N2; node <= N6; node++)
        assert_int_equal(holders[node].asked, node == N2 || node == N5);
}

static void one_operator_supplies_both_if_no_other_can(void **state)
{
    (void)state;
    holders[N2].has_rows = holders[N3].has_rows = holders[N4].has_rows = true;
    give_n5_and_n6_another_operator();
    copy_log_of_n2(ROWS, OLD_MS, SMALL_CHAIN);
    assert_int_equal(names_case_stored(N2).settled_count, ROWS);
    assert_int_equal(holders[N5].asked + holders[N6].asked, 2);
    assert_int_equal(holders[N3].asked + holders[N4].asked, 1);
}

static void missing_rows_are_reported_and_fetched_later(void **state)
{
    (void)state;
    copy_log_of_n2(ROWS, OLD_MS, SMALL_CHAIN);
    assert_int_equal(names_case_reported(N2).missing, ROWS);

    mesh_world_restart(&w);
    names_case_skip(0);
    assert_int_equal(names_case_reported(N2).missing, ROWS);

    holders[N5].has_rows = true;
    names_case_skip(MESH_SAID_MS);
    assert_int_equal(names_case_stored(N2).true_count, ROWS);
    assert_int_equal(names_case_reported(N2).missing, 0);
}

/* No second node settles these rows, so they stay wanted, and they do not fit into one answer. */
static void a_sole_holder_supplies_all_of_a_large_window(void **state)
{
    (void)state;
    holders[N2].has_rows = true;
    copy_log_of_n2(20, OLD_MS, LARGE_CHAIN);
    assert_int_equal(names_case_stored(N2).true_count, 20);
}

/* Appends a grant, but not its row, as if the log had come back from the mirrors. Returns its index. */
static uint64_t append_own_grant(void)
{
    const uint64_t index = world_head_size(&w.log);
    struct visit_entry v;
    struct made_row r;
    names_case_make_log(N1, index + 1, w.log.now_ms - index, SMALL_CHAIN);
    made_row_new(&r, index, w.log.now_ms, SMALL_CHAIN);
    world_entry(&w.log, &v, 0, NULL);
    v.append.entry = r.entry;

    assert_int_equal(node_log_append(w.log.log, &v.append), 0);
    while (!v.done)
        mesh_world_pass(&w, MESH_TICK_MS);
    assert_int_equal(v.index, index);
    world_entry_done(&v);
    made_row_done(&r);
    return index;
}

static void a_restored_node_gets_its_own_rows_back(void **state)
{
    (void)state;
    names_case_start();
    append_own_grant();
    holders[N3].has_rows = true;
    mesh_world_restart(&w);
    names_case_skip(0);

    const struct stored_rows s = names_case_stored(N1);
    assert_int_equal(s.true_count, 1);
    assert_string_equal(s.holders, "n3");
}

static void pruning_deletes_the_rows_of_its_entries(void **state)
{
    (void)state;
    holders[N2].has_rows = true;
    copy_log_of_n2(300, FRESH_MS, SMALL_CHAIN);
    assert_int_equal(names_case_stored(N2).count, 300);

    assert_int_equal(mirror_prune(w.node.store, bytes_str("n2"), 256, &(struct err){0}), 0);
    assert_int_equal(names_case_stored(N2).first, 256);

    mesh_world_restart(&w);
    names_case_skip(MESH_SAID_MS);
    assert_int_equal(names_case_stored(N2).count, 300 - 256);
    assert_int_equal(names_case_reported(N2).missing, 0);
}

/* ---- a holder that alters or withholds rows. It is asked before the honest one. */

static void (*lie)(struct made_row *r);

static bool a_holder_lies(void)
{
    holders[N3] = (struct holder){.has_rows = true, .alter = lie};
    holders[N4].has_rows = true;
    copy_log_of_n2(ROWS, OLD_MS, SMALL_CHAIN);
    assert_int_equal(names_case_stored(N2).count, ROWS);
    return names_case_stored(N2).true_count < ROWS;
}

static bool the_author_lies(void)
{
    holders[N2] = (struct holder){.has_rows = true, .alter = lie};
    holders[N4].has_rows = true;
    copy_log_of_n2(ROWS, FRESH_MS, SMALL_CHAIN);
    assert_int_equal(names_case_stored(N2).count, ROWS);
    return names_case_stored(N2).true_count < ROWS;
}

static void change_committed_field(struct made_row *r)
{
    static const uint8_t other[HASH_LEN] = {9};
    struct msg_entry_details *d = &r->details;
    struct bytes *const fields[] = {&d->device, &d->name, &d->owner, &d->id, &d->device_key, &r->row.salt};
    const size_t which = r->row.index % COUNT_OF(fields);
    *fields[which] = which < 2 ? bytes_str("other") : BYTES(other, fields[which]->len);
    made_row_pack(r);
}

static bool every_changed_field_is_stored(void)
{
    lie = change_committed_field;
    const bool has_succeeded = a_holder_lies();
    assert_int_equal(names_case_stored(N2).true_count, has_succeeded ? 0 : ROWS);
    return has_succeeded;
}

static void false_names_are_not_stored(void **state)
{
    (void)state;
    assert_defended_by("ROW_COMMITMENTS", every_changed_field_is_stored);
}

static void change_input(struct made_row *r)
{
    struct msg_key_input *k = &r->input;
    struct bytes *const fields[] = {&k->chain, &k->device_key, &k->client_nonce, &k->link_body};
    struct bytes *field = fields[r->row.index % COUNT_OF(fields)];
    *field = field->len == HASH_LEN ? BYTES_OF(r->owner) : bytes_str("another message");
    made_row_pack(r);
}

static void a_false_input_is_not_stored(void **state)
{
    (void)state;
    lie = change_input;
    assert_defended_by("ROW_INPUT", a_holder_lies);
}

static void change_approval(struct made_row *r)
{
    r->note.p[r->note.len / 2] ^= 1;
}

static void a_false_approval_is_not_stored(void **state)
{
    (void)state;
    lie = change_approval;
    assert_false(a_holder_lies());
}

/* The approval is true, but it was signed for another walk. */
static bool a_denial_gets_a_foreign_approval(void)
{
    struct made_row own, other;
    made_row_new(&own, 1, 1000000, 100);
    made_row_new(&other, 2, 1000000, 100);

    const struct message m = {MESSAGE_REQUEST_ENDING,
                              .request_ending = {.approvers = {&other.approver, 1}, .notes = buf_view(&other.note)}};
    struct buf packed;
    buf_init(&packed, message_max(m.type));
    assert_int_equal(message_pack(&m, &packed, NULL), 0);

    const struct msg_salt row = {.ending = buf_view(&packed)};
    own.entry.type = other.entry.type = ENTRY_DENY;
    assert_int_equal(entry_row_verify(MADE_ROW_NETWORK, &other.entry, &row).parts, ROW_ENDING);
    const bool is_accepted = entry_row_verify(MADE_ROW_NETWORK, &own.entry, &row).parts != 0;

    buf_done(&packed);
    made_row_done(&own);
    made_row_done(&other);
    return is_accepted;
}

static void a_false_ending_is_refused(void **state)
{
    (void)state;
    assert_defended_by("ROW_ENDING", a_denial_gets_a_foreign_approval);
}

static void send_only_a_false_salt(struct made_row *r)
{
    r->row = (struct msg_salt){.index = r->row.index, .salt = BYTES_OF(r->owner)};
}

static void a_salt_that_cannot_be_verified_is_replaced(void **state)
{
    (void)state;
    lie = send_only_a_false_salt;
    assert_false(a_holder_lies());
}

static void omit_input(struct made_row *r)
{
    r->row.input = BYTES_NONE;
}

static void an_omitted_input_comes_from_a_second_holder(void **state)
{
    (void)state;
    lie = omit_input;
    assert_defended_by("NAMES_SECOND_HOLDER", a_holder_lies);
}

static const char *copied_from;

static void omit_input_of_copy(struct made_row *r)
{
    omit_input(r);
    r->row.holders = bytes_str(copied_from);
}

/* The second holder is honest, but has only what the first has given it. */
static bool a_copy_confirms_its_source(void)
{
    holders[N3] = (struct holder){.has_rows = true, .alter = omit_input};
    holders[N4] = (struct holder){.has_rows = true, .alter = omit_input_of_copy};
    holders[N5].has_rows = true;
    copy_log_of_n2(ROWS, OLD_MS, SMALL_CHAIN);
    assert_int_equal(names_case_stored(N2).count, ROWS);
    return names_case_stored(N2).true_count < ROWS;
}

static void a_copy_from_the_first_holder_does_not_count(void **state)
{
    (void)state;
    copied_from = "n3,n6";
    assert_defended_by("NAMES_INDEPENDENT", a_copy_confirms_its_source);
}

static void a_copy_of_unknown_origin_does_not_count(void **state)
{
    (void)state;
    copied_from = HOLDERS_OMITTED "n6";
    assert_false(a_copy_confirms_its_source());
}

static void a_copy_from_a_late_author_does_not_count(void **state)
{
    (void)state;
    copied_from = "n2";
    holders[N2] = (struct holder){.has_rows = true, .alter = omit_input};
    holders[N3] = (struct holder){.has_rows = true, .alter = omit_input_of_copy};
    holders[N4].has_rows = true;
    copy_log_of_n2(ROWS, OLD_MS, SMALL_CHAIN);
    assert_int_equal(names_case_stored(N2).true_count, ROWS);
}

static void omit_name_or_approval(struct made_row *r)
{
    *(r->row.index % 2 == 0 ? &r->details.name : &r->row.approvals) = BYTES_NONE;
    made_row_pack(r);
}

static void an_incomplete_row_is_asked_for_again(void **state)
{
    (void)state;
    lie = omit_name_or_approval;
    assert_defended_by("NAMES_COMPLETE", the_author_lies);
}

static void send_only_approval(struct made_row *r)
{
    r->row = (struct msg_salt){.index = r->row.index, .approvals = r->row.approvals};
}

static void one_holder_does_not_count_twice(void **state)
{
    (void)state;
    holders[N3] = (struct holder){.has_rows = true, .alter = send_only_approval};
    copy_log_of_n2(ROWS, OLD_MS, SMALL_CHAIN);

    holders[N3].alter = omit_input;
    holders[N4].has_rows = true;
    names_case_skip(MESH_SAID_MS);
    assert_int_equal(names_case_stored(N2).true_count, ROWS);
}

static void change_caller(struct made_row *r)
{
    r->details.subject = bytes_str("spiffe://example.test/other");
    r->row.holders = bytes_str("n5");
    made_row_pack(r);
}

static bool a_holder_blames_another(void)
{
    lie = change_caller;
    assert_true(a_holder_lies()); /* no entry commits to this field */

    const struct stored_rows s = names_case_stored(N2);
    const bool has_succeeded = str_equal(s.holders, "n5");
    assert_true(has_succeeded || str_equal(s.holders, "n5,n3"));
    return has_succeeded;
}

static void unproven_fields_name_their_supplier(void **state)
{
    (void)state;
    assert_defended_by("NAMES_HOLDERS", a_holder_blames_another);
}

static void fill_holders(struct made_row *r)
{
    static char filler[HOLDERS_MAX_LEN];
    memset(filler, 'x', sizeof(filler));
    r->row.holders = BYTES_OF(filler);
}

static void a_long_list_of_holders_does_not_displace_the_supplier(void **state)
{
    (void)state;
    lie = fill_holders;
    assert_false(a_holder_lies());
    const struct stored_rows s = names_case_stored(N2);
    assert_string_equal(strrchr(s.holders, 'x'), "x,n3");
}

static void a_trickling_peer_is_asked_once(void **state)
{
    (void)state;
    holders[N2] = (struct holder){.has_rows = true, .most = 1};
    holders[N3].has_rows = holders[N4].has_rows = true;
    copy_log_of_n2(NAMES_WINDOW, FRESH_MS, SMALL_CHAIN);
    assert_int_equal(names_case_stored(N2).true_count, NAMES_WINDOW);
    assert_int_equal(holders[N2].asked, 1);
}

static void a_peer_that_repeats_a_full_answer_is_left(void **state)
{
    (void)state;
    holders[N2] = (struct holder){.has_rows = true, .ignores_wanted = true};
    holders[N3].has_rows = true;
    copy_log_of_n2(20, OLD_MS, LARGE_CHAIN);
    assert_int_equal(names_case_stored(N2).true_count, 20);
    assert_int_equal(holders[N2].asked, 2);
}

static void a_silent_peer_is_skipped_for_a_while(void **state)
{
    (void)state;
    holders[N2].is_silent = true;
    holders[N3].has_rows = true;
    copy_log_of_n2(3 * NAMES_WINDOW, OLD_MS, SMALL_CHAIN);
    assert_int_equal(names_case_stored(N2).true_count, 3 * NAMES_WINDOW);
    assert_int_equal(holders[N2].asked, 1);

    holders[N2] = (struct holder){.has_rows = true};
    names_case_skip(MESH_COPY_SILENT_MS);
    assert_int_equal(names_case_stored(N2).settled_count, 3 * NAMES_WINDOW);
}

/* ---- erased rows */

static void erase_until(uint64_t time_ms)
{
    const struct names_erasure e = {.time_ms = time_ms};
    assert_int_equal(names_apply_erasure(w.node.store, e, false, &(struct err){0}), 0);
}

/* The operator has erased the period of the first half of a log, before this node has got to those entries. */
static bool erased_rows_return(void)
{
    holders[N2].has_rows = true;
    erase_until(FRESH_MS + ROWS / 2);
    copy_log_of_n2(ROWS, FRESH_MS, SMALL_CHAIN);

    const struct stored_rows s = names_case_stored(N2);
    assert_int_equal(s.first + s.count, ROWS);
    assert_true(s.first <= ROWS / 2);
    return s.first < ROWS / 2;
}

static void erased_rows_are_not_fetched(void **state)
{
    (void)state;
    assert_defended_by("NAMES_STAY_ERASED", erased_rows_return);
}

static bool a_peer_sends_erased_rows_unasked(void)
{
    holders[N2].ignores_wanted = true;
    return erased_rows_return();
}

static void rows_that_were_not_asked_for_are_not_stored(void **state)
{
    (void)state;
    assert_defended_by("NAMES_WANTED", a_peer_sends_erased_rows_unasked);
}

static void an_erasure_deletes_exactly_its_period_of_every_log(void **state)
{
    (void)state;
    holders[N2].has_rows = holders[N3].has_rows = true;
    names_case_make_log(N3, ROWS, FRESH_MS + 2, SMALL_CHAIN);
    copy_log_of_n2(ROWS, FRESH_MS, SMALL_CHAIN);
    names_case_push(N3, 0, ROWS);
    names_case_skip(0);

    erase_until(FRESH_MS + 5);
    mesh_world_restart(&w);
    names_case_skip(MESH_SAID_MS);
    assert_int_equal(names_case_stored(N2).count, ROWS - 5);
    assert_int_equal(names_case_stored(N3).count, ROWS - 3);
    assert_int_equal(names_case_reported(N2).missing, 0);
}

/* ---- who gets rows */

static const struct message *ask_for_all(const uint8_t session[HELLO_SESSION_LEN], const char *author)
{
    uint8_t all[NAMES_WINDOW / 8];
    memset(all, 0xff, sizeof(all));
    return names_case_ask(session, (struct msg_segment_get){.author = bytes_str(author), .names = BYTES_OF(all)});
}

static size_t count_served(const uint8_t session[HELLO_SESSION_LEN], const char *author)
{
    const struct message *m = ask_for_all(session, author);
    return m->type == MESSAGE_NAMES ? m->names.salts.count : 0;
}

/* Only the author has answered, and it has sent its rows late. */
static bool a_late_row_passes_as_original(void)
{
    uint8_t session[HELLO_SESSION_LEN];
    holders[N2] = (struct holder){.has_rows = true, .alter = omit_input};
    holders[N4].is_silent = true;
    copy_log_of_n2(ROWS, OLD_MS, SMALL_CHAIN);
    assert_int_equal(names_case_stored(N2).settled_count, 0);

    mesh_world_session(&w, N3, session);
    const struct message *m = ask_for_all(session, "n2");
    assert_int_equal(m->names.salts.count, ROWS);
    return !bytes_is(m->names.salts.at[0].holders, "n2");
}

static void an_unsettled_copy_names_its_author(void **state)
{
    (void)state;
    assert_defended_by("NAMES_UNSETTLED", a_late_row_passes_as_original);
}

static void open_session_of_n3(uint8_t ret[HELLO_SESSION_LEN])
{
    holders[N2].has_rows = true;
    copy_log_of_n2(ROWS, FRESH_MS, SMALL_CHAIN);
    mesh_world_session(&w, N3, ret);
    assert_int_equal(count_served(ret, "n2"), ROWS);
}

static bool a_revoked_node_gets_rows(void)
{
    uint8_t session[HELLO_SESSION_LEN];
    open_session_of_n3(session);
    mesh_world_publish(&w, "n3");
    return count_served(session, "n2") > 0;
}

static void a_revoked_node_gets_nothing_in_its_open_session(void **state)
{
    (void)state;
    assert_defended_by("NAMES_REVOKED", a_revoked_node_gets_rows);
}

static void a_configuration_server_gets_nothing(void **state)
{
    (void)state;
    uint8_t session[HELLO_SESSION_LEN];
    open_session_of_n3(session);

    struct roster_node *n = &w.roster.nodes[N3];
    n->roles = NODE_CONFIG;
    n->profile = 0;
    n->gossip[0] = '\0';
    mesh_world_publish(&w, NULL);
    assert_int_equal(count_served(session, "n2"), 0);

    mesh_world_restart(&w);
    mesh_world_session(&w, N3, session);
    assert_int_equal(count_served(session, "n2"), 0);
}

static bool local_names_are_served(void)
{
    static const uint8_t salt[SALT_LEN] = {1};
    uint8_t session[HELLO_SESSION_LEN];
    struct store_txn *t = NULL;
    open_session_of_n3(session);
    assert_int_equal(store_begin(w.node.store, true, &t, NULL), 0);
    assert_int_equal(salts_put(t, 0, salt, NULL), 0);
    assert_int_equal(store_commit(t, NULL), 0);
    assert_int_equal(count_served(session, "n1"), 1);

    assert_int_equal(close(creat(w.names_are_local, 0600)), 0);
    const size_t own_count = count_served(session, "n1"), copied_count = count_served(session, "n2");
    assert_int_equal(unlink(w.names_are_local), 0);
    assert_int_equal(copied_count, ROWS);
    return own_count > 0;
}

static void local_names_stay_here(void **state)
{
    (void)state;
    assert_defended_by("NAMES_LOCAL", local_names_are_served);
}

static void malformed_requests_get_nothing(void **state)
{
    (void)state;
    uint8_t session[HELLO_SESSION_LEN], all[NAMES_WINDOW / 8];
    memset(all, 0xff, sizeof(all));
    open_session_of_n3(session);

    const struct msg_segment_get requests[] = {{.author = bytes_str("n2"), .names = BYTES(all, 1)},
                                               {.author = bytes_str("n2"), .names = BYTES_OF(all), .from = UINT64_MAX},
                                               {.author = BYTES_NONE, .names = BYTES_OF(all)}}; /* the own log's key */
    for (size_t i = 0; i < COUNT_OF(requests); i++)
        assert_int_equal(names_case_ask(session, requests[i])->gossip_ok.result, err_wire(ERR_FORMAT));
}

/* ---- a full store */

#define SMALL_STORE ((size_t)16 << 20)
#define FLOOD_ROWS 400u /* half as much again as that store takes */

static struct store_monitor monitor;

static int setup_small_store(void **state)
{
    mesh_world_map_bytes = SMALL_STORE;
    return names_case_setup(state);
}

static int teardown_small_store(void **state)
{
    mesh_world_map_bytes = 16 * SMALL_STORE;
    return names_case_teardown(state);
}

/* For some seconds, n4 sends an entry five times a second, and each must be stored. */
static void keep_mirroring(uint64_t from, uint64_t to)
{
    for (uint64_t i = from; i < to; i++) {
        store_monitor_tick(&monitor, &w.node);
        mesh_world_pass(&w, 200);
        names_case_push(N4, i, i + 1);
        assert_in_range(w.node.counters.store_percent, 0, 15); /* pruning goes by this figure */
    }
}

static bool a_flood_displaces_other_rows(void)
{
    monitor = (struct store_monitor){.next_ms = 0};
    holders[N2].has_rows = holders[N3].has_rows = true;
    names_case_make_log(N3, FLOOD_ROWS, FRESH_MS, LARGE_CHAIN);
    copy_log_of_n2(ROWS, FRESH_MS, SMALL_CHAIN);
    holders[N2].has_rows = false; /* n2's rows are now only here */
    holders[N3].only_author = "n3";

    names_case_push(N3, 0, FLOOD_ROWS);
    keep_mirroring(0, MESH_WORLD_ENTRIES);
    assert_in_range(names_case_stored(N3).count, 0, FLOOD_ROWS - 1);
    assert_int_equal(names_case_stored(N3).count + names_case_reported(N3).missing, FLOOD_ROWS);
    return names_case_stored(N2).count < ROWS;
}

static void a_flooding_author_loses_its_own_rows(void **state)
{
    (void)state;
    assert_defended_by("NAMES_LARGEST", a_flood_displaces_other_rows);
}

/* As when the node starts with a store that is too full, and makes room before it has read the log's position. */
static void rows_that_were_evicted_before_a_start_are_reported(void **state)
{
    (void)state;
    holders[N2].has_rows = true;
    copy_log_of_n2(2 * NAMES_WINDOW, FRESH_MS, SMALL_CHAIN);
    holders[N2].has_rows = false;

    char author[AUTHOR_MAX + 1];
    assert_int_equal(names_evict(w.node.store, author, &(struct err){0}), 0);
    mesh_world_restart(&w);
    names_case_skip(MESH_SAID_MS);
    assert_int_equal(names_case_stored(N2).count, 0);
    assert_int_equal(names_case_reported(N2).missing, 2 * NAMES_WINDOW);
}

/* ---- a large network */

#define LARGE_NETWORK 48u /* so many that a node does not call all the others */
#define OPERATOR_COUNT 7u

static int setup_large_network(void **state)
{
    (void)state;
    names_case_prepare(LARGE_NETWORK);
    for (size_t i = 0; i < w.count; i++)
        (void)snprintf(w.roster.nodes[i].operator_, sizeof(name_text), "op%zu", i % OPERATOR_COUNT);
    mesh_world_publish(&w, NULL);
    return 0;
}

struct choice { /* what one node concludes from the roster */
    bool keeps[MESH_WORLD_NODES], calls[MESH_WORLD_NODES];
};

static void choose_as(size_t node, struct choice *ret)
{
    struct mesh *m = calloc(1, sizeof(*m));
    const struct gossip_settings settings = {.name = w.author[node].name, .rng = w.node.rng};
    assert_non_null(m);
    m->node = &w.node;
    assert_int_equal(gossip_new(&settings, &m->gossip), 0);
    assert_int_equal(hello_new(NETWORK_NAME, settings.name, w.node.rng, &m->hello), 0);
    assert_int_equal(members_roster(m, &(struct err){0}), 0);

    for (size_t i = 0; i < w.count; i++) {
        const struct mesh_log *log = logs_find(m, bytes_str(w.author[i].name));
        ret->keeps[i] = log->keeps_names;
        ret->calls[i] = log->member != GOSSIP_NONE && m->members[log->member]->keeps_same_names;
    }

    logs_done(m);
    members_done(m);
    hello_free(m->hello);
    gossip_free(m->gossip);
    document_unref(m->roster);
    free(m);
}

static void assert_keepers(const struct choice choices[MESH_WORLD_NODES], size_t author)
{
    size_t keepers[MESH_WORLD_NODES], count = 0;
    for (size_t i = 0; i < w.roster.count; i++)
        if (i != author && choices[i].keeps[author])
            keepers[count++] = i;
    assert_int_equal(count, NAMES_COPIES);

    for (size_t i = 0; i < count; i++) {
        if (author < w.roster.count)
            assert_int_not_equal(keepers[i] % OPERATOR_COUNT, author % OPERATOR_COUNT);
        for (size_t k = 0; k < count; k++) {
            assert_true(k == i || keepers[i] % OPERATOR_COUNT != keepers[k] % OPERATOR_COUNT);
            assert_true(choices[keepers[i]].calls[keepers[k]]);
        }
    }
}

/* The last node has left. */
static void three_keepers_have_different_operators_and_call_each_other(void **state)
{
    (void)state;
    static struct choice choices[MESH_WORLD_NODES];
    struct former_node former;
    WORDS_COPY(former.name, w.author[w.count - 1].name);
    memcpy(former.log_key, w.author[w.count - 1].key.public, sizeof(former.log_key));
    w.roster.former = &former;
    w.roster.former_count = 1;
    w.roster.count--;
    mesh_world_publish(&w, NULL);

    for (size_t i = 0; i < w.roster.count; i++) {
        choose_as(i, &choices[i]);
        assert_true(choices[i].keeps[i]);
    }
    for (size_t author = 0; author < w.count; author++)
        assert_keepers(choices, author);

    mesh_world_start(&w);
    size_t keeper_count = 0, called_count = 0;
    for (size_t i = N2; i < w.roster.count; i++) {
        assert_true(w.is_set[mesh_world_number(&w, i)] || !choices[N1].calls[i]);
        keeper_count += choices[N1].calls[i];
        called_count += w.is_set[mesh_world_number(&w, i)];
    }
    assert_true(keeper_count > 0);
    assert_in_range(called_count, keeper_count, w.roster.count - 2);
}

static size_t first_author(bool is_kept)
{
    size_t node = N2;
    while (logs_find(w.mesh, bytes_str(w.author[node].name))->keeps_names != is_kept)
        assert_true(++node < w.count);
    return node;
}

static void only_a_keeper_fetches_rows(void **state)
{
    (void)state;
    names_case_start();
    const size_t authors[] = {first_author(false), first_author(true)};
    for (size_t i = 0; i < COUNT_OF(authors); i++) {
        holders[authors[i]].has_rows = true;
        names_case_make_log(authors[i], ROWS, FRESH_MS, SMALL_CHAIN);
        names_case_push(authors[i], 0, ROWS);
    }

    mesh_world_restart(&w); /* at which it examines every log */
    names_case_skip(0);
    assert_int_equal(names_case_stored(authors[0]).count, 0);
    assert_int_equal(names_case_stored(authors[1]).true_count, ROWS);
}

/* A new roster has this effect if it gives the log to other keepers. */
static bool stop_keeping_during_retry(struct mesh_world *world, uint32_t peer, const struct message *asked,
                                      struct buf *ret, bool *ret_silent)
{
    struct mesh_log *log = logs_find(world->mesh, bytes_str("n2"));
    log->keeps_names &= !log->is_retrying;
    return names_case_reply(world, peer, asked, ret, ret_silent);
}

static void a_node_that_is_no_longer_a_keeper_comes_to_rest(void **state)
{
    (void)state;
    w.reply = stop_keeping_during_retry;
    copy_log_of_n2(2 * NAMES_WINDOW, OLD_MS, SMALL_CHAIN);
    names_case_skip(MESH_SAID_MS);
    assert_false(logs_find(w.mesh, bytes_str("n2"))->keeps_names);
    assert_null(w.mesh->names_fetch);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        NAMES_CASE(new_rows_need_only_their_author),
        NAMES_CASE(old_rows_need_two_holders),
        NAMES_CASE(the_second_holder_has_another_operator),
        NAMES_CASE(one_operator_supplies_both_if_no_other_can),
        NAMES_CASE(missing_rows_are_reported_and_fetched_later),
        NAMES_CASE(a_sole_holder_supplies_all_of_a_large_window),
        NAMES_CASE(a_restored_node_gets_its_own_rows_back),
        NAMES_CASE(pruning_deletes_the_rows_of_its_entries),
        NAMES_CASE(false_names_are_not_stored),
        NAMES_CASE(a_false_input_is_not_stored),
        NAMES_CASE(a_false_approval_is_not_stored),
        NAMES_CASE(a_false_ending_is_refused),
        NAMES_CASE(a_salt_that_cannot_be_verified_is_replaced),
        NAMES_CASE(an_omitted_input_comes_from_a_second_holder),
        NAMES_CASE(a_copy_from_the_first_holder_does_not_count),
        NAMES_CASE(a_copy_of_unknown_origin_does_not_count),
        NAMES_CASE(a_copy_from_a_late_author_does_not_count),
        NAMES_CASE(an_unsettled_copy_names_its_author),
        NAMES_CASE(an_incomplete_row_is_asked_for_again),
        NAMES_CASE(one_holder_does_not_count_twice),
        NAMES_CASE(unproven_fields_name_their_supplier),
        NAMES_CASE(a_long_list_of_holders_does_not_displace_the_supplier),
        NAMES_CASE(a_trickling_peer_is_asked_once),
        NAMES_CASE(a_peer_that_repeats_a_full_answer_is_left),
        NAMES_CASE(a_silent_peer_is_skipped_for_a_while),
        NAMES_CASE(erased_rows_are_not_fetched),
        NAMES_CASE(rows_that_were_not_asked_for_are_not_stored),
        NAMES_CASE(an_erasure_deletes_exactly_its_period_of_every_log),
        NAMES_CASE(a_revoked_node_gets_nothing_in_its_open_session),
        NAMES_CASE(a_configuration_server_gets_nothing),
        NAMES_CASE(local_names_stay_here),
        NAMES_CASE(malformed_requests_get_nothing),
        cmocka_unit_test_setup_teardown(a_flooding_author_loses_its_own_rows, setup_small_store, teardown_small_store),
        NAMES_CASE(rows_that_were_evicted_before_a_start_are_reported),
        cmocka_unit_test_setup_teardown(three_keepers_have_different_operators_and_call_each_other, setup_large_network,
                                        names_case_teardown),
        cmocka_unit_test_setup_teardown(only_a_keeper_fetches_rows, setup_large_network, names_case_teardown),
        NAMES_CASE(a_node_that_is_no_longer_a_keeper_comes_to_rest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
