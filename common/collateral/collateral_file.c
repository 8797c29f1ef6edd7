/* collateral_file: finds the boundaries between items, and lets the codec parse them. */
#include "common/collateral/collateral_file.h"

#define PIECES_TAG 0x0a /* field 1, with a length */
#define LENGTH_BITS_MAX 28

static int take_item(struct cursor *c, struct bytes *ret)
{
    uint8_t byte = 0;
    TRY(cursor_u8(c, &byte));
    if (byte != PIECES_TAG)
        return ERR_FORMAT;

    /* The length is a varint of Protocol Buffers: seven bits in each byte, the lowest first. */
    size_t len = 0;
    for (unsigned shift = 0; shift < LENGTH_BITS_MAX; shift += 7) {
        TRY(cursor_u8(c, &byte));
        len |= (size_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return cursor_take(c, len, ret);
    }
    return ERR_FORMAT;
}

int collateral_file_next_batch(struct cursor *file, struct message **ret, struct err *err)
{
    struct bytes all = file->left, item;
    size_t len = 0;
    for (size_t i = 0; i < COLLATERAL_BATCH_MAX && len < COLLATERAL_BATCH_BYTES && len < all.len; i++) {
        if (take_item(file, &item) != 0)
            return err_set(err, ERR_FORMAT, "truncated, or not a collateral file");
        if (item.len > COLLATERAL_ITEM_MAX)
            return err_set(err, ERR_TOO_LONG, "an item of more than %zu bytes", COLLATERAL_ITEM_MAX);
        len = all.len - file->left.len;
    }

    return message_unpack(MESSAGE_PIECES, BYTES(all.p, len), ret, err);
}
