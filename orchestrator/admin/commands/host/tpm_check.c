/* tpm_check: `node tpm-check` shows tokend's TPM check, switches its enforcement on or off, and resets its list. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/tpm_check_report.h"
#include "orchestrator/admin/host/host_config.h"
#include <unistd.h>

#define LIST_WAIT_MS 20000u
#define RESET_WAIT_MS 5000u
#define POLL_MS 100u
#define STAYS_OFF "the check stays off"

static int await_list(const struct host_tpm_check *c, uint64_t wait_ms, struct host_tpm_list *ret, struct err *err)
{
    for (uint64_t waited_ms = 0;; waited_ms += POLL_MS) {
        const int rc = host_tpm_list_read(c, ret, err);
        if (rc != ERR_NOT_FOUND || waited_ms >= wait_ms)
            return rc;

        host_tpm_list_done(ret);
        if (waited_ms == 1000)
            node_command_progress(c->host->command, "waiting for the node to hand its documents to tokend");
        (void)usleep(POLL_MS * 1000);
    }
}

/* Returns whether tokend has followed the roots further than the host's documents, or along another branch. */
static bool has_unknown_root(const struct host *h, const struct document *of_list)
{
    const struct document *own = shelf_root(h->loaded.shelf);
    return of_list != NULL && of_list->version >= own->version && !hash_equal(of_list->hash, own->hash);
}

/* ---- on */

/* The directory may be years old, and its root's administrators may have left. */
static int refresh_documents(struct host *h, struct err *err)
{
    if (mutant("TPM_CHECK_REFRESH"))
        return 0;
    if (!host_network_is_used(h))
        return host_import_documents(h, err);

    TRY(host_network_fetch(h, err));
    return host_network_take(h, err);
}

static int check_old_root(const struct host_tpm_check *c, struct err *err)
{
    const struct host *h = c->host;
    CLEANUP(host_tpm_list_done) struct host_tpm_list old;
    if (host_tpm_list_read(c, &old, &(struct err){0}) != 0 || !has_unknown_root(h, old.root) ||
        mutant("TPM_CHECK_REFRESH"))
        return 0;

    return err_set(err, ERR_USAGE,
                   STAYS_OFF ", because tokend has a root of version %llu that this host's documents lack. Give the "
                             "network's current documents with --documents. If the administrators do not know the root "
                             "that `enfilade node tpm-check` shows, run `enfilade node tpm-check reset` first",
                   (unsigned long long)old.root->version);
}

static int check_new_list(const struct host *h, const struct host_tpm_list *made, struct err *err)
{
    const struct document *own = shelf_root(h->loaded.shelf);
    if (made->root->version <= own->version && !hash_equal(made->root->hash, own->hash))
        return err_set(err, ERR_CONFIG,
                       STAYS_OFF ", because tokend has started from another root than this node. Remove the roots that "
                                 "are older than node.yaml's, or of another network, from %s",
                       h->documents.text);

    for (size_t i = 0; i < made->list.policy_count; i++) {
        const struct tpm_list_policy p = tpm_list_policy_at(&made->list, i);
        if (p.kind == TPM_LIST_MISSING)
            return err_set(err, ERR_UNAVAILABLE,
                           STAYS_OFF ", because the node lacks policy %.*s, which is in force. Run this again when "
                                     "`enfilade network status` shows that the node has all documents",
                           PRINTF_BYTES(name_ok(p.name) ? p.name : bytes_str("?")));
    }
    return 0;
}

static int switch_on(struct host *h, const struct host_tpm_check *c, struct err *err)
{
    /* Starting again would let compromised nodes bring back older documents. */
    if (host_tpm_check_enforces(h))
        return tpm_check_report_print(c, NODE_UNCHANGED, err);

    struct err why = {0};
    if (host_tpm_check_test(c, &why) != 0)
        return err_set(err, ERR_CONFIG, STAYS_OFF ", because %s", why.text);
    TRY(refresh_documents(h, err));
    TRY(check_old_root(c, err));
    TRY(host_tpm_check_restart_list(c, true, err));

    CLEANUP(host_tpm_list_done) struct host_tpm_list made;
    if (await_list(c, LIST_WAIT_MS, &made, &why) != 0)
        return err_set(err, ERR_UNAVAILABLE,
                       STAYS_OFF
                       ", because %s. The node and tokend must be running, and be of this release: restart "
                       "them with `enfilade node stop` and `enfilade node start`, and run this again. If "
                       "tokend's log says that the documents are refused, run `enfilade node tpm-check reset`",
                       why.text);
    TRY(check_new_list(h, &made, err));

    TRY(host_tpm_check_switch(c, true, err));
    return tpm_check_report_print(c, NODE_CHANGED, err);
}

/* ---- off and reset */

static int switch_off(struct host *h, const struct host_tpm_check *c, struct err *err)
{
    const struct node_command_result result = {
        .node = h->name, .state = "counts", .change = host_tpm_check_enforces(h) ? NODE_CHANGED : NODE_UNCHANGED};
    TRY(host_tpm_check_switch(c, false, err));
    return node_command_finish(h->command, result, err,
                               "tokend serves whatever the node asks for, until you run `enfilade node tpm-check on`");
}

/* It takes the roots of whichever nodes answer, and needs none of them. */
static int reset_list(struct host *h, const struct host_tpm_check *c, struct err *err)
{
    TRY(host_network_import(h, err));

    CLEANUP(host_tpm_list_done) struct host_tpm_list list;
    if (host_tpm_list_read(c, &list, &(struct err){0}) == 0 && has_unknown_root(h, list.root))
        (void)fprintf(stderr,
                      "enfilade: warning: tokend forgets a root of version %llu, which this host's documents lack. If "
                      "that root is genuine, give the current documents with --documents and reset again, because "
                      "former administrators could sign a successor of the older one\n",
                      (unsigned long long)list.root->version);
    host_tpm_list_done(&list);

    TRY(host_tpm_check_reset(c, err));
    if (access(c->socket.text, F_OK) == 0)
        (void)await_list(c, RESET_WAIT_MS, &list, &(struct err){0}); /* the report says if there is none */
    return tpm_check_report_print(c, NODE_CHANGED, err);
}

static int show(struct host *h, const struct host_tpm_check *c, struct err *err)
{
    (void)h;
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
    return host_command_run(o, operands.at[0], HOST_WAIT, tpm_check_run, err);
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
        "If every stage of a policy demands an enrolled TPM, tokend verifies the workload's quote itself. It keeps its "
        "own list of the TPMs that each policy admits, which it makes from the signed documents. Without an argument, "
        "the command shows that list and the number of disagreements, which are the requests that the node has allowed "
        "and the list has not. It reads only tokend's files.\n\n"
        "`on` makes tokend refuse those requests. It fetches the network's newest root, and waits for a new list. "
        "`off` "
        "makes tokend only count them. `reset` discards the list, and the next one starts from the root in this host's "
        "documents. `off` and `reset` work without the network.\n\n"
        "Compromised nodes can fake a fault in order to have the check switched off, so try `reset` first.",
    .example = "enfilade node tpm-check on",
    .run = run,
};
