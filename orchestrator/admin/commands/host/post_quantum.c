/* post_quantum: `node post-quantum` generates the node's ML-KEM key and adds it to the node's entry. */
#include "orchestrator/admin/commands/host/post_quantum.h"
#include "orchestrator/admin/commands/host/entry_hand_out.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include <stdio.h>

void post_quantum_check_token(const struct host *h)
{
    if (h->me.node.mlkem.len == 0)
        return;

    uint8_t public[MLKEM_PUBLIC_LEN];
    struct err why = {.text = "its token has another ML-KEM key than the roster"};
    if (host_keys_mlkem(h, true, public, &why) != 0 || !bytes_equal(BYTES_OF(public), h->me.node.mlkem))
        (void)fprintf(stderr, "enfilade: warning: %s cannot release hybrid shares: %s\n", h->name, why.text);
}

int post_quantum_add_key(struct host *h, struct err *err)
{
    if (!h->is_hsm)
        return err_set(err, ERR_USAGE, "%s is a configuration server, which holds no shares", h->name);

    const struct roster_node *listed = roster_entry_current(h->loaded.shelf, h->name);
    TRY(host_keys_mlkem(h, listed != NULL && listed->mlkem.len > 0, h->me.mlkem, err));
    h->me.node.mlkem = BYTES_OF(h->me.mlkem);
    return roster_entry_check_name(h->loaded.shelf, &h->me.node, err);
}

static int post_quantum_run(struct host *h, struct err *err)
{
    if (mlkem_require(err) != 0)
        return err_wrap(err, ERR_CONFIG, "no key was generated");

    TRY(host_config_read(h, "node.yaml", err));
    TRY(host_network_import(h, err));
    TRY(host_read_entry(h, err));
    TRY(roster_entry_check_name(h->loaded.shelf, &h->me.node, err));

    TRY(post_quantum_add_key(h, err));
    if (host_has(h, HOST_PENDING)) /* a new pending entry would hold up `node start` */
        TRY(host_save_entry(h, err));

    node_command_progress(h->command, "make a new backup of %s: older ones lack its ML-KEM key", h->name);
    return entry_hand_out(h, (struct node_command_result){.node = h->name, .state = "post-quantum"},
                          "a policy with `post_quantum` can use this node", err);
}

static const struct command_option options[] = {
    HOST_ROWS,
};

const struct command command_node_post_quantum = {
    HOST_COMMAND(options),
    .description = "The host needs OpenSSL 3.5 or later. The command adds the key to the node's entry and prints a new "
                   "fingerprint, which is admitted like the first. The node keeps running. If the roster has the key "
                   "already, the command checks that the token has it too.",
    .example = "enfilade node post-quantum",
    HOST_DEFAULTS(.on_host = post_quantum_run, .access = HOST_WAIT),
    .run = host_command_run,
};
