/* guard_versions: fetches the versions in portions. It reads no cache, where a damaged file could hide one. */
#include "orchestrator/admin/guard/guard_versions.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/documents/secret_kind.h"
#include "orchestrator/admin/remote/remote_envelopes.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PORTION_MAX 256u
#define PROGRESS_MS 2000u

/* If a part of the status is missing, the version counts as readable. */
static int visit(const struct guard_versions *v, const struct document *d, const struct document *record,
                 struct err *err)
{
    struct secret_state state;
    (void)!secret_state_read(v->status, record, d->envelope.owner, d->envelope.id, &state, NULL);
    const bool is_removed = secret_state_access(&state, secret_version_of(d)) != SECRET_READABLE &&
                            secret_kind_of(&d->envelope) != SECRET_KIND_DECRYPTING;
    return v->visit(v->arg, d, is_removed, err);
}

/* ---- from files */

static int visit_file(void *v, const struct indexed_envelope *e, struct err *err)
{
    return visit(v, e->document, NULL, err);
}

static int verify_file(void *arg, const struct indexed_envelope *e, struct err *err)
{
    const struct guard_versions *v = arg;
    return v->verify(v->arg, e, err);
}

static int each_file(struct guard_versions v, struct err *err)
{
    CLEANUP(envelope_index_done)
    struct envelope_index index = {.is_quiet = v.is_quiet, .verify = verify_file, .visits_older = true};
    TRY(envelope_index_add(&index, v.documents, ENVELOPE_INDEX_SHELF | ENVELOPE_INDEX_DIRECTORY, err));
    return envelope_index_each(&index, NULL, NULL, visit_file, &v, err);
}

/* ---- from the nodes */

struct portion {
    struct document *at[PORTION_MAX];
    size_t count;
};

static int keep(void *arg, struct document *envelope, struct err *err)
{
    struct portion *p = arg;
    (void)err;
    p->at[p->count++] = document_ref(envelope);
    return 0;
}

static int by_version(const struct document *a, const struct document *b)
{
    int order = memcmp(a->envelope.id, b->envelope.id, ENVELOPE_ID_LEN);
    if (order == 0)
        order = memcmp(a->envelope.owner, b->envelope.owner, ED25519_PUBLIC_LEN);
    return order != 0 ? order : (a->version < b->version) - (a->version > b->version);
}

static int by_renewal(const void *x, const void *y)
{
    const struct document *a = *(struct document *const *)x, *b = *(struct document *const *)y;
    int order = by_version(a, b);
    return order != 0 ? order : (a->issued_ms < b->issued_ms) - (a->issued_ms > b->issued_ms);
}

static int each_listed(const struct guard_versions *v, const struct remote_envelopes *list, struct err *err)
{
    uint64_t progress_ms = clock_system_monotonic_ms() + PROGRESS_MS;
    int rc = 0;
    for (size_t first = 0; rc == 0 && first < list->count; first += PORTION_MAX) {
        const size_t count = min_size(list->count - first, PORTION_MAX);
        struct portion p = {.count = 0};
        rc = remote_batches_fetch(v->documents->remote, list->at + first, count, keep, &p, err);

        /* Of several renewals of one version, only the newest is visited. */
        qsort((void *)p.at, p.count, sizeof(struct document *), by_renewal);
        for (size_t i = 0; rc == 0 && i < p.count; i++)
            if (i == 0 || by_version(p.at[i - 1], p.at[i]) != 0)
                rc = visit(v, p.at[i], remote_envelopes_record(list, p.at[i]->envelope.owner, p.at[i]->envelope.id),
                           err);
        for (size_t i = 0; i < p.count; i++)
            document_unref(p.at[i]);

        if (v->is_quiet || clock_system_monotonic_ms() < progress_ms)
            continue;
        progress_ms = clock_system_monotonic_ms() + PROGRESS_MS;
        (void)fprintf(stderr, "enfilade: checked %zu of %zu versions\n", first + count, list->count);
    }
    return rc;
}

int guard_versions_each(const struct guard_versions *v, struct err *err)
{
    struct remote *r = v->documents->remote;
    struct remote_envelopes list;
    bool may_read = false;
    if (r == NULL)
        return each_file(*v, err);

    int rc = remote_envelopes_list_all(r, v->owner, NULL, &list, NULL, err);
    for (size_t i = 0; i < r->count; i++)
        may_read = may_read || (r->nodes[i]->rights & LOGIN_READ) != 0;

    if (rc == 0)
        rc = each_listed(v, &list, err);
    remote_envelopes_done(&list);

    if (rc == 0 && !v->is_quiet && v->owner == NULL)
        (void)!remote_envelopes_sync(r, NULL); /* for later commands with --offline */
    if (rc != 0 && !may_read)
        return err_set(err, rc, "your key cannot list them before it is part of the network");
    return rc;
}
