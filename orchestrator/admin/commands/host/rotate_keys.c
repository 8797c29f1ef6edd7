/* rotate_keys: the three steps that replace a node's keys kem, seal and peer while it serves.
 *
 *                        token       roster
 *   node rotate keys     old, new    old, next: new
 *   node retire-keys     old, new    new
 *   node destroy-keys    new         new
 *
 * The steps keep no state of their own. Each derives its entry from the token and the roster, so it can be repeated. */
#include "orchestrator/admin/commands/host/rotate_keys.h"
#include "common/documents/roster_attestation.h"
#include "common/documents/roster_keys.h"
#include "orchestrator/admin/commands/host/entry_hand_out.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/key_dependents.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include <stdlib.h>
#include <string.h>

static int read_listed_entry(struct host *h, struct err *err)
{
    TRY(host_config_read(h, "node.yaml", err));
    if (!h->is_hsm)
        return err_set(err, ERR_USAGE, "a configuration server has one key: identity");
    TRY(host_network_import(h, err));

    if (host_has(h, HOST_PENDING))
        return err_set(err, ERR_USAGE, "the last change of %s is not finished: run `enfilade node start` first",
                       h->name);
    TRY(host_read_entry(h, err));
    return roster_entry_check_name(h->loaded.shelf, &h->me.node, err);
}

static void drop_outdated_attestation(struct host *h)
{
    struct roster_node *n = &h->me.node;
    if (!roster_attestation_is_new(roster_entry_current(h->loaded.shelf, h->name), n))
        return;

    memset(&n->attestation, 0, sizeof(n->attestation));
    node_command_progress(h->command, "warning: this entry has no key attestation. Run `enfilade node attest` with "
                                      "statements about the new keys, and have its entry admitted instead");
}

int rotate_keys_begin(struct host *h, struct err *err)
{
    TRY(read_listed_entry(h, err));
    TRY(host_network_require(h, err));

    struct roster_node *n = &h->me.node;
    struct host_key_sets token;
    node_command_progress(h->command, "generating new kem, seal and peer keys for %s, unless it has them", h->name);
    TRY(host_keys_rotate(h, &token, err));

    /* The roster's current keys must be the token's older set, and the token must have a newer one. */
    if (roster_keys_equal(token.newest, roster_keys_current(n)))
        return err_set(err, ERR_USAGE,
                       "the token still holds the keys of the last rotation: run `enfilade node destroy-keys` first");
    if (!roster_keys_equal(token.oldest, roster_keys_current(n)))
        return err_set(err, ERR_USAGE,
                       "the roster has other keys for %s than its token: run `enfilade node start`, and try again",
                       h->name);

    roster_keys_set(n, token.oldest, &token.newest);
    drop_outdated_attestation(h);

    node_command_progress(h->command, HOST_BACK_UP_KEYS " now, because older backups lack the new keys");
    return entry_hand_out(
        h, (struct node_command_result){.node = h->name, .state = "rotated"},
        "run `enfilade repair`, have the owners reseal the other secrets and withdraw their older versions, then run "
        "`enfilade node retire-keys`",
        err);
}

/* ---- retiring */

static int undo_retirement(struct host *h, const struct host_key_sets *token, struct err *err)
{
    if (!token->has_two)
        return err_set(err, ERR_USAGE, "the token of %s holds no old keys", h->name);
    roster_keys_set(&h->me.node, token->oldest, &token->newest);
    return entry_hand_out(h, (struct node_command_result){.node = h->name, .state = "rotated"},
                          "move the remaining shares, then run `enfilade node retire-keys` again", err);
}

static int check_newest_is_listed(const struct host *h, const struct host_key_sets *token, struct err *err)
{
    if (roster_keys_equal(token->newest, roster_keys_newest(&h->me.node)))
        return 0;
    return err_set(
        err, ERR_USAGE,
        "the roster does not list the newest keys of %s: run `enfilade node rotate keys`, and have its entry admitted",
        h->name);
}

static int rotate_keys_retire(struct host *h, struct err *err)
{
    CLEANUP(key_dependents_done) struct key_dependents dependents = {.count = 0};
    struct host_key_sets token;
    TRY(read_listed_entry(h, err));
    TRY(host_keys_read_sets(h, &token, err));
    TRY(check_newest_is_listed(h, &token, err));

    if (h->command->undo)
        return undo_retirement(h, &token, err);
    if (!token.has_two)
        return err_set(err, ERR_USAGE, "%s has no old keys to retire: `enfilade node rotate keys` starts a rotation",
                       h->name);

    TRY(key_dependents_list(h, token.oldest.seal, &dependents, err));
    roster_keys_set(&h->me.node, token.newest, NULL);
    const struct node_command_result result = {
        .node = h->name, .state = "retired", .add_json = key_dependents_json, .arg = &dependents};
    return entry_hand_out(h, result, "check that the secrets open, then run `enfilade node destroy-keys`", err);
}

/* ---- destroying */

static int check_confirmed(const struct host *h, const struct key_dependents *dependents, struct err *err)
{
    if (dependents->closing_count > 0 && !h->command->lose_secrets)
        return err_set(
            err, ERR_USAGE,
            "nothing was destroyed, because %zu of the listed envelopes would never open again. Run `enfilade node "
            "retire-keys --undo`, and have them repaired. Otherwise their owners reseal what they need, withdraw the "
            "old versions, and run `enfilade secret destroy NAME`. --lose-secrets accepts their loss",
            dependents->closing_count);
    if (!h->command->yes)
        return err_set(err, ERR_USAGE, "nothing was destroyed: add --yes to destroy the old keys of %s permanently",
                       h->name);
    return 0;
}

static int rotate_keys_destroy(struct host *h, struct err *err)
{
    CLEANUP(key_dependents_done) struct key_dependents dependents = {.count = 0};
    struct host_key_sets token;
    TRY(read_listed_entry(h, err));
    TRY(host_keys_read_sets(h, &token, err));
    TRY(check_newest_is_listed(h, &token, err));

    if (roster_keys_has_next(&h->me.node))
        return err_set(err, ERR_USAGE,
                       "nothing was destroyed, because the roster still lists the old keys of %s: run `enfilade node "
                       "retire-keys`, and have its entry admitted",
                       h->name);

    if (token.has_two)
        TRY(key_dependents_list(h, token.oldest.seal, &dependents, err));
    if (dependents.unknown.code != 0 && !h->command->lose_secrets)
        return err_set(err, ERR_UNAVAILABLE,
                       "nothing was destroyed, because the secrets could not be checked. Try again when a majority of "
                       "the nodes answers, or add --lose-secrets");

    struct node_command_result result = {
        .node = h->name, .state = "retired", .add_json = key_dependents_json, .arg = &dependents};
    if (token.has_two && h->command->dry_run)
        return node_command_finish(h->command, result, err, "run this command with --yes in place of --dry-run");
    if (token.has_two) {
        TRY(check_confirmed(h, &dependents, err));
        TRY(host_keys_destroy_older(h, token.newest.seal, err));
    }

    result.state = "destroyed";
    return node_command_finish(h->command, result, err,
                               HOST_BACK_UP_KEYS
                               ", and destroy all older backups of the node and its HSM: they hold the old keys");
}

/* ---- the commands */

static const struct command_option retire_options[] = {
    OPTION_FLAG(struct node_command, undo, "undo", "Post the entry that has both sets of keys again."),
    HOST_ROWS,
};

const struct command command_node_retire_keys = {
    HOST_COMMAND(retire_options),
    .description = "This follows `enfilade node rotate keys`. The command lists the published envelopes that still "
                   "need the old keys. Once the entry is admitted, the node no longer uses those keys, but its token "
                   "keeps them. The node must be running.",
    .example = "enfilade node retire-keys",
    HOST_DEFAULTS(.on_host = rotate_keys_retire),
    .run = host_command_run,
};

static const struct command_option destroy_options[] = {
    OPTION_FLAG(struct node_command, dry_run, "dry-run", "Only list the envelopes."),
    OPTION_FLAG(struct node_command, yes, "yes", "Destroy the keys."),
    OPTION_FLAG(struct node_command, lose_secrets, "lose-secrets",
                "Do so even if a listed envelope, which may be a removed one, would never open again."),
    HOST_ROWS,
};

const struct command command_node_destroy_keys = {
    HOST_COMMAND(destroy_options),
    .description =
        "The command lists the published envelopes that would close or lose a member. It cannot know unpublished ones. "
        "It destroys nothing unless the roster has only the new keys and they pass a test. The node must be running.",
    .example = "enfilade node destroy-keys --dry-run",
    HOST_DEFAULTS(.on_host = rotate_keys_destroy),
    .run = host_command_run,
};
