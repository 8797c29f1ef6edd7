/* halt: `enfilade halt`, which stops the network, a policy or a node until the root role lifts the halt. */
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/prefix_list.h"
#include "orchestrator/admin/commands/emergency/emergency.h"
#include "orchestrator/admin/publish/revoke_names.h"
#include "orchestrator/client/remote/remote_policies.h"
#include <string.h>

struct arguments {
    struct emergency_options common;
};

/* Returns what follows the prefix, or NULL. */
static const char *after(const char *text, const char *prefix)
{
    return str_starts_with(text, prefix) ? text + strlen(prefix) : NULL;
}

static bool is_policy(const struct shelf *s, struct bytes name)
{
    const struct document *status = shelf_last_status(s);
    return shelf_find(s, DOCUMENT_POLICY, name) != NULL ||
           (status != NULL && status_find_entry(&status->status, DOCUMENT_POLICY, name) != NULL);
}

/* A prefix stands for its own policy, with which the others are halted. */
static int find_policy_of(const struct shelf *s, const char *prefix, const char **ret_name, struct err *err)
{
    const struct root_owner *o = root_find_prefix(&shelf_root(s)->root, prefix);
    if (o == NULL || remote_policies_are_partial(s))
        return err_set(err, ERR_NOT_FOUND, "nothing was halted, because the network has no prefix %.130s", prefix);

    CLEANUP(prefix_policies_done) struct prefix_policies all = {};
    CLEANUP(prefix_list_done) struct prefix_list l = {};
    prefix_policies_open_with_halted(&all, s);
    prefix_list_init(&l, &all, o, (struct prefix_filter){});
    if (prefix_list_own(&l) == NULL)
        return err_set(err, ERR_NOT_FOUND,
                       "nothing was halted, because %s* has no policy of its own. Write policy/NAME for each policy "
                       "that `enfilade secret list %s` shows, or halt the network",
                       prefix, prefix);

    *ret_name = prefix_list_own(&l)->name;
    return 0;
}

/* The operands are prefixes, and those of `plan --lift-halt`. A name alone is enough if it has one meaning. */
static int resolve(const void *, const struct shelf *s, const char *operand, struct renew_changes *changes,
                   struct emergency_targets *targets, struct err *err)
{
    const char *node = after(operand, "node/"), *policy = after(operand, "policy/");
    const bool is_network = str_equal(operand, "network");

    if (operand[0] != '\0' && secret_name_is_prefix(operand)) {
        node = NULL;
        TRY(find_policy_of(s, operand, &policy, err));
    } else if (!is_network && node == NULL && policy == NULL) {
        node = revoke_names_is_known(s, REVOKE_NODE, operand) ? operand : NULL;
        policy = is_policy(s, bytes_str(operand)) ? operand : NULL;
    }
    if (node != NULL && policy != NULL)
        return err_set(err, ERR_USAGE, "nothing was halted, because '%s' has two meanings: write node/%s or policy/%s",
                       operand, operand, operand);

    struct emergency_target t;
    if (is_network) {
        changes->halt_network = true;
        t = (struct emergency_target){.kind = "network", .option = "halt-network"};
    } else if (node != NULL) {
        changes->halt_nodes[changes->halt_node_count++] = node;
        t = (struct emergency_target){.kind = "node", .name = node, .option = "halt-node"};
    } else if (policy != NULL) {
        changes->halt_policies[changes->halt_policy_count++] = policy;
        t = (struct emergency_target){.kind = "policy", .name = policy, .option = "halt-policy"};
    } else {
        return err_set(err, ERR_NOT_FOUND,
                       "nothing was halted, because no policy or node has the name '%.70s'. `enfilade halt network` "
                       "stops everything, and `enfilade revoke` stops a workload",
                       operand);
    }

    (void)snprintf(t.undo, sizeof(t.undo),
                   "The administrators can undo this with `enfilade plan --lift-halt %s%s%.70s --sign`.", t.kind,
                   is_network ? "" : "/", is_network ? "" : t.name);
    return emergency_add_target(targets, &t, err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    static const struct emergency command = {
        .verb = "halted", .by_file = "--halt-network, --halt-policy or --halt-node", .resolve = resolve};
    const struct arguments *a = arguments;
    return emergency_run(&command, &a->common, operands, err);
}

static const struct command_option options[] = {EMERGENCY_ROWS(struct arguments, common)};

const struct command command_halt = {
    .operands = "network|PREFIX|POLICY|NODE...",
    .operands_min = 1,
    .operands_max = RENEW_CHANGES_MAX,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "The nodes release nothing more in the whole network, of that prefix, under that policy, or at that node. "
        "Nothing is "
        "deleted. The halt of a prefix's own policy is that of the prefix: it includes the old and further policies. "
        "The command names each that it leaves open because another prefix uses it too. If a name has two meanings, "
        "write policy/NAME or node/NAME.\n\n"
        "The command needs the status key, and can be repeated. Lifting a halt needs the administrators, who "
        "sign `enfilade plan --lift-halt`.",
    .example = "enfilade halt network\nenfilade halt shop/\nenfilade halt policy/backups",
    .exit_codes = EMERGENCY_EXIT_CODES,
    .locks_memory = true,
    .run = run,
};
