/* change_leaving: compares the roster with the last roster of each complete change. */
#include "orchestrator/admin/change/change_leaving.h"
#include "orchestrator/admin/change/change_pending.h"

static void mark_removed(const struct change *c, const struct document *roster, bool *is_leaving)
{
    const struct document *first = change_find(c, 0, DOCUMENT_ROSTER, "");
    const struct document *last = change_find(c, c->step_count, DOCUMENT_ROSTER, "");
    for (size_t i = 0; i < roster->roster.count; i++) {
        const struct bytes name = bytes_str(roster->roster.nodes[i].name);
        if (roster_find(first, name) != NULL && roster_find(last, name) == NULL)
            is_leaving[i] = true;
    }
}

int change_leaving_find(struct remote *r, const struct document *roster, bool *ret_is_leaving, struct err *err)
{
    struct change_pending pending = {.count = 0};
    int rc = change_pending_read(r, r->shelf, &pending, err);
    for (size_t i = 0; rc == 0 && i < pending.count; i++) {
        const enum change_state state = pending.at[i].progress.state;
        if (state == CHANGE_READY || state == CHANGE_APPLYING)
            mark_removed(pending.at[i].change, roster, ret_is_leaving);
    }
    change_pending_done(&pending);
    return rc;
}
