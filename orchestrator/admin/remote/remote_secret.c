/* remote_secret: lists one secret, and fetches either all its versions or only the wanted one. */
#include "orchestrator/admin/remote/remote_secret.h"
#include <stdlib.h>

static int add_envelope(void *arg, struct document *envelope, struct err *err)
{
    struct remote_secret *s = arg;
    (void)err;
    s->envelopes[s->count++] = document_ref(envelope);
    return 0;
}

static int compare_envelopes(const void *x, const void *y)
{
    const struct document *a = *(struct document *const *)x, *b = *(struct document *const *)y;
    if (a->version != b->version)
        return a->version > b->version ? -1 : 1;
    return (a->issued_ms < b->issued_ms) - (a->issued_ms > b->issued_ms);
}

static int list_secret(struct remote *r, const uint8_t *owner, const uint8_t *id, struct remote_envelopes *ret_list,
                       struct remote_secret *ret, bool *ret_complete, struct err *err)
{
    *ret = (struct remote_secret){.count = 0};
    TRY(remote_envelopes_list_all(r, owner, id, ret_list, ret_complete, err));
    TRY(remote_envelopes_state(r, ret_list, owner, id, &ret->state, err));
    struct document *record = remote_envelopes_record(ret_list, owner, id);
    ret->record = record != NULL ? document_ref(record) : NULL;
    ret->envelopes = calloc(ret_list->count + 1, sizeof(struct document *));
    return ret->envelopes != NULL ? 0 : err_set(err, ERR_NOMEM, "out of memory");
}

int remote_secret_get(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                      struct remote_secret *ret, bool *ret_complete, struct err *err)
{
    struct remote_envelopes list;
    int rc = list_secret(r, owner, id, &list, ret, ret_complete, err);
    if (rc == 0)
        rc = remote_envelopes_fetch(r, list.at, list.count, add_envelope, ret, err);
    remote_envelopes_done(&list);
    TRY(rc);
    qsort(ret->envelopes, ret->count, sizeof(struct document *), compare_envelopes);
    ret->current = secret_state_current(&ret->state, ret->envelopes, ret->count);
    ret->highest = ret->state.number;
    if (ret->state.blocked_below > ret->highest)
        ret->highest = ret->state.blocked_below - 1;
    if (ret->count > 0 && ret->envelopes[0]->version > ret->highest)
        ret->highest = ret->envelopes[0]->version;
    return 0;
}

void remote_secret_done(struct remote_secret *s)
{
    for (size_t i = 0; i < s->count; i++)
        document_unref(s->envelopes[i]);
    free(s->envelopes);
    document_unref(s->record);
    *s = (struct remote_secret){.count = 0};
}

/* ---- one version */

/* Returns the end of the entries that must be fetched together: all from `first` down to the next generation that two
 * nodes list. So any number of invented generations costs only one call. */
static size_t end_of_group(const struct remote_envelopes *list, size_t first)
{
    size_t end = first;
    while (end + 1 < list->count && list->at[end].holder_count < 2)
        end++;
    const uint64_t generation = list->at[end].generation;
    while (end < list->count && list->at[end].generation == generation)
        end++;
    return end;
}

static void keep_candidates(struct remote_envelopes *list, const struct secret_state *state, uint64_t generation)
{
    size_t kept = 0;
    for (size_t i = 0; i < list->count; i++) {
        const struct secret_version v = {list->at[i].generation, list->at[i].origin};
        if (generation > 0 ? v.generation == generation : secret_state_prefers(state, v, (struct secret_version){0}))
            list->at[kept++] = list->at[i];
    }
    list->count = kept;
}

int remote_envelopes_get(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                         uint64_t generation, struct document **ret, struct err *err)
{
    struct remote_envelopes list;
    struct remote_secret s;
    int rc = list_secret(r, owner, id, &list, &s, NULL, err);
    keep_candidates(&list, &s.state, generation);
    for (size_t first = 0, end; rc == 0 && s.count == 0 && first < list.count; first = end) {
        end = end_of_group(&list, first);
        rc = remote_envelopes_fetch(r, list.at + first, end - first, add_envelope, &s, err);
    }
    if (generation > 0) /* a rollback leaves the other versions readable */
        s.state.current = s.state.as_of = 0;
    struct document *found = secret_state_current(&s.state, s.envelopes, s.count);
    if (rc == 0 && found == NULL)
        rc = err_set(err, ERR_NOT_FOUND, "the nodes have no such envelope");
    if (rc == 0)
        *ret = document_ref(found);
    remote_envelopes_done(&list);
    remote_secret_done(&s);
    return rc;
}
