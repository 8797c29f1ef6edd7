/* tpm_check: `node tpm-check` shows tokend's TPM check, switches its enforcement on or off, and resets its list. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/tpm_check_report.h"
#include "orchestrator/admin/host/host_config.h"

/* It takes the roots of whichever nodes answer, and needs none of them. The directory may be years old, and the
 * administrators of its root may have left. */
static int refresh_documents(struct host *h, struct err *err)
{
    return mutant("TPM_CHECK_REFRESH") ? 0 : host_network_import(h, err);
}

/* Enforcing with a list that is missing or stale would refuse honest workloads. */
static int switch_on(struct host *h, const struct host_tpm_check *c, struct err *err)
{
    if (host_tpm_check_enforces(h))
        return tpm_check_report_print(c, NODE_UNCHANGED, err);

    TRY(refresh_documents(h, err));
    const int rc = host_tpm_list_replace(c, TPM_REQUEST_UPDATE, err);
    if (rc != 0)
        return err_wrap(err, rc, "the checks stay off, because no new list was made");

    TRY(host_tpm_check_switch(c, true, err));
    return tpm_check_report_print(c, NODE_CHANGED, err);
}

static int switch_off(struct host *h, const struct host_tpm_check *c, struct err *err)
{
    const struct node_command_result result = {
        .node = h->name, .state = "off", .change = host_tpm_check_enforces(h) ? NODE_CHANGED : NODE_UNCHANGED};
    TRY(host_tpm_check_switch(c, false, err));
    return node_command_finish(h->command, result, err,
                               "tokend serves whatever the node asks for, until you run `enfilade node tpm-check on`");
}

/* tokend may have followed the roots further than the host's documents, or along another branch. */
static void warn_of_unknown_root(const struct host *h, const struct host_tpm_check *c)
{
    CLEANUP(host_tpm_list_done) struct host_tpm_list list;
    const struct document *own = shelf_root(h->loaded.shelf);
    if (host_tpm_list_read(c, &list, &(struct err){0}) != 0 || list.root->version < own->version ||
        hash_equal(list.root->hash, own->hash))
        return;

    (void)fprintf(stderr,
                  "enfilade: warning: tokend forgets a root of version %llu, which this host's documents lack. If that "
                  "root is genuine, give the current documents with --documents and reset again, because former "
                  "administrators could sign a successor of the older one\n",
                  (unsigned long long)list.root->version);
}

static int reset_list(struct host *h, const struct host_tpm_check *c, struct err *err)
{
    TRY(refresh_documents(h, err));
    warn_of_unknown_root(h, c);

    const int rc = host_tpm_list_replace(c, TPM_REQUEST_RESET, err);
    if (rc != 0)
        return err_wrap(err, rc, "the list stays as it was, because no new one was made");
    return tpm_check_report_print(c, NODE_CHANGED, err);
}

static int show(struct host *, const struct host_tpm_check *c, struct err *err)
{
    return tpm_check_report_print(c, NODE_CHANGE_UNKNOWN, err);
}

/* ---- the command */

static const struct action {
    const char *word;
    int (*run)(struct host *h, const struct host_tpm_check *c, struct err *err);
    bool needs_documents, imports;
} actions[] = {
    {"", show, true, false},
    {"on", switch_on, true, true},
    {"off", switch_off, false, false},
    {"reset", reset_list, true, true},
};

static const struct action *find_action(const char *word)
{
    for (size_t i = 0; i < COUNT_OF(actions); i++)
        if (str_equal(actions[i].word, word != NULL ? word : ""))
            return &actions[i];
    return NULL;
}

static int tpm_check_run(struct host *h, struct err *err)
{
    TRY(host_config_read(h, "node.yaml", err));
    if (!h->is_hsm)
        return err_set(err, ERR_USAGE, "%s is a configuration server, and has no tokend", h->name);

    const struct action *action = find_action(h->command->word);
    struct host_tpm_check c;
    TRY(host_tpm_check_locate(h, &c, err));
    if (action->needs_documents)
        TRY(host_read_documents(h, err));
    return action->run(h, &c, err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct node_command *o = arguments;
    const struct action *action = find_action(operands.at[0]);
    if (action == NULL)
        return err_set(err, ERR_USAGE, "give on, off or reset, or nothing in order to see the state of the check");
    if (o->documents != NULL && !action->imports)
        return err_set(err, ERR_USAGE, "--documents needs on or reset");
    return host_command_run(o, operands, err);
}

static const struct command_option options[] = {
    HOST_DOCUMENTS_ROW,
    HOST_ROWS,
};

const struct command command_node_tpm_check = {
    .operands = "[on|off|reset]",
    .operands_max = 1,
    HOST_COMMAND(options),
    .description =
        "If every stage of a policy demands an enrolled TPM, tokend verifies the workload's quote itself, and if its "
        "last stage always needs approvals, also those. It keeps its own list of whom each policy admits, which it "
        "makes from the signed documents. Without an argument, the "
        "command shows that list. It reads only tokend's files.\n\n"
        "`reset` has tokend make the list again, from the newest root in this host's documents. The old list serves "
        "until then, and its removals stay in force unless it is damaged. `off` ends all of tokend's own checks, and "
        "`on` enforces them again. `reset` and `on` need the running node, and change nothing unless a new list is "
        "made. After a restart, both need the node to have caught up with a majority.\n\n"
        "Compromised nodes can fake a fault in order to have the checks switched off, so try `reset` first.",
    .example = "enfilade node tpm-check",
    HOST_DEFAULTS(.on_host = tpm_check_run, .access = HOST_WAIT),
    .run = run,
};
