/* versions: fetches the listed versions in portions, and gives each its state. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/documents/secret_kind.h"
#include "orchestrator/admin/remote/remote_secret.h"
#include "orchestrator/admin/versions/versions_inside.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PORTION_MAX 1024u
#define PROGRESS_MS 2000u

struct reading {
    const struct versions_query *query;
    versions_visit visit;
    void *arg;

    const struct remote_envelopes *list;
    struct document *portion[PORTION_MAX];
    size_t portion_count;
    struct document *previous; /* a reference to the last version that was examined */
    uint64_t latest;           /* of its secret: the generation that is current unless it is closed, or 0 */
};

bool versions_is_in_use(const struct stored_version *v)
{
    const bool is_data_key = secret_kind_of(&v->envelope->envelope) == SECRET_KIND_DECRYPTING;
    return v->state == VERSION_CURRENT || v->state == VERSION_OLDER || (v->state == VERSION_CLOSED && is_data_key);
}

/* ---- from files */

static int visit_file(void *reading, const struct indexed_envelope *e, struct err *err)
{
    const struct reading *k = reading;
    struct secret_state state;
    (void)!secret_state_read(k->query->status, NULL, e->document->envelope.owner, e->document->envelope.id, &state,
                             NULL);

    const bool is_readable = secret_state_access(&state, secret_version_of(e->document)) == SECRET_READABLE;
    return k->visit(k->arg,
                    &(struct stored_version){e->document, .state = is_readable ? VERSION_OLDER : VERSION_CLOSED}, err);
}

static int verify_file(void *reading, const struct indexed_envelope *e, struct err *err)
{
    const struct reading *k = reading;
    return k->query->verify != NULL ? k->query->verify(k->query->arg, e, err) : 0;
}

static int read_files(struct reading *k, struct err *err)
{
    CLEANUP(envelope_index_done)
    struct envelope_index index = {.is_quiet = !k->query->shows_progress, .verify = verify_file, .visits_older = true};
    TRY(envelope_index_add(&index, k->query->files, ENVELOPE_INDEX_SHELF | ENVELOPE_INDEX_DIRECTORY, err));
    return envelope_index_each(&index, NULL, NULL, visit_file, k, err);
}

/* ---- one fetched version */

static int by_secret(const struct document *a, const struct document *b)
{
    const int order = memcmp(a->envelope.owner, b->envelope.owner, ED25519_PUBLIC_LEN);
    return order != 0 ? order : memcmp(a->envelope.id, b->envelope.id, ENVELOPE_ID_LEN);
}

/* The order of the nodes' list, with the latest renewal first. */
static int newest_first(const void *x, const void *y)
{
    const struct document *a = *(struct document *const *)x, *b = *(struct document *const *)y;
    const int order = by_secret(a, b);
    if (order != 0)
        return order;
    if (a->envelope.origin != b->envelope.origin)
        return a->envelope.origin > b->envelope.origin ? -1 : 1;
    if (a->version != b->version)
        return a->version > b->version ? -1 : 1;
    return (a->issued_ms < b->issued_ms) - (a->issued_ms > b->issued_ms);
}

/* If a part of the status is missing, the version counts as readable. */
static enum version_state find_state(struct reading *k, const struct document *d)
{
    const struct envelope *e = &d->envelope;
    struct secret_state state;
    if (k->query->status != NULL)
        (void)!secret_state_read(k->query->status, remote_envelopes_record(k->list, e->owner, e->id), e->owner, e->id,
                                 &state, NULL);
    else
        (void)!remote_envelopes_state(k->query->remote, k->list, e->owner, e->id, &state, NULL);

    if (k->latest == 0 && secret_state_prefers(&state, secret_version_of(d), (struct secret_version){0}))
        k->latest = d->version;
    if (secret_state_access(&state, secret_version_of(d)) != SECRET_READABLE)
        return VERSION_CLOSED;
    return d->version == k->latest ? VERSION_CURRENT : VERSION_OLDER;
}

static int examine(struct reading *k, struct document *d, size_t number, struct err *err)
{
    const bool is_same_secret = k->previous != NULL && by_secret(k->previous, d) == 0;
    if (is_same_secret && k->previous->version == d->version &&
        hash_equal(k->previous->envelope.dek_commitment, d->envelope.dek_commitment))
        return 0;

    document_unref(k->previous);
    k->previous = document_ref(d);
    if (!is_same_secret)
        k->latest = 0;

    const enum version_state state = k->list->at->is_set_aside ? VERSION_SET_ASIDE : find_state(k, d);
    if (k->query->scope == VERSIONS_CURRENT && state != VERSION_CURRENT) /* a node that is behind has listed it */
        return 0;

    const struct remote_envelope *listed = state != VERSION_SET_ASIDE ? remote_secret_entry(k->list, d) : NULL;
    return k->visit(k->arg, &(struct stored_version){d, state, listed, number, k->list->count}, err);
}

/* ---- a list */

static int keep(void *reading, struct document *d, struct err *)
{
    struct reading *k = reading;
    if (d->type == DOCUMENT_ENVELOPE)
        k->portion[k->portion_count++] = document_ref(d);
    return 0;
}

static int read_portion(struct reading *k, size_t first, size_t count, struct err *err)
{
    const struct versions_query *q = k->query;
    k->portion_count = 0;
    const int fetch_rc = versions_lists_fetch(q, k->list->at + first, count, keep, k, err);
    qsort((void *)k->portion, k->portion_count, sizeof(struct document *), newest_first);

    int rc = q->is_best_effort ? 0 : fetch_rc;
    for (size_t i = 0; i < k->portion_count; i++) {
        if (rc == 0)
            rc = examine(k, k->portion[i], first + i, err);
        document_unref(k->portion[i]);
    }
    return rc != 0 ? rc : fetch_rc;
}

static int read_list(struct reading *k, const struct remote_envelopes *list, struct err *err)
{
    uint64_t progress_ms = clock_system_monotonic_ms() + PROGRESS_MS;
    k->list = list;
    for (size_t first = 0; first < list->count; first += PORTION_MAX) {
        const size_t count = min_size(list->count - first, PORTION_MAX);
        TRY(read_portion(k, first, count, err));

        if (!k->query->shows_progress || clock_system_monotonic_ms() < progress_ms)
            continue;
        progress_ms = clock_system_monotonic_ms() + PROGRESS_MS;
        (void)fprintf(stderr, "enfilade: checked %zu of %zu versions\n", first + count, list->count);
    }
    return 0;
}

/* A closed version with other rules than a later one comes back only with the policy role's signatures. If the later
 * one has the same rules, that one stands for it. */
static int keep_those_of_owners(const struct remote *r, struct remote_envelopes *list, struct err *err)
{
    size_t kept = 0;
    struct remote_envelope latest = {.generation = 0};
    for (size_t i = 0; i < list->count; i++) {
        const struct remote_envelope e = list->at[i];
        if (i == 0 || !remote_batches_is_same_secret(&latest, &e))
            latest = e;

        struct secret_state state;
        TRY(remote_envelopes_state(r, list, e.owner, e.id, &state, err));
        const bool is_closed = secret_state_is_closed(&state, (struct secret_version){e.generation, e.origin});
        if (e.generation >= state.blocked_below && !(is_closed && e.generation < latest.generation))
            list->at[kept++] = e;
    }
    list->count = kept;
    return 0;
}

static int read_nodes(struct reading *k, struct err *err)
{
    const struct versions_query *q = k->query;
    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0}, set_aside = {0};
    const int list_rc = versions_lists_get(q, &list, err);
    if (list_rc != 0 && !q->is_best_effort)
        return list_rc;

    if (q->scope == VERSIONS_OF_OWNERS)
        TRY(keep_those_of_owners(q->remote, &list, err));
    if (q->shorten != NULL)
        q->shorten(q->arg, &list);
    TRY(read_list(k, &list, err));
    if (list_rc != 0 || q->scope != VERSIONS_ALL)
        return list_rc;

    TRY(versions_lists_set_aside(q, &set_aside, err));
    return read_list(k, &set_aside, err);
}

int versions_read(const struct versions_query *q, versions_visit visit, void *arg, struct err *err)
{
    struct reading k = {.query = q, .visit = visit, .arg = arg};
    const int rc = q->remote != NULL ? read_nodes(&k, err) : read_files(&k, err);
    document_unref(k.previous);
    return rc;
}
