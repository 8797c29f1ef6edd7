/* impact_state: counts the mirrors that a node has and needs. */
#include "common/admission/impact_state.h"

void impact_count_mirrors(const struct document *roster, struct impact_node *nodes)
{
    const struct roster *r = &roster->roster;
    for (size_t i = 0; i < r->count; i++) {
        struct note_key mirrors[ROSTER_MIRRORS_MAX];
        bool has_log = (r->nodes[i].roles & NODE_HSM) != 0;
        size_t count = has_log ? roster_mirrors(roster, bytes_str(r->nodes[i].name), mirrors) : 0;

        nodes[i].mirror_count = (unsigned)count;
        nodes[i].have = 0;
        for (size_t m = 0; m < count; m++)
            for (uint32_t k = 0; k < r->count && nodes[i].have < count; k++)
                if (nodes[k].serves && str_equal(r->nodes[k].mirror.name, mirrors[m].name))
                    nodes[i].cosigners[nodes[i].have++] = k;
    }
}

unsigned impact_need(const struct impact_node *node, enum audit_level level)
{
    if (level == AUDIT_LOCAL)
        return 0;
    return node->mirror_count > 0 ? committee_quorum_for(level, node->mirror_count) : 1;
}
