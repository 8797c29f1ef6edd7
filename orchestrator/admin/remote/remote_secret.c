/* remote_secret: lists one secret, and fetches either all its versions or only the wanted one. */
#include "orchestrator/admin/remote/remote_secret.h"
#include "common/base/value_text.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/client/remote/remote_early.h"
#include <stdlib.h>
#include <string.h>

#define EARLY_SOURCES 2u /* nodes that are asked for the documents before the list says which are wanted */

static int add_envelope(void *arg, struct document *envelope, struct err *)
{
    struct remote_secret *s = arg;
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

static int list_secret(struct remote *r, const uint8_t *owner, const uint8_t *id, struct remote_secret *ret,
                       bool *ret_complete, struct err *err)
{
    *ret = (struct remote_secret){.count = 0};
    TRY(remote_envelopes_list_all(r, owner, id, &ret->list, ret_complete, err));
    TRY(remote_envelopes_state(r, &ret->list, owner, id, &ret->state, err));

    struct document *record = remote_envelopes_record(&ret->list, owner, id);
    ret->record = record != NULL ? document_ref(record) : NULL;

    /* remote_secret_get_latest may fetch an envelope twice. */
    ret->envelopes = alloc_zeroed(2 * ret->list.count + 1, sizeof(struct document *));
    return 0;
}

static struct secret_state without_bounds(const struct secret_state *state)
{
    return (struct secret_state){.current = state->current, .as_of = state->as_of};
}

static void conclude(struct remote_secret *s)
{
    const struct secret_state unbounded = without_bounds(&s->state);
    qsort(s->envelopes, s->count, sizeof(struct document *), compare_envelopes);
    s->current = secret_state_current(&s->state, s->envelopes, s->count);
    s->latest = secret_state_current(&unbounded, s->envelopes, s->count);

    s->highest = s->state.number;
    if (s->state.blocked_below > s->highest)
        s->highest = s->state.blocked_below - 1;
    if (s->count > 0 && s->envelopes[0]->version > s->highest)
        s->highest = s->envelopes[0]->version;
}

int remote_secret_get(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                      struct remote_secret *ret, bool *ret_complete, struct err *err)
{
    TRY(list_secret(r, owner, id, ret, ret_complete, err));
    TRY(remote_batches_fetch(r, ret->list.at, ret->list.count, add_envelope, ret, err));
    conclude(ret);
    return 0;
}

static struct bytes owner_at(const struct remote *r, size_t index, const char *name)
{
    const struct root *root = &shelf_roots_at(r->shelf, index)->root;
    const struct root_owner *owner = secret_name_owner(root->owners, root->owner_count, name);
    return owner != NULL ? BYTES_OF(owner->key.public) : BYTES_NONE;
}

int remote_secret_get_by_name(struct remote *r, const char *name, size_t *io_root, struct remote_secret *io,
                              struct err *err)
{
    const struct bytes owner = owner_at(r, *io_root - 1, name);
    while (*io_root > 0 && bytes_equal(owner, owner_at(r, *io_root - 1, name)))
        (*io_root)--;

    remote_secret_done(io);
    if (owner.len == 0)
        return 0;

    uint8_t id[ENVELOPE_ID_LEN];
    secret_name_id(r->network, owner.p, name, id);
    return remote_secret_get(r, owner.p, id, io, NULL, err);
}

void remote_secret_done(struct remote_secret *s)
{
    for (size_t i = 0; i < s->count; i++)
        document_unref(s->envelopes[i]);
    free(s->envelopes);
    document_unref(s->record);
    remote_envelopes_done(&s->list);
    *s = (struct remote_secret){.count = 0};
}

static int compare_with_entry(const void *envelope, const void *entry)
{
    const struct document *d = envelope;
    const struct remote_envelope *e = entry;
    int order = memcmp(d->envelope.owner, e->owner, sizeof(e->owner));
    if (order == 0)
        order = memcmp(d->envelope.id, e->id, sizeof(e->id));
    if (order != 0)
        return order;
    if (d->envelope.origin != e->origin)
        return d->envelope.origin > e->origin ? -1 : 1;
    if (d->version != e->generation)
        return d->version > e->generation ? -1 : 1;
    return memcmp(d->hash, e->hash, HASH_LEN);
}

const struct remote_envelope *remote_secret_entry(const struct remote_envelopes *list, const struct document *envelope)
{
    return list->count > 0 ? bsearch(envelope, list->at, list->count, sizeof(*list->at), compare_with_entry) : NULL;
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

/* Fetches the best candidate for the current version in this state. */
static int fetch_best(struct remote *r, struct remote_secret *s, struct secret_state state, struct err *err)
{
    struct remote_envelopes wanted = {.at = alloc_zeroed(s->list.count + 1, sizeof(*wanted.at))};
    const size_t count_before = s->count;
    int rc = 0;

    for (size_t i = 0; i < s->list.count; i++) {
        const struct secret_version v = {s->list.at[i].generation, s->list.at[i].origin};
        if (secret_state_prefers(&state, v, (struct secret_version){0}))
            wanted.at[wanted.count++] = s->list.at[i];
    }

    for (size_t first = 0, end; rc == 0 && s->count == count_before && first < wanted.count; first = end) {
        end = end_of_group(&wanted, first);
        rc = remote_batches_fetch(r, wanted.at + first, end - first, add_envelope, s, err);
    }
    free(wanted.at);
    return rc;
}

int remote_secret_get_latest(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN],
                             const uint8_t id[ENVELOPE_ID_LEN], struct remote_secret *ret, bool *ret_complete,
                             struct err *err)
{
    TRY(list_secret(r, owner, id, ret, ret_complete, err));
    TRY(fetch_best(r, ret, (struct secret_state){.number = 0}, err));
    conclude(ret);

    if (ret->latest == NULL)
        TRY(fetch_best(r, ret, without_bounds(&ret->state), err));
    conclude(ret);
    return 0;
}

/* The documents are requested first, so that they have arrived when the list has. */
void remote_secret_ask_early(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN],
                             const uint8_t id[ENVELOPE_ID_LEN])
{
    const struct value_text name = hex_text(BYTES(id, ENVELOPE_ID_LEN));
    struct msg_document_want wants[] = {
        {.type = bytes_str(document_type_name(DOCUMENT_ENVELOPE)), .name = bytes_str(name.text)},
        {.type = bytes_str(document_type_name(DOCUMENT_RECORD)), .name = bytes_str(name.text)}};
    const struct message documents = {.type = MESSAGE_GET_DOCUMENTS, .get_documents.wants = {wants, 2}};
    const struct message list = {.type = MESSAGE_SECRETS_GET,
                                 .secrets_get = {.owner = BYTES(owner, ED25519_PUBLIC_LEN),
                                                 .id = BYTES(id, ENVELOPE_ID_LEN),
                                                 .all_versions = 1}};

    remote_early_ask(r, &documents, MESSAGE_DOCUMENTS, EARLY_SOURCES);
    remote_early_ask(r, &list, MESSAGE_SECRETS, r->count);
}

int remote_envelopes_get(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                         struct document **ret, struct err *err)
{
    CLEANUP(remote_secret_done) struct remote_secret s;
    TRY(list_secret(r, owner, id, &s, NULL, err));
    TRY(fetch_best(r, &s, s.state, err));

    struct document *found = secret_state_current(&s.state, s.envelopes, s.count);
    if (found == NULL)
        return err_set(err, ERR_NOT_FOUND, "the nodes have no such envelope");

    *ret = document_ref(found);
    return 0;
}
