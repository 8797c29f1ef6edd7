/* change_leaving: compares the roster with the last roster of each complete change. */
#include "orchestrator/admin/change/change_leaving.h"
#include "common/admission/impact.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_repair.h"
#include <stdlib.h>

static bool awaits_successor(const struct change *c, const struct document *roster, const struct roster_node *n)
{
    return change_repair_awaits(c, n) &&
           roster_find(roster, bytes_str(change_repair_successor(c, n->name)->name)) == NULL;
}

static void mark_removed(const struct change *c, const struct document *roster, bool skips_replaced, bool *is_leaving)
{
    const struct document *first = change_roster(c, 0);
    const struct document *last = change_last_roster(c);
    for (size_t i = 0; i < roster->roster.count; i++) {
        const struct bytes name = bytes_str(roster->roster.nodes[i].name);
        const bool is_skipped = skips_replaced && awaits_successor(c, roster, &roster->roster.nodes[i]);
        if (roster_find(first, name) != NULL && roster_find(last, name) == NULL && !is_skipped)
            is_leaving[i] = true;
    }
}

void change_leaving_find(const struct change_pending *pending, const struct document *roster, bool skips_replaced,
                         bool *ret_is_leaving)
{
    for (size_t i = 0; i < pending->count; i++)
        if (change_progress_can_be_applied(&pending->at[i].progress))
            mark_removed(pending->at[i].change, roster, skips_replaced, ret_is_leaving);
}

/* The envelope is stored in any case, so nodes that do not answer now are no reason to fail. */
int change_leaving_check(struct remote *r, const struct document *roster, const struct document *envelope,
                         struct err *err)
{
    uint8_t before[HASH_LEN], after[HASH_LEN];
    remote_digest(r, before);
    if (remote_sync(r, NULL) != 0)
        return 0;

    remote_digest(r, after);
    if (hash_equal(before, after))
        return 0;

    CLEANUP(change_pending_done) struct change_pending pending = {.count = 0};
    if (change_pending_read(r, r->shelf, &pending, NULL) != 0)
        return 0;

    CLEANUP(arena_done) struct arena memory = {0};
    bool *is_leaving = alloc_in(&memory, roster->roster.count + 1, sizeof(*is_leaving));
    struct impact_node *nodes = alloc_in(&memory, roster->roster.count + 1, sizeof(*nodes));
    change_leaving_find(&pending, roster, false, is_leaving);
    for (size_t i = 0; i < roster->roster.count; i++)
        nodes[i].serves = remote_find(r, roster->roster.nodes[i].name) != NULL && !is_leaving[i];

    if (impact_margin(&(struct impact_state){roster, shelf_last_status(r->shelf), nodes}, NULL, envelope) >= 0)
        return 0;
    return err_set(err, ERR_STALE, "it is stored, but needs a node that a change has begun to remove; put it again");
}
