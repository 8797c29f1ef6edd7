/* walk_documents: a walk's documents against those that a node names or lacks. */
#include "common/admission/holders.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/documents/secret_version.h"
#include "orchestrator/walk/walk_inside.h"
#include <string.h>

/* The same judgement as before the walk, under the documents in force now. */
int documents_judge(struct walk *w, struct err *err)
{
    struct shelf *shelf = depot_shelf(w->in.depot);
    uint64_t now = now_ms();
    if (depot_envelope(w->in.depot).len > 0)
        (void)!depot_offer(w->in.depot, depot_envelope(w->in.depot), "envelope",
                           NULL); /* what is refused is not newer */
    TRY(shelf_fresh(shelf, now, err));
    document_unref(w->roster);
    w->roster = document_ref(shelf_find(shelf, DOCUMENT_ROSTER, BYTES_NONE)); /* there: shelf_fresh */
    const struct document *policy = shelf_policy_in_force(shelf, bytes_str(w->in.policy->name));
    if (policy != NULL && policy->version > w->in.policy->version)
        return err_set(err, ERR_STALE, "policy %s was replaced while the chain was walked", policy->name);
    if (!w->in.keeps_generation && secret_version_is_replaced(w->in.depot, w->in.envelope))
        return err_set(err, ERR_STALE, "envelope %s was replaced while the chain was walked", w->in.envelope->name);
    struct document *effective = shelf_find_hash(shelf, DOCUMENT_ENVELOPE, w->envelope->hash);
    if (effective != NULL && effective != w->envelope) {
        document_unref(w->envelope);
        w->envelope = document_ref(effective);
    }
    struct chain_world world = {.policy = w->in.policy,
                                .envelope = w->envelope,
                                .roster = w->roster,
                                .status = shelf_find(shelf, DOCUMENT_STATUS, BYTES_NONE)};
    return chain_check(&world, w->in.chain, now, err);
}

bool documents_newer(void *arg, const struct msg_document_version *v)
{
    const struct attempt *a = arg;
    const struct walk *w = a->walk;
    struct shelf *shelf = depot_shelf(w->in.depot);
    const struct document *ours = NULL;
    enum document_type type = document_type_from(v->type);
    if (bytes_is(v->type, HOLDERS_VERSION_TYPE)) /* a member that did not deliver them is still visited */
        return !a->asked && v->version > w->envelope->envelope.repairs.count;
    if (type == DOCUMENT_INVENTORY && !depot_follows_inventory(w->in.depot))
        return false;
    switch (type) {
    case DOCUMENT_ROOT:
    case DOCUMENT_ROSTER:
    case DOCUMENT_INVENTORY:
    case DOCUMENT_STATUS:
        ours = shelf_find(shelf, type, BYTES_NONE);
        return v->version > (ours != NULL ? ours->version : 0);
    case DOCUMENT_POLICY:
        ours = w->in.policy;
        break;
    case DOCUMENT_ENVELOPE:
        if (w->in.keeps_generation || a->asked) /* a member that did not deliver what it named is still visited */
            return false;
        /* After a rollback, the current version is a lower one. */
        return bytes_is(v->name, w->in.envelope->name) && v->version != w->in.envelope->version;
    default:
        return false;
    }
    return bytes_is(v->name, ours->name) && v->version > ours->version;
}

struct found {
    struct msg_note *notes;
    size_t count, max;
};

static void put_note(struct found *f, struct bytes note)
{
    if (f->count < f->max && note.len > 0)
        f->notes[f->count++].text = note;
}

static void put_root(void *arg, struct document *d)
{
    put_note(arg, d->note);
}

/* Of roots all, in order: the node may lack the one that vouches for the newest. For the same reason the baseline
 * beside a status or inventory. */
size_t documents_find(void *arg, const struct msg_document_want *want, struct msg_note *ret, size_t max)
{
    const struct walk *w = ((struct attempt *)arg)->walk;
    struct shelf *shelf = depot_shelf(w->in.depot);
    enum document_type type = document_type_from(want->type);
    struct found f = {.notes = ret, .max = max};
    const struct document *d = NULL;
    if (type == DOCUMENT_CHAIN)
        put_note(&f, w->in.chain->text);
    else if (type == DOCUMENT_ROOT)
        shelf_roots_each_of_tail(shelf, put_root, &f);
    else if (type != DOCUMENT_NONE && want->hash.len == HASH_LEN)
        d = shelf_find_hash(shelf, type, want->hash.p);
    else if (type != DOCUMENT_NONE && want->hash.len == 0)
        d = shelf_find(shelf, type, want->name);
    if (d != NULL)
        put_note(&f, d->note);
    const struct document *baseline = want->hash.len == 0 ? shelf_baseline(shelf, type) : NULL;
    if (d != NULL && baseline != NULL && baseline != d)
        put_note(&f, baseline->note);
    return f.count;
}

bool walk_may_be_outdated(int code)
{
    return code == ERR_CHAIN || code == ERR_STAGE || code == ERR_POLICY || code == ERR_STALE || code == ERR_REVOKED ||
           code == ERR_DOCUMENTS;
}

size_t walk_disagreeing(const struct walk *w, const char *ret_nodes[SLOT_MAX])
{
    size_t count = 0;
    for (unsigned i = 0; w->rc != 0 && i < w->plan.count; i++)
        if (w->attempts[i].disagrees)
            ret_nodes[count++] = member_of(&w->attempts[i])->node;
    return count;
}
