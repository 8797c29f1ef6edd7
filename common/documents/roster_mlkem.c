/* roster_mlkem: reads and writes the roster's lines for ML-KEM keys. */
#include "common/documents/roster_mlkem.h"
#include "common/base/prefix.h"
#include "common/crypto/mlkem.h"
#include <string.h>

#define KEY "mlkem"

/* "NODE BASE64" */
int roster_mlkem_read(struct reader *r, struct bytes value, struct roster *roster)
{
    const uint8_t *space = memchr(value.p, ' ', value.len);
    size_t name_len = space != NULL ? (size_t)(space - value.p) : 0;
    struct roster_node *node = roster_find_entry(roster, BYTES(value.p, name_len));
    if (node == NULL || (node->roles & NODE_HSM) == 0 || node->mlkem.len > 0)
        return read_fail(r, ERR_FORMAT, KEY, "each such line needs its own HSM node and a key");

    uint8_t *key = NULL;
    size_t len = 0;
    TRY(read_array(r, MLKEM_PUBLIC_LEN, 1, &key));
    if (base64_decode(BYTES(value.p + name_len + 1, value.len - name_len - 1), key, MLKEM_PUBLIC_LEN, &len) != 0 ||
        !mlkem_public_is_valid(BYTES(key, len)))
        return read_fail(r, ERR_FORMAT, KEY, "the key of %s is not an ML-KEM-768 public key in base64", node->name);

    for (size_t i = 0; i < roster->count; i++)
        if (roster->nodes[i].mlkem.len > 0 && memcmp(roster->nodes[i].mlkem.p, key, len) == 0)
            return read_fail(r, ERR_FORMAT, KEY, "%s and %s have the same key", roster->nodes[i].name, node->name);

    node->mlkem = BYTES(key, len);
    return 0;
}

void roster_mlkem_write(const struct roster_node *node, struct buf *out)
{
    if (node->mlkem.len == 0)
        return;
    buf_printf(out, ROSTER_MLKEM_LINE "%s", node->name);
    write_base64(out, " ", node->mlkem);
}
