/* describe_former: compares the lines of two rosters that concern former nodes and successors. */
#include "common/base/value_text.h"
#include "common/documents/former_nodes.h"
#include "common/documents/roster_successors.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include <string.h>

static void describe_dropped_key(const struct roster *next, const char *node, const uint8_t key[ED25519_PUBLIC_LEN],
                                 struct change_words *w)
{
    if (!former_nodes_has_log_key(next, node, key))
        change_words_add(
            w, WORDS_WEAKER,
            "The roster drops the log key of node %s, so the repairs that it took part in no longer count.", node);
}

static void describe_former_nodes(const struct roster *before, const struct roster *next, struct change_words *w)
{
    for (size_t i = 0; i < before->count; i++)
        if ((before->nodes[i].roles & NODE_HSM) != 0)
            describe_dropped_key(next, before->nodes[i].name, before->nodes[i].log.public, w);
    for (size_t i = 0; i < before->former_count; i++)
        if (former_nodes_find_hsm(before, before->former[i].name) == NULL)
            describe_dropped_key(next, before->former[i].name, before->former[i].log_key, w);

    for (size_t i = 0; i < next->former_count; i++) {
        const struct former_node *n = &next->former[i];
        if (!former_nodes_has_log_key(before, n->name, n->log_key))
            change_words_add(w, WORDS_WEAKER,
                             "The roster gets a new line for the former node %s. Whoever has the log key %s can sign "
                             "repair records in its name.",
                             n->name, hex_text(BYTES_OF(n->log_key)).text);
    }
}

static bool has_line(const struct roster *roster, const struct successor_pair *pair)
{
    return roster_successors_has(roster, pair->replaced, pair->successor);
}

/* The sentence that adds a node also says whom it succeeds, but it names only one. */
static bool is_only_line_of_new_node(const struct roster *before, const struct roster *next,
                                     const struct successor_pair *pair)
{
    size_t count = 0;
    for (size_t i = 0; i < next->successor_count; i++)
        count += str_equal(next->successors[i].successor, pair->successor);
    return count == 1 && former_nodes_find_hsm(before, pair->successor) == NULL;
}

static void describe_successors(const struct roster *before, const struct roster *next, struct change_words *w)
{
    for (size_t i = 0; i < next->successor_count; i++) {
        const struct successor_pair *pair = &next->successors[i];
        if (!has_line(before, pair) && !is_only_line_of_new_node(before, next, pair))
            change_words_add(w, WORDS_CHANGES, "Node %s becomes the successor of %s.", pair->successor, pair->replaced);
    }

    for (size_t i = 0; i < before->successor_count; i++) {
        const struct successor_pair *pair = &before->successors[i];
        if (!has_line(next, pair) && former_nodes_find_hsm(next, pair->successor) != NULL)
            change_words_add(w, WORDS_WEAKER,
                             "Node %s is no longer reserved for the shares of %s. If it has received some, a repair "
                             "can now give it those of another stage too.",
                             pair->successor, pair->replaced);
    }
}

void describe_former(const struct roster *before, const struct roster *next, struct change_words *w)
{
    describe_former_nodes(before, next, w);
    describe_successors(before, next, w);
}
