/* piece: finds, adds and packs parts. */
#include "common/evidence/piece.h"
#include "common/base/macros.h"
#include <assert.h>

struct bytes piece_part(const struct piece *p, const char *name)
{
    for (size_t i = 0; i < p->count; i++)
        if (bytes_is(p->parts[i].name, name))
            return p->parts[i].data;
    return BYTES_NONE;
}

void piece_add(struct piece *p, const char *name, struct bytes data)
{
    if (data.len == 0)
        return;
    assert(p->count < PIECE_PARTS_MAX);
    p->parts[p->count++] = (struct msg_part){bytes_str(name), data};
}

int piece_pack(const struct piece *p, struct buf *out, struct err *err)
{
    struct piece copy = *p;
    struct msg_piece one = {copy.format, {copy.parts, copy.count}};
    struct message m = {.type = MESSAGE_PIECES, .pieces = {{&one, 1}}};
    return message_pack(&m, out, err);
}

int piece_view(const struct msg_piece *m, struct piece *ret, struct err *err)
{
    struct piece p = {.format = m->format, .count = m->parts.count};
    assert(p.count <= PIECE_PARTS_MAX);

    for (size_t i = 0; i < p.count; i++) {
        struct bytes name = m->parts.at[i].name;
        for (size_t j = 0; j < i; j++)
            if (bytes_equal(p.parts[j].name, name))
                return err_set(err, ERR_FORMAT, "two parts are named %.*s", PRINTF_BYTES(name));
        p.parts[i] = m->parts.at[i];
    }

    *ret = p;
    return 0;
}
