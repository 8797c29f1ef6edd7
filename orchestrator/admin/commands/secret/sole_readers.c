/* sole_readers: runs the analysis of `secret show` for single people, on the documents of a put's plan. */
#include "orchestrator/admin/commands/secret/sole_readers.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/spec.h"

void sole_readers_add(struct access_findings *f, const struct put *p)
{
    const struct roster *roster = &p->plan.roster->roster;
    if (spec_is_development(p->remote->network, roster))
        return;

    CLEANUP(access_network_close)
    struct access_network network = {.root = shelf_root(p->remote->shelf),
                                     .inventory = shelf_inventory(p->remote->shelf),
                                     .status = p->plan.status,
                                     .roster = roster};
    CLEANUP(access_close) struct access access;
    struct err why = {0};
    access_network_open(&network);

    int rc = access_open(&network, p->plan.policy, &access, &why);
    if (rc == 0)
        rc = access_findings_add_secret(f, &access, p->envelope, &p->envelope->envelope, &why);
    f->has_more |= rc != 0;
}

void sole_readers_write(const struct access_findings *f, const char *deed, struct buf *out)
{
    const struct access_finding *last = NULL;
    struct description names = {""};
    size_t count = 0;
    for (size_t i = 0; i < f->count; i++) {
        if (!access_findings_is_new_reader(f, i))
            continue;
        last = &f->at[i];
        count++;
        description_add(&names, ", ", "%s", last->who);
    }

    if (count == 0 && f->has_more)
        buf_printf(out, "It is not known whether a single person can %s. See `enfilade secret show`.\n", deed);
    else if (count > 1 || f->has_more)
        buf_printf(out, "Each of these alone can %s: %s%s. `enfilade secret show` says how.\n", deed, names.text,
                   f->has_more ? ", and possibly others" : "");
    else if (last != NULL && last->way->holder != NULL)
        buf_printf(out, "Besides the workloads, %s can %s, %s.\n", last->who, deed, last->way->how);
    else if (last != NULL)
        buf_printf(out, "%s alone can %s, %s.\n", last->who, deed, last->way->how);
}
