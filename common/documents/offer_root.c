/* offer_root: decides whether a shelf accepts a root, or the list of a removal that the root names.
 *
 * The rules are those of "The chain of roots" in proto/PROTOCOL.md. */
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/offer_inside.h"
#include "common/documents/schema.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/team.h"

static void leave_unless_signed(struct document **place, const struct root *root, enum role role)
{
    if (*place != NULL && document_check_role((*place)->note, root, role, NULL) != 0)
        forget(place);
}

/* Nobody signs an inventory's baseline again for a new root role, and a node that is away still needs it. One that is
 * not ahead of the inventory in force decides nothing here. */
static bool is_kept_for_others(const struct shelf *s, const struct document *baseline)
{
    const struct document *held = shelf_inventory(s);
    const bool is_inventory = baseline != NULL && baseline->type == DOCUMENT_INVENTORY;
    const bool is_past = is_inventory && held != NULL && baseline->version <= held->version;
    return is_past && shelf_is_exempt(s, SHELF_KEEPS_PAST_BASELINE);
}

/* What the role's holders under the new root did not sign is dropped, and its version is no floor any more. So a stolen
 * key cannot use up the version numbers for ever. LAST stays, so that replacing a key lifts no revocation. */
static void judge_again(struct shelf *s, const struct document *root)
{
    static const enum role roles[IN_FORCE_COUNT] = {ROLE_ROSTER, ROLE_INVENTORY, ROLE_STATUS};
    for (size_t i = 0; i < IN_FORCE_COUNT; i++) {
        leave_unless_signed(&s->in_force[i], &root->root, roles[i]);
        leave_unless_signed(&s->waiting[i], &root->root, roles[i]);
        leave_unless_signed(&s->incomplete[i], &root->root, roles[i]);
        leave_unless_signed(&s->baseline[i], &root->root, roles[i]);
        if (!is_kept_for_others(s, s->baseline[i]))
            leave_unless_signed(&s->baseline[i], &root->root, ROLE_ROOT);
    }

    for (size_t i = s->policies.count; i-- > 0;)
        if (document_check_role(s->policies.at[i]->note, &root->root, ROLE_POLICY, NULL) != 0)
            shelf_row_remove(&s->policies, i);
}

/* No earlier root vouches for the first one, so the configuration must. */
static int check_pin(const struct offer *o)
{
    uint8_t hash[HASH_LEN];
    TRY(note_hash(o->note, hash, o->err));

    if (o->s->pinned && !hash_equal(hash, o->s->root_hash))
        return err_set(o->err, ERR_DOCUMENTS,
                       "%s: the first root must be the one that root_hash pins; provide that one first", o->source);
    return 0;
}

static int check_teams(const struct offer *o, const struct document *held, const struct document *d)
{
    if (held == NULL || o->restore || shelf_is_exempt(o->s, SHELF_ACCEPTS_UNDONE_REMOVAL))
        return 0;

    int rc = team_check_follows(&held->root, &d->root, o->err);
    if (rc != 0)
        return err_wrap(o->err, rc, "%s", o->source);
    return 0;
}

/* Versions may have gaps. Skipping gains nothing, because the next root needs the threshold of the one that is held. */
int offer_root(struct offer *o)
{
    const struct document *held = shelf_root(o->s);
    if (held == NULL)
        TRY(check_pin(o));
    else if (o->claim.version < held->version)
        return offer_stale(o, held->version);

    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    struct document_trust trust = {.root = shelf_root_before(o->s, o->claim.version)};
    TRY(offer_open_note(o, trust, &d));

    TRY(offer_check_version_and_time(o, held, d));
    TRY(check_teams(o, held, d));
    TRY(offer_add_to_row(o, d));

    if (!mutant("FLOOR_RESET"))
        judge_again(o->s, d);
    shelf_team_follow_root(o->s, held);
    shelf_roots_prune(o->s);
    return 0;
}

int offer_removal(struct offer *o)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(offer_open_note(o, (struct document_trust){.root = shelf_root(o->s)}, &d));
    TRY(offer_add_to_row(o, d));

    shelf_team_drop_refused(o->s);
    return 0;
}
