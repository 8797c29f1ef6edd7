/* former_nodes: reads, writes and carries over the roster's lines for nodes that have left. */
#include "common/documents/former_nodes.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "common/documents/schema.h"
#include <string.h>

int former_nodes_read(struct reader *r, struct roster *roster)
{
    static const char key[] = "former-node";
    struct cursor c = {r->text};
    struct bytes value;
    size_t count = 0;
    while (cursor_find_line(&c, ROSTER_FORMER_LINE, &value))
        count++;

    reader_at(r, "%s", "");
    if (count > FORMER_NODES_MAX)
        return read_fail(r, ERR_FORMAT, key, "there are more than %u such lines", FORMER_NODES_MAX);

    TRY(read_array(r, count, sizeof(*roster->former), &roster->former));
    for (c.left = r->text; roster->former_count < count && cursor_find_line(&c, ROSTER_FORMER_LINE, &value);
         roster->former_count++) {
        struct former_node *node = &roster->former[roster->former_count];
        char words[SCALAR_MAX + 1], *left = words;
        WORDS_COPY_BYTES(words, value);
        const char *name = strsep(&left, " ");
        if (left == NULL)
            return read_fail(r, ERR_FORMAT, key, "each such line needs a name and a log key");

        TRY(read_name(r, key, name, node->name));
        TRY(read_hex(r, key, left, node->log_key, sizeof(node->log_key)));
    }
    return 0;
}

void former_nodes_write(const struct roster *roster, struct buf *out)
{
    for (size_t i = 0; i < roster->former_count; i++) {
        buf_printf(out, ROSTER_FORMER_LINE "%s ", roster->former[i].name);
        buf_hex(out, BYTES_OF(roster->former[i].log_key));
        buf_str(out, "\n");
    }
}

const struct roster_node *former_nodes_find_hsm(const struct roster *roster, const char *name)
{
    for (size_t i = 0; i < roster->count; i++)
        if ((roster->nodes[i].roles & NODE_HSM) != 0 && str_equal(roster->nodes[i].name, name))
            return &roster->nodes[i];
    return NULL;
}

bool former_nodes_include(const struct roster *roster, const char *name)
{
    for (size_t i = 0; i < roster->former_count; i++)
        if (str_equal(roster->former[i].name, name))
            return true;
    return false;
}

int former_nodes_inherit(const struct roster *last, struct roster *next, struct arena *memory, struct err *err)
{
    struct former_node *all = arena_alloc(memory, last->former_count + last->count + 1, sizeof(*all));
    size_t count = 0;
    if (all == NULL)
        return err_nomem(err);

    for (size_t i = 0; i < last->former_count; i++)
        if (former_nodes_find_hsm(next, last->former[i].name) == NULL)
            all[count++] = last->former[i];

    for (size_t i = 0; i < last->count; i++) {
        const struct roster_node *node = &last->nodes[i];
        if ((node->roles & NODE_HSM) == 0 || former_nodes_find_hsm(next, node->name) != NULL)
            continue;
        memcpy(all[count].name, node->name, sizeof(node->name));
        memcpy(all[count++].log_key, node->log.public, ED25519_PUBLIC_LEN);
    }

    /* Beyond the limit, leave out the oldest. */
    size_t excess = count > FORMER_NODES_MAX ? count - FORMER_NODES_MAX : 0;
    next->former = all + excess;
    next->former_count = count - excess;
    return 0;
}

bool former_nodes_has_log_key(const struct roster *roster, const char *node, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct roster_node *present = former_nodes_find_hsm(roster, node);
    if (present != NULL)
        return memcmp(present->log.public, key, ED25519_PUBLIC_LEN) == 0;

    for (size_t i = 0; i < roster->former_count; i++)
        if (str_equal(roster->former[i].name, node) && memcmp(roster->former[i].log_key, key, ED25519_PUBLIC_LEN) == 0)
            return true;
    return false;
}
