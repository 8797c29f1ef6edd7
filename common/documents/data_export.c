/* data_export: encodes a hold with a fixed length. */
#include "common/documents/data_export.h"
#include "common/base/prefix.h"

#define HOLD_HEAD "enfilade: hold/v1\n"

void data_export_hold_write(const struct data_export_hold *h, struct buf *out)
{
    buf_str(out, HOLD_HEAD);
    buf_put(out, BYTES_OF(h->owner));
    buf_put(out, BYTES_OF(h->id));
    buf_u64be(out, h->closed_below);
    buf_u64be(out, h->number);
    buf_u64be(out, h->root_issued_ms);
}

bool data_export_hold_read(struct bytes text, struct data_export_hold *ret)
{
    struct cursor c = {text};
    return bytes_take_prefix(&c.left, HOLD_HEAD) && cursor_copy(&c, ret->owner, sizeof(ret->owner)) == 0 &&
           cursor_copy(&c, ret->id, sizeof(ret->id)) == 0 && cursor_u64be(&c, &ret->closed_below) == 0 &&
           cursor_u64be(&c, &ret->number) == 0 && cursor_u64be(&c, &ret->root_issued_ms) == 0 && c.left.len == 0;
}
