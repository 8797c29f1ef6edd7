/* alpn: reads and writes lists of names, each prefixed by a length byte. */
#include "common/net/alpn.h"
#include "proto/level.h"
#include <stdio.h>

#define ALPN_NAME_MAX 24u
#define UNNAMED_LEVEL 1u /* of a peer that does not negotiate */

static struct bytes name_of(unsigned level, char text[ALPN_NAME_MAX])
{
    (void)snprintf(text, ALPN_NAME_MAX, "enfilade/%u", level);
    return bytes_str(text);
}

void alpn_offer(struct buf *out)
{
    char text[ALPN_NAME_MAX];
    for (unsigned level = LEVEL_NEWEST_CONNECTION; level > 0; level--) {
        struct bytes name = name_of(level, text);
        buf_u8(out, (uint8_t)name.len);
        buf_put(out, name);
    }
}

/* Returns the level with this name, or 0. */
static unsigned find_level(struct bytes name)
{
    char text[ALPN_NAME_MAX];
    unsigned level = LEVEL_NEWEST_CONNECTION;
    while (level > 0 && !bytes_equal(name, name_of(level, text)))
        level--;
    return level;
}

struct bytes alpn_choose(struct bytes offer)
{
    struct cursor c = {offer};
    struct bytes name, best = BYTES_NONE;
    unsigned best_level = 0;
    uint8_t len;
    while (cursor_u8(&c, &len) == 0 && cursor_take(&c, len, &name) == 0) {
        unsigned level = find_level(name);
        if (level > best_level) {
            best = name;
            best_level = level;
        }
    }
    return best;
}

unsigned alpn_level(struct bytes name)
{
    unsigned level = find_level(name);
    return level > 0 ? level : UNNAMED_LEVEL;
}

int alpn_explain_older(const char *who, unsigned level, struct err *err)
{
    return err_set(err, ERR_VERSION, "%s runs release 0.%u%s, which is too old: upgrade it to release 0.%u or later",
                   who, level, level == UNNAMED_LEVEL ? " (unless it is not Enfilade)" : "", LEVEL_OLDEST_PEER);
}
