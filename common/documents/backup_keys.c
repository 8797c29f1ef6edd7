/* backup_keys: the keys kem and peer change only together with seal, so that one stands for all three. */
#include "common/documents/backup_keys.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/roster_keys.h"
#include <string.h>

void backup_keys_write(const struct roster_node *node, struct buf *out)
{
    const struct bytes keys[] = {BYTES(node->identity.der, node->identity.len),
                                 BYTES_OF(node->seal),
                                 BYTES(roster_keys_newest_seal(node), EC_POINT_LEN),
                                 BYTES_OF(node->log.public),
                                 BYTES_OF(node->mirror.public),
                                 node->mlkem};

    for (size_t i = 0; i < COUNT_OF(keys); i++) {
        if (keys[i].len == 0)
            continue;
        uint8_t hash[HASH_LEN];
        sha256(keys[i], hash);
        buf_hex(out, BYTES_OF(hash));
        buf_str(out, "\n");
    }
}

bool backup_keys_cover(struct bytes text, const struct roster_node *node)
{
    CLEANUP(buf_done) struct buf needed;
    buf_init(&needed, BACKUP_KEYS_MAX);
    backup_keys_write(node, &needed);

    bool has_all = buf_ok(&needed) && text.len > 0;
    struct cursor rest = {buf_view(&needed)};
    for (struct bytes line; has_all && cursor_line(&rest, &line) == 0;)
        has_all = memmem(text.p, text.len, line.p, line.len) != NULL;
    return has_all;
}
