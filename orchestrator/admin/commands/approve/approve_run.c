/* approve_run: brings the inbox of a run up to date. */
#include "orchestrator/admin/commands/approve/approve_run.h"
#include "orchestrator/admin/commands/approve/earlier_refusals.h"
#include "orchestrator/admin/key/hardware_key.h"

static int read_boards(struct approve_run *d, bool respects_backoff, struct err *err)
{
    TRY(board_client_update(&d->client, respects_backoff, err));
    hardware_key_follow(shelf_root(depot_shelf(d->client.depot)));
    TRY(inbox_fill(&d->inbox, &d->client, err));
    earlier_refusals_find(&d->inbox, shelf_last_status(depot_shelf(d->client.depot)));
    return 0;
}

static uint64_t roster_version(const struct approve_run *d)
{
    const struct document *roster = shelf_roster(depot_shelf(d->client.depot));
    return roster != NULL ? roster->version : 0;
}

/* The nodes that answer may send a newer roster, with further nodes or other addresses. */
int approve_run_refresh(struct approve_run *d, bool respects_backoff, struct err *err)
{
    const uint64_t known = roster_version(d);
    TRY(read_boards(d, respects_backoff, err));
    if (roster_version(d) == known)
        return 0;
    return read_boards(d, false, err);
}

void approve_run_write_warnings(const struct approve_run *d, struct buf *out)
{
    for (size_t i = 0; i < d->client.count; i++)
        if (d->client.nodes[i]->board == NULL)
            buf_printf(out, "enfilade: %s: %s\n", d->client.nodes[i]->node, d->client.nodes[i]->why.text);
    if (d->inbox.skipped.code != 0)
        buf_printf(out, "enfilade: %s\n", d->inbox.skipped.text);
}
