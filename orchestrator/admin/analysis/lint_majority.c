/* lint_majority: reports what `audit: majority` tolerates, and where a large network's committees defeat it. */
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/cli/description.h"
#include <string.h>

void lint_majority_liars(const struct roster *all, struct diagnostics *r)
{
    size_t count = members_count_nodes(all, NODE_MIRROR);
    if (count < 2) {
        diagnostics_note(r, TOPIC_FACTORS, "majority", "",
                         "audit: majority needs q of a node's W mirrors, just over half, and tolerates 2q - W - 1 "
                         "lying mirrors: one if W is even, and none if it is odd");
        return;
    }

    size_t mirrors = count > COMMITTEE_MAX ? COMMITTEE_MAX : count - 1; /* a node does not mirror itself */
    unsigned liars = committee_liars_tolerated(AUDIT_MAJORITY, mirrors);
    diagnostics_note(r, TOPIC_FACTORS, "majority", "",
                     "audit: majority needs %u of a node's %zu mirrors and tolerates %u lying mirror%s",
                     committee_quorum_for(AUDIT_MAJORITY, mirrors), mirrors, liars, liars == 1 ? "" : "s");
}

/* Returns the other region that has at least half of the seats in the author's committee, or NULL. Where two regions
 * have half each, it returns the first. */
static const char *find_vital_region(const struct roster *all, const struct roster_node *author)
{
    struct committee c = {.author = bytes_str(author->name)};
    for (uint32_t i = 0; i < all->count; i++)
        if ((all->nodes[i].roles & NODE_MIRROR) != 0)
            committee_offer(&c, bytes_str(all->nodes[i].name), bytes_str(all->nodes[i].operator_), i);

    for (size_t i = 0; i < c.count; i++) {
        const char *region = all->nodes[c.seat[i].member].region;
        unsigned left = 0;
        for (size_t k = 0; k < c.count; k++)
            left += !str_equal(all->nodes[c.seat[k].member].region, region);
        if (left < committee_quorum_for(AUDIT_MAJORITY, c.count) && !str_equal(region, author->region))
            return region;
    }
    return NULL;
}

bool lint_majority_committees(const struct roster *all, struct diagnostics *r)
{
    if (members_count_nodes(all, NODE_MIRROR) <= COMMITTEE_MAX + 1)
        return false;

    struct description which = {""};
    size_t count = 0;
    for (const struct roster_node *n = all->nodes; n < all->nodes + all->count; n++) {
        const char *region = (n->roles & NODE_HSM) != 0 ? find_vital_region(all, n) : NULL;
        if (region == NULL)
            continue;
        if (count < 3)
            description_add(&which, ", ", "%s without %s", n->name, region);
        count++;
    }

    if (count > 0)
        diagnostics_warn(r, TOPIC_FAILURE, "committee", "",
                         "%zu of the nodes have half of their mirrors in one other region, and reach no majority "
                         "without it: %s%s",
                         count, which.text, count > 3 ? ", and others" : "");
    return count > 0;
}
