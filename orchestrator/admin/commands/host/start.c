/* start: `node start` and `node wait` start a node once the roster lists its current entry. */
#include "orchestrator/admin/commands/host/start.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/host_units.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_tpm_check.h"
#include "orchestrator/cli/shell_word.h"
#include <sys/file.h>
#include <unistd.h>

#define POLL_MS 1000u
#define CATCH_UP_MS 10000u
#define CATCH_UP_POLL_MS 100u

static int check_listed(const struct host *h, struct err *err)
{
    const struct roster_node *listed = roster_entry_current(h->loaded.shelf, h->name);
    const struct err *skipped = &h->loaded.skipped;
    char fields[ROSTER_ENTRY_CHANGES_MAX] = " entry";
    struct roster_node me = h->me.node;
    if (listed != NULL) /* the node works without its key attestation */
        me.attestation = listed->attestation;
    if (listed != NULL && !roster_entry_differs(listed, &me, fields))
        return 0;

    const char *cure = h->is_connected
                           ? "run `enfilade node start` without --documents, which posts it"
                           : "have the roster role sign a roster with it, and run `enfilade node start "
                             "--documents DIR` (manual: guides/air-gapped.md, Restore a node that is not connected)";
    return err_set(err, ERR_UNAVAILABLE,
                   "the roster lacks the new%s of %s. Its entry is in %s/" HOST_PENDING ": %s%s%s", fields, h->name,
                   h->etc.text, cure, skipped->code != 0 ? ". Skipped: " : "", skipped->text);
}

/* A directory that is being copied may be unreadable for a moment, so only the last attempt's error counts. */
static int await_roster(struct host *h, struct err *err)
{
    int rc = check_listed(h, err);
    for (uint64_t ms = 0; rc != 0 && ms < h->command->wait_ms; ms += POLL_MS) {
        (void)sleep(POLL_MS / 1000);
        rc = host_import_documents(h, err);
        if (rc == 0)
            rc = check_listed(h, err);
    }
    return rc;
}

/* The roster may have passed the name on to another copy of this node. */
static int check_identity(const struct host *h, struct err *err)
{
    CLEANUP(buf_done) struct buf der = {0};
    TRY(identity_cert_load(h->identity.text, &der, err));
    if (!bytes_equal(buf_view(&der), BYTES(h->me.identity, h->me.node.identity.len)))
        return err_set(err, ERR_USAGE,
                       "the roster has another identity for %s. If it was restored elsewhere, this copy must stay off; "
                       "if a rotation was interrupted, run it again",
                       h->name);
    return 0;
}

/* Returns 0 unless tokend refuses every workload for lack of its list. */
static int check_list(const struct host *h, struct err *err)
{
    struct host_tpm_check check;
    if (!h->is_hsm || !host_tpm_check_enforces(h) || host_tpm_check_locate(h, &check, NULL) != 0)
        return 0;

    CLEANUP(host_tpm_list_done) struct host_tpm_list list;
    return host_tpm_list_read(&check, &list, err);
}

/* The node needs a majority to catch up, and other operators may start their nodes much later. So the wait is short. */
static bool await_catching_up(const struct host *h)
{
    const uint64_t until_ms = clock_system_monotonic_ms() + CATCH_UP_MS;
    for (unsigned i = 1; !host_command_has_caught_up(h); i++) {
        if (i * CATCH_UP_POLL_MS == POLL_MS)
            node_command_progress(h->command, "waiting for %s to catch up with the other nodes, and to serve", h->name);
        if (!clock_pause_before(until_ms, CATCH_UP_POLL_MS))
            return false;
    }
    return true;
}

/* tokend gets the documents for its first list only once the node has caught up, so this wait has a time of its own. */
static int await_list(const struct host *h, struct err *err)
{
    const uint64_t until_ms = clock_system_monotonic_ms() + HOST_TPM_LIST_WAIT_MS;
    while (check_list(h, NULL) != 0)
        if (!clock_pause_before(until_ms, CATCH_UP_POLL_MS))
            return check_list(h, err);
    return 0;
}

static int start(struct host *h, struct err *err)
{
    TRY(await_roster(h, err));
    TRY(roster_entry_check_name(h->loaded.shelf, &h->me.node, err));
    TRY(check_identity(h, err));
    if (h->loaded.skipped.code != 0)
        node_command_progress(h->command, "skipped: %s", h->loaded.skipped.text);

    const char *etc = h->etc.text;
    bool starts = host_units_exist(h) || h->is_connected;
    bool was_pending = host_has(h, HOST_PENDING);
    if (host_network_is_used(h)) /* its commands find the nodes by the roster in their cache */
        TRY(host_config_write_operator(h, err));
    if (starts)
        TRY(host_units_start(h, was_pending, err));
    (void)remove(path_in(etc, HOST_PENDING).text);

    struct node_command_result result = {.node = h->name, .state = "ready", .change = host_command_change(h)};
    if (!starts)
        return node_command_finish(h->command, result, err, "in %s, run %s`enfilade-node run --config node.yaml`", etc,
                                   h->is_hsm ? "`enfilade-tokend run --config tokend.yaml` and " : "");

    const bool has_caught_up = await_catching_up(h), serves = has_caught_up && await_list(h, &h->refusal) == 0;
    result.state = serves ? "serving" : has_caught_up ? "refusing" : "catching-up";
    if (h->command->status_key && !was_pending)
        return host_network_print_lines(h, result, HOST_NETWORK_SEND_LINES " with --signers", err);

    const char *reason = has_caught_up ? "tokend's list is missing or damaged; "
                                       : "it continues by itself, and needs a majority of the nodes to be running; ";
    return node_command_finish(h->command, result, err, "%ssee `enfilade network status --config %s/operator.yaml`",
                               serves ? "" : reason, shell_word(etc).text);
}

/* ---- a connected host */

/* Other commands may use the host in the meantime. */
static int await_change(struct host *h, uint64_t until_ms, struct err *err)
{
    file_remove_tree(path_in(h->etc.text, HOST_FETCHED).text);
    (void)close(h->lock);
    h->lock = -1;

    do {
        if (clock_system_monotonic_ms() >= until_ms)
            return err_set(err, ERR_DEADLINE,
                           "the change that concerns %s is not in force yet: `enfilade node start` continues to wait",
                           h->name);
    } while (!host_network_poll(h));

    return path_lock(h->etc.text, LOCK_EX, &h->lock, err);
}

static int start_if_admitted(struct host *h, struct err *err)
{
    struct err why = {0};
    TRY(host_read_entry(h, err));
    TRY(roster_entry_check_name(h->loaded.shelf, &h->me.node, err));

    if (check_listed(h, NULL) == 0)
        return start(h, err);
    if (host_network_post_entry(h, &why) != 0) /* the nodes have an earlier copy */
        node_command_progress(h->command, "%s", why.text);
    return 0;
}

/* Ends once the node has started and, with also_first_change, no longer pins a founding root. */
static int wait_for(struct host *h, bool also_first_change, struct err *err)
{
    const uint64_t until_ms = h->command->wait_ms > 0 ? clock_system_monotonic_ms() + h->command->wait_ms : UINT64_MAX;
    for (;;) {
        TRY(host_config_read(h, "node.yaml", err));
        TRY(host_network_import(h, err));
        if (host_has(h, HOST_PENDING))
            TRY(start_if_admitted(h, err));

        const bool awaits_first_change = also_first_change && h->loaded.pinned_root->root.is_founding;
        if (!host_has(h, HOST_PENDING) && !awaits_first_change)
            return 0;
        TRY(await_change(h, until_ms, err));
    }
}

/* Returns the roster's entry for this node if the pending one changes only its addresses or labels. */
static const struct roster_node *listed_with_same_keys(const struct host *h)
{
    const struct roster_node *listed = roster_entry_current(h->loaded.shelf, h->name);
    if (listed == NULL)
        return NULL;

    struct roster_node me = h->me.node;
    me.addresses = listed->addresses;
    me.address_count = listed->address_count;
    me.attestation = listed->attestation;
    WORDS_COPY(me.gossip, listed->gossip);
    WORDS_COPY(me.region, listed->region);
    WORDS_COPY(me.operator_, listed->operator_);
    WORDS_COPY(me.vendor, listed->vendor);

    return roster_entry_is_listed(listed, &me) ? listed : NULL;
}

/* `node join` may have been meant for another host. */
static void say_how_to_keep_entry(const struct host *h)
{
    const struct roster_node *listed = listed_with_same_keys(h);
    if (listed == NULL || h->is_restored)
        return;

    node_command_progress(h->command,
                          "warning: this host is node %s of the network already, and asks to change its entry. If "
                          "that is a mistake, take it back with `enfilade node join %s INVITATION --address %s "
                          "--region %s --operator %s`, and add any other options that %s has joined with",
                          h->name, h->name, shell_word(listed->addresses[0]).text, listed->region, listed->operator_,
                          h->name);
}

static int start_or_post_entry(struct host *h, struct err *err)
{
    const struct node_command_result result = {.node = h->name, .state = "pending", .change = host_command_change(h)};
    bool waits_here = (!h->is_installed && !h->command->never_waits) || h->command->wait_ms > 0;

    if (check_listed(h, NULL) == 0) {
        TRY(start(h, err));
    } else {
        say_how_to_keep_entry(h);
        TRY(host_units_start_signer(h, err)); /* the change that admits this entry may need it */
        TRY(host_network_post_entry(h, err));
        if (!waits_here)
            TRY(host_units_start_waiting(h, err));
        TRY(host_network_print_lines(h, result,
                                     waits_here ? HOST_NETWORK_SEND_LINES "; this command waits for that change"
                                                : HOST_NETWORK_SEND_LINES
                                         "; the node starts when that change is in force",
                                     err));
        if (waits_here)
            TRY(wait_for(h, false, err));
    }

    if (h->loaded.pinned_root->root.is_founding)
        TRY(host_units_start_waiting(h, err));
    return 0;
}

static int start_wait(struct host *h, struct err *err)
{
    if (!h->is_connected)
        return err_set(err, ERR_USAGE, "this host has not joined with an invitation: use `enfilade node start --wait`");
    TRY(wait_for(h, true, err));
    host_units_end_waiting(h);
    return 0;
}

/* ---- any host */

int start_when_admitted(struct host *h, struct err *err)
{
    if (host_network_is_used(h))
        return start_or_post_entry(h, err);
    return start(h, err);
}

/* Nobody may ever sign the pending entry, so the node serves under its present one meanwhile, as it does after a boot.
 * This waits only briefly, because its present address may no longer work. */
static int start_while_pending(struct host *h, struct err *err)
{
    if (check_listed(h, NULL) == 0 || listed_with_same_keys(h) == NULL)
        return 0;

    TRY(roster_entry_check_name(h->loaded.shelf, &h->me.node, err));
    TRY(check_identity(h, err));
    TRY(host_units_start_without_waiting(h, err));
    (void)await_catching_up(h); /* a small network needs it to store the request */
    return 0;
}

static int start_run(struct host *h, struct err *err)
{
    TRY(host_config_read(h, "node.yaml", err));
    TRY(host_network_import(h, err));
    TRY(host_read_entry(h, err));

    if (host_network_is_used(h))
        TRY(start_while_pending(h, err));
    TRY(start_when_admitted(h, err));

    /* A restore or a join has more to do after the start, so only this command fails for a refusal. */
    if (h->refusal.code == 0)
        return 0;
    return err_set(err, ERR_UNAVAILABLE,
                   "%s runs, but refuses every workload, because %s. Run `enfilade node tpm-check reset`, which makes "
                   "a new list or says why it cannot",
                   h->name, h->refusal.text);
}

static int start_stop(struct host *h, struct err *err)
{
    TRY(host_config_read(h, "node.yaml", err));
    TRY(host_units_stop_all(h, err));
    return node_command_finish(h->command, (struct node_command_result){.node = h->name, .state = "stopped"}, err,
                               "`enfilade node start` starts it again");
}

/* ---- the commands */

static const struct command_option start_options[] = {
    HOST_ADMISSION_ROWS,
    HOST_ROWS,
};

const struct command command_node_start = {
    HOST_COMMAND(start_options),
    .description = "The command first imports the newest documents. A host that joined with an invitation fetches them "
                   "itself. If it has no systemd, or with --dir, its programs run in the background.\n\n"
                   "The exit code is 4 if the node's mirrors do not answer, or if tokend gets no list for its checks. "
                   "While the roster lacks the node's entry, a host that joined with an invitation prints its lines "
                   "again, and any other exits with 4.",
    .example = "enfilade node start",
    HOST_DEFAULTS(.on_host = start_run),
    .run = host_command_run,
};

static const struct command_option stop_options[] = {
    HOST_ROWS,
};

const struct command command_node_stop = {
    HOST_COMMAND(stop_options),
    .description = "They stay off until the next `enfilade node start`, also after a reboot.",
    .example = "enfilade node stop",
    HOST_DEFAULTS(.on_host = start_stop),
    .run = host_command_run,
};

static const struct command_option wait_options[] = {
    HOST_GIVE_UP_ROW,
    HOST_ROWS,
};

const struct command command_node_wait = {
    HOST_COMMAND(wait_options),
    .description = "The unit enfilade-join runs this command. In a new network it also waits for the first change, "
                   "deletes the founding key, and pins the new root.",
    .example = "enfilade node wait --wait 1h",
    HOST_DEFAULTS(.on_host = start_wait, .access = HOST_WAIT),
    .run = host_command_run,
};
