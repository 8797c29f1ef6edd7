/* withdrawal_report: compares the newest envelopes here with what the previous status withdraws. */
#include "orchestrator/admin/commands/files/withdrawal_report.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include <inttypes.h>
#include <stdio.h>

#define SHOWN_MAX 20u

struct visit_stats {
    const struct document *status; /* or NULL */
    size_t replaced_count, new_count;
};

static bool has_unwithdrawn_generations(void *arg, const struct envelope_header *c)
{
    struct visit_stats *t = arg;
    if (c->generation == 1)
        return false;
    t->replaced_count++;
    return t->status == NULL || !revoked_is_withdrawn(t->status, c->owner, c->id, c->generation - 1);
}

static int on_envelope(void *arg, const struct indexed_envelope *e, struct err *)
{
    struct visit_stats *t = arg;
    const struct document *d = e->document;
    if (t->new_count < SHOWN_MAX)
        (void)fprintf(stderr, "enfilade: withdrawing envelope %s (operation %s) before version %" PRIu64 "\n", d->name,
                      d->envelope.operation, d->version);
    t->new_count++;
    return 0;
}

int withdrawal_report_print(const struct loader *l, bool *ret_is_empty, struct err *err)
{
    struct visit_stats t = {.status = shelf_last_status(l->shelf)};
    TRY(envelope_index_each_of(l, has_unwithdrawn_generations, on_envelope, &t, err));

    if (t.new_count > SHOWN_MAX)
        (void)fprintf(stderr, "enfilade: and the older versions of %zu more\n", t.new_count - SHOWN_MAX);
    if (t.new_count == 0)
        (void)fprintf(stderr, "enfilade: --withdraw-older withdraws nothing: %s\n",
                      t.replaced_count == 0 ? "no envelope here has a version above 1"
                                            : "the older versions of all envelopes here are withdrawn already");
    if (ret_is_empty != NULL)
        *ret_is_empty = t.new_count == 0;
    return 0;
}
