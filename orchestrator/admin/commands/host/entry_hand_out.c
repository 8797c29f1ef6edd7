/* entry_hand_out: passes a changed entry to the roster's signers, for a node that keeps running. */
#include "orchestrator/admin/commands/host/entry_hand_out.h"
#include "orchestrator/admin/commands/host/host_network.h"

int entry_hand_out(struct host *h, struct node_command_result result, const char *next, struct err *err)
{
    if (roster_entry_is_listed(roster_entry_current(h->loaded.shelf, h->name), &h->me.node))
        return node_command_finish(h->command, result, err, "%s", next);

    TRY(host_network_require(h, err));
    TRY(host_network_post_entry(h, err));
    result.state = "pending";
    return host_network_print_lines(h, result, HOST_NETWORK_SEND_LINES, err);
}
