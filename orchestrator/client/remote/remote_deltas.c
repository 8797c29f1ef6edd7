/* remote_deltas: sends whole texts while any node is behind or away, so that such a node misses nothing. */
#include "orchestrator/client/remote/remote_deltas.h"
#include "common/base/cleanup.h"
#include "common/documents/delta.h"
#include "common/documents/login.h"
#include "orchestrator/client/remote/remote_cache.h"

static bool can_all_decode(const struct remote *r)
{
    const struct document *status = shelf_status(r->shelf);
    if (status == NULL)
        return false;

    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *n = r->nodes[i];
        if (n->is_voter && ((n->rights & LOGIN_READ) == 0 || !remote_view_lists(n, status->hash)))
            return false;
    }
    return true;
}

static bool has_any_other_base(const struct remote *r)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->err.code == ERR_STALE)
            return true;
    return false;
}

void remote_deltas_run(struct remote *r, const struct remote_round *round, struct bytes *text)
{
    CLEANUP(buf_done) struct buf delta = {0};
    const struct bytes whole = *text;
    if (can_all_decode(r) && delta_encode(delta_base_of(r->shelf), whole, &delta)) {
        *text = buf_view(&delta);
        (void)remote_round_run(r, round);
        *text = whole;
        if (!has_any_other_base(r))
            return;
    }

    (void)remote_round_run(r, round);
}
