/* change_lift: writes the status with which the root role lifts halts, revocations or withdrawals, or resets the
 * clock.
 *
 * That status has expired, and is far ahead of the current one. One that was meant to become current would be overtaken
 * by renewals and withdrawals while its signers are apart. To lift a workload's revocation, the change carries all
 * parts of the status, from which each reader builds the next ones, and so sees that nothing else is lifted. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/documents/lifetime.h"
#include "common/documents/parts_build.h"
#include "common/documents/revoked.h"
#include "common/documents/write.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change.h"
#include "orchestrator/admin/change/change_drop.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LONG_AGO_MS 2000u /* in the past by every clock, which the dates of the last status need not be */

static bool is_lifted(const struct change_edit *lifts, size_t count, enum change_edit_kind kind, const char *name)
{
    if (count == 1 && lifts->kind == CHANGE_DROP_DEVICES)
        return kind == CHANGE_LIFT_DEVICE && row_set_find(&lifts->drop->ids, bytes_str(name)) != NULL;

    for (size_t i = 0; i < count; i++)
        if (lifts[i].kind == kind && str_equal(lifts[i].name, name))
            return true;
    return false;
}

/* Returns the name of the policy whose halt it lifts, or an empty view. */
static struct bytes policy_of(const struct change_edit *lift)
{
    static const char prefix[] = "policy/";
    const bool is_policy = lift->kind == CHANGE_LIFT_HALT && str_starts_with(lift->name, prefix);
    return is_policy ? bytes_str(lift->name + strlen(prefix)) : BYTES_NONE;
}

static bool is_row_lifted(const struct change_edit *lifts, size_t count, const char *id)
{
    for (size_t i = 0; i < count && revoked_is_policy_id(id); i++) {
        name_text lifted;
        revoked_policy_id(policy_of(&lifts[i]), lifted);
        if (policy_of(&lifts[i]).len > 0 && str_equal(lifted, id))
            return true;
    }
    return is_lifted(lifts, count, CHANGE_LIFT_DEVICE, id);
}

static bool is_revocation_lifted(const struct change_edit *lifts, size_t count, const struct revocation *r)
{
    if (r->kind == REVOKED_NODE)
        return is_lifted(lifts, count, CHANGE_LIFT_REVOCATION, r->id);
    return r->kind == REVOKED_DEVICE && is_row_lifted(lifts, count, r->id);
}

/* ---- the parts */

struct keeping {
    const struct change_edit *lifts;
    size_t count;
    struct buf rows;
};

static int keep_device(void *arg, const char *id)
{
    struct keeping *k = arg;
    if (!is_row_lifted(k->lifts, k->count, id))
        revoked_pack_device(id, &k->rows);
    return 0;
}

static int keep_withdrawal(void *arg, const struct withdrawal *w)
{
    struct keeping *k = arg;
    revoked_pack_withdrawal(w, &k->rows);
    return 0;
}

bool change_lifts_row(const struct document *status, const struct change_edit *lifts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (revoked_check_policy(status, policy_of(&lifts[i])) == ERR_REVOKED || lifts[i].kind == CHANGE_DROP_DEVICES ||
            lifts[i].kind == CHANGE_LIFT_DEVICE)
            return true;
    return false;
}

int change_lifting_parts(const struct document *status, const struct change_edit *lifts, size_t count,
                         struct parts **ret, struct err *err)
{
    if (!change_lifts_row(status, lifts, count)) {
        *ret = status->parts != NULL ? parts_ref(status->parts) : NULL;
        return 0;
    }

    struct keeping k = {.lifts = lifts, .count = count, .rows.max = PARTS_PACKED_MAX};
    int rc = revoked_each_in_parts(status, NULL, &(struct revoked_visits){keep_device, keep_withdrawal, &k}, err);
    if (rc == 0 && !buf_ok(&k.rows))
        rc = err_nomem(err);
    if (rc == 0)
        rc = parts_build(PART_REVOKED, buf_view(&k.rows), ret, err);
    buf_done(&k.rows);
    return rc;
}

/* ---- the text */

static void keep_unlifted(const struct status *from, const struct change_edit *lifts, size_t count, struct status *to)
{
    char name[NAME_MAX_LEN + 8];
    to->halt_count = to->revocation_count = to->withdrawal_count = 0;
    for (size_t i = 0; i < from->withdrawal_count; i++) {
        hex_encode(BYTES_OF(from->withdrawals[i].envelope), name);
        if (!is_lifted(lifts, count, CHANGE_LIFT_WITHDRAWAL, name))
            to->withdrawals[to->withdrawal_count++] = from->withdrawals[i];
    }

    for (size_t i = 0; i < from->halt_count; i++) {
        change_halt_name(&from->halts[i], name);
        if (!is_lifted(lifts, count, CHANGE_LIFT_HALT, name))
            to->halts[to->halt_count++] = from->halts[i];
    }

    for (size_t i = 0; i < from->revocation_count; i++)
        if (!is_revocation_lifted(lifts, count, &from->revocations[i]))
            to->revocations[to->revocation_count++] = from->revocations[i];
}

struct change_edit change_next_clock_reset(const struct document *status)
{
    struct change_edit edit = {.kind = CHANGE_RESET_CLOCK};
    (void)snprintf(edit.name, sizeof(edit.name), "%" PRIu64, status->status.clock_resets + 1);
    return edit;
}

int change_resetting_root(const struct document *root, const struct document *status, uint64_t now_ms,
                          struct buf *ret_text, struct err *err)
{
    struct document next = *root;
    next.version++;
    next.issued_ms = now_ms;
    next.expires_ms = lifetime_end_ms(now_ms, lifetime_of(root));
    next.root.clock_resets = (unsigned)status->status.clock_resets + 1;
    return document_write(&next, ret_text, err);
}

static int check_clock_reset(const struct document *status, const struct change_edit *edit, struct err *err)
{
    const struct change_edit next = change_next_clock_reset(status);
    if (!str_equal(edit->name, next.name))
        return err_set(err, ERR_NOT_FOUND, "the next reset of the clock has the number %s", next.name);
    return 0;
}

static bool revokes_member(const struct document *status, const char *id)
{
    return revoked_is_member_id(id) && revoked_check_device(status, bytes_str(id), NULL) == ERR_REVOKED;
}

static int check_liftable(const struct document *status, const struct change_edit *lift, struct err *err)
{
    if (lift->kind == CHANGE_RESET_CLOCK)
        return check_clock_reset(status, lift, err);
    if (lift->kind == CHANGE_DROP_DEVICES && lift->drop != NULL) /* change_drop_init has checked it */
        return 0;

    const char *what = "halt";
    bool is_there = lift->kind == CHANGE_LIFT_HALT && change_has_halt(status, lift->name);
    if (lift->kind == CHANGE_LIFT_REVOCATION) {
        what = "revoked node";
        is_there = status_revokes(status, REVOKED_NODE, bytes_str(lift->name));
    } else if (lift->kind == CHANGE_LIFT_DEVICE) {
        what = "revoked workload";
        /* A revoked approver or build may be stored like a workload, and the signers would not know what they lift. */
        is_there = change_drop_is_allowed(status, lift->name) || revokes_member(status, lift->name);
    } else if (lift->kind == CHANGE_LIFT_WITHDRAWAL) {
        what = "withdrawal";
        is_there = change_find_withdrawal(status, lift->name) != NULL;
    }

    if (!is_there)
        return err_set(err, ERR_NOT_FOUND, "status %" PRIu64 " has no %s '%s'", status->version, what, lift->name);
    return 0;
}

/* With an older inventory, the dropped workloads would count as enrolled and not revoked. */
static void name_inventory(const struct document *inventory, struct status *s, struct arena *memory)
{
    struct status_entry *entries = alloc_in(memory, s->document_count + 1, sizeof(*entries));

    for (size_t i = 0; i < s->document_count; i++) {
        entries[i] = s->documents[i];
        if (entries[i].type == DOCUMENT_INVENTORY) {
            entries[i].version = inventory->version;
            memcpy(entries[i].hash, inventory->hash, HASH_LEN);
        }
    }
    s->documents = entries;
}

/* The least level of a status that resets the clock. Release 0.11 writes this text too, and refuses another. */
#define WRITTEN_WITH_RESETS 5u

int change_lifting_status(const struct document *status, const struct change_edit *lifts, size_t count,
                          struct buf *ret_text, struct err *err)
{
    const struct change_edit reset = change_next_clock_reset(status);
    struct document next = *status;
    for (size_t i = 0; i < count; i++)
        TRY(check_liftable(status, &lifts[i], err));

    CLEANUP(arena_done) struct arena memory = {0};
    const bool drops = count == 1 && lifts->kind == CHANGE_DROP_DEVICES;
    if (drops)
        name_inventory(lifts->drop->inventory, &next.status, &memory);
    TRY(change_lifting_parts(status, lifts, count, &next.parts, err));

    /* This status has expired and is far ahead, so it never becomes current and only serves as a baseline. */
    next.version += CHANGE_LIFT_GAP;
    next.expires_ms = status->issued_ms - CLOCK_SKEW_MS;
    if (is_lifted(lifts, count, CHANGE_RESET_CLOCK, reset.name)) {
        next.status.clock_resets++;
        next.expires_ms = LONG_AGO_MS;
        if (next.status.written_level < WRITTEN_WITH_RESETS)
            next.status.written_level = WRITTEN_WITH_RESETS;
    }
    next.issued_ms = next.expires_ms - 1000;

    next.status.halts = alloc_in(&memory, status->status.halt_count + 1, sizeof(*next.status.halts));
    next.status.revocations = alloc_in(&memory, status->status.revocation_count + 1, sizeof(*next.status.revocations));
    next.status.withdrawals = alloc_in(&memory, status->status.withdrawal_count + 1, sizeof(*next.status.withdrawals));
    keep_unlifted(&status->status, lifts, count, &next.status);
    int rc = document_write(&next, ret_text, err);

    parts_unref(next.parts);
    return rc;
}
