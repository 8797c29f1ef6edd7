/* next_revocations: puts the first NEXT_LISTED_MAX entries into the text, and later ones into parts. An entry
 * that no part can hold goes into the text too. */
#include "orchestrator/admin/publish/next_revocations.h"
#include "common/base/minmax.h"
#include "common/documents/parts_build.h"
#include "orchestrator/admin/publish/next_inventory.h"
#include <string.h>

static const struct revoked_drops no_drops;

static size_t count_listed(const struct status *s)
{
    size_t count = s->withdrawal_count;
    for (size_t i = 0; i < s->revocation_count; i++)
        count += s->revocations[i].kind == REVOKED_DEVICE;
    return count;
}

static int too_many(const struct next_revocations *r, const char *what)
{
    return err_set(r->err, ERR_FULL,
                   "the text of the status has %d %s: `enfilade document status --compact` removes obsolete entries",
                   STATUS_LISTED_MAX, what);
}

static int list_device(struct next_revocations *r, const char *id)
{
    if (r->next->revocation_count >= STATUS_LISTED_MAX)
        return too_many(r, "revocations");

    struct revocation *v = &r->next->revocations[r->next->revocation_count++];
    *v = (struct revocation){.kind = REVOKED_DEVICE};
    WORDS_COPY(v->id, id);
    return 0;
}

static int list_withdrawal(struct next_revocations *r, const struct withdrawal *w)
{
    if (r->next->withdrawal_count == STATUS_LISTED_MAX)
        return too_many(r, "withdrawals");
    r->next->withdrawals[r->next->withdrawal_count++] = *w;
    return 0;
}

/* ---- room in the parts */

static int count_row(void *arg, const struct part_row *row)
{
    struct next_revocations *r = arg;
    r->row_counts[part_number(part_row_shard_key(PART_REVOKED, row), PARTS_MAX)]++;
    return 0;
}

/* Counts a new row, unless its part would be too long even among PARTS_MAX parts. If parts of the last status are
 * missing, next_revocations_parts reports that. */
static bool take_room(struct next_revocations *r, uint16_t shard_key)
{
    if (!r->has_counted && r->last != NULL)
        (void)!parts_each(r->last->parts, NULL, count_row, r, NULL);
    r->has_counted = true;

    uint32_t *count = &r->row_counts[part_number(shard_key, PARTS_MAX)];
    if (*count >= PART_ROWS_MAX)
        return false;
    ++*count;
    return true;
}

static bool take_room_for_device(struct next_revocations *r, const char *id)
{
    return take_room(r, part_shard_key(PART_REVOKED, bytes_str(id)));
}

static bool take_room_for_withdrawal(struct next_revocations *r, const struct withdrawal *w)
{
    return w->least_generation <= PART_NUMBER_MAX && take_room(r, revoked_envelope_shard_key(w->envelope));
}

/* ---- existing entries */

static bool drops_device(const struct next_revocations *r, const char *id)
{
    return r->drops->device != NULL && r->drops->device(r->drops->arg, id);
}

static bool drops_withdrawal(const struct next_revocations *r, const struct withdrawal *w)
{
    return r->drops->withdrawal != NULL && r->drops->withdrawal(r->drops->arg, w);
}

static int keep_device(void *arg, const char *id)
{
    struct next_revocations *r = arg;
    if (!drops_device(r, id))
        revoked_pack_device(id, &r->kept);
    return 0;
}

static int keep_withdrawal(void *arg, const struct withdrawal *w)
{
    struct next_revocations *r = arg;
    struct withdrawal highest = *w; /* it may also have been added to the text by hand */
    TRY(revoked_least_generation(r->last, w->owner, w->envelope, &highest.least_generation, r->err));
    if (!drops_withdrawal(r, &highest) && highest.least_generation <= PART_NUMBER_MAX) /* else it is in the text */
        revoked_pack_withdrawal(&highest, &r->kept);
    return 0;
}

int next_revocations_init(struct next_revocations *r, const struct document *last, const struct revoked_drops *drops,
                          struct status *next, struct err *err)
{
    *r = (struct next_revocations){.last = last, .next = next, .drops = drops != NULL ? drops : &no_drops, .err = err};
    r->has_changed_parts = drops != NULL;
    buf_init(&r->kept, 2 * PARTS_PACKED_MAX);
    buf_init(&r->added, PARTS_PACKED_MAX);
    if (last == NULL)
        return 0;

    const struct status *s = &last->status;
    bool moves = r->drops->moves && count_listed(s) > NEXT_LISTED_MAX;
    for (size_t i = 0; i < s->revocation_count; i++) {
        const char *id = s->revocations[i].id;
        if (s->revocations[i].kind != REVOKED_DEVICE)
            continue;
        if (moves && take_room_for_device(r, id))
            TRY(keep_device(r, id));
        else if (!drops_device(r, id))
            TRY(list_device(r, id));
    }

    for (size_t i = 0; i < s->withdrawal_count; i++) {
        const struct withdrawal *w = &s->withdrawals[i];
        if (moves && take_room_for_withdrawal(r, w))
            TRY(keep_withdrawal(r, w));
        else if (!drops_withdrawal(r, w))
            TRY(list_withdrawal(r, w));
    }
    return 0;
}

/* ---- new entries */

static bool fits_in_text(const struct next_revocations *r)
{
    bool has_rows = r->added.len > 0 || r->kept.len > 0;
    return !has_rows && count_listed(r->next) < NEXT_LISTED_MAX && r->next->revocation_count < STATUS_ROUTINE_MAX;
}

int next_revocations_device(struct next_revocations *r, const char *id)
{
    const struct document listed = {.type = DOCUMENT_STATUS, .status = *r->next};
    int rc = r->drops->device != NULL ? 0 : revoked_check_device(r->last, bytes_str(id), NULL);
    if (rc == ERR_REVOKED || status_revokes(&listed, REVOKED_DEVICE, bytes_str(id)))
        return 0;

    if (fits_in_text(r) || !take_room_for_device(r, id))
        return list_device(r, id);
    revoked_pack_device(id, &r->added);
    return 0;
}

int next_revocations_withdraw(struct next_revocations *r, const struct withdrawal *w)
{
    uint64_t least = 0;
    TRY(revoked_least_generation(r->last, w->owner, w->envelope, &least, r->err));
    if (least >= w->least_generation)
        return 0;

    for (size_t i = 0; i < r->next->withdrawal_count; i++) {
        struct withdrawal *listed = &r->next->withdrawals[i];
        if (memcmp(listed->envelope, w->envelope, sizeof(w->envelope)) == 0 &&
            memcmp(listed->owner, w->owner, sizeof(w->owner)) == 0) {
            listed->least_generation = max_u64(listed->least_generation, w->least_generation);
            return 0;
        }
    }

    bool is_new = least == 0;
    if (w->least_generation > PART_NUMBER_MAX)
        return list_withdrawal(r, w);
    if (is_new && (fits_in_text(r) || !take_room_for_withdrawal(r, w)))
        return list_withdrawal(r, w);
    revoked_pack_withdrawal(w, &r->added);
    return 0;
}

int next_revocations_parts(struct next_revocations *r, struct parts **ret)
{
    const struct revoked_visits keep = {keep_device, keep_withdrawal, r};
    if (!r->has_changed_parts && r->added.len == 0 && buf_ok(&r->added)) {
        *ret = r->last != NULL && r->last->parts != NULL ? parts_ref(r->last->parts) : NULL;
        return 0;
    }

    TRY(revoked_each_in_parts(r->last, NULL, &keep, r->err));
    buf_put(&r->kept, buf_view(&r->added)); /* of two rows for one envelope, the later wins */
    if (!buf_ok(&r->kept) || !buf_ok(&r->added))
        return err_nomem(r->err);
    return parts_build(PART_REVOKED, buf_view(&r->kept), ret, r->err);
}

void next_revocations_done(struct next_revocations *r)
{
    buf_done(&r->kept);
    buf_done(&r->added);
}
