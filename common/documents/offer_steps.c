/* offer_steps: the steps that the offers of several types of document share. */
#include "common/base/clock.h"
#include "common/base/value_text.h"
#include "common/documents/expiry_advice.h"
#include "common/documents/offer_inside.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_sibling.h"

/* ---- time, room */

/* An envelope or a policy from another node or a backup. Once expired it opens nothing, but it can be renewed, and a
 * policy still verifies its envelopes. */
static bool is_history(const struct offer *o, const struct document *d)
{
    return o->is_replica && (d->type == DOCUMENT_ENVELOPE || d->type == DOCUMENT_POLICY);
}

/* A secret that was stored while the clocks were ahead must still open and replicate after their reset. Nodes go on
 * refusing such a document when it is published. */
static bool may_be_dated_ahead(const struct offer *o, const struct document *d)
{
    const struct document *status = o->s->last[IN_FORCE_STATUS];
    const bool was_reset = status != NULL && status->status.clock_resets > 0;
    return was_reset && d->type != DOCUMENT_STATUS &&
           (o->is_replica || shelf_is_exempt(o->s, SHELF_FOLLOWS_CLOCK_RESETS));
}

/* An expired root is accepted, because the next root is verified with it. shelf_fresh refuses to work under it. */
int offer_check_time(const struct offer *o, const struct document *d)
{
    if (o->restore)
        return 0;

    const bool is_from_future = d->issued_ms > o->now_ms && d->issued_ms - o->now_ms > CLOCK_SKEW_MS;
    const bool may_be_expired = d->type == DOCUMENT_ROOT || is_history(o, d);
    if (is_from_future && !may_be_dated_ahead(o, d))
        return err_set(o->err, ERR_EXPIRED, "%s: issued in the future; check the clock of this host and of the issuer",
                       o->source);
    if (d->expires_ms <= o->now_ms && !may_be_expired)
        return err_set(o->err, ERR_EXPIRED, "%s: has expired; %s", o->source, expiry_advice(d).text);
    return 0;
}

static bool status_names(const struct shelf *s, const struct document *policy)
{
    const struct document *status = s->in_force[IN_FORCE_STATUS];
    const struct status_entry *e =
        status != NULL ? status_find_entry(&status->status, DOCUMENT_POLICY, bytes_str(policy->name)) : NULL;
    return e != NULL && status_entry_names(e, policy);
}

/* An older version of a policy still counts if it is the active one, or if an envelope was sealed under it. */
bool offer_is_policy_in_use(const struct shelf *s, const struct document *policy)
{
    for (size_t i = 0; i < s->envelopes.count; i++)
        if (hash_equal(s->envelopes.at[i]->envelope.policy_hash, policy->hash))
            return true;
    return status_names(s, policy);
}

/* A full row gives up only what nobody needs. Otherwise one signer could push out the documents of others. */
static bool is_disposable(const struct offer *o, const struct document *d)
{
    if (!o->restore && d->expires_ms <= o->now_ms)
        return true;
    if (d->type == DOCUMENT_POLICY && revoked_is_removed_policy(shelf_last_status(o->s), bytes_str(d->name)))
        return shelf_is_exempt(o->s, SHELF_DROPS_UNSTORED); /* a node evicts it once it is stored */
    if (d->type == DOCUMENT_POLICY)
        return d != shelf_find(o->s, DOCUMENT_POLICY, bytes_str(d->name)) && !offer_is_policy_in_use(o->s, d);
    return d->type == DOCUMENT_ENVELOPE && shelf_is_obsolete_envelope(o->s, d);
}

/* Takes its own reference to d. No root makes room, because the chain of roots must stay whole. */
int offer_add_to_row(struct offer *o, struct document *d)
{
    struct row *r = shelf_row(o->s, d->type);
    shelf_evict_for(o->s, d);
    if (d->type != DOCUMENT_ROOT && r->count == r->max) {
        for (size_t i = 0; i < r->count; i++)
            if (is_disposable(o, r->at[i])) {
                shelf_row_remove(r, i);
                break;
            }
    }

    if (r->count == r->max)
        return err_set(o->err, ERR_FULL,
                       "%s: %s %s, version %llu: %zu documents of type %s are held, which is the limit", o->source,
                       document_type_name(d->type), d->name, (unsigned long long)d->version, r->max,
                       document_type_name(d->type));

    shelf_row_append(r, document_ref(d));
    o->taken = d;
    return 0;
}

/* ---- opening */

bool offer_is_from_store(const struct offer *o)
{
    return o->restore && shelf_is_exempt(o->s, SHELF_TRUSTS_ITS_STORE);
}

int offer_open_note(const struct offer *o, struct document_trust trust, struct document **ret)
{
    if (offer_is_from_store(o))
        return document_open_stored(o->note, trust, o->source, ret, o->err);

    /* Another thread's result counts only if the root or policy that it used is still the right one. */
    if (o->opened != NULL && o->by.root == trust.root && o->by.policy == trust.policy) {
        *ret = document_ref(o->opened);
        return 0;
    }

    *ret = shelf_sibling_find(o->s, trust.root, &o->claim, o->note);
    if (*ret != NULL)
        return 0;

    if (shelf_is_exempt(o->s, SHELF_SKIPS_CERTIFICATES))
        return document_open_skipping_certificates(o->note, trust, o->source, ret, o->err);
    return document_open(o->note, trust, o->source, ret, o->err);
}

/* ---- versions */

int offer_stale(const struct offer *o, uint64_t held)
{
    return err_set(o->err, ERR_STALE, "%s: version %llu is older than version %llu, which is current", o->source,
                   (unsigned long long)o->claim.version, (unsigned long long)held);
}

/* Of two texts with one version the first stays, so that a signer cannot replace what others have already seen. */
int offer_equivocation(const struct offer *o, const struct document *held)
{
    return err_set(o->err, ERR_EQUIVOCATION,
                   "%s: another %s of version %llu was accepted earlier (hash %s), and that one is kept", o->source,
                   document_type_name(held->type), (unsigned long long)held->version,
                   hex_text(BYTES_OF(held->hash)).text);
}

int offer_check_version_and_time(const struct offer *o, const struct document *held, const struct document *d)
{
    if (held != NULL && d->version == held->version)
        return offer_equivocation(o, held);
    return offer_check_time(o, d);
}
