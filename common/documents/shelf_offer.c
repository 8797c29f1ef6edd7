/* shelf_offer: passes each offered note to the code that decides on its type.
 *
 * The rules are those of "Documents" in proto/PROTOCOL.md and "What may follow what" in
 * deploy/manual/reference/documents.md. Roots form a chain (offer_root.c). Of the roster, the inventory and the status,
 * one version is in force (offer_in_force.c). Policies (offer_policy.c), envelopes and records (offer_secret.c) and
 * chains stand in rows, many at a time. shelf_user.h says where the rules depend on the shelf's user. */
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/offer_inside.h"
#include "common/documents/status_order.h"
#include <assert.h>
#include <string.h>

/* A chain is not signed. It is only kept for those who ask for it, and whoever uses it runs chain_check. */
static int offer_chain(struct offer *o)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    struct document_trust none = {NULL, NULL};
    TRY(offer_open_note(o, none, &d));

    TRY(offer_check_time(o, d));
    return offer_add_to_row(o, d);
}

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
    if (d == NULL)
        return NULL;

    const bool may_add_lines = d->type == DOCUMENT_POLICY || (d->type == DOCUMENT_ENVELOPE && o->claim.has_repairs);
    return may_add_lines && !bytes_equal(d->note, o->note) ? NULL : d;
}

static int place(struct offer *o)
{
    static int (*const offers[])(struct offer * o) = {
        [DOCUMENT_ROOT] = offer_root,       [DOCUMENT_ROSTER] = offer_in_force, [DOCUMENT_INVENTORY] = offer_in_force,
        [DOCUMENT_STATUS] = offer_in_force, [DOCUMENT_POLICY] = offer_policy,   [DOCUMENT_ENVELOPE] = offer_envelope,
        [DOCUMENT_CHAIN] = offer_chain,     [DOCUMENT_RECORD] = offer_record,   [DOCUMENT_REMOVAL] = offer_removal,
    };
    ASSERT_ROW_FOR_EACH_TYPE(offers);

    if (!str_equal(o->claim.network, o->s->network))
        return err_set(o->err, ERR_CONFIG, "%s: belongs to network %s, this is %s", o->source, o->claim.network,
                       o->s->network);

    o->known = find_known(o);
    if (o->known != NULL)
        return 0;

    assert(o->claim.type < DOCUMENT_TYPE_COUNT && offers[o->claim.type] != NULL);
    return offers[o->claim.type](o);
}

static int take(struct offer *o)
{
    struct err why = {0};
    int rc = document_peek(o->note, &o->claim, &why);
    if (rc != 0)
        return err_set(o->err, rc, "%s: %s", o->source, why.text);
    return place(o);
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

/* Either of the two may be a thief's, so the one that is valid under the newer root must prove that it is newer. */
static bool replaces_status(const struct shelf *s, const struct document *d, const struct document *last)
{
    const uint64_t lost_at = status_order_lost_at(s, d), last_lost_at = status_order_lost_at(s, last);
    const bool was_lost_first = lost_at != 0 && (last_lost_at == 0 || lost_at < last_lost_at);
    if (!was_lost_first)
        return status_order_is_newer(s, d, last, last_lost_at);
    return !hash_equal(d->hash, last->hash) && !status_order_is_newer(s, last, d, lost_at) && !mutant("LOST_STATUS");
}

/* Of two rosters or inventories, the one under the newer root counts, and then the higher version. */
static bool replaces_other(const struct shelf *s, const struct document *d, size_t place, const struct document *last)
{
    CLEANUP_POINTER(document_unref) struct document *held = NULL;
    const size_t held_place = open_by_any_root(s, last->note, "", &held);
    if (held == NULL)
        return false;
    return place != held_place ? place > held_place : d->version > held->version;
}

/* Restores LAST after a restart, if its signers have lost their role and it cannot be in force again. An older status
 * that is still valid, such as the baseline, may have been restored before it, and does not stay in force. */
static void remember(struct shelf *s, struct bytes note, const char *source, int slot)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    const size_t place = open_by_any_root(s, note, source, &d);
    const struct document *last = s->last[slot];
    if (d == NULL)
        return;

    const bool is_status = slot == IN_FORCE_STATUS;
    if (last != NULL && !(is_status ? replaces_status(s, d, last) : replaces_other(s, d, place, last)))
        return;

    if (is_status && place != s->roots.count)
        forget(&s->in_force[slot]);
    shelf_share_parts(s, d->parts);
    document_unref(s->last[slot]);
    s->last[slot] = document_ref(d);
}

int shelf_restore(struct shelf *s, struct bytes note, const char *source, enum shelf_outcome *ret_outcome,
                  const struct document **ret_document, struct err *err)
{
    struct offer o = {.s = s, .note = note, .source = source, .restore = true, .err = err};
    int rc = take(&o);

    int slot = shelf_slot(o.claim.type);
    if (rc == ERR_THRESHOLD && slot >= 0)
        remember(s, note, source, slot);

    TRY(rc);
    outcome(&o, ret_outcome, ret_document);
    return 0;
}

int shelf_restore_archived(struct shelf *s, struct bytes note, struct err *err)
{
    struct offer o = {.s = s, .note = note, .source = "store", .restore = true, .is_recalled = true, .err = err};
    return take(&o);
}

int shelf_offer_opened(struct shelf *s, struct document *d, const struct shelf_judges *j, const struct document *policy,
                       const char *source, uint64_t now_ms, enum shelf_outcome *ret_outcome,
                       const struct document **ret_document, struct err *err)
{
    struct offer o = {.s = s, .note = d->note, .source = source, .now_ms = now_ms, .err = err};
    o.opened = d;
    o.is_replica = j->is_replica;
    o.first_root = j->first_root;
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
