/* edit: moves the bounds of a record, and names its current value. */
#include "orchestrator/admin/commands/secret/edit.h"
#include "common/base/minmax.h"
#include "common/documents/secret_kind.h"
#include <inttypes.h>

static size_t count_closed(const struct remote_secret *s, struct secret_bounds bounds)
{
    const struct secret_state state = {.bounds = bounds};
    size_t count = 0;
    for (size_t i = 0; i < s->count; i++)
        count += secret_state_is_closed(&state, secret_version_of(s->envelopes[i]));
    return count;
}

static void reopen(struct secret_bounds *bounds, const struct document *envelope)
{
    const struct secret_version v = secret_version_of(envelope);
    bounds->withdrawn_below = min_u64(bounds->withdrawn_below, v.generation);
    bounds->removed_below = min_u64(bounds->removed_below, v.origin);
}

static int find_version(const struct edit *e, const struct remote_secret *s, const struct document **ret,
                        struct err *err)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->envelopes[i]->version == e->version) {
            *ret = s->envelopes[i];
            return 0;
        }
    return err_set(err, ERR_NOT_FOUND,
                   "the nodes have no version %" PRIu64 " of '%s'; `enfilade secret history %s` shows the versions",
                   e->version, e->name, e->name);
}

struct secret_state edit_state(const struct remote_secret *s, const struct document *next)
{
    return (struct secret_state){.number = next->version,
                                 .bounds = next->record.bounds,
                                 .current = next->record.current,
                                 .as_of = next->record.as_of,
                                 .blocked_below = s->state.blocked_below};
}

/* ---- closing */

/* A value that was stored before `first` may have a resealed copy with a higher generation. If `first` is a resealed
 * version itself, the owner withdraws old shares rather than old values, and the copies stay. */
static bool has_copy_of_older_value(const struct remote_secret *s, uint64_t first)
{
    bool has_copy = false;
    for (size_t i = 0; i < s->count; i++) {
        const struct secret_version v = secret_version_of(s->envelopes[i]);
        if (v.generation >= first && v.origin < first) {
            if (v.generation == first || s->envelopes[i] == s->current)
                return false;
            has_copy = true;
        }
    }
    return has_copy;
}

/* The record names the current value, because an unconfirmed put could otherwise turn up below the new bound. It would
 * be the newest value and withdrawn, and nothing would open. */
static int withdraw(const struct edit *e, const struct remote_secret *s, struct document *next, struct err *err)
{
    struct owner_record *o = &next->record;
    if (s->current == NULL)
        return named_absent(e->name, s, err);
    if (e->version > s->current->version)
        return err_set(err, ERR_USAGE,
                       "the current version of '%s' is %" PRIu64 ". To withdraw it too, use `enfilade secret rm`",
                       e->name, s->current->version);

    o->bounds.withdrawn_below = max_u64(o->bounds.withdrawn_below, e->version);
    if (e->version > o->bounds.removed_below && has_copy_of_older_value(s, e->version))
        o->bounds.removed_below = e->version;

    o->current = s->current->envelope.origin;
    o->as_of = next->version;
    return 0;
}

static int destroy(const struct edit *e, const struct remote_secret *s, struct document *next, struct err *err)
{
    next->record.destroys = true;
    if (count_closed(s, s->state.bounds) > 0)
        return 0;
    return err_set(err, ERR_NOT_FOUND, "the nodes have no removed or withdrawn version of '%s'%s", e->name,
                   s->count > 0 ? "; use `enfilade secret rm` or `withdraw` first" : "");
}

/* ---- reopening */

/* Whoever had the owner's key may have overwritten `undo`, so the latest value is reopened in any case. */
static struct secret_bounds bounds_after_undo(const struct remote_secret *s)
{
    struct secret_bounds bounds = s->state.bounds;
    if (s->record != NULL) {
        bounds.withdrawn_below = min_u64(bounds.withdrawn_below, s->record->record.undo.withdrawn_below);
        bounds.removed_below = min_u64(bounds.removed_below, s->record->record.undo.removed_below);
    }
    if (s->latest != NULL)
        reopen(&bounds, s->latest);
    return bounds;
}

static int restore(const struct edit *e, const struct remote_secret *s, struct document *next, struct err *err)
{
    if (next->signed_by.role == TEAM_NEW_OWNER && s->latest != NULL) {
        reopen(&next->record.bounds, s->latest);
        return 0;
    }
    if (e->version == 0) {
        next->record.bounds = bounds_after_undo(s);
        return 0;
    }

    const struct document *oldest = NULL;
    TRY(find_version(e, s, &oldest, err));
    reopen(&next->record.bounds, oldest);
    if (s->latest != NULL)
        reopen(&next->record.bounds, s->latest);
    return 0;
}

static int roll_back(const struct edit *e, const struct remote_secret *s, struct document *next, struct err *err)
{
    const struct document *wanted = NULL;
    TRY(find_version(e, s, &wanted, err));
    if (e->restores)
        reopen(&next->record.bounds, wanted);

    next->record.current = wanted->envelope.origin;
    next->record.as_of = next->version;

    const struct secret_state state = edit_state(s, next);
    const struct document *current = secret_state_current(&state, s->envelopes, s->count);
    if (current == NULL && wanted->version < state.blocked_below)
        return err_set(err, ERR_REVOKED,
                       "the status withdraws version %" PRIu64 " of '%s'. Only the administrators can lift that",
                       e->version, e->name);
    if (current == NULL)
        return err_set(err, ERR_REVOKED,
                       "version %" PRIu64 " of '%s' is removed or withdrawn. Add --restore to make it and all later "
                       "versions readable again",
                       e->version, e->name);
    if (secret_kind_expiry_ms(&current->envelope, current->expires_ms) <= next->issued_ms)
        return err_set(err, ERR_EXPIRED, "version %" PRIu64 " of '%s' has expired; choose another", e->version,
                       e->name);
    return 0;
}

/* ---- all kinds */

const char *edit_noun(const struct edit *e)
{
    static const char *const nouns[] = {[EDIT_REMOVE] = "the removal",
                                        [EDIT_WITHDRAW] = "the withdrawal",
                                        [EDIT_RESTORE] = "the restore",
                                        [EDIT_ROLLBACK] = "the rollback",
                                        [EDIT_DESTROY] = "the request to destroy"};
    return nouns[e->kind];
}

int edit_check_effect(const struct edit *e, const struct remote_secret *s, struct err *err)
{
    const size_t closed_count = count_closed(s, s->state.bounds);
    if (e->kind == EDIT_REMOVE && closed_count == s->count)
        return named_absent(e->name, s, err);
    if (e->kind != EDIT_RESTORE || e->version > 0 || count_closed(s, bounds_after_undo(s)) < closed_count)
        return 0;

    if (s->count == 0 && s->highest > 0)
        return err_set(
            err, ERR_NOT_FOUND,
            "the nodes have deleted all versions of '%s'; only a backup may have them, and the timer's backups keep "
            "them for a week. Unless they were destroyed, have an operator run `enfilade node import`, and try again "
            "if it says that this secret came back. Otherwise store a new value with `enfilade secret put`",
            e->name);
    if (s->current == NULL)
        return named_absent(e->name, s, err);
    return err_set(err, ERR_NOT_FOUND, "'%s' has no removal to undo%s", e->name,
                   closed_count > 0 ? ". For the versions that were removed earlier, give --from VERSION" : "");
}

int edit_apply(const struct edit *e, const struct remote_secret *s, struct document *next, struct err *err)
{
    switch (e->kind) {
    case EDIT_REMOVE:
        next->record.bounds.removed_below = next->version;
        break;
    case EDIT_WITHDRAW:
        TRY(withdraw(e, s, next, err));
        break;
    case EDIT_RESTORE:
        TRY(restore(e, s, next, err));
        break;
    case EDIT_ROLLBACK:
        TRY(roll_back(e, s, next, err));
        break;
    case EDIT_DESTROY:
        TRY(destroy(e, s, next, err));
        break;
    }

    const size_t closed_before = count_closed(s, s->state.bounds), closed_after = count_closed(s, next->record.bounds);
    if (s->record != NULL && s->record->record.destroys && closed_after < closed_before)
        return err_set(err, ERR_NOT_FOUND,
                       "the removed versions of '%s' were destroyed, and the nodes are deleting them", e->name);

    /* A restore undoes the last record that closed something, so any other record passes that on. */
    if (s->record != NULL && closed_after <= closed_before)
        next->record.undo = s->record->record.undo;

    secret_state_lock(next, s->envelopes, s->count);
    return 0;
}
