/* offer_policy: decides whether a shelf accepts a version of a policy, or further owners' signatures of one. */
#include "common/base/cleanup.h"
#include "common/documents/merge.h"
#include "common/documents/offer_inside.h"
#include "common/documents/team.h"

static bool has_holder(const struct policy *p, const struct team_line *holder)
{
    for (size_t i = 0; i < p->holder_count; i++)
        if (team_lines_are_same(&p->holders[i], holder))
            return true;
    return false;
}

/* The same text again, with the signatures or objections of other owners. */
static bool has_other_owners(const struct document *held, const struct document *d)
{
    for (size_t i = 0; i < d->policy.holder_count; i++)
        if (!has_holder(&held->policy, &d->policy.holders[i]))
            return true;

    for (size_t i = 0; i < d->policy.owner_count; i++) {
        const bool adds_signature = d->policy.owner_signed[i] && !held->policy.owner_signed[i];
        const bool adds_objection = d->policy.owner_objects[i] && !held->policy.owner_objects[i];
        if (adds_signature || adds_objection)
            return true;
    }
    return false;
}

/* Owners sign and object independently, so a copy adds to the one that is held and never takes a line away. */
static int replace_by_both(struct offer *o, struct document *held, const struct document *d)
{
    struct row *r = &o->s->policies;
    struct document_trust trust = {.root = shelf_root(o->s)};
    CLEANUP(buf_done) struct buf note = {0};
    int rc = merge_policy(held, d, trust.root, &note, o->err);
    if (rc != 0)
        return err_wrap(o->err, rc, "%s", o->source);

    struct document *both = NULL;
    TRY(document_open(buf_view(&note), trust, o->source, &both, o->err));

    for (size_t i = 0; i < r->count; i++)
        if (r->at[i] == held) {
            r->at[i] = both;
            o->taken = both;
        }
    document_unref(held);
    return 0;
}

static struct document *same_version(const struct row *r, const struct document *d)
{
    for (size_t i = 0; i < r->count; i++)
        if (str_equal(r->at[i]->name, d->name) && r->at[i]->version == d->version)
            return r->at[i];
    return NULL;
}

static int place_policy(struct offer *o, struct document *d)
{
    struct row *r = &o->s->policies;
    struct document *same = same_version(r, d);
    const struct document *newest = shelf_find(o->s, DOCUMENT_POLICY, bytes_str(d->name));
    if (same != NULL && !hash_equal(same->hash, d->hash))
        return offer_equivocation(o, same);
    TRY(offer_check_time(o, d));

    if (same == NULL) {
        const bool is_outdated = newest != NULL && d->version < newest->version;
        const bool is_stored = o->is_recalled || o->is_replica;
        if (is_outdated && !is_stored && !offer_is_policy_in_use(o->s, d))
            return offer_stale(o, newest->version);
        return offer_add_to_row(o, d);
    }

    if (has_other_owners(same, d))
        return replace_by_both(o, same, d);
    o->known = same;
    return 0;
}

int offer_policy(struct offer *o)
{
    struct document_trust trust = {.root = shelf_root(o->s)};
    if (trust.root == NULL)
        return err_set(o->err, ERR_DOCUMENTS, "%s: the root document is missing; provide it first", o->source);

    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(offer_open_note(o, trust, &d));
    return place_policy(o, d);
}
