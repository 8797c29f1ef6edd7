/* change: parses a change, and checks that its documents follow from its base. */
#include "orchestrator/admin/change/change.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/lifetime.h"
#include "common/documents/parts.h"
#include "common/documents/restore_floor.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/shelf_sibling.h"
#include "common/documents/succession.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_drop.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_lines.h"
#include "orchestrator/admin/change/change_rows.h"
#include "orchestrator/admin/change/change_team.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define BASE_ROOTS_MAX 64u
#define BASE_MAX (BASE_ROOTS_MAX + SHELF_POLICIES_MAX + 4u)
#define PHASE_PARTS_MAX (PARTS_MAX + 1u) /* with the index */
#define ATTESTATIONS_MAX 1000u           /* the nodes of a roster */
#define WRITTEN_RESTORE 4u /* the least that the status of a stored restore says, which release 0.4 wrote */

static const char *const edit_keys[CHANGE_EDIT_KINDS] = {
    [CHANGE_REVOKE_NODE] = "revoke-node",         [CHANGE_REVOKE_DEVICE] = "revoke-device",
    [CHANGE_HALT_POLICY] = "halt-policy",         [CHANGE_LIFT_HALT] = "lift-halt",
    [CHANGE_LIFT_REVOCATION] = "lift-revocation", [CHANGE_LIFT_WITHDRAWAL] = "lift-withdrawal",
    [CHANGE_LIFT_DEVICE] = "lift-device",         [CHANGE_RESET_CLOCK] = "reset-clock",
    [CHANGE_DROP_DEVICES] = "drop-devices",       [CHANGE_REVOKE_KEY] = "revoke-key",
};

const char *change_edit_key(enum change_edit_kind kind)
{
    return edit_keys[kind];
}

/* ---- finding */

static const struct document *find_among(const struct change *c, size_t count, enum document_type type,
                                         const char *name)
{
    for (size_t i = count; i-- > 0;)
        if (c->documents[i].next->type == type && str_equal(c->documents[i].next->name, name))
            return c->documents[i].next;
    return type == DOCUMENT_STATUS ? c->base_status : shelf_find(c->base, type, bytes_str(name));
}

const struct document *change_find(const struct change *c, size_t phases, enum document_type type, const char *name)
{
    if (type == DOCUMENT_STATUS && change_kept_baseline(c) != NULL)
        return c->base_status;

    size_t count = 0;
    for (size_t i = 0; i < phases; i++)
        count += c->phases[i].document_count;
    return find_among(c, count, type, name);
}

bool change_phase_has_edit(const struct change_phase *phase, enum change_edit_kind kind, const char *name)
{
    for (size_t i = 0; i < phase->edit_count; i++)
        if (phase->edits[i].kind == kind && (name == NULL || str_equal(phase->edits[i].name, name)))
            return true;
    return false;
}

bool change_has_edit(const struct change *c, enum change_edit_kind kind, const char *name)
{
    for (size_t i = 0; i < c->phase_count; i++)
        if (change_phase_has_edit(&c->phases[i], kind, name))
            return true;
    return false;
}

static bool has_shape_of_drop(const struct change *c)
{
    return c->phases[0].document_count == 2 && c->documents[0].next->type == DOCUMENT_INVENTORY &&
           c->documents[1].next->type == DOCUMENT_STATUS;
}

static bool has_shape_of_reset(const struct change *c)
{
    return c->phases[0].document_count == 2 && c->documents[0].next->type == DOCUMENT_ROOT &&
           c->documents[1].next->type == DOCUMENT_STATUS &&
           c->documents[1].next->status.clock_resets > c->base_status->status.clock_resets;
}

bool change_lifts_halts(const struct change *c)
{
    return has_shape_of_drop(c) || has_shape_of_reset(c) ||
           (c->document_count > 0 && c->documents[0].next->type == DOCUMENT_STATUS);
}

const struct document *change_find_list(const struct change_document *documents, size_t count,
                                        const struct team_line *removal)
{
    for (size_t i = 0; i < count; i++)
        if (documents[i].next->type == DOCUMENT_REMOVAL && hash_equal(documents[i].next->hash, removal->list_hash))
            return documents[i].next;
    return NULL;
}

const struct change_document *change_kept_baseline(const struct change *c)
{
    const size_t count = c->phases[0].document_count;
    if (c->restore_since_ms != 0 || count == 0 || c->documents[0].next->type != DOCUMENT_ROOT)
        return NULL;

    const struct change_document *last = &c->documents[count - 1];
    return last->next->type == DOCUMENT_STATUS && !has_shape_of_reset(c) ? last : NULL;
}

bool change_restore_covers(const struct change *c, const struct shelf *s)
{
    const struct document *last = shelf_last_status(s), *next = c->documents[CHANGE_RESTORE_STATUS].next;
    const struct root *root = &c->base_root->root;
    return last->version < next->version && succession_status(last, next, root, root, NULL) == 0;
}

/* ---- the base */

static int read_head(struct change *c, struct cursor *in, struct err *err)
{
    char value[NAME_MAX_LEN + 1];
    if (!change_lines_text(in, "enfilade", value, sizeof(value)) || !str_equal(value, "change/v1"))
        return err_set(err, ERR_FORMAT, "this is not a change; its first line must be `enfilade: change/v1`");
    if (!change_lines_text(in, "network", c->network, sizeof(c->network)) || !name_ok(bytes_str(c->network)))
        return err_set(err, ERR_FORMAT, "the network's name is missing");
    if (!change_lines_text(in, "created", value, sizeof(value)) || clock_parse(value, &c->created_ms) != 0)
        return err_set(err, ERR_FORMAT, "the time of creation is missing");
    if (change_lines_text(in, "restore-since", value, sizeof(value)) && clock_parse(value, &c->restore_since_ms) != 0)
        return err_set(err, ERR_FORMAT, "restore-since is not a time");
    return 0;
}

/* A change must parse in the same way for every reader, so it does not get the reader's parts. */
static bool may_share(const struct shelf *live, enum document_type type)
{
    const struct document *held = live != NULL ? shelf_find(live, type, BYTES_NONE) : NULL;
    return held != NULL && held->parts == NULL;
}

static int add_base(struct change *c, struct bytes note, const struct shelf *live, struct err *err)
{
    struct document_claim claim;
    TRY(document_peek(note, &claim, err));
    if (!document_type_info(claim.type)->is_of_network)
        return err_set(err, ERR_FORMAT, "the base may not contain this type of document");

    enum shelf_outcome outcome;
    const struct document *d = NULL;
    shelf_sibling_set(c->base, may_share(live, claim.type) ? live : NULL);
    int rc = shelf_restore(c->base, note, "the base", &outcome, &d, err);
    shelf_sibling_set(c->base, NULL);
    /* The shelf remembers a status whose signers have lost their role since, and an older one as the baseline. */
    return (rc == ERR_THRESHOLD || rc == ERR_STALE) && claim.type == DOCUMENT_STATUS ? 0 : rc;
}

static bool is_root(struct bytes text)
{
    return bytes_start_with(text, "enfilade: root/");
}

static int fill_base(struct change *c, size_t first, const struct shelf *live, struct err *err)
{
    shelf_free(c->base);
    c->base = NULL;
    if (shelf_new(SHELF_COMMAND, c->network, NULL, &c->base) != 0)
        return err_nomem(err);

    for (size_t i = first; i < c->base_note_count; i++)
        TRY(add_base(c, c->base_notes[i], live, err));
    return 0;
}

/* Nothing pins the earlier roots, so verifying them proves nothing. They are needed only for the status of a key that
 * was replaced. */
static int verify_base(struct change *c, const struct shelf *live, struct err *err)
{
    size_t newest = 0;
    while (newest + 1 < c->base_note_count && is_root(c->base_notes[newest]) && is_root(c->base_notes[newest + 1]))
        newest++;

    TRY(fill_base(c, newest, live, err));
    if (newest > 0 && shelf_last_status(c->base) == NULL)
        return fill_base(c, 0, live, err);
    return 0;
}

static bool add_part(struct parts *parts, struct bytes text)
{
    return parts != NULL && parts_add(parts, text, "a part", NULL) == 0;
}

static int read_base(struct change *c, struct cursor *in, const struct shelf *live, struct err *err)
{
    c->base_notes = alloc_in(&c->memory, BASE_MAX, sizeof(*c->base_notes));

    struct bytes block;
    while (c->base_note_count < BASE_MAX && change_lines_block(in, "base", &block))
        c->base_notes[c->base_note_count++] = block;
    TRY(verify_base(c, live, err));

    const struct document *inventory = shelf_inventory(c->base);
    c->base_root = shelf_root(c->base);
    c->base_status = shelf_last_status(c->base);
    if (c->base_status == NULL || inventory == NULL || shelf_roster(c->base) == NULL)
        return err_set(err, ERR_FORMAT, "the base needs a root, a roster, an inventory and a status");

    while (change_lines_block(in, "base-part", &block))
        if (!add_part(inventory->parts, block) && !add_part(c->base_status->parts, block))
            return err_set(err, ERR_FORMAT, "a part does not belong to the inventory or the status of the base");
    return 0;
}

/* ---- the phases */

static int check_follows(const struct change *c, const struct change_document *d, struct err *err)
{
    const struct document *next = d->next;
    const char *type = document_type_name(next->type);
    if (!str_equal(next->network, c->network))
        return err_set(err, ERR_FORMAT, "its %s belongs to network %s", type, next->network);
    if (!document_type_info(next->type)->is_of_network)
        return err_set(err, ERR_FORMAT, "a change may not contain this type of document: %s", type);

    const bool is_same_policy =
        next->type == DOCUMENT_POLICY && d->before != NULL && bytes_equal(d->before->text, next->text);
    const uint64_t before = d->before != NULL ? d->before->version : 0;
    uint64_t expected = before + 1;
    if (next->type == DOCUMENT_ROOT)
        expected = change_team_root_version(&d->before->root, before, &next->root);
    const uint64_t gap_max = d->before == shelf_roster(c->base) ? CHANGE_ROSTER_GAP_MAX : 0;
    const bool is_next = (next->version >= expected && next->version - expected <= gap_max) ||
                         (next->type == DOCUMENT_POLICY && next->version == restore_floor_next(c->base, before));
    const bool must_be_next = next->type != DOCUMENT_STATUS && !is_same_policy && c->restore_since_ms == 0;
    if (must_be_next && !is_next)
        return err_set(err, ERR_FORMAT, "version %" PRIu64 " of its %s is not the next one", next->version, type);
    return 0;
}

/* A phase has its documents in the order of their types, and each of them once. */
static int check_order(const struct change_phase *phase, const struct document *next, struct err *err)
{
    for (size_t i = 0; i + 1 < phase->document_count; i++) {
        const struct document *earlier = phase->documents[i].next;
        const bool is_repeated = earlier->type == next->type && str_equal(earlier->name, next->name);
        if (is_repeated || document_type_rank(earlier->type) > document_type_rank(next->type))
            return err_set(err, ERR_FORMAT, "its %s is repeated or out of order", document_type_name(next->type));
    }
    return 0;
}

static int add_document(struct change *c, struct change_phase *phase, struct bytes text, struct err *err)
{
    if (c->document_count == CHANGE_DOCUMENTS_MAX)
        return err_set(err, ERR_FULL, "a change has at most %u documents", CHANGE_DOCUMENTS_MAX);

    struct change_document *d = &c->documents[c->document_count];
    TRY(document_parse(text, "a document", &d->next, err));
    d->before = find_among(c, c->document_count, d->next->type, d->next->name);
    c->document_count++;
    phase->document_count++;

    if (!bytes_equal(d->next->text, text))
        return err_set(err, ERR_FORMAT, "a document is not an unsigned text");
    TRY(check_order(phase, d->next, err));
    return check_follows(c, d, err);
}

static bool next_document(const struct change *c, struct cursor *in, struct bytes *ret_text)
{
    name_text name;
    if (!change_lines_text(in, "same-policy", name, sizeof(name)))
        return change_lines_block(in, "document", ret_text);

    const struct document *policy = shelf_find(c->base, DOCUMENT_POLICY, bytes_str(name));
    *ret_text = policy != NULL ? policy->text : bytes_str(""); /* the parser refuses an empty text */
    return true;
}

static int read_parts(struct change *c, struct change_phase *phase, struct cursor *in, struct err *err)
{
    struct parts *parts = NULL;
    for (struct change_document *d = phase->documents; d < phase->documents + phase->document_count; d++) {
        if (d->next->type == DOCUMENT_INVENTORY)
            TRY(change_rows_read(c, d, in, err));
        if (d->next->type == DOCUMENT_INVENTORY || change_lifts_halts(c))
            parts = d->next->parts;
    }

    /* Count the parts first, to allocate only as many as there are. */
    struct bytes block;
    size_t count = 0;
    for (struct cursor ahead = *in; count < PHASE_PARTS_MAX && change_lines_block(&ahead, "part", &block);)
        count++;

    phase->parts = alloc_in(&c->memory, count + 1, sizeof(*phase->parts));

    while (phase->part_count < count && change_lines_block(in, "part", &block)) {
        if (!add_part(parts, block))
            return err_set(err, ERR_FORMAT, "a part does not belong to its inventory or status");
        phase->parts[phase->part_count++] = block;
    }
    return 0;
}

static bool next_edit(struct cursor *in, struct change_edit *ret)
{
    ret->kind = CHANGE_HALT_POLICY;
    ret->removes = change_lines_text(in, CHANGE_REMOVE_POLICY_KEY, ret->name, sizeof(ret->name));
    if (ret->removes)
        return true;

    for (ret->kind = 0; ret->kind < CHANGE_EDIT_KINDS; ret->kind++)
        if (change_lines_text(in, edit_keys[ret->kind], ret->name, sizeof(ret->name)))
            return true;
    return false;
}

/* Returns the key with this hex form if it loses its last role, and otherwise NULL. */
static const struct note_key *find_leaver(const struct change *c, const struct change_phase *phase, const char *hex)
{
    uint8_t key[ED25519_PUBLIC_LEN];
    if (hex_decode(bytes_str(hex), key, sizeof(key)) != 0 || !policy_approvers_has_role(&c->base_root->root, key) ||
        policy_approvers_has_role(&phase->root->root, key))
        return NULL;
    return change_hardware_find_key(&c->base_root->root, key);
}

static int read_edits(struct change *c, struct change_phase *phase, struct cursor *in, struct err *err)
{
    /* All policies can leave the status together, in the first phase. */
    size_t removals_left = phase == c->phases ? SHELF_POLICIES_MAX : 0, others_left = CHANGE_EDITS_MAX;
    phase->edits = alloc_in(&c->memory, removals_left + others_left, sizeof(*phase->edits));

    struct change_edit edit = {.drop = NULL};
    struct halt halt;
    while (next_edit(in, &edit)) {
        size_t *left = edit.removes ? &removals_left : &others_left;
        if (*left == 0)
            return err_set(err, ERR_FORMAT, "a step has too many edits");
        (*left)--;

        const bool is_well_named =
            edit.kind == CHANGE_LIFT_HALT ? change_halt_parse(edit.name, &halt) : name_ok(bytes_str(edit.name));
        if (!is_well_named)
            return err_set(err, ERR_FORMAT, "%s has a malformed name", edit_keys[edit.kind]);

        edit.key = edit.kind == CHANGE_REVOKE_KEY ? find_leaver(c, phase, edit.name) : NULL;
        if (edit.kind == CHANGE_REVOKE_KEY && edit.key == NULL)
            return err_set(err, ERR_FORMAT, "it revokes a key whose last role it does not take");
        phase->edits[phase->edit_count++] = edit;
    }
    return 0;
}

/* The new signatures must allow nothing that the root role has not allowed before. A new text would let the planner
 * lift revocations, and accepting the old signatures would keep removed keys in use. */
static int check_kept_baseline(const struct change *c, struct err *err)
{
    const struct change_document *kept = change_kept_baseline(c);
    const struct document *baseline = shelf_baseline(c->base, DOCUMENT_STATUS);
    if (kept != NULL && (baseline == NULL || !bytes_equal(baseline->text, kept->next->text)))
        return err_set(err, ERR_FORMAT, "it has a status that the root role has not signed before");
    return 0;
}

static int find_dropped(struct change *c, struct change_phase *phase, struct err *err)
{
    c->drop = alloc_in(&c->memory, 1, sizeof(*c->drop));
    TRY(change_drop_init(c->drop, &c->documents[0], c->base_status, err));

    if (phase->edit_count != 1 || !change_has_edit(c, CHANGE_DROP_DEVICES, c->drop->edit.name))
        return err_set(err, ERR_FORMAT, "drop-devices does not fit its inventory");
    phase->edits[0] = c->drop->edit;
    return 0;
}

static bool is_resetting_root(const struct change *c, const struct document *root)
{
    struct document before = *c->base_root;
    if (lifetime_is_old_default(root)) /* a stored change may have the default date of its release */
        before.expires_ms = before.issued_ms + LIFETIME_OLD_NETWORK_MS;

    CLEANUP(buf_done) struct buf expected = {0};
    return change_resetting_root(&before, c->base_status, root->issued_ms, &expected, NULL) == 0 &&
           bytes_equal(buf_view(&expected), root->text);
}

/* The root role signs a status only if it equals the base's in everything but the lifted halts. */
static int check_lift(const struct change *c, const struct change_phase *phase, struct err *err)
{
    bool lifts = false;
    for (const struct change_document *d = phase->documents; d < phase->documents + phase->document_count; d++)
        lifts = lifts || (d->next->type == DOCUMENT_STATUS && d != change_kept_baseline(c));
    for (size_t i = 0; i < phase->edit_count; i++)
        lifts = lifts || phase->edits[i].kind >= CHANGE_LIFT_HALT;
    if ((!lifts && !change_lifts_halts(c)) || mutant("CHANGE_ONLY_LIFTS"))
        return 0;

    /* Nothing pins the base's earlier roots, so anybody could have made a status that only those verify. */
    if (shelf_status(c->base) != c->base_status)
        return err_set(err, ERR_FORMAT, "the status whose halts it lifts is not signed by a current status key");

    CLEANUP(buf_done) struct buf expected = {0};
    const size_t last = c->drop != NULL || (has_shape_of_reset(c) && is_resetting_root(c, c->documents[0].next));
    const bool has_only_lifts = c->phase_count == 1 && phase->document_count == last + 1 && phase->edit_count > 0;
    if (!has_only_lifts ||
        change_lifting_status(c->base_status, phase->edits, phase->edit_count, &expected, NULL) != 0 ||
        !bytes_equal(buf_view(&expected), phase->documents[last].next->text))
        return err_set(err, ERR_FORMAT, "a change that lifts halts may change nothing else");
    return 0;
}

static bool has_right_versions(const struct change *c)
{
    static const enum document_type types[] = {DOCUMENT_ROOT, DOCUMENT_ROSTER, DOCUMENT_INVENTORY, DOCUMENT_STATUS};
    const uint64_t floor = restore_floor_of(c->documents[CHANGE_RESTORE_ROOT].next->version);
    for (size_t i = 0; i < CHANGE_RESTORE_DOCUMENTS; i++) {
        const struct change_document *d = &c->documents[i];
        if (d->next->type != types[i] || d->next->version <= d->before->version)
            return false;
        if (i != CHANGE_RESTORE_STATUS && d->next->version != floor)
            return false;
    }
    return true;
}

static int check_restore(const struct change *c, struct err *err)
{
    const bool has_right_shape =
        c->phase_count == 1 && c->document_count == CHANGE_RESTORE_DOCUMENTS && c->phases[0].edit_count == 0;
    if (!has_right_shape || !has_right_versions(c))
        return err_set(err, ERR_FORMAT, "a restore must have one step with a root, roster, inventory and status");

    /* Nothing pins the base's earlier roots, so anybody could have made a status that only those verify. */
    if (shelf_status(c->base) != c->base_status)
        return err_set(err, ERR_FORMAT,
                       "the status that the restore starts from is not signed by a current status key");

    const struct document *status = c->documents[CHANGE_RESTORE_STATUS].next;
    const bool has_right_times =
        status->expires_ms <= c->created_ms && c->restore_since_ms <= c->base_status->issued_ms;
    if (!has_right_times || status->status.written_level < WRITTEN_RESTORE || !change_restore_covers(c, c->base))
        return err_set(err, ERR_FORMAT, "the status of the restore does not follow from the one that it starts from");
    return 0;
}

/* A phase has exactly the lists that the new removals of its root name. */
static int check_lists(const struct change_phase *phase, const struct change_document *d, struct err *err)
{
    const struct change_document *root = &phase->documents[0];
    if (d->next->type == DOCUMENT_REMOVAL) {
        const bool is_named = root->next->type == DOCUMENT_ROOT && team_names_list(root->next, d->next->hash);
        if (!is_named || team_names_list(root->before, d->next->hash))
            return err_set(err, ERR_FORMAT, "its root does not add the removal %s", d->next->name);
    }
    if (d->next->type != DOCUMENT_ROOT)
        return 0;

    for (size_t i = d->before->root.team_line_count; i < d->next->root.team_line_count; i++) {
        const struct team_line *line = &d->next->root.team_lines[i];
        if (line->role == TEAM_REMOVED && change_find_list(phase->documents, phase->document_count, line) == NULL)
            return err_set(err, ERR_FORMAT, "it lacks the list for the removal of %s", line->key.name);
    }
    return 0;
}

static int check_teams(struct change *c, const struct change_phase *phase, struct err *err)
{
    for (const struct change_document *d = phase->documents; d < phase->documents + phase->document_count; d++) {
        if (d->next->type == DOCUMENT_ROOT)
            TRY(change_team_check_root(&d->before->root, &d->next->root, err));
        if (d->next->type == DOCUMENT_POLICY)
            change_team_set_signatures(&c->memory, phase->root, d->before, d->next);
        TRY(check_lists(phase, d, err));
    }
    return 0;
}

static int read_phase(struct change *c, struct cursor *in, struct err *err)
{
    struct change_phase *phase = &c->phases[c->phase_count++];
    struct bytes text;
    phase->documents = &c->documents[c->document_count];
    while (next_document(c, in, &text))
        TRY(add_document(c, phase, text, err));
    phase->root = find_among(c, c->document_count, DOCUMENT_ROOT, "");
    TRY(check_teams(c, phase, err));

    TRY(read_parts(c, phase, in, err));
    TRY(read_edits(c, phase, in, err));
    if (phase->document_count + phase->edit_count == 0)
        return err_set(err, ERR_FORMAT, "it is empty or truncated");

    if (c->restore_since_ms != 0)
        return check_restore(c, err);
    TRY(check_kept_baseline(c, err));
    if (c->phase_count == 1 && has_shape_of_drop(c))
        TRY(find_dropped(c, phase, err));
    return check_lift(c, phase, err);
}

static void read_attestations(struct change *c, struct cursor *in)
{
    c->attestations = alloc_in(&c->memory, ATTESTATIONS_MAX, sizeof(*c->attestations));

    struct bytes block;
    while (c->attestation_count < ATTESTATIONS_MAX && change_lines_block(in, "key-attestation", &block))
        c->attestations[c->attestation_count++] = block;
}

static int read_all(struct change *c, struct cursor *in, const struct shelf *live, struct err *err)
{
    uint64_t raised_level = 0;
    TRY(read_head(c, in, err));
    (void)change_lines_number(in, CHANGE_RAISE_KEY, &raised_level);
    TRY(read_base(c, in, live, err));

    c->steps = in->left;
    uint64_t number = 0;
    while (change_lines_number(in, "step", &number)) {
        if (c->phase_count == CHANGE_PHASES_MAX)
            return err_set(err, ERR_FULL, "a change has at most %u steps; make several", CHANGE_PHASES_MAX);
        if (number != c->phase_count + 1)
            return err_set(err, ERR_FORMAT, "step %zu is missing", c->phase_count + 1);

        int rc = read_phase(c, in, err);
        if (rc != 0)
            return err_wrap(err, rc, "step %zu", c->phase_count);
    }

    read_attestations(c, in);
    c->steps.len -= in->left.len;
    (void)change_lines_block(in, "may-close", &c->may_close);

    char end[8];
    if (c->phase_count == 0 || !change_lines_text(in, "end", end, sizeof(end)) || !str_equal(end, "change"))
        return err_set(err, ERR_FORMAT, "the change is truncated or was edited");
    return change_hardware_check_roots(c, raised_level, err);
}

static int parse_into(struct change *c, struct bytes input, const struct shelf *live, struct bytes *ret_rest,
                      struct err *err)
{
    size_t len = min_size(input.len, CHANGE_MAX);
    const uint8_t *copy = alloc_copy(&c->memory, BYTES(input.p, len));
    c->phases = alloc_in(&c->memory, CHANGE_PHASES_MAX, sizeof(*c->phases));
    c->documents = alloc_in(&c->memory, CHANGE_DOCUMENTS_MAX, sizeof(*c->documents));

    struct cursor in = {BYTES(copy, len)};
    TRY(read_all(c, &in, live, err));

    c->text = BYTES(copy, len - in.left.len);
    if (ret_rest != NULL)
        *ret_rest = BYTES(input.p + c->text.len, input.len - c->text.len);
    else if (c->text.len != input.len)
        return err_set(err, ERR_FORMAT, "there is text after the end of the change");

    sha256(c->text, c->hash);
    WORDS_COPY(c->id, hex_text(BYTES_OF(c->hash)).text);
    return 0;
}

int change_parse(struct bytes input, const char *source, struct change **ret, struct bytes *ret_rest, struct err *err)
{
    return change_parse_with(NULL, input, source, ret, ret_rest, err);
}

int change_parse_with(const struct shelf *live, struct bytes input, const char *source, struct change **ret,
                      struct bytes *ret_rest, struct err *err)
{
    struct change *c = alloc_zeroed(1, sizeof(*c));

    struct err why = {0};
    int rc = parse_into(c, input, live, ret_rest, &why);
    if (rc != 0) {
        change_free(c);
        return err_set(err, rc, "%s: %s", source, why.text);
    }

    *ret = c;
    return 0;
}

bool change_is_superseded(struct bytes text, uint64_t root_version)
{
    struct cursor in = {text};
    struct bytes block, base_root = BYTES_NONE;
    struct document_claim claim;
    uint64_t distance = SHELF_ROOTS_RECENT;
    for (bool has_more = true; has_more;) {
        if (change_lines_block(&in, "base", &block)) {
            if (is_root(block))
                base_root = block;
        } else if (change_lines_block(&in, "document", &block)) {
            distance += is_root(block);
        } else {
            has_more = cursor_line(&in, &block) == 0;
        }
    }

    return root_version > distance && base_root.len > 0 && document_peek(base_root, &claim, NULL) == 0 &&
           claim.version < root_version - distance;
}

void change_free(struct change *c)
{
    if (c == NULL)
        return;

    for (size_t i = 0; i < c->document_count; i++) {
        document_unref(c->documents[i].next);
        change_rows_free(c->documents[i].rows);
    }
    if (c->drop != NULL)
        change_drop_done(c->drop);
    shelf_free(c->base);
    arena_done(&c->memory);
    free(c);
}
