/* data_compare: looks up the hashes that the nodes list among those of the saved notes. */
#include "orchestrator/admin/commands/host/data_compare.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include <inttypes.h>
#include <stdlib.h>

#define SAVED_MAX ((size_t)HASH_LEN << 24)

int data_compare_begin(struct data_compare *c, struct remote *r, struct err *err)
{
    data_compare_done(c);
    buf_init(&c->saved, SAVED_MAX);
    TRY(remote_sync(r, err));
    return versions_lists_claims(&(struct versions_query){.remote = r}, &c->listed, err);
}

void data_compare_add(struct data_compare *c, enum document_type type, uint64_t version, struct bytes note)
{
    uint8_t hash[HASH_LEN];
    if (c->saved.max == 0 || note_hash(note, hash, NULL) != 0)
        return;

    buf_put(&c->saved, BYTES_OF(hash));
    c->newest[type] = max_u64(c->newest[type], version);
}

static bool is_saved(const struct data_compare *c, const uint8_t hash[HASH_LEN])
{
    return bsearch(hash, c->saved.p, c->saved.len / HASH_LEN, HASH_LEN, hash_compare) != NULL;
}

static bool is_unsaved(const void *compare, const struct remote_envelope *e)
{
    return !is_saved(compare, e->hash);
}

static int check_document(const struct data_compare *c, const struct document *d, struct err *err)
{
    if (d == NULL || is_saved(c, d->hash))
        return 0;

    const bool keeps_only_newest = d->type == DOCUMENT_STATUS || d->type == DOCUMENT_INVENTORY;
    if (keeps_only_newest && c->newest[d->type] > d->version)
        return 0;
    return err_set(err, ERR_STALE, "the other nodes have %s %" PRIu64, document_type_name(d->type), d->version);
}

static int check_documents(const struct data_compare *c, const struct shelf *shelf, struct err *err)
{
    const struct document *status = shelf_status(shelf);
    TRY(check_document(c, shelf_root(shelf), err));
    TRY(check_document(c, shelf_roster(shelf), err));
    TRY(check_document(c, shelf_inventory(shelf), err));
    TRY(check_document(c, status, err));

    for (size_t i = 0; status != NULL && i < status->status.document_count; i++)
        TRY(check_document(c, shelf_find_hash(shelf, DOCUMENT_POLICY, status->status.documents[i].hash), err));
    for (size_t i = 0; i < c->listed.record_count; i++)
        TRY(check_document(c, c->listed.records[i], err));
    return 0;
}

/* Every acknowledged put is on a majority. Fewer holders do not count, so one node cannot make the backups fail by
 * inventing a version. Any renewal of a version will do, because each node deletes expired ones at its own time. */
static int check_versions(const struct data_compare *c, size_t majority, struct err *err)
{
    const struct remote_envelope *end = c->listed.at + c->listed.count;
    for (const struct remote_envelope *e = c->listed.at; e < end;) {
        const struct remote_envelope *first = e;
        bool is_needed = false, is_there = false;
        for (; e < end && remote_batches_is_same_secret(e, first) && e->generation == first->generation; e++) {
            is_needed |= e->access == SECRET_READABLE && e->holder_count + c->listed.silent_count >= majority;
            is_there |= is_saved(c, e->hash);
        }

        if (is_needed && !is_there)
            return err_set(err, ERR_STALE, "the other nodes have version %" PRIu64 " of a secret", first->generation);
    }
    return 0;
}

int data_compare_finish(struct data_compare *c, struct remote *r, struct err *err)
{
    if (!buf_ok(&c->saved) || c->saved.len == 0)
        return err_nomem(err);

    qsort(c->saved.p, c->saved.len / HASH_LEN, HASH_LEN, hash_compare);

    /* Nothing has to be fetched or checked for a secret whose record and versions are all saved. */
    if (remote_envelopes_select(r, &c->listed, is_unsaved, c, err) != 0)
        return err_wrap(err, ERR_UNAVAILABLE, "it cannot be compared with the other nodes");

    TRY(check_documents(c, r->shelf, err));
    return c->listed.count > 0 ? check_versions(c, r->majority, err) : 0;
}

void data_compare_done(struct data_compare *c)
{
    remote_envelopes_done(&c->listed);
    buf_done(&c->saved);
    *c = (struct data_compare){.listed.count = 0};
}
