/* attest: `node attest` adds the statements of the node's HSM to its entry. The node keeps running. */
#include "common/base/cleanup.h"
#include "orchestrator/admin/commands/host/entry_hand_out.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/admin/join/attestation_files.h"
#include <string.h>

static int read_statements(struct host *h, struct buf *ret_text, struct err *err)
{
    struct roster_node *n = &h->me.node;
    struct key_statements s = {.count = 0};

    TRY(attestation_files_read(&h->command->files, &s, ret_text, err));
    if (!str_equal(n->vendor, s.at[0].vendor))
        return err_set(err, ERR_USAGE, "the statements are from a %s, but the vendor of %s is %s: add --vendor %s",
                       s.at[0].vendor, n->name, n->vendor, s.at[0].vendor);

    TRY(key_attestation_match(&s, n, err));
    struct err why = {0};
    if (key_attestation_check_root(&s.at[0], BYTES_NONE, &why) != 0) /* its signers and owners decide about that */
        node_command_progress(h->command, "warning: %s", why.text);

    WORDS_COPY(n->attestation.device, s.at[0].device);
    sha256(buf_view(ret_text), n->attestation.hash);
    return 0;
}

static int save(struct host *h, struct bytes text, struct err *err)
{
    TRY(user_make_directory(USER_SELF, path_in(h->documents.text, ROSTER_ATTESTATION_DIR).text, 0755, err));
    TRY(roster_attestation_save(h->documents.text, text, err));
    if (host_has(h, HOST_PENDING)) /* a new pending entry would hold up `node start` */
        TRY(host_save_entry(h, err));
    return 0;
}

static int attest_run(struct host *h, struct err *err)
{
    TRY(host_config_read(h, "node.yaml", err));
    if (!h->is_hsm)
        return err_set(err, ERR_USAGE, "%s is a configuration server, which has no HSM", h->name);

    TRY(host_network_import(h, err));
    TRY(host_read_entry(h, err));
    TRY(roster_entry_check_name(h->loaded.shelf, &h->me.node, err));
    host_keys_add_next(h);
    TRY(roster_entry_apply_options(&h->me, h->command, err));

    CLEANUP(buf_done) struct buf text = {0};
    TRY(read_statements(h, &text, err));
    TRY(save(h, buf_view(&text), err));
    return entry_hand_out(h, (struct node_command_result){.node = h->name, .state = "attested"},
                          "see `enfilade attestation list`", err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct node_command *o = arguments;
    for (size_t i = 0; i < operands.count; i++)
        o->files.at[o->files.count++] = operands.at[i];
    return host_command_run(o, operands, err);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct node_command, vendor, "vendor", "NAME",
                "Also change the node's vendor, which must be yubihsm, luna or securosys."),
    HOST_ROWS,
};

const struct command command_node_attest = {
    .operands = "FILE...",
    .operands_min = 1,
    .operands_max = CLI_LIST_MAX,
    HOST_COMMAND(options),
    .description = "Give the files about the keys seal, kem and peer that the tool of a YubiHSM 2, a Luna or a "
                   "Securosys Primus wrote, with the certificates up to the vendor's root. The command prints a new "
                   "fingerprint, which is admitted like the first. The node keeps running.",
    .example = "enfilade node attest seal.pem kem.pem peer.pem device.pem yubico-*.pem --vendor yubihsm",
    HOST_DEFAULTS(.on_host = attest_run, .access = HOST_WAIT),
    .run = run,
};
