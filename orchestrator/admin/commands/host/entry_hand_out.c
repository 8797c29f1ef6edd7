/* entry_hand_out: passes a changed entry to the roster's signers, for a node that keeps running. */
#include "orchestrator/admin/commands/host/entry_hand_out.h"
#include "common/documents/roster_attestation.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/cli/shell_word.h"

int entry_hand_out(struct host *h, struct node_command_result result, const char *next, struct err *err)
{
    const struct node_command *o = h->command;
    const struct roster_node *listed = roster_entry_current(h->loaded.shelf, h->name);
    char fields[ROSTER_ENTRY_CHANGES_MAX], fingerprint[2 * HASH_LEN + 1], usual[sizeof(h->name) + 8];
    if (listed != NULL && !roster_entry_differs(listed, &h->me.node, fields))
        return node_command_finish(o, result, err, "%s", next);

    result.state = "pending";
    if (host_network_is_used(h) && o->out == NULL) {
        TRY(host_network_post_entry(h, err));
        return host_network_print_lines(h, result, HOST_NETWORK_SEND_LINES, err);
    }

    (void)snprintf(usual, sizeof(usual), "%s.entry", h->name);
    result.file = o->out != NULL ? o->out : usual;
    result.fingerprint = fingerprint;
    TRY(host_export_entry(h, result.file, fingerprint, err));

    if (!roster_attestation_exists(&h->me.node))
        return node_command_finish(o, result, err, "where the roster is signed, run `enfilade node admit %s`",
                                   shell_word(result.file).text);
    return node_command_finish(o, result, err,
                               "take %s and %s" ROSTER_ENTRY_ATTESTATION " to where the roster is signed, and run "
                               "`enfilade node admit %s`",
                               result.file, result.file, shell_word(result.file).text);
}
