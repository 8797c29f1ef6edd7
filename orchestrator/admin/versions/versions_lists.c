/* versions_lists: chooses the request that fits a query. */
#include "orchestrator/admin/versions/versions_lists.h"
#include "common/base/cleanup.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/versions/versions_cache.h"

static const char *prefix_of(const struct versions_query *q)
{
    return q->prefix != NULL ? q->prefix : "";
}

int versions_lists_get(const struct versions_query *q, struct remote_envelopes *ret, struct err *err)
{
    TRY(remote_envelopes_list_prefix(q->remote, q->owner, prefix_of(q), q->scope != VERSIONS_CURRENT, ret, err));
    if (q->is_repeated && q->prefix == NULL)
        versions_cache_prune(q->remote, q->owner, ret->at, ret->count);
    return 0;
}

int versions_lists_set_aside(const struct versions_query *q, struct remote_envelopes *ret, struct err *err)
{
    return remote_envelopes_list_set_aside(q->remote, q->owner, q->set_aside_id, ret, err);
}

int versions_lists_each_set_aside(const struct versions_query *q, remote_envelope_visit visit, struct err *err)
{
    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0};
    TRY(versions_lists_set_aside(q, &list, err));
    return remote_batches_fetch(q->remote, list.at, list.count, visit, q->arg, err);
}

int versions_lists_claims(const struct versions_query *q, struct remote_envelopes *ret, struct err *err)
{
    return remote_envelopes_list_claims(q->remote, q->owner, prefix_of(q), ret, err);
}

int versions_lists_fetch(const struct versions_query *q, const struct remote_envelope *wanted, size_t count,
                         remote_envelope_visit visit, void *arg, struct err *err)
{
    if (count == 0)
        return 0;
    return (q->is_repeated ? versions_cache_fetch : remote_batches_fetch)(q->remote, wanted, count, visit, arg, err);
}

/* ---- withdrawn by a status */

static bool may_have_withdrawals(const struct remote *r)
{
    for (size_t i = 0; i < r->status_count; i++)
        if (r->statuses[i]->status.withdrawal_count > 0 || r->statuses[i]->parts != NULL)
            return true;
    return false;
}

static bool is_withdrawn(const void *remote, const struct remote_envelope *e)
{
    const struct remote *r = remote;
    for (size_t i = 0; i < r->status_count; i++)
        if (!e->is_record && revoked_is_withdrawn(r->statuses[i], e->owner, e->id, e->generation))
            return true;
    return false;
}

/* Returns the version that is current unless it is closed, or NULL. One node could invent a readable version in order
 * to hide a withdrawal, so that needs two. */
static const struct remote_envelope *find_latest(const struct remote *r, const struct remote_envelopes *list,
                                                 size_t first, size_t end)
{
    struct secret_state state;
    (void)!remote_envelopes_state(r, list, list->at[first].owner, list->at[first].id, &state, NULL);

    for (const struct remote_envelope *e = list->at + first; e < list->at + end; e++) {
        const bool is_doubtful = e->access == SECRET_READABLE && e->holder_count == 1 && r->majority > 1;
        const struct secret_version version = {e->generation, e->origin};
        if (!is_doubtful && secret_state_prefers(&state, version, (struct secret_version){0}))
            return e;
    }
    return NULL;
}

int versions_lists_withdrawn(const struct versions_query *q, struct remote_envelopes *ret, size_t *ret_older_count,
                             struct err *err)
{
    struct remote *r = q->remote;
    *ret = (struct remote_envelopes){.count = 0};
    *ret_older_count = 0;
    if (!may_have_withdrawals(r))
        return 0;

    TRY(versions_lists_claims(q, ret, err));
    TRY(remote_envelopes_select(r, ret, is_withdrawn, r, err));

    size_t kept = 0;
    for (size_t first = 0, end = 0; first < ret->count; first = end) {
        bool has_blocked = false;
        for (; end < ret->count && remote_batches_is_same_secret(&ret->at[first], &ret->at[end]); end++)
            has_blocked |= ret->at[end].access == SECRET_BLOCKED;

        const struct remote_envelope *latest = find_latest(r, ret, first, end);
        if (latest != NULL && latest->access == SECRET_BLOCKED)
            ret->at[kept++] = *latest;
        else
            *ret_older_count += has_blocked;
    }

    ret->count = kept;
    return 0;
}
