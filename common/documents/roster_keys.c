/* roster_keys: compares, reads and writes the key sets of a roster's nodes. */
#include "common/documents/roster_keys.h"
#include "common/base/prefix.h"
#include "common/documents/schema.h"
#include <string.h>

#define KEY "next-keys"
#define WORDS_MAX 512 /* a name and three points in base64 */

static bool is(const uint8_t a[EC_POINT_LEN], const uint8_t b[EC_POINT_LEN])
{
    return memcmp(a, b, EC_POINT_LEN) == 0;
}

bool roster_keys_has_next(const struct roster_node *node)
{
    return node->next.seal[0] != 0;
}

struct key_set roster_keys_current(const struct roster_node *node)
{
    struct key_set keys;
    memcpy(keys.kem, node->kem, EC_POINT_LEN);
    memcpy(keys.seal, node->seal, EC_POINT_LEN);
    memcpy(keys.peer, node->peer, EC_POINT_LEN);
    return keys;
}

struct key_set roster_keys_newest(const struct roster_node *node)
{
    return roster_keys_has_next(node) ? node->next : roster_keys_current(node);
}

bool roster_keys_equal(struct key_set a, struct key_set b)
{
    return is(a.kem, b.kem) && is(a.seal, b.seal) && is(a.peer, b.peer);
}

void roster_keys_set(struct roster_node *node, struct key_set current, const struct key_set *next)
{
    memcpy(node->kem, current.kem, EC_POINT_LEN);
    memcpy(node->seal, current.seal, EC_POINT_LEN);
    memcpy(node->peer, current.peer, EC_POINT_LEN);
    node->next = next != NULL ? *next : (struct key_set){.kem = {0}};
}

bool roster_keys_lists(const struct roster_node *node, struct key_set keys)
{
    return roster_keys_equal(roster_keys_current(node), keys) || roster_keys_equal(roster_keys_newest(node), keys);
}

bool roster_keys_has_seal(const struct roster_node *node, const uint8_t seal[EC_POINT_LEN])
{
    return is(node->seal, seal) || is(roster_keys_newest_seal(node), seal);
}

const uint8_t *roster_keys_newest_seal(const struct roster_node *node)
{
    return roster_keys_has_next(node) ? node->next.seal : node->seal;
}

bool roster_keys_has_point(const struct roster_node *node, const uint8_t point[EC_POINT_LEN])
{
    if (is(node->kem, point) || is(node->peer, point) || roster_keys_has_seal(node, point))
        return true;
    return roster_keys_has_next(node) && (is(node->next.kem, point) || is(node->next.peer, point));
}

/* "NODE KEM SEAL PEER" */
int roster_keys_read(struct reader *r, struct bytes value, struct roster *roster)
{
    char words[WORDS_MAX], *left = words;
    WORDS_COPY_BYTES(words, value);
    const char *name = strsep(&left, " "), *kem = strsep(&left, " "), *seal = strsep(&left, " ");

    struct roster_node *node = roster_find_entry(roster, bytes_str(name));
    if (left == NULL || node == NULL || (node->roles & NODE_HSM) == 0 || roster_keys_has_next(node))
        return read_fail(r, ERR_FORMAT, KEY, "each such line needs its own HSM node and three keys");

    TRY(read_point(r, KEY, kem, node->next.kem));
    TRY(read_point(r, KEY, seal, node->next.seal));
    return read_point(r, KEY, left, node->next.peer);
}

void roster_keys_write(const struct roster_node *node, struct buf *out)
{
    if (!roster_keys_has_next(node))
        return;

    buf_printf(out, ROSTER_NEXT_KEYS_LINE "%s ", node->name);
    buf_base64(out, BYTES_OF(node->next.kem));
    buf_str(out, " ");
    buf_base64(out, BYTES_OF(node->next.seal));
    write_base64(out, " ", BYTES_OF(node->next.peer));
}
