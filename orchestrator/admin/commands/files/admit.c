/* admit: `node admit` and `node remove` check a change to the roster and publish it. */
#include "common/base/cleanup.h"
#include "common/documents/roster_keys.h"
#include "common/documents/roster_successors.h"
#include "common/walk/derive.h"
#include "orchestrator/admin/commands/files/admit_attestation.h"
#include "orchestrator/admin/guard/guard_report.h"
#include "orchestrator/admin/join/fork_guard.h"
#include "orchestrator/admin/join/next_roster.h"
#include "orchestrator/admin/join/roster_entry.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include "proto/level.h"
#include <string.h>

#define RESEAL "run `enfilade repair`, or have owners run `enfilade reseal`; see `enfilade network status --envelopes`"

struct sealed_to {
    const char *node;
    size_t count;
};

static const char *distribution(const struct roster_change *a)
{
    if (a->configured.remote != NULL)
        return "";
    return "copy the documents to the configuration server or, without one, to every node; ";
}

static bool is_revoked(const struct shelf *s, const char *name)
{
    const struct document *status = shelf_last_status(s);
    return status != NULL && status_revokes(status, REVOKED_NODE, bytes_str(name));
}

static int count_envelope(void *arg, const struct indexed_envelope *e, struct err *err)
{
    struct sealed_to *l = arg;
    (void)err;
    l->count += envelope_has_member(&e->document->envelope, l->node);
    return 0;
}

static int count_envelopes(const struct roster_change *a, struct sealed_to *l, struct err *err)
{
    CLEANUP(envelope_index_done) struct envelope_index envelopes = {.is_quiet = a->command->json};
    TRY(envelope_index_add(&envelopes, a->documents, ENVELOPE_INDEX_SHELF, err));
    return envelope_index_each(&envelopes, a->shelf, NULL, count_envelope, l, err);
}

/* *ret_removed is the name, or NULL if the node was already removed. */
static int check_removed(const struct roster_change *a, const char *name, const char **ret_removed, struct err *err)
{
    struct sealed_to sealed = {.node = name};
    *ret_removed = NULL;
    if (roster_entry_current(a->shelf, name) == NULL)
        return is_revoked(a->shelf, name) ? 0 : err_set(err, ERR_NOT_FOUND, "the roster has no node %s", name);

    TRY(count_envelopes(a, &sealed, err));
    node_command_progress(a->command, "envelopes here that are sealed to %s: %zu", name, sealed.count);
    *ret_removed = name;
    return 0;
}

/* No status could name such a roster, and older nodes could not read it. */
static int check_level(const struct roster_change *a, const struct roster_node *n, struct err *err)
{
    if (roster_keys_has_next(n))
        TRY(level_require(shelf_level(a->shelf), LEVEL_ROTATION, err, ERR_USAGE, "node %s with next keys", n->name));

    if (n->profile != DERIVE_PROFILE_HOST || shelf_last_status(a->shelf) == NULL)
        return 0;
    return level_require(shelf_level(a->shelf), LEVEL_SHARES, err, ERR_USAGE, "node %s with profile %u", n->name,
                         (unsigned)n->profile);
}

/* *ret_added is the node, or NULL if the roster already has exactly this entry. */
static int check_added(const struct roster_change *a, const struct roster_node *n, const struct roster_node **ret_added,
                       struct err *err)
{
    const struct roster_node *listed = roster_entry_current(a->shelf, n->name);
    const struct document *roster = shelf_roster(a->shelf);
    char fields[ROSTER_ENTRY_CHANGES_MAX] = " node";
    *ret_added = NULL;

    TRY(roster_entry_check_name(a->shelf, n, err));
    if (listed != NULL && !roster_entry_differs(listed, n, fields))
        return 0;
    if (roster != NULL)
        TRY(next_roster_check_addresses(&roster->roster, n, a->command->replace, err));
    TRY(check_level(a, n, err));
    TRY(admit_attestation_check(a, n, err));
    TRY(fork_guard_check_replaced(a->command, a->configured.remote, listed, n, err));

    node_command_progress(a->command, "%s at %s, region %s, operator %s, vendor %s: new%s", n->name, n->addresses[0],
                          n->region, n->operator_, n->vendor, fields);
    *ret_added = n;
    return 0;
}

/* The old node is still listed. The new one should catch up first, if it can start without the old one. */
static int finish_first_half(const struct roster_change *a, struct node_command_result result, struct err *err)
{
    const struct node_command *o = a->command;
    struct note_key mirrors[ROSTER_MIRRORS_MAX];
    size_t count = roster_mirrors(shelf_roster(a->shelf), bytes_str(result.node), mirrors);

    if (committee_quorum(count) == count)
        return node_command_finish(o, result, err,
                                   "first run `enfilade node remove %s` here, or %s would wait for it; then "
                                   "`enfilade node start` on its host",
                                   o->replace, result.node);
    return node_command_finish(o, result, err,
                               "%srun `enfilade node start` on its host; when it has caught up "
                               "(`enfilade audit status`), run `enfilade node remove %s` here",
                               distribution(a), o->replace);
}

/* If the old and new quorums would not overlap, the change takes two rosters. If the old node is dead, adding the
 * new one first may raise the quorum above the number of working mirrors. In that case the old node is removed
 * first. */
static int replace(struct roster_change *a, const struct roster_node *added, const char *removed, struct err *err)
{
    bool interrupts = false;
    int rc = roster_change_publish(a, added, removed, err);
    if (rc != ERR_THRESHOLD)
        return rc;

    TRY(roster_change_would_interrupt(a, added, NULL, &interrupts, err));
    if (interrupts) {
        node_command_progress(a->command, "%s is removed first, so that the quorums hold until %s serves", removed,
                              added->name);
        TRY(roster_change_publish(a, NULL, removed, err));
    }
    return roster_change_publish(a, added, NULL, err);
}

static bool lacks_line(const struct roster_change *a, const char *successor)
{
    const struct document *roster = shelf_roster(a->shelf);
    return a->command->succeeds != NULL &&
           (roster == NULL || !roster_successors_has(&roster->roster, a->command->succeeds, successor));
}

static int name_successor(struct roster_change *a, const struct roster_node *listed, struct err *err)
{
    const struct node_command *o = a->command;
    if (lacks_line(a, o->word))
        TRY(roster_change_publish(a, listed, NULL, err));
    TRY(roster_change_publish_status(a, err));

    return node_command_finish(o, (struct node_command_result){.node = o->word, .state = "admitted"}, err,
                               "%srun `enfilade repair --replace %s=%s`", distribution(a), o->succeeds, o->word);
}

static int admit(struct roster_change *a, struct err *err)
{
    const struct node_command *o = a->command;
    const struct roster_node *added = NULL;
    const char *removed = NULL;
    char fingerprint[2 * HASH_LEN + 1];
    struct roster_entry entry;
    const struct roster_node *listed = roster_entry_current(a->shelf, o->word);

    if (o->succeeds != NULL && o->replace != NULL)
        return err_set(err, ERR_USAGE, "--replace already names the successor, so leave out --succeeds");
    if (o->succeeds != NULL && listed != NULL)
        return name_successor(a, listed, err);

    TRY(roster_entry_read(o->word, a->network, &entry, err));
    TRY(roster_entry_write(&entry, a->network, NULL, fingerprint, err));
    if (bytes_is(bytes_str(o->replace), entry.node.name))
        return err_set(err, ERR_USAGE, "%s cannot replace itself: join under a new name", o->replace);

    TRY(check_added(a, &entry.node, &added, err));
    if (lacks_line(a, entry.node.name))
        added = &entry.node;
    if (o->replace != NULL)
        TRY(check_removed(a, o->replace, &removed, err));

    if (added != NULL && removed != NULL)
        TRY(replace(a, added, removed, err));
    else if (added != NULL)
        TRY(roster_change_publish(a, added, NULL, err));
    TRY(roster_change_publish_status(a, err));

    const struct node_command_result result = {
        .node = entry.node.name, .state = "admitted", .fingerprint = fingerprint};
    if (shelf_last_status(a->shelf) == NULL)
        return node_command_finish(o, result, err,
                                   "sign a status (`enfilade document status`), "
                                   "then run `enfilade node start` on its host");
    if (removed != NULL && roster_entry_current(a->shelf, removed) != NULL)
        return finish_first_half(a, result, err);
    return node_command_finish(o, result, err, "%srun `enfilade node start` on its host%s", distribution(a),
                               o->replace != NULL ? "; " RESEAL : "");
}

static int remove_node(struct roster_change *a, struct err *err)
{
    const char *removed = NULL;
    TRY(check_removed(a, a->command->word, &removed, err));
    if (removed != NULL)
        TRY(roster_change_publish(a, NULL, removed, err));
    TRY(roster_change_publish_status(a, err));
    return node_command_finish(a->command, (struct node_command_result){.node = a->command->word, .state = "removed"},
                               err, "%sstop the node; " RESEAL "; then destroy its keys and their backups",
                               distribution(a));
}

/* ---- the commands */

static int change_roster(struct node_command *o, const char *word,
                         int (*change)(struct roster_change *a, struct err *err), struct err *err)
{
    struct roster_change a;
    o->word = word;

    int rc = roster_change_open(o, &a, err);
    if (rc == 0)
        rc = change(&a, err);
    roster_change_close(&a);
    return rc;
}

static int run_admit(void *arguments, struct operands operands, struct err *err)
{
    return change_roster(arguments, operands.at[0], admit, err);
}

static int run_remove(void *arguments, struct operands operands, struct err *err)
{
    return change_roster(arguments, operands.at[0], remove_node, err);
}

#define SIGNER_ROWS                                                                                                    \
    OPTION_LIST(struct node_command, down, "down", "NAME",                                                             \
                "Do not contact this node, which you know is down. Can be repeated."),                                 \
        OPTION_TEXT(struct node_command, keys, "keys", "DIR",                                                          \
                    "The signing keys: PEM files (*.pem), SSH keys (*.ssh), and files with a PKCS#11 URI (*.uri)."),   \
        OPTION_CONFIG(struct node_command, config),                                                                    \
        OPTION_FLAG(struct node_command, is_offline, LOADER_OFFLINE_OPTION,                                            \
                    "Use the documents that were fetched last, and contact no node."),                                 \
        OPTION_TEXT(struct node_command, network, "network", "DIR",                                                    \
                    "A network made by `network init`, in place of --config and --keys."),                             \
        OPTION_FLAG(struct node_command, lose_secrets, "lose-secrets",                                                 \
                    "Remove a node even if envelopes cannot open without it."),                                        \
        OPTION_FLAG(struct node_command, allow_outage, GUARD_OPTION,                                                   \
                    "Publish the roster even if it closes secrets or breaks a quorum."),                               \
        OPTION_JSON(struct node_command, json)

static const struct command_option admit_options[] = {
    OPTION_TEXT(struct node_command, replace, "replace", "NAME",
                "Remove this node too, in an order that keeps the quorums."),
    OPTION_TEXT(struct node_command, succeeds, "succeeds", "NAME",
                "Name the node as a successor of this one, so that `enfilade repair` may give it those shares. ENTRY "
                "may then be the name of a node that is already in the roster."),
    SIGNER_ROWS,
};

static const struct command_option remove_options[] = {SIGNER_ROWS};

static const char notes[] =
    "The roster and the next status are written to the documents directory of the client.yaml. If that is connected, "
    "they are published to the nodes, and its key is the default for --keys. If a key is missing, the command names "
    "it, and the exit code is 4. The command is safe to run again after an interruption.";

const struct command command_node_admit = {
    .operands = "ENTRY",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct node_command, admit_options),
    .description = "First compare `sha256sum ENTRY` with the fingerprint that the node's operator saw. If the entry "
                   "names a key attestation, ENTRY.attestation must exist too, and is verified.",
    .notes = notes,
    .locks_memory = true,
    .example = "enfilade node admit n5.entry --keys keys",
    .run = run_admit,
};

const struct command command_node_remove = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct node_command, remove_options),
    .description = "The name cannot be used for another node afterwards. The command refuses if a secret would never "
                   "open again without this node.",
    .notes = notes,
    .locks_memory = true,
    .example = "enfilade node remove n2 --keys keys",
    .run = run_remove,
};
