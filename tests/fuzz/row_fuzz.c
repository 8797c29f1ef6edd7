/* row_fuzz: a holder's version of a true row. Whatever verifies must say what the author has stored.
 *
 * The first byte chooses the field, the next two are a position in it, and the rest is XORed into it from there, or
 * replaces it if the position is beyond its end. */
#include "common/base/macros.h"
#include "tests/lib/made_row.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct made_row truth;

static void require(bool condition)
{
    if (!condition)
        abort();
}

static void check_details(const struct entry_row *r)
{
    struct message *m = NULL;
    require(message_unpack(MESSAGE_ENTRY_DETAILS, r->views.details, &m, NULL) == 0);

    const struct msg_entry_details *d = &m->entry_details, *t = &truth.details;
    require(bytes_equal(r->views.salt, truth.row.salt));
    require(bytes_equal(d->owner, t->owner) && bytes_equal(d->id, t->id));
    require(bytes_equal(d->device, t->device) && bytes_equal(d->device_key, t->device_key));
    require(bytes_equal(d->name, (r->parts & ROW_NAME) != 0 ? t->name : BYTES_NONE));
    message_free(m);
}

static void check(const struct msg_salt *sent)
{
    struct entry_row r = entry_row_verify(MADE_ROW_NETWORK, &truth.entry, sent);
    require((r.parts & r.false_parts) == 0);
    if ((r.parts & ROW_DETAILS) != 0)
        check_details(&r);
    require(bytes_equal(r.views.input, (r.parts & ROW_INPUT) != 0 ? truth.row.input : BYTES_NONE));
    require(bytes_equal(r.views.approvals, (r.parts & ROW_APPROVALS) != 0 ? truth.row.approvals : BYTES_NONE));

    /* An honest holder then completes the row. */
    const struct entry_row honest = entry_row_verify(MADE_ROW_NETWORK, &truth.entry, &truth.row);
    (void)entry_row_merge(&r, &honest);
    require(r.parts == (entry_row_expected(&truth.entry) | ROW_INPUT));
    check_details(&r);

    char storage[HOLDERS_MAX_LEN + 1];
    const struct bytes holders = entry_row_add_holder(sent->holders, "n3", storage);
    require(holders.len >= 2 && bytes_is(BYTES(holders.p + holders.len - 2, 2), "n3"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cursor c = {BYTES(data, size)};
    uint8_t choice = 0;
    uint16_t at = 0;
    if (cursor_u8(&c, &choice) != 0 || cursor_u16be(&c, &at) != 0)
        return 0;
    if (truth.row.salt.len == 0)
        made_row_new(&truth, 7, UINT64_C(1800000000000), 64);

    struct msg_salt sent = truth.row;
    struct bytes *const fields[] = {&sent.salt, &sent.details, &sent.approvals, &sent.input, &sent.holders};
    struct bytes *field = fields[choice % COUNT_OF(fields)];
    if (at >= field->len) {
        *field = c.left;
        check(&sent);
        return 0;
    }

    const size_t len = at + c.left.len > field->len ? at + c.left.len : field->len;
    uint8_t *changed = calloc(len, 1);
    require(changed != NULL);
    memcpy(changed, field->p, field->len);
    for (size_t i = 0; i < c.left.len; i++)
        changed[at + i] ^= c.left.p[i];

    *field = BYTES(changed, len);
    check(&sent);
    free(changed);
    return 0;
}
