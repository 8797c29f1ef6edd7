/* repair_store_test: tests that a node stores repair records with their envelope, and knows which ones it lacks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/documents/envelope_layout.h"
#include "node/documents/envelope_store.h"
#include "node/sync/feed_items.h"
#include "tests/lib/papers_case.h"
#include "tests/lib/repair_case.h"
#include <stdlib.h>
#include <string.h>

static struct repair_case c;
static struct feed_position position;
static struct feed_row last_row;

static void offer(struct bytes note)
{
    char *text = strndup((const char *)note.p, note.len);
    struct intake *intake = NULL;
    told = (struct told){.count = 0};
    case_offer_note(text, &told, &intake);
    world_until_count(&world.log, &told.count, 1);
    case_flush();
    free(text);
}

static bool count_envelope(void *count, const struct feed_row *row)
{
    *(size_t *)count += row->type == DOCUMENT_ENVELOPE;
    last_row = *row;
    return true;
}

static size_t new_feed_rows(void)
{
    struct store_txn *t = NULL;
    size_t count = 0;
    assert_int_equal(store_begin(world.node.store, false, &t, NULL), 0);
    assert_int_equal(feed_store_each(t, &position, count_envelope, &count), 0);
    store_abort(t);
    return count;
}

static const struct document *held(void)
{
    return shelf_find_hash(world.node.shelf, DOCUMENT_ENVELOPE, net->envelope->hash);
}

static void start(void)
{
    struct err err;
    position = (struct feed_position){.number = 0};
    repair_case_init(&c, net);
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    const struct document *all[] = {c.roster, c.policy, c.status, net->envelope};
    for (size_t i = 0; i < 4; i++)
        offer(all[i]->note);
    assert_int_equal(new_feed_rows(), 1);
}

static void records_are_stored_listed_and_deleted_with_their_envelope(void **state)
{
    (void)state;
    struct err err;
    struct document *repaired = document_ref(net->envelope);
    start();
    repair_case_add(&c, &repaired, (struct repair_plan){GATE, 1, 1, 7, .members = NODE(1)});
    offer(repaired->note);
    assert_int_equal(told.accepted, 1);
    assert_int_equal(new_feed_rows(), 1);
    assert_memory_equal(last_row.repairs, repaired->envelope.repairs.digest, HASH_LEN);
    offer(net->envelope->note);
    offer(repaired->note);
    assert_int_equal(new_feed_rows(), 0);

    assert_int_equal(case_load(&err), 0);
    assert_string_equal(held()->envelope.stages[GATE].members[0].node, "n7");
    const struct envelope_record record = envelope_record_of(repaired);
    assert_true(papers_has_repairs(&world.papers, repaired->hash, last_row.repairs));
    assert_int_equal(envelope_store_delete_records(world.node.store, &record, 1, NULL), 0);
    offer(repaired->note);
    assert_false(papers_has_repairs(&world.papers, repaired->hash, last_row.repairs));
    document_unref(repaired);
    repair_case_done(&c);
}

static void a_follower_fetches_only_what_it_lacks(void **state)
{
    (void)state;
    struct document *repaired = document_ref(net->envelope);
    start();
    struct feed_item item = {.row = last_row, .kind = FEED_KIND_STORED};
    assert_int_equal(feed_item_presence(&item, &world.papers), FEED_PRESENT);
    repair_case_add(&c, &repaired, (struct repair_plan){GATE, 1, 1, 7, .members = NODE(1)});
    memcpy(item.row.repairs, repaired->envelope.repairs.digest, HASH_LEN);
    assert_int_equal(feed_item_presence(&item, &world.papers), FEED_MISSING);
    offer(repaired->note);
    assert_int_equal(feed_item_presence(&item, &world.papers), FEED_PRESENT);

    item.row.repairs[0] ^= 1; /* the other node keeps different records */
    item.was_delivered = true;
    assert_int_equal(feed_item_presence(&item, &world.papers), FEED_PRESENT);
    item.may_be_refused = true;
    assert_int_equal(feed_item_presence(&item, &world.papers), FEED_MISSING);

    item = (struct feed_item){.row = {.type = DOCUMENT_POLICY}, .kind = FEED_KIND_STORED};
    memcpy(item.row.hash, c.policy->hash, HASH_LEN);
    assert_true(feed_items_wants(&(struct feed_items){.at = &item, .count = 1}, 0, &world.papers)); /* for objections */
    document_unref(repaired);
    repair_case_done(&c);
}

static void digest_after(struct repair_plan plan, uint8_t ret[HASH_LEN])
{
    struct document *repaired = document_ref(net->envelope);
    repair_case_add(&c, &repaired, plan);
    assert_int_equal(envelope_layout_digest(repaired, ret), 0);
    document_unref(repaired);
}

static void a_layout_depends_on_who_repaired_it_but_not_on_when(void **state)
{
    (void)state;
    uint8_t moved[HASH_LEN], other[HASH_LEN];
    start();
    digest_after((struct repair_plan){GATE, 1, 1, 7, .members = NODE(1)}, moved);
    digest_after((struct repair_plan){GATE, 1, 1, 7, .members = NODE(1)}, other);
    assert_memory_equal(moved, other, HASH_LEN);

    digest_after((struct repair_plan){GATE, 1, 1, 7, .members = NODE(2)}, other);
    assert_memory_not_equal(moved, other, HASH_LEN);
    assert_int_equal(envelope_layout_digest(net->envelope, other), 0);
    assert_memory_not_equal(moved, other, HASH_LEN);
    repair_case_done(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(records_are_stored_listed_and_deleted_with_their_envelope),
        STORY(a_layout_depends_on_who_repaired_it_but_not_on_when),
        STORY(a_follower_fetches_only_what_it_lacks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
