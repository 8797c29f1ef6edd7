/* collateral_store_test: stored collateral is only replaced by newer collateral, and stays within its limits in memory
 * and on disk. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/collateral/collateral_store.h"
#include "tests/lib/visit_world.h"
#include <stdio.h>

#define NOW_MS 1000

/* 1: new; 0: known; or the error. */
static int put(struct collateral_set *s, struct collateral_label label, size_t len)
{
    static uint8_t data[COLLATERAL_ITEM_MAX];
    struct msg_part part = {bytes_str("p"), BYTES(data, len)};
    struct msg_piece piece = {bytes_str("f"), {&part, 1}}, nothing = {.parts.count = 0};
    struct collateral_item *item = NULL;
    bool is_new = false;
    TRY(collateral_item_new(&label, len > 0 ? &piece : &nothing, &item, NULL));
    int rc = collateral_set_put(s, item, NOW_MS, &is_new, NULL);
    collateral_item_unref(item);
    return rc != 0 ? rc : is_new;
}

static struct collateral_label label(size_t n, uint64_t serial, uint64_t issued, uint64_t expires)
{
    struct collateral_label l = {"", serial, issued, expires};
    (void)snprintf(l.name, sizeof(l.name), "%05zu", n);
    return l;
}

static struct collateral_set *copy(const struct collateral_set *s)
{
    struct collateral_set *made = NULL;
    assert_int_equal(collateral_set_copy(s, &made), 0);
    return made;
}

/* The length of the part that a verifier finds. */
static size_t found(const struct collateral_set *s, const char *name)
{
    struct collateral c = collateral_set_source(s);
    struct piece p;
    return c.find(c.arg, name, &p) ? piece_part(&p, "p").len : 0;
}

static void the_newest_wins_and_a_snapshot_stays(void **state)
{
    (void)state;
    struct collateral_set *old = copy(NULL);
    assert_int_equal(put(old, label(1, 5, 50, 500), 1), 1);
    struct collateral_set *s = copy(old);
    assert_int_equal(put(s, label(1, 5, 50, 500), 2), 0);
    assert_int_equal(put(s, label(1, 4, 60, 9000), 2), ERR_STALE);
    assert_int_equal(put(s, label(1, 5, 49, 9000), 2), ERR_STALE);
    assert_int_equal(put(s, label(1, 5, 51, 400), 2), 1);
    assert_int_equal(put(s, label(1, 6, 10, 300), 3), 1);
    assert_int_equal(put(s, label(0, 0, 10, 300), 4), 1);
    assert_int_equal(found(s, "00001"), 3);
    assert_int_equal(found(s, "00000"), 4);
    assert_int_equal(found(s, "0000") + found(old, "00000") + found(NULL, "00000"), 0);
    collateral_set_unref(s);
    assert_int_equal(found(old, "00001"), 1);
    collateral_set_unref(old);
}

static void what_has_expired_makes_room_but_is_remembered(void **state)
{
    (void)state;
    const size_t len = COLLATERAL_ITEM_MAX - 2, fit = COLLATERAL_SET_BYTES_MAX / COLLATERAL_ITEM_MAX;
    struct collateral_set *s = copy(NULL);
    assert_int_equal(put(s, label(0, 1, 1, 2000), len + 1), ERR_TOO_LONG);
    for (size_t i = 0; i <= fit; i++)
        assert_int_equal(put(s, label(i, 1, 1, i == 7 ? NOW_MS : 2000), len), 1);
    assert_int_equal(found(s, "00007"), 0);
    assert_int_equal(put(s, label(fit + 1, 1, 1, 2000), 1), ERR_FULL);
    assert_int_equal(put(s, label(3, 2, 1, 2000), len / 2), 1);
    assert_int_equal(put(s, label(7, 0, 1, 2000), 1), ERR_STALE);
    assert_int_equal(put(s, label(7, 1, 1, NOW_MS), 1), 1);
    collateral_set_unref(s);
}

static void names_are_bounded(void **state)
{
    (void)state;
    struct collateral_set *s = copy(NULL);
    for (size_t i = 0; i <= COLLATERAL_SET_NAMES_MAX; i++)
        assert_int_equal(put(s, label(i, 1, 1, 2000), 1), i < COLLATERAL_SET_NAMES_MAX ? 1 : ERR_FULL);
    assert_int_equal(put(s, label(9, 2, 1, 2000), 1), 1);

    /* An expired item gives up its name, but not to another expired one. */
    assert_int_equal(put(s, label(9, 3, 1, NOW_MS - 1), 1), 1);
    assert_int_equal(put(s, label(COLLATERAL_SET_NAMES_MAX, 1, 1, NOW_MS - 1), 1), ERR_FULL);
    assert_int_equal(put(s, label(COLLATERAL_SET_NAMES_MAX, 1, 1, 2000), 1), 1);
    assert_null(collateral_set_find(s, bytes_str("00009")));
    assert_int_equal(put(s, label(COLLATERAL_SET_NAMES_MAX + 1, 1, 1, 2000), 1), ERR_FULL);
    collateral_set_unref(s);
}

static void copy_record(struct store *store, const char *from, const char *to)
{
    struct store_txn *t = NULL;
    struct bytes record;
    struct buf b;
    buf_init(&b, 4096);
    assert_int_equal(store_begin(store, true, &t, NULL), 0);
    assert_int_equal(store_get(t, STORE_DOCUMENTS, bytes_str(from), &record), 0);
    buf_put(&b, record);
    assert_int_equal(store_put(t, STORE_DOCUMENTS, bytes_str(to), buf_view(&b), true, NULL), 0);
    assert_int_equal(store_commit(t, NULL), 0);
    buf_done(&b);
}

static void the_store_gives_back_all_but_the_damaged(void **state)
{
    (void)state;
    static struct visit_world w;
    struct collateral_set *first = copy(NULL), *loaded = NULL;
    struct err err = {0};
    uint8_t written[HASH_LEN], read[HASH_LEN];
    size_t damaged = 0;
    visit_world_open(&w, NULL);
    for (size_t i = 0; i < 8; i += 2) /* the first is a label alone */
        assert_int_equal(put(first, label(i, 1, 2, 3), i), 1);
    struct collateral_set *next = copy(first);
    assert_int_equal(put(next, label(3, 1, 2, 3), 30) + put(next, label(4, 2, 2, 3), 40), 2);
    assert_int_equal(collateral_store_write(w.log.store, NULL, first, &err), 0);
    assert_int_equal(collateral_store_write(w.log.store, first, next, &err), 0);
    copy_record(w.log.store, "collateral/00002", "collateral/00001");
    assert_int_equal(collateral_store_load(w.log.store, &loaded, &damaged, &err), 0);
    collateral_set_digest(next, written);
    collateral_set_digest(loaded, read);
    assert_memory_equal(written, read, HASH_LEN);
    assert_int_equal(damaged, 1);
    assert_int_equal(found(loaded, "00004"), 40);
    collateral_set_unref(first);
    collateral_set_unref(next);
    collateral_set_unref(loaded);
    visit_world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_newest_wins_and_a_snapshot_stays),
        cmocka_unit_test(what_has_expired_makes_room_but_is_remembered),
        cmocka_unit_test(names_are_bounded),
        cmocka_unit_test(the_store_gives_back_all_but_the_damaged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
