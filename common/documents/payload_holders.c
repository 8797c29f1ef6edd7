/* payload_holders: ranks the nodes by a hash of their name and the payload (rendezvous hashing). */
#include "common/documents/payload_holders.h"
#include "common/base/minmax.h"
#include <string.h>

#define RANK_LEN (1 + HASH_LEN)

static void rank_node(const struct roster_node *node, const uint8_t hash[HASH_LEN], uint8_t ret[RANK_LEN])
{
    struct th *t = th_begin("payload-holder");
    th_add(t, BYTES(hash, HASH_LEN));
    th_add_str(t, node->name);
    th_finish(t, ret + 1);
    ret[0] = (node->roles & NODE_CONFIG) == 0; /* configuration servers come first */
}

void payload_holders_find(const struct document *roster, const struct document *status, const uint8_t hash[HASH_LEN],
                          struct payload_holders *ret)
{
    uint8_t ranks[PAYLOAD_CANDIDATES_MAX][RANK_LEN];
    *ret = (struct payload_holders){.holder_count = PAYLOAD_OTHER_HOLDERS};
    for (size_t i = 0; i < roster->roster.count; i++) {
        const struct roster_node *node = &roster->roster.nodes[i];
        uint8_t rank[RANK_LEN];
        if (status != NULL && status_revokes(status, REVOKED_NODE, bytes_str(node->name)))
            continue;

        rank_node(node, hash, rank);
        ret->holder_count += (node->roles & NODE_CONFIG) != 0;

        /* Insert the node into the sorted list. */
        size_t place = ret->count;
        for (; place > 0 && memcmp(rank, ranks[place - 1], RANK_LEN) < 0; place--) {
            if (place == PAYLOAD_CANDIDATES_MAX)
                continue; /* the last one drops out */
            memcpy(ranks[place], ranks[place - 1], RANK_LEN);
            ret->at[place] = ret->at[place - 1];
        }
        if (place == PAYLOAD_CANDIDATES_MAX)
            continue;
        memcpy(ranks[place], rank, RANK_LEN);
        ret->at[place] = node;
        ret->count += ret->count < PAYLOAD_CANDIDATES_MAX;
    }

    ret->holder_count = min_size(ret->holder_count, ret->count);
}

bool payload_is_on_nodes(const struct envelope *e)
{
    return e->payload.len == 0 && e->secret_name[0] != '\0';
}
