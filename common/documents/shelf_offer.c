/* shelf_offer: the rules by which a newer document takes an older one's place.
 *
 * Root versions may have gaps: the next root needs the threshold of the one held, so skipping
 * gains nothing. The roots are handed on in order (shelf_roots.h), since a newcomer starts from the
 * pinned one. An expired root is accepted as a baseline on that way; shelf_fresh refuses it.
 *
 * Under a new root every document in force is verified again. What the role's new holders did
 * not sign is dropped with its version floor, so that a stolen key cannot put versions out of
 * reach for ever. The next status must still list all revocations, halts and withdrawals, or
 * carry the root threshold. */
#include "common/base/clock.h"
#include "common/base/mutant.h"
#include "common/documents/devices.h"
#include "common/documents/merge.h"
#include "common/documents/past_nodes.h"
#include "common/documents/revoked.h"
#include "common/documents/schema.h"
#include "common/documents/shelf_inside.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/succession.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* What one offer is about. */
struct offer {
    struct shelf *s;
    struct bytes note;
    const char *source;
    uint64_t now_ms;
    bool restore, is_recalled; /* is_recalled: from the archive; with restore */
    bool is_replica;           /* see struct shelf_judges */
    struct document_claim claim;
    struct document *taken;  /* set on acceptance, borrowed from the shelf */
    struct document *known;  /* set when it is there already */
    struct document *opened; /* by `by`, elsewhere; or NULL */
    struct document_trust by;
    struct err *err;
};

/* ---- time, room */

/* Nodes keep these for owners and auditors. */
static bool is_history(const struct offer *o, const struct document *d)
{
    if (!o->is_replica || d->type != DOCUMENT_POLICY)
        return o->is_replica && d->type == DOCUMENT_ENVELOPE;
    const struct document *newest = shelf_find(o->s, DOCUMENT_POLICY, bytes_str(d->name));
    return newest != NULL && d->version < newest->version;
}

static int check_time(const struct offer *o, const struct document *d)
{
    if (o->restore)
        return 0;
    if (d->issued_ms > o->now_ms && d->issued_ms - o->now_ms > CLOCK_SKEW_MS)
        return err_set(o->err, ERR_EXPIRED, "%s: issued in the future; check the clock of this host and of the issuer",
                       o->source);
    if (d->type != DOCUMENT_ROOT && d->expires_ms <= o->now_ms && !is_history(o, d))
        return err_set(o->err, ERR_EXPIRED, "%s: has expired; issue a new one", o->source);
    return 0;
}

static bool status_names(const struct shelf *s, const struct document *policy)
{
    const struct document *status = s->in_force[IN_FORCE_STATUS];
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++)
        if (status_entry_names(&status->status.documents[i], policy))
            return true;
    return false;
}

static bool envelope_names(const struct shelf *s, const struct document *policy)
{
    for (size_t i = 0; i < s->envelopes.count; i++)
        if (memcmp(s->envelopes.at[i]->envelope.policy_hash, policy->hash, HASH_LEN) == 0)
            return true;
    return false;
}

static bool is_withdrawn(const struct shelf *s, const struct document *d)
{
    return revoked_is_withdrawn(s->in_force[IN_FORCE_STATUS], d->envelope.owner, d->envelope.id, d->version);
}

static bool is_renewed(const struct shelf *s, const struct document *d)
{
    const struct document *newest = shelf_find_envelope(s, d->envelope.owner, d->envelope.id);
    return newest != d && newest->version == d->version;
}

/* Nothing that is alive is ever pushed out by what comes later. */
static bool is_disposable(const struct offer *o, const struct document *d)
{
    if (!o->restore && d->expires_ms <= o->now_ms)
        return true;
    if (d->type == DOCUMENT_POLICY)
        return d != shelf_find(o->s, DOCUMENT_POLICY, bytes_str(d->name)) && !status_names(o->s, d) &&
               !envelope_names(o->s, d);
    return d->type == DOCUMENT_ENVELOPE && (is_withdrawn(o->s, d) || is_renewed(o->s, d));
}

/* Takes ownership of d on success. */
static int row_add(struct offer *o, struct row *r, struct document *d)
{
    shelf_evict_for(o->s, d);
    for (size_t i = 0; d->type != DOCUMENT_ROOT && r->count == r->max && i < r->count; i++)
        if (is_disposable(o, r->at[i])) {
            shelf_row_remove(r, i);
            break;
        }
    if (r->count == r->max)
        return err_set(o->err, ERR_FULL,
                       "%s: %s %s, version %llu: %zu documents of type %s are held, which is the limit", o->source,
                       document_type_name(d->type), d->name, (unsigned long long)d->version, r->max,
                       document_type_name(d->type));
    r->at[r->count++] = d;
    o->taken = d;
    return 0;
}

/* ---- opening */

static bool is_from_store(const struct offer *o)
{
    return o->restore && shelf_has_store(o->s);
}

static int open_note(const struct offer *o, struct document_trust trust, struct document **ret)
{
    if (is_from_store(o))
        return document_open_stored(o->note, trust, o->source, ret, o->err);
    if (o->opened == NULL || o->by.root != trust.root || o->by.policy != trust.policy)
        return (o->s->skips_certificates ? document_open_skipping_certificates : document_open)(o->note, trust,
                                                                                                o->source, ret, o->err);
    *ret = document_ref(o->opened);
    return 0;
}

/* ---- root */

static void leave_unless_signed(struct document **place, const struct root *root, enum role role)
{
    if (*place == NULL || document_check_role((*place)->note, root, role, NULL) == 0)
        return;
    document_unref(*place);
    *place = NULL;
}

/* Documents that the holders of a role under the new root did not sign leave, and their floors with them. */
static void judge_again(struct shelf *s, const struct document *root)
{
    static const enum role roles[IN_FORCE_COUNT] = {ROLE_ROSTER, ROLE_INVENTORY, ROLE_STATUS};
    for (size_t i = 0; i < IN_FORCE_COUNT; i++) {
        leave_unless_signed(&s->in_force[i], &root->root, roles[i]);
        leave_unless_signed(&s->waiting[i], &root->root, roles[i]);
        leave_unless_signed(&s->incomplete[i], &root->root, roles[i]);
        leave_unless_signed(&s->baseline[i], &root->root, roles[i]);
        leave_unless_signed(&s->baseline[i], &root->root, ROLE_ROOT);
    }
    for (size_t i = s->policies.count; i-- > 0;)
        if (document_check_role(s->policies.at[i]->note, &root->root, ROLE_POLICY, NULL) != 0)
            shelf_row_remove(&s->policies, i);
}

static int stale(const struct offer *o, uint64_t held)
{
    return err_set(o->err, ERR_STALE, "%s: version %llu is older than version %llu, which is current", o->source,
                   (unsigned long long)o->claim.version, (unsigned long long)held);
}

static int equivocation(const struct offer *o, const struct document *held)
{
    char hash[2 * HASH_LEN + 1];
    hex_encode(BYTES_OF(held->hash), hash);
    return err_set(o->err, ERR_EQUIVOCATION,
                   "%s: another %s of version %llu was accepted earlier (hash %s), and that one is kept", o->source,
                   document_type_name(held->type), (unsigned long long)held->version, hash);
}

static int check_pin(const struct offer *o)
{
    struct bytes text;
    uint8_t hash[HASH_LEN];
    TRY(note_text(o->note, &text, o->err));
    sha256(text, hash);
    if (o->s->pinned && memcmp(hash, o->s->root_hash, HASH_LEN) != 0)
        return err_set(o->err, ERR_DOCUMENTS,
                       "%s: the first root must be the one that root_hash pins; provide that one first", o->source);
    return 0;
}

static int offer_root(struct offer *o)
{
    const struct document *held = shelf_root(o->s);
    struct document *d = NULL;
    if (held == NULL)
        TRY(check_pin(o));
    else if (o->claim.version < held->version)
        return stale(o, held->version);
    struct document_trust trust = {.root = shelf_root_before(o->s, o->claim.version)};
    TRY(open_note(o, trust, &d));
    int rc = held != NULL && d->version == held->version ? equivocation(o, held) : check_time(o, d);
    if (rc == 0)
        rc = row_add(o, &o->s->roots, d);
    if (rc != 0) {
        document_unref(d);
        return rc;
    }
    if (!mutant("FLOOR_RESET"))
        judge_again(o->s, d);
    shelf_roots_prune(o->s);
    return 0;
}

/* ---- roster, inventory, status: one is in force */

static bool is_signed_by_root(const struct shelf *s, const struct document *d)
{
    return document_check_role(d->note, &shelf_root(s)->root, ROLE_ROOT, NULL) == 0;
}

/* What d follows: what we have, or a baseline after it that we missed. */
static const struct document *before(const struct shelf *s, const struct document *have, const struct document *d)
{
    const struct document *baseline = shelf_baseline(s, d->type), *held = shelf_find(s, d->type, BYTES_NONE);
    bool missed =
        baseline != NULL && baseline->version < d->version && (held == NULL || held->version < baseline->version);
    return missed ? baseline : have;
}

/* Only nodes compare across a gap in the versions, because a workload's cache may be older than a change that an
 * earlier release has accepted. The root role can correct such a key. */
static int check_log_keys(const struct offer *o, const struct document *d, struct err *err)
{
    const struct document *last = o->s->last[IN_FORCE_ROSTER];
    const struct past_nodes past = shelf_past_nodes(o->s);
    if (last == NULL || o->restore || (!shelf_has_store(o->s) && d->version != last->version + 1))
        return 0;
    int rc = past_nodes_check_log_keys(&last->roster, &d->roster, &past, err);
    return rc == ERR_EQUIVOCATION && is_signed_by_root(o->s, d) ? 0 : rc;
}

/* What the newer version may not take back. */
static int check_succession(const struct offer *o, const struct document *d)
{
    const struct shelf *s = o->s;
    struct err why = {0};
    const struct document *held = before(s, s->in_force[shelf_slot(d->type)], d);
    const struct document *last = before(s, s->last[shelf_slot(d->type)], d);
    const struct document *status = s->last[IN_FORCE_STATUS];
    int rc = 0;
    if (d->type == DOCUMENT_ROSTER)
        rc = check_log_keys(o, d, &why);
    if (d->type == DOCUMENT_ROSTER && held != NULL && rc == 0 &&
        d->version == held->version + 1) /* else we missed some */
        rc = succession_roster(held, d, &why);
    if (d->type == DOCUMENT_INVENTORY && held != NULL)
        rc = succession_inventory(held, d, &why);
    if (d->type == DOCUMENT_INVENTORY && last != NULL && status != NULL && rc == 0)
        rc = succession_revoked(last, d, status, &why);
    if (d->type == DOCUMENT_STATUS && last != NULL)
        rc = succession_status(last, d, shelf_root_of(s, last), &shelf_root(s)->root, &why);
    if (rc == ERR_THRESHOLD && is_signed_by_root(s, d))
        return 0;
    return rc != 0 ? err_set(o->err, rc, "%s: %s", o->source, why.text) : 0;
}

static void forget(struct document **place)
{
    document_unref(*place);
    *place = NULL;
}

/* Takes the place of an older one. */
static bool keep_newest(struct document **place, struct document *d)
{
    if (*place != NULL && (*place)->version >= d->version)
        return false;
    document_unref(*place);
    *place = document_ref(d);
    return true;
}

/* Rosters are only compared with their neighbours: who missed one takes the next. */
static bool keep_baseline(struct shelf *s, struct document *d)
{
    return d->type != DOCUMENT_ROSTER && (!s->needs_whole || parts_is_complete(d->parts)) && is_signed_by_root(s, d) &&
           keep_newest(&s->baseline[shelf_slot(d->type)], d);
}

/* After the rules of succession as far as its parts tell: what is refused anyway shall not stop a node. */
static int check_whole(const struct offer *o, struct document *d)
{
    struct shelf *s = o->s;
    struct document **incomplete = &s->incomplete[shelf_slot(d->type)];
    struct err why = {0};
    if (!s->needs_whole)
        return 0;
    if (!parts_is_complete(d->parts)) {
        if (*incomplete == NULL || (*incomplete)->version <= d->version) { /* the same again may have more by now */
            struct document *earlier = *incomplete;
            *incomplete = document_ref(d);
            document_unref(earlier);
        }
        return err_set(o->err, ERR_DOCUMENTS,
                       "%s: parts of this %s, version %llu, are missing; put the directory `" PARTS_DIR "` next to it",
                       o->source, document_type_name(d->type), (unsigned long long)d->version);
    }
    int rc = d->type == DOCUMENT_INVENTORY ? devices_check_distinct(d, s->in_force[IN_FORCE_INVENTORY], &why) : 0;
    return rc != 0 ? err_set(o->err, rc, "%s: %s", o->source, why.text) : 0;
}

static int put_in_force(struct offer *o, struct document *d);

/* A baseline is too old to be in force, but what was refused for want of it may be accepted now. */
static bool take_waiting(struct offer *o, enum document_type type)
{
    struct document **place = &o->s->waiting[shelf_slot(type)], *waiting = *place;
    struct offer again = *o;
    again.err = NULL;
    *place = NULL;
    bool taken = waiting != NULL && put_in_force(&again, waiting) == 0;
    document_unref(waiting);
    if (taken)
        o->taken = again.taken;
    return taken;
}

static int offer_expired(struct offer *o, struct document *d)
{
    struct offer quiet = *o;
    quiet.err = NULL;
    if (d->expires_ms > o->now_ms || check_succession(&quiet, d) != 0 || !keep_baseline(o->s, d) ||
        !take_waiting(o, d->type))
        return ERR_EXPIRED;
    if (o->err != NULL)
        *o->err = (struct err){0};
    return 0;
}

/* d was opened. */
static int put_in_force(struct offer *o, struct document *d)
{
    int slot = shelf_slot(d->type);
    struct document **place = &o->s->in_force[slot], **last = &o->s->last[slot];
    if (*place != NULL && d->version < (*place)->version && !mutant("ROLLBACK")) {
        (void)keep_baseline(o->s, d); /* for others */
        return stale(o, (*place)->version);
    }
    int rc = *place != NULL && d->version == (*place)->version ? equivocation(o, *place) : check_time(o, d);
    if (rc == ERR_EXPIRED)
        return offer_expired(o, d);
    if (rc == 0)
        rc = check_succession(o, d);
    if (rc == 0)
        rc = check_whole(o, d);
    struct document **incomplete = &o->s->incomplete[slot];
    if (*incomplete != NULL && rc != ERR_DOCUMENTS &&
        (rc == 0 ? (*incomplete)->version <= d->version : memcmp((*incomplete)->hash, d->hash, HASH_LEN) == 0))
        forget(incomplete); /* superseded, or finally verified */
    if (rc == ERR_THRESHOLD && d->type != DOCUMENT_ROSTER)
        (void)keep_newest(&o->s->waiting[slot], d);
    TRY(rc);
    document_unref(*place);
    *place = o->taken = document_ref(d);
    struct document *previous = *last;
    *last = document_ref(d);
    shelf_repair_refresh(o->s, previous, d);
    document_unref(previous);
    (void)keep_baseline(o->s, d);
    return 0;
}

/* Could an older one than ours be a baseline that we can hand on? */
static bool may_be_baseline(const struct shelf *s, const struct document_claim *claim)
{
    const struct document *baseline = shelf_baseline(s, claim->type);
    return (claim->type == DOCUMENT_STATUS || claim->type == DOCUMENT_INVENTORY) &&
           (baseline == NULL || claim->version > baseline->version);
}

static int offer_in_force(struct offer *o)
{
    const struct document *held = o->s->in_force[shelf_slot(o->claim.type)];
    struct document *d = NULL;
    struct document_trust trust = {.root = shelf_root(o->s)};
    if (trust.root == NULL)
        return err_set(o->err, ERR_DOCUMENTS, "%s: the root document is missing; provide it first", o->source);
    if (held != NULL && o->claim.version < held->version && !may_be_baseline(o->s, &o->claim) && !mutant("ROLLBACK"))
        return stale(o, held->version);
    TRY(open_note(o, trust, &d));
    shelf_share_parts(o->s, d->parts);
    int rc = put_in_force(o, d);
    document_unref(d);
    return rc;
}

/* ---- policies, envelopes, chains: several beside one another */

/* The same text again, with the signatures or objections of other owners. */
static bool has_other_owners(const struct document *held, const struct document *d)
{
    for (size_t i = 0; i < d->policy.owner_count; i++)
        if ((d->policy.owner_signed[i] && !held->policy.owner_signed[i]) ||
            (d->policy.owner_objects[i] && !held->policy.owner_objects[i]))
            return true;
    return false;
}

static int replace_by_both(struct offer *o, struct document *held, const struct document *d)
{
    struct row *r = &o->s->policies;
    struct document_trust trust = {.root = shelf_root(o->s)};
    struct document *both = NULL;
    struct buf note;
    int rc = merge_policy(held, d, trust.root, &note, o->err);
    if (rc != 0)
        return err_wrap(o->err, rc, "%s", o->source);
    rc = document_open(buf_view(&note), trust, o->source, &both, o->err);
    buf_done(&note);
    if (rc != 0)
        return rc;
    for (size_t i = 0; i < r->count; i++)
        if (r->at[i] == held)
            r->at[i] = o->taken = both;
    document_unref(held);
    return 0;
}

static struct document *same_version(const struct row *r, const struct document *d)
{
    for (size_t i = 0; i < r->count; i++)
        if (strcmp(r->at[i]->name, d->name) == 0 && r->at[i]->version == d->version)
            return r->at[i];
    return NULL;
}

static int place_policy(struct offer *o, struct document *d)
{
    struct row *r = &o->s->policies;
    struct document *same = same_version(r, d);
    const struct document *newest = shelf_find(o->s, DOCUMENT_POLICY, bytes_str(d->name));
    if (same != NULL && memcmp(same->hash, d->hash, HASH_LEN) != 0)
        return equivocation(o, same);
    TRY(check_time(o, d));
    if (same == NULL) {
        if (newest != NULL && d->version < newest->version && !o->is_recalled && !o->is_replica &&
            !status_names(o->s, d) && !envelope_names(o->s, d))
            return stale(o, newest->version);
        return row_add(o, r, d);
    }
    if (has_other_owners(same, d))
        return replace_by_both(o, same, d);
    o->known = same;
    return 0;
}

static int offer_policy(struct offer *o)
{
    struct document *d = NULL;
    struct document_trust trust = {.root = shelf_root(o->s)};
    if (trust.root == NULL)
        return err_set(o->err, ERR_DOCUMENTS, "%s: the root document is missing; provide it first", o->source);
    TRY(open_note(o, trust, &d));
    int rc = place_policy(o, d);
    if (o->taken != d)
        document_unref(d);
    return rc;
}

static bool holds(const struct row *r, const struct document *d)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->at[i] == d)
            return true;
    return false;
}

/* Any held policy of that name may vouch for the owner. Whether that policy opens the envelope is for chain_check. */
static int open_envelope(const struct offer *o, struct document **ret)
{
    const struct row *policies = &o->s->policies;
    const bool is_opened_by_held = o->opened != NULL && holds(policies, o->by.policy);
    struct err why = {0}; /* what one policy says is no error if another one vouches */
    struct offer trial = *o;
    trial.err = &why;
    int rc = err_set(&why, ERR_DOCUMENTS, "%s: policy %s is missing; provide it first", o->source, o->claim.policy);
    for (size_t i = policies->count; rc != 0 && i-- > 0;) {
        const struct document *policy = policies->at[i];
        if (strcmp(policy->name, o->claim.policy) == 0 && (!is_opened_by_held || policy == o->by.policy))
            rc = open_note(&trial, (struct document_trust){.policy = policy}, ret);
    }
    return rc == 0 ? 0 : err_set(o->err, rc, "%s", why.text);
}

static int add_records(struct offer *o, const struct document *d)
{
    bool is_changed = false;
    int rc = is_from_store(o) ? 0 : shelf_repair_add(o->s, d, &is_changed, o->err);
    if (rc != 0)
        return err_wrap(o->err, rc, "%s", o->source);
    if (is_changed) {
        o->taken = shelf_find_hash(o->s, DOCUMENT_ENVELOPE, d->hash);
        o->known = NULL;
    }
    return 0;
}

static int add_envelope(struct offer *o, const struct document *d)
{
    struct document *effective = NULL;
    int rc = shelf_repair_prepare(o->s, d, is_from_store(o), &effective, o->err);
    if (rc != 0)
        return err_wrap(o->err, rc, "%s", o->source);
    rc = row_add(o, &o->s->envelopes, effective);
    if (rc != 0)
        document_unref(effective);
    return rc;
}

static int place_envelope(struct offer *o, struct document *d)
{
    const struct row *r = &o->s->envelopes;
    const struct shelf_archive *a = &o->s->archive;
    int rc = a->admit != NULL && !o->restore ? a->admit(a->arg, d, o->err) : 0;
    if (rc != 0)
        return err_wrap(o->err, rc, "%s", o->source);
    o->known = shelf_find_hash(o->s, DOCUMENT_ENVELOPE, d->hash); /* the archive had it */
    if (o->known != NULL)
        return add_records(o, d);
    for (size_t i = 0; i < r->count; i++)
        if (memcmp(r->at[i]->envelope.owner, d->envelope.owner, ED25519_PUBLIC_LEN) == 0 &&
            memcmp(r->at[i]->envelope.id, d->envelope.id, ENVELOPE_ID_LEN) == 0 && r->at[i]->version == d->version &&
            !succession_renews(r->at[i], d))
            return equivocation(o, r->at[i]);
    TRY(check_time(o, d));
    bool is_kept = o->is_replica || is_from_store(o); /* the root role can lift a withdrawal */
    if (!is_kept && is_withdrawn(o->s, d))
        return err_set(o->err, ERR_STALE, "%s: generation %llu is withdrawn by the status", o->source,
                       (unsigned long long)d->version);
    return add_envelope(o, d);
}

static int offer_envelope(struct offer *o)
{
    struct document *d = NULL;
    TRY(open_envelope(o, &d));
    int rc = place_envelope(o, d);
    document_unref(d);
    return rc;
}

static int offer_record(struct offer *o)
{
    const struct shelf_archive *a = &o->s->archive;
    struct document *d = NULL;
    TRY(open_note(o, (struct document_trust){.root = shelf_root(o->s)}, &d));
    int rc = a->admit_record != NULL && !o->restore ? a->admit_record(a->arg, d, o->is_replica, o->err) : 0;
    if (rc == 0)
        rc = shelf_records_add(o->s, d, o->err);
    if (rc == 0)
        o->taken = d;
    document_unref(d);
    return rc != 0 ? err_wrap(o->err, rc, "%s", o->source) : 0;
}

/* Nobody signed it: it is only kept for those who ask; whoever uses it runs chain_check. */
static int offer_chain(struct offer *o)
{
    struct document *d = NULL;
    struct document_trust none = {NULL, NULL};
    TRY(open_note(o, none, &d));
    int rc = check_time(o, d);
    if (rc == 0)
        rc = row_add(o, &o->s->chains, d);
    if (rc != 0)
        document_unref(d);
    return rc;
}

/* ---- offering */

/* The document of this text, if it is there. A policy's note may differ by its owners' signatures, and an envelope's by
 * its repair records. */
static struct document *find_known(const struct offer *o)
{
    struct bytes text = o->note;
    uint8_t hash[HASH_LEN];
    if (o->claim.type != DOCUMENT_CHAIN && note_text(o->note, &text, NULL) != 0)
        return NULL;
    sha256(text, hash);
    struct document *d = shelf_find_hash(o->s, o->claim.type, hash);
    if (d != NULL && d->type == DOCUMENT_POLICY && !bytes_equal(d->note, o->note))
        return NULL;
    if (d != NULL && d->type == DOCUMENT_ENVELOPE && o->claim.has_repairs && !bytes_equal(d->note, o->note))
        return NULL;
    return d;
}

static int place(struct offer *o)
{
    static int (*const offers[])(struct offer * o) = {
        [DOCUMENT_ROOT] = offer_root,       [DOCUMENT_ROSTER] = offer_in_force, [DOCUMENT_INVENTORY] = offer_in_force,
        [DOCUMENT_STATUS] = offer_in_force, [DOCUMENT_POLICY] = offer_policy,   [DOCUMENT_ENVELOPE] = offer_envelope,
        [DOCUMENT_CHAIN] = offer_chain,     [DOCUMENT_RECORD] = offer_record,
    };
    if (strcmp(o->claim.network, o->s->network) != 0)
        return err_set(o->err, ERR_CONFIG, "%s: belongs to network %s, this is %s", o->source, o->claim.network,
                       o->s->network);
    o->known = find_known(o);
    if (o->known != NULL)
        return 0;
    assert((size_t)o->claim.type < sizeof(offers) / sizeof(offers[0]) && offers[o->claim.type] != NULL);
    return offers[o->claim.type](o);
}

static int take(struct offer *o)
{
    struct err why = {0};
    int rc = document_peek(o->note, &o->claim, &why);
    return rc == 0 ? place(o) : err_set(o->err, rc, "%s: %s", o->source, why.text);
}

static void outcome(const struct offer *o, enum shelf_outcome *ret_outcome, const struct document **ret_document)
{
    *ret_outcome = o->taken != NULL ? SHELF_ACCEPTED : SHELF_KNOWN;
    *ret_document = o->taken != NULL ? o->taken : o->known;
}

int shelf_offer(struct shelf *s, struct bytes note, const char *source, uint64_t now_ms,
                enum shelf_outcome *ret_outcome, const struct document **ret_document, struct err *err)
{
    struct offer o = {.s = s, .note = note, .source = source, .now_ms = now_ms, .err = err};
    TRY(take(&o));
    outcome(&o, ret_outcome, ret_document);
    return 0;
}

/* Returns the place, from 1, of the newest root that verifies the note; 0: none does, and *ret is NULL. */
static size_t open_by_any_root(const struct shelf *s, struct bytes note, const char *source, struct document **ret)
{
    for (size_t place = s->roots.count; place > 0; place--)
        if (document_open(note, (struct document_trust){.root = s->roots.at[place - 1]}, source, ret, NULL) == 0)
            return place;
    *ret = NULL;
    return 0;
}

/* A document whose signers have lost their role since it was accepted is not in force again, but what is sticky in it
 * has to outlive a restart too. Of several, such as a baseline and its successor, the newest counts. */
static void remember(struct shelf *s, struct bytes note, const char *source, struct document **last)
{
    struct document *d = NULL, *held = NULL;
    size_t place = open_by_any_root(s, note, source, &d);
    size_t held_place = *last != NULL ? open_by_any_root(s, (*last)->note, source, &held) : 0;
    bool is_newer = *last == NULL || (held != NULL && d != NULL &&
                                      (place > held_place || (place == held_place && d->version > held->version)));
    document_unref(held);
    if (d == NULL || !is_newer) {
        document_unref(d);
        return;
    }
    shelf_share_parts(s, d->parts);
    document_unref(*last);
    *last = d;
}

int shelf_restore(struct shelf *s, struct bytes note, const char *source, enum shelf_outcome *ret_outcome,
                  const struct document **ret_document, struct err *err)
{
    struct offer o = {.s = s, .note = note, .source = source, .restore = true, .err = err};
    int rc = take(&o);
    int slot = shelf_slot(o.claim.type);
    if (rc == ERR_THRESHOLD && slot >= 0)
        remember(s, note, source, &s->last[slot]);
    TRY(rc);
    outcome(&o, ret_outcome, ret_document);
    return 0;
}

int shelf_restore_archived(struct shelf *s, struct bytes note, struct err *err)
{
    struct offer o = {.s = s, .note = note, .source = "store", .restore = true, .is_recalled = true, .err = err};
    return take(&o);
}

/* ---- opening elsewhere */

static bool is_outrun(const struct shelf *s, const struct document_claim *claim)
{
    bool single = shelf_slot(claim->type) >= 0 || claim->type == DOCUMENT_ROOT;
    const struct document *held = single ? shelf_find(s, claim->type, BYTES_NONE) : NULL;
    return held != NULL && claim->version < held->version && !may_be_baseline(s, claim) && !mutant("ROLLBACK");
}

bool shelf_judges(const struct shelf *s, const struct document_claim *claim, const uint8_t hash[HASH_LEN],
                  struct shelf_judges *ret)
{
    *ret = (struct shelf_judges){.policy_count = 0};
    const struct document *held = shelf_find_hash(s, claim->type, hash);
    if ((held != NULL && claim->type != DOCUMENT_POLICY && !claim->has_repairs) || is_outrun(s, claim))
        return false; /* a policy may come again with more signatures, and an envelope with more records */
    const struct document *root = claim->type == DOCUMENT_ROOT ? shelf_root_before(s, claim->version) : shelf_root(s);
    if (root != NULL && claim->type != DOCUMENT_ENVELOPE && claim->type != DOCUMENT_CHAIN)
        ret->root = document_ref((struct document *)(uintptr_t)root);
    for (size_t i = s->policies.count; claim->type == DOCUMENT_ENVELOPE && i-- > 0;)
        if (strcmp(s->policies.at[i]->name, claim->policy) == 0 && ret->policy_count < SHELF_POLICY_JUDGES_MAX)
            ret->policy[ret->policy_count++] = document_ref(s->policies.at[i]);
    return true;
}

bool shelf_judges_go_back(const struct shelf *s, struct shelf_judges *j)
{
    const struct document *older = j->root != NULL ? shelf_root_before(s, j->root->version) : shelf_root(s);
    if (older == NULL || older == j->root)
        return false;
    document_unref(j->root);
    j->root = document_ref((struct document *)(uintptr_t)older);
    return true;
}

void shelf_judges_done(struct shelf_judges *j)
{
    document_unref(j->root);
    for (size_t i = 0; i < j->policy_count; i++)
        document_unref(j->policy[i]);
    *j = (struct shelf_judges){.policy_count = 0};
}

int shelf_judges_open(const struct shelf_judges *j, struct bytes note, const char *source, struct document **ret,
                      const struct document **ret_policy, struct err *err)
{
    struct document_trust trust = {.root = j->root};
    *ret_policy = NULL;
    int rc = j->policy_count == 0 ? document_open(note, trust, source, ret, err) : ERR_SIGNATURE;
    for (size_t i = 0; i < j->policy_count && rc != 0; i++) {
        trust.policy = j->policy[i];
        rc = document_open(note, trust, source, ret, err);
        *ret_policy = trust.policy;
    }
    if (rc == 0 && err != NULL)
        *err = (struct err){.code = 0}; /* what the policies before said */
    return rc;
}

int shelf_offer_opened(struct shelf *s, struct document *d, const struct shelf_judges *j, const struct document *policy,
                       const char *source, uint64_t now_ms, enum shelf_outcome *ret_outcome,
                       const struct document **ret_document, struct err *err)
{
    struct offer o = {.s = s, .note = d->note, .source = source, .now_ms = now_ms, .err = err};
    o.opened = d;
    o.is_replica = j->is_replica;
    o.by = (struct document_trust){.root = j->root, .policy = policy};
    o.claim = (struct document_claim){.type = d->type, .version = d->version};
    memcpy(o.claim.network, d->network, sizeof(o.claim.network));
    memcpy(o.claim.name, d->name, sizeof(o.claim.name));
    if (d->type == DOCUMENT_ENVELOPE) {
        memcpy(o.claim.policy, d->envelope.policy_name, sizeof(o.claim.policy));
        o.claim.has_repairs = d->envelope.repairs.count > 0;
    }
    TRY(place(&o));
    outcome(&o, ret_outcome, ret_document);
    return 0;
}
