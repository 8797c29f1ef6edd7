/* offer_in_force: decides whether a roster, an inventory or a status replaces the one that is in force.
 *
 * The shelf has five places for each of these types:
 *
 *   verified ──┬── follows from the one before it ─▶ IN FORCE, and LAST
 *              ├── needs the root role ────────────▶ WAITING ───── a baseline arrives ──▶ checked again
 *              ├── lacks parts ────────────────────▶ INCOMPLETE ── it is offered again ─▶ checked again
 *              └── is older than the one in force, or has expired: refused
 *
 *   in force, older or expired, and signed by the root role too ──▶ BASELINE
 *   a new root ──▶ what its role holders did not sign leaves every place but LAST, and a node's past inventory BASELINE
 *
 *   IN FORCE    The one that programs use. Its version is the floor for the next.
 *   LAST        The one that was in force last. What it revokes, halts or withdraws binds the next one, even if its
 *               signers have lost their role. Only a baseline that is newer overrides it (status_order.h).
 *   BASELINE    Only the root role may take something back. A program that missed the version in which it did so
 *               compares later versions with that one, and not with its own.
 *   WAITING     Refused for now, because a baseline may be on its way. Documents arrive in any order.
 *   INCOMPLETE  Refused for now, and kept so that the program knows which parts to fetch.
 *
 * A roster is never a baseline and never waits, because its mirrors are compared only with the previous version. */
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/devices.h"
#include "common/documents/offer_inside.h"
#include "common/documents/past_nodes.h"
#include "common/documents/schema.h"
#include "common/documents/status_order.h"
#include "common/documents/succession.h"

/* For an inventory, the earlier roots from the version first_root on count too, unless that is 0. */
static bool is_signed_by_root(const struct shelf *s, const struct document *d, uint64_t first_root)
{
    if (d->type != DOCUMENT_INVENTORY || first_root == 0)
        first_root = shelf_root(s)->version;
    if (mutant("FORMER_ROOT_ROLE"))
        first_root = 1;

    for (size_t i = s->roots.count; i-- > 0 && s->roots.at[i]->version >= first_root;)
        if (document_check_role(d->note, &s->roots.at[i]->root, ROLE_ROOT, NULL) == 0)
            return true;
    return false;
}

/* The root role's signatures never expire, so they count only on a text that is newer than the one that it overrides.
 * `have` is IN FORCE or LAST. */
static bool is_newer(const struct shelf *s, const struct document *d, const struct document *have)
{
    if (have == NULL)
        return true;
    if (d->type != DOCUMENT_STATUS)
        return d->version > have->version;

    const uint64_t lost_at = have == shelf_status(s) ? 0 : status_order_lost_at(s, have);
    return status_order_is_newer(s, d, have, lost_at) || (lost_at != 0 && mutant("OLD_BASELINE"));
}

/* Returns what d must follow from: `have`, unless a baseline lies between the two. */
static const struct document *before(const struct shelf *s, const struct document *have, const struct document *d)
{
    const struct document *baseline = shelf_baseline(s, d->type);
    const bool was_missed = baseline != NULL && baseline->version < d->version && is_newer(s, baseline, have);
    return was_missed ? baseline : have;
}

/* A node's name keeps its log key ("Log keys" in PROTOCOL.md), because repairs are verified with that key.
 * The root role can correct such a key. */
static int check_log_keys(const struct offer *o, const struct document *d, struct err *err)
{
    const struct document *last = o->s->last[IN_FORCE_ROSTER];
    const struct past_nodes past = shelf_past_nodes(o->s);
    if (last == NULL || o->restore)
        return 0;

    const bool has_gap = d->version != last->version + 1;
    if (has_gap && shelf_is_exempt(o->s, SHELF_SKIPS_LOG_KEYS_AFTER_GAP))
        return 0;

    int rc = past_nodes_check_log_keys(&last->roster, &d->roster, &past, err);
    return rc == ERR_EQUIVOCATION && is_signed_by_root(o->s, d, 0) ? 0 : rc;
}

/* The quorums of two consecutive rosters must overlap, or a log could have two confirmed histories. A program that has
 * missed a roster cannot judge that. */
static int check_roster(const struct offer *o, const struct document *held, const struct document *d, struct err *err)
{
    if (shelf_is_exempt(o->s, SHELF_SKIPS_LOG_AND_TLS_RULES))
        return 0;

    TRY(check_log_keys(o, d, err));
    const bool is_consecutive = held != NULL && d->version == held->version + 1;

    if (!is_consecutive)
        return 0;
    return succession_roster(held, d, err);
}

/* A device's id is not given to another device, since policies name ids. A revoked device stays listed with its key, so
 * that it cannot return under another id. That binds the inventory's new holders too, so LAST decides on it.
 * Across a gap in the versions, the root role may have dropped the id in between, and so its signatures decide. */
static int check_inventory(const struct shelf *s, const struct document *held, const struct document *last,
                           const struct document *d, struct err *err)
{
    const struct document *status = s->last[IN_FORCE_STATUS];
    if (held != NULL) {
        int rc = succession_inventory(held, d, err);
        const bool has_gap = d->version > held->version + 1;
        if (rc == ERR_EQUIVOCATION && has_gap)
            rc = mutant("GAP_NEEDS_ROOT") ? 0 : ERR_THRESHOLD;
        TRY(rc);
    }

    if (last == NULL || status == NULL || shelf_is_exempt(s, SHELF_SKIPS_LOG_AND_TLS_RULES))
        return 0;
    return succession_revoked(last, d, status, err);
}

/* ERR_THRESHOLD means that d takes back what only the root role may take back. The status key is online, so it is the
 * easiest one to steal, and must not be able to lift a revocation or a halt. */
static int check_status(const struct shelf *s, const struct document *last, const struct document *d, struct err *err)
{
    struct err what = {};
    const int rc = succession_status(last, d, shelf_root_of(s, last), &shelf_root(s)->root, &what);
    return rc == 0 ? 0 : err_set(err, rc, "%s%s", what.text, rc == ERR_THRESHOLD ? ": " SUCCESSION_ONLY_ROOT : "");
}

static int check_succession(const struct offer *o, const struct document *d)
{
    const struct shelf *s = o->s;
    struct err why = {0};
    const struct document *held = before(s, s->in_force[shelf_slot(d->type)], d);
    const struct document *last = before(s, s->last[shelf_slot(d->type)], d);

    int rc = 0;
    if (d->type == DOCUMENT_ROSTER)
        rc = check_roster(o, held, d, &why);
    else if (d->type == DOCUMENT_INVENTORY)
        rc = check_inventory(s, held, last, d, &why);
    else if (last != NULL)
        rc = check_status(s, last, d, &why);

    const bool checks_clock =
        d->type == DOCUMENT_STATUS && last != NULL && !shelf_is_exempt(s, SHELF_FOLLOWS_CLOCK_RESETS);
    if (rc == 0 && checks_clock)
        rc = succession_clock(last, d, &why);

    const bool may_lift = rc == ERR_THRESHOLD && (d->type != DOCUMENT_STATUS || is_newer(s, d, last));
    if (may_lift && is_signed_by_root(s, d, o->first_root))
        return 0;
    if (rc != 0)
        return err_set(o->err, rc, "%s: %s", o->source, why.text);
    return 0;
}

/* Returns whether d has become the BASELINE. A node hands its baseline on, so it needs all parts of it. */
static bool keep_baseline(const struct offer *o, struct document *d)
{
    struct shelf *s = o->s;
    if (d->type == DOCUMENT_ROSTER)
        return false;

    const bool lacks_parts = !shelf_is_exempt(s, SHELF_MAY_LACK_PARTS) && !parts_is_complete(d->parts);
    const uint64_t first_root = offer_is_from_store(o) ? 1 : o->first_root; /* see is_kept_for_others */
    return !lacks_parts && is_signed_by_root(s, d, first_root) &&
           document_keep_newest(&s->baseline[shelf_slot(d->type)], d);
}

/* A node enforces every row, so it accepts no document with a missing part. This runs after check_succession, so that a
 * document that is refused anyway does not become INCOMPLETE and keep the node waiting. */
static int check_whole(const struct offer *o, struct document *d)
{
    struct shelf *s = o->s;
    struct document **incomplete = &s->incomplete[shelf_slot(d->type)];
    if (shelf_is_exempt(s, SHELF_MAY_LACK_PARTS))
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

    if (d->type != DOCUMENT_INVENTORY)
        return 0;
    struct err why = {0};
    int rc = devices_check_distinct(d, s->in_force[IN_FORCE_INVENTORY], &why);
    if (rc != 0)
        return err_set(o->err, rc, "%s: %s", o->source, why.text);
    return 0;
}

static int put_in_force(struct offer *o, struct document *d);

/* Judges the WAITING document again, now that there is a newer baseline. Returns whether it is in force. */
static bool take_waiting(struct offer *o, enum document_type type)
{
    struct document **place = &o->s->waiting[shelf_slot(type)], *waiting = *place;
    struct offer again = *o;
    again.err = NULL;
    again.first_root = 0; /* it has arrived earlier */
    *place = NULL;

    bool taken = waiting != NULL && put_in_force(&again, waiting) == 0;
    document_unref(waiting);
    if (taken)
        o->taken = again.taken;
    return taken;
}

/* An expired document is never in force, but it may be the baseline that the WAITING one needs. If that one is then
 * accepted, the offer succeeds with it. */
static int offer_expired(struct offer *o, struct document *d)
{
    struct offer quiet = *o;
    quiet.err = NULL;

    const bool has_expired = d->expires_ms <= o->now_ms; /* and is not merely from the future */
    const bool is_baseline = has_expired && check_succession(&quiet, d) == 0 && keep_baseline(o, d);
    if (!is_baseline || !take_waiting(o, d->type))
        return ERR_EXPIRED;

    if (o->err != NULL)
        *o->err = (struct err){0};
    return 0;
}

/* No further parts are needed for the INCOMPLETE document once it is superseded, accepted, or refused for good. `rc` is
 * the verdict on d. */
static void settle_incomplete(struct document **incomplete, const struct document *d, int rc)
{
    if (*incomplete == NULL || rc == ERR_DOCUMENTS)
        return;

    const bool is_superseded = rc == 0 && (*incomplete)->version <= d->version;
    const bool is_refused = rc != 0 && hash_equal((*incomplete)->hash, d->hash);
    if (is_superseded || is_refused)
        forget(incomplete);
}

/* Returns the document that is newer than d, or NULL. Once the signers of the LAST status have lost their role, the
 * numbering may start again, but only with a status that names such a root. New keys may also sign the same text. */
static const struct document *find_newer(const struct shelf *s, const struct document *d)
{
    const struct document *held = s->in_force[shelf_slot(d->type)], *last = shelf_last_status(s);
    if (held != NULL)
        return d->version < held->version ? held : NULL;

    if (d->type != DOCUMENT_STATUS || last == NULL || d->version > last->version || hash_equal(d->hash, last->hash))
        return NULL;
    return is_newer(s, d, last) ? NULL : last;
}

static int refuse_old_numbering(const struct offer *o, const struct document *last)
{
    return err_set(o->err, ERR_STALE,
                   "%s: it must name the root that changed the status keys, or have a version above %llu", o->source,
                   (unsigned long long)last->version);
}

/* Gives a verified document its places. Versions only increase, so that nobody can bring back an older document. */
static int put_in_force(struct offer *o, struct document *d)
{
    int slot = shelf_slot(d->type);
    struct document **place = &o->s->in_force[slot], **last = &o->s->last[slot];
    const struct document *newer = find_newer(o->s, d);
    if (newer != NULL && !mutant("ROLLBACK")) {
        (void)keep_baseline(o, d); /* other programs may still need it */
        return *place != NULL ? offer_stale(o, newer->version) : refuse_old_numbering(o, newer);
    }

    int rc = offer_check_version_and_time(o, *place, d);
    if (rc == ERR_EXPIRED)
        return offer_expired(o, d);
    if (rc == 0)
        rc = check_succession(o, d);
    if (rc == 0)
        rc = check_whole(o, d);

    /* Even a refused document may change which ones are INCOMPLETE and WAITING. */
    settle_incomplete(&o->s->incomplete[slot], d, rc);
    const bool may_lack_baseline = rc == ERR_THRESHOLD && d->type != DOCUMENT_ROSTER;
    if (may_lack_baseline)
        (void)document_keep_newest(&o->s->waiting[slot], d);
    TRY(rc);

    document_unref(*place);
    o->taken = document_ref(d);
    *place = o->taken;

    struct document *previous = *last;
    *last = document_ref(d);
    shelf_repair_refresh(o->s, previous, d);
    document_unref(previous);

    (void)keep_baseline(o, d);
    return 0;
}

/* An older status or inventory is verified all the same if it could be a newer baseline. */
bool offer_is_outrun(const struct shelf *s, const struct document_claim *claim)
{
    const bool has_one_current = shelf_slot(claim->type) >= 0 || claim->type == DOCUMENT_ROOT;
    const struct document *held = has_one_current ? shelf_find(s, claim->type, BYTES_NONE) : NULL;
    if (held == NULL || claim->version >= held->version || mutant("ROLLBACK"))
        return false;

    const struct document *baseline = shelf_baseline(s, claim->type);
    const bool has_baselines = claim->type == DOCUMENT_STATUS || claim->type == DOCUMENT_INVENTORY;
    return !has_baselines || (baseline != NULL && claim->version <= baseline->version);
}

int offer_in_force(struct offer *o)
{
    const struct document *held = o->s->in_force[shelf_slot(o->claim.type)];
    struct document_trust trust = {.root = shelf_root(o->s)};
    if (trust.root == NULL)
        return err_set(o->err, ERR_DOCUMENTS, "%s: the root document is missing; provide it first", o->source);
    if (offer_is_outrun(o->s, &o->claim))
        return offer_stale(o, held->version);

    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(offer_open_note(o, trust, &d));
    shelf_share_parts(o->s, d->parts);
    return put_in_force(o, d);
}
