/* data_aside: compares the nodes' lists with the hashes of the store's own documents. */
#include "orchestrator/admin/commands/host/data_aside.h"
#include "common/base/cleanup.h"
#include "common/documents/repair.h"
#include "orchestrator/admin/versions/versions_incomplete.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include <stdlib.h>

/* A node that was off during a repair never gets its record. */
static bool may_lack_repairs(const struct shelf *s, const struct document *d)
{
    CLEANUP_POINTER(document_unref) struct document *effective = NULL;
    return repair_apply(d, shelf_roster(s), shelf_last_status(s), &effective) != 0 ||
           versions_incomplete_find(effective, shelf_roster(s), shelf_last_status(s)) != NULL;
}

void data_aside_add_own(struct buf *own, const struct shelf *shelf, const struct document *d)
{
    if (d->type != DOCUMENT_ENVELOPE || !may_lack_repairs(shelf, d))
        buf_put(own, BYTES_OF(d->hash));
}

/* The leaver may operate a node, and could fill every backup with what he has signed since. */
static bool is_wanted(const struct buf *own, const struct remote_envelope *e)
{
    const bool is_own = own->len > 0 && bsearch(e->hash, own->p, own->len / HASH_LEN, HASH_LEN, hash_compare) != NULL;
    return !is_own && e->holder_count > 1;
}

static int fetch_one(struct remote *r, const struct remote_envelope *e, remote_envelope_visit visit, void *arg,
                     struct err *err)
{
    const struct versions_query q = {.remote = r};
    if (e->is_record)
        return versions_lists_fetch(&q, e, 1, visit, arg, err);

    /* The second attempt fails only if the nodes are silent, and not for an envelope that no policy verifies. */
    CLEANUP_POINTER(document_unref) struct document *joined = NULL;
    if (remote_batches_fetch_copies(r, e, &joined, &(struct err){}) != 0)
        return versions_lists_fetch(&q, e, 1, visit, arg, err);
    return visit(arg, joined, err);
}

int data_aside_fetch(struct remote *r, struct buf *own, remote_envelope_visit visit, void *arg, struct err *err)
{
    if (!buf_ok(own))
        return err_nomem(err);
    if (own->len > 0)
        qsort(own->p, own->len / HASH_LEN, HASH_LEN, hash_compare);

    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {};
    TRY(versions_lists_set_aside(&(struct versions_query){.remote = r}, &list, err));
    for (const struct remote_envelope *e = list.at; e < list.at + list.count; e++)
        if (is_wanted(own, e))
            TRY(fetch_one(r, e, visit, arg, err));
    return 0;
}
