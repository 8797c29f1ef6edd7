/* secret_state: compares versions with the bounds in a record and in the status. */
#include "common/documents/secret_state.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/documents/revoked.h"
#include <inttypes.h>
#include <string.h>

int secret_state_read(const struct document *status, const struct document *record,
                      const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                      struct secret_state *ret, struct err *err)
{
    *ret = (struct secret_state){.number = 0};
    if (record != NULL)
        *ret = (struct secret_state){.number = record->version,
                                     .bounds = record->record.bounds,
                                     .current = record->record.current,
                                     .as_of = record->record.as_of};
    return revoked_least_generation(status, owner, id, &ret->blocked_below, err);
}

struct secret_version secret_version_of(const struct document *envelope)
{
    const struct envelope *e = &envelope->envelope;
    return (struct secret_version){e->generation, e->origin != 0 ? e->origin : e->generation};
}

int secret_version_read_origin(struct bytes text, uint64_t generation, uint64_t *ret, struct err *err)
{
    static const char head[] = "\n" ENVELOPE_ORIGIN_LINE;
    const uint8_t *found = bytes_find(text, head);
    *ret = generation;
    if (found == NULL)
        return 0;

    struct bytes line = BYTES_NONE;
    char digits[24];
    found += strlen(head);
    (void)!cursor_line(&(struct cursor){BYTES(found, text.len - (size_t)(found - text.p))}, &line);
    WORDS_COPY_BYTES(digits, line);
    return text_u64(digits, "value-of", 1, generation, ret, err);
}

static bool closes(const struct secret_bounds *b, struct secret_version v)
{
    return v.origin < b->removed_below || v.generation < b->withdrawn_below;
}

enum secret_access secret_state_access(const struct secret_state *s, struct secret_version v)
{
    if (v.origin < s->bounds.removed_below)
        return SECRET_REMOVED;
    if (v.generation < s->bounds.withdrawn_below)
        return SECRET_WITHDRAWN;
    return v.generation < s->blocked_below ? SECRET_BLOCKED : SECRET_READABLE;
}

bool secret_state_is_closed(const struct secret_state *s, struct secret_version v)
{
    return closes(&s->bounds, v);
}

/* ---- the current version */

bool secret_state_prefers(const struct secret_state *s, struct secret_version v, struct secret_version best)
{
    bool is_rolled_back = v.origin <= s->as_of && v.origin != s->current;
    if (is_rolled_back || v.origin < s->bounds.removed_below)
        return false;
    return v.origin > best.origin || (v.origin == best.origin && v.generation > best.generation);
}

struct document *secret_state_current(const struct secret_state *s, struct document *const *envelopes, size_t count)
{
    struct secret_version best = {0};
    struct document *found = NULL;
    for (size_t i = 0; i < count; i++) {
        struct document *d = envelopes[i];
        bool is_renewal = found != NULL && d->version == found->version && d->issued_ms > found->issued_ms;
        if (is_renewal || secret_state_prefers(s, secret_version_of(d), best)) {
            best = secret_version_of(d);
            found = d;
        }
    }
    return found != NULL && secret_state_access(s, best) == SECRET_READABLE ? found : NULL;
}

int secret_state_check_number(uint64_t number, uint64_t now_ms, struct err *err)
{
    const uint64_t limit = (UINT64_C(1) << 62) + now_ms;
    if (number > limit)
        return err_set(err, ERR_FULL, "version %" PRIu64 " is too high; the limit is now %" PRIu64, number, limit);
    return 0;
}

/* ---- weaker rules */

static bool lacks_a_pin(const struct envelope_sharing *a, const struct envelope_sharing *b)
{
    for (size_t i = 0; i < b->stage_count; i++) {
        struct bytes pin = envelope_pin_hash(&b->stages[i]);
        if (pin.len > 0 && (i >= a->stage_count || !bytes_equal(pin, envelope_pin_hash(&a->stages[i]))))
            return true;
    }
    return false;
}

const char *secret_state_weakness(const struct envelope *a, const struct envelope *b)
{
    if (!str_equal(a->policy_name, b->policy_name) || !str_equal(a->operation, b->operation))
        return "another policy or operation";
    if (b->is_hybrid && !a->is_hybrid)
        return "no post-quantum protection";
    if (b->is_bound && !a->is_bound && a->sharings[0].template[0] != '\0')
        return "shares that are not bound to their template";
    for (size_t i = 0; i < a->sharing_count; i++) {
        const struct envelope_sharing *same = envelope_sharing(b, a->sharings[i].template);
        if (same == NULL)
            return "a weaker template";
        if (lacks_a_pin(&a->sharings[i], same))
            return "another pinned measurement, or none";
    }
    return NULL;
}

struct weaker {
    const struct document *envelope, *than; /* envelope is NULL if there is none */
    const char *how;
};

/* Finds the newest version that `closed` closes, that `open` (which may be NULL) does not close, and that is weaker
 * than a later one. Versions from `number` on are ignored, because the record's author could not know them. */
static struct weaker find_weaker(struct document *const *envelopes, size_t count, uint64_t number,
                                 const struct secret_bounds *closed, const struct secret_bounds *open)
{
    const struct document *strictest = NULL;
    for (size_t i = 0; i < count; i++) {
        const struct document *d = envelopes[i];
        const struct secret_version v = secret_version_of(d);
        if (v.generation >= number)
            continue;

        const char *how = strictest != NULL ? secret_state_weakness(&d->envelope, &strictest->envelope) : NULL;
        if (how == NULL)
            strictest = d;
        else if (closes(closed, v) && (open == NULL || !closes(open, v)))
            return (struct weaker){d, strictest, how};
    }
    return (struct weaker){.envelope = NULL};
}

void secret_state_lock(struct document *next, struct document *const *envelopes, size_t count)
{
    struct owner_record *o = &next->record;
    const struct weaker found = find_weaker(envelopes, count, next->version, &o->bounds, NULL);
    if (found.envelope != NULL && found.envelope->version >= o->locked_below)
        o->locked_below = found.envelope->version + 1;

    /* The lock may cover only versions that are closed. */
    const uint64_t closed_below = max_u64(o->bounds.withdrawn_below, o->bounds.removed_below);
    o->locked_below = min_u64(o->locked_below, closed_below);
}

int secret_state_check_unapproved(const struct document *previous, const struct document *next,
                                  struct document *const *envelopes, size_t count, struct err *err)
{
    /* A thief of the owner's key must not be able to prevent a restore. */
    if (next->record.destroys && !mutant("DESTROY_NEEDS_ROLE"))
        return err_set(err, ERR_THRESHOLD, "it deletes versions before their recovery window has ended");
    if (previous == NULL)
        return 0;

    /* Such a thief must not be able to reopen a version with weaker rules either. */
    const struct weaker found =
        find_weaker(envelopes, count, next->version, &previous->record.bounds, &next->record.bounds);
    if (found.envelope != NULL)
        return err_set(err, ERR_THRESHOLD,
                       "it reopens version %" PRIu64 ", which has weaker rules than version %" PRIu64 ": %s",
                       found.envelope->version, found.than->version, found.how);
    if (next->record.locked_below < previous->record.locked_below)
        return err_set(err, ERR_THRESHOLD, "it reopens version %" PRIu64 ", which has weaker rules than a later one",
                       previous->record.locked_below - 1);
    return 0;
}
