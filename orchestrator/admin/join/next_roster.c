/* next_roster: keeps the order of the nodes, so that the difference between two rosters is small. */
#include "orchestrator/admin/join/next_roster.h"
#include "orchestrator/admin/base/alloc.h"
#include <string.h>

void next_roster_init(const struct roster *last, size_t spare_count, struct arena *memory, struct roster *ret)
{
    *ret = *last;
    ret->nodes = alloc_in(memory, last->count + spare_count, sizeof(*ret->nodes));

    for (size_t i = 0; i < last->count; i++)
        ret->nodes[i] = last->nodes[i];
}

void next_roster_edit(const struct roster *from, const char *name, const struct roster_node *entry, struct roster *to)
{
    size_t count = 0;
    for (size_t i = 0; i < from->count; i++) {
        if (!str_equal(from->nodes[i].name, name)) {
            to->nodes[count++] = from->nodes[i];
        } else if (entry != NULL) {
            to->nodes[count++] = *entry;
            entry = NULL;
        }
    }

    if (entry != NULL)
        to->nodes[count++] = *entry;
    to->count = count;
}

int next_roster_check_addresses(const struct roster *roster, const struct roster_node *entry, struct err *err)
{
    for (size_t i = 0; i < roster->count; i++) {
        const struct roster_node *other = &roster->nodes[i];
        if (str_equal(other->name, entry->name))
            continue;

        const bool shares_gossip = entry->gossip[0] != '\0' && str_equal(other->gossip, entry->gossip);
        if (shares_gossip || str_equal(other->addresses[0], entry->addresses[0]))
            return err_set(err, ERR_USAGE,
                           "%s has an address of %s: run its join again with another --address or --gossip",
                           entry->name, other->name);
    }
    return 0;
}
