/* former_shares: compares every node that once held a slot with its present holder, and with the roster. */
#include "orchestrator/admin/survey/former_shares.h"
#include "common/admission/holders.h"
#include "common/documents/repair.h"
#include <stdio.h>

#define FORMER_SHARES_MAX ((size_t)1 << 20) /* bytes */

struct search {
    const struct document *envelope, *roster;
    struct past_nodes *past;
    size_t stage;
    struct buf *found;
};

static int add_if_former(void *arg, size_t stage, const struct envelope_member *m)
{
    struct search *f = arg;
    const struct envelope_member *now = holders_in_slot(&f->envelope->envelope.stages[stage], m->slot);
    const struct roster_node *listed = roster_find(f->roster, bytes_str(m->node));
    if (stage != f->stage || now == NULL || (listed != NULL && str_equal(now->node, m->node)))
        return 0;

    struct access_former_share share = {.member = now};
    const struct past_node *past = listed == NULL ? past_nodes_find(f->past, m->node) : NULL;
    WORDS_COPY(share.node, m->node);
    (void)snprintf(share.operator_, sizeof(share.operator_), "the operator of %.40s", m->node);
    if (listed != NULL || past != NULL)
        WORDS_COPY(share.operator_, listed != NULL ? listed->operator_ : past->operator_);

    buf_put(f->found, BYTES(&share, sizeof(share)));
    return buf_ok(f->found) ? 0 : ERR_NOMEM;
}

int former_shares_find(const struct document *envelope, const struct document *roster, struct past_nodes *past,
                       struct buf *ret_shares, struct err *err)
{
    struct search f = {.envelope = envelope, .roster = roster, .past = past, .found = ret_shares};
    buf_init(ret_shares, FORMER_SHARES_MAX);

    for (; f.stage < envelope->envelope.stage_count; f.stage++)
        if (repair_each_holder(envelope, f.stage, add_if_former, &f) != 0)
            return err_nomem(err);
    return 0;
}
