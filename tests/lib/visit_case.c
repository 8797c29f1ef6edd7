/* visit_case: sets up a node for each test of visits, and reads what the test has stored. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/ledger/entry.h"
#include "tests/lib/visit_case.h"

struct visit_world world;
struct guest w1, w2;

int case_open(void **state)
{
    (void)state;
    visit_world_open(&world, NULL);
    guest_init(&w1, &world, "w1");
    guest_init(&w2, &world, "w2");
    return 0;
}

int case_close(void **state)
{
    (void)state;
    guest_done(&w1);
    guest_done(&w2);
    visit_world_close(&world);
    world_syncs_to_fail = 0;
    return 0;
}

bool case_is_same(const struct buf *a, const struct buf *b)
{
    return bytes_equal(buf_view(a), buf_view(b));
}

bool case_last_entry(struct message **ret)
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

struct message *case_explanation(const struct guest *g)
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

void case_hold_at_token(void)
{
    world.token_holds = true;
    guest_begin(&w1);
    guest_await(&w1, 1);
    guest_attest(&w1);
    visit_world_asked(&world);
}

void case_refused_at_hand_over(int code)
{
    visit_world_answer(&world);
    guest_await(&w1, 2);
    assert_int_equal(w1.last, MESSAGE_DENY);
    assert_int_equal(w1.code, code);
    assert_int_equal(w1.answer.len, 0);
}
