/* rotate: `node rotate` replaces the PIN, or a key that is not tied to the node's name. */
#include "common/base/macros.h"
#include "orchestrator/admin/commands/host/backup_marks.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/host_units.h"
#include "orchestrator/admin/commands/host/rotate_keys.h"
#include "orchestrator/admin/commands/host/start.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include <string.h>

static const struct {
    const char *key;
    const char *tie; /* why it cannot change under the same name; NULL if it can */
} keys[] = {
    {"pin", NULL},
    {"mirror", NULL},
    {"identity", NULL},
    {"log", "mirrors and receipts know its log by that key"},
    {"all", "mirrors and receipts know its log by the key log"},
};

static int check_key(const struct host *h, const char *key, struct err *err)
{
    if (!h->is_hsm && !str_equal(key, "identity"))
        return err_set(err, ERR_USAGE, "a configuration server has one key: identity");

    for (size_t i = 0; i < COUNT_OF(keys); i++) {
        if (!str_equal(key, keys[i].key))
            continue;
        if (keys[i].tie == NULL)
            return 0;
        return err_set(
            err, ERR_USAGE,
            "%s needs a new name for this, since %s. Nothing was changed. Run `enfilade node join` "
            "for a new node, and have the administrators run `enfilade add --replace %s=NEW --nodes NEW=OPERATOR`",
            h->name, keys[i].tie, h->name);
    }
    return err_set(err, ERR_USAGE, "there is no key '%s': choose pin, mirror, identity or keys", key);
}

/* A repeated rotation hands out the same entry again. Any other pending entry is ERR_USAGE. */
static int check_pending(const struct host *h, const char *key, struct err *err)
{
    const struct roster_node *listed = roster_entry_current(h->loaded.shelf, h->name);
    char fields[ROSTER_ENTRY_CHANGES_MAX];
    if (listed != NULL && roster_entry_differs(listed, &h->me.node, fields) && strstr(fields, key) != NULL)
        return 0;
    return err_set(
        err, ERR_USAGE,
        "no key was generated, because the last change of %s is not finished: run `enfilade node start` first",
        h->name);
}

static int rotate_run(struct host *h, struct err *err)
{
    const char *key = h->command->word;
    const bool is_key_set =
        str_equal(key, "keys") || str_equal(key, "seal") || str_equal(key, "kem") || str_equal(key, "peer");
    if (is_key_set)
        return rotate_keys_begin(h, err);

    TRY(host_config_read(h, "node.yaml", err));
    TRY(check_key(h, key, err));
    if (str_equal(key, "pin")) {
        TRY(host_keys_change_pin(h, err));
        backup_marks_clear_keys(h);
        return node_command_finish(h->command, (struct node_command_result){.node = h->name, .state = "rotated"}, err,
                                   HOST_BACK_UP_KEYS ", and destroy older backups: they have the old PIN");
    }

    TRY(host_network_require(h, err));
    TRY(host_network_import(h, err));
    TRY(host_read_entry(h, err));
    TRY(roster_entry_check_name(h->loaded.shelf, &h->me.node, err));

    if (host_has(h, HOST_PENDING)) {
        TRY(check_pending(h, key, err));
    } else {
        TRY(host_network_check_majority_without(h, err));
        TRY(host_units_stop(h, err));
        TRY(host_keys_replace(h, key, err));
        TRY(host_save_entry(h, err));
    }
    return start_when_admitted(h, err);
}

static const struct command_option options[] = {
    HOST_WAIT_ROW,
    HOST_ROWS,
};

const struct command command_node_rotate = {
    .operands = "KEY",
    .operands_min = 1,
    .operands_max = 1,
    HOST_COMMAND(options),
    .description = "KEY is pin, mirror, identity or keys. The names kem, seal and peer mean the same as keys. To "
                   "change the log key, join under a new name.",
    .example = "enfilade node rotate identity",
    HOST_DEFAULTS(.on_host = rotate_run),
    .run = host_command_run,
};

const struct command command_node_rotate_pin = {
    HOST_COMMAND(options),
    .description = "Make a new backup afterwards, because older ones have the old PIN.",
    .example = "enfilade node rotate pin",
    HOST_DEFAULTS(.on_host = rotate_run, .word = "pin"),
    .run = host_command_run,
};

const struct command command_node_rotate_mirror = {
    HOST_COMMAND(options),
    .description = "The node stops until its new entry is admitted. It keeps its name, its log and its shares.",
    .example = "enfilade node rotate mirror",
    HOST_DEFAULTS(.on_host = rotate_run, .word = "mirror"),
    .run = host_command_run,
};

const struct command command_node_rotate_identity = {
    HOST_COMMAND(options),
    .description = "The node stops until its new entry is admitted. It keeps its name, its log and its shares. This is "
                   "the only key of a configuration server.",
    .example = "enfilade node rotate identity",
    HOST_DEFAULTS(.on_host = rotate_run, .word = "identity"),
    .run = host_command_run,
};

const struct command command_node_rotate_keys = {
    HOST_COMMAND(options),
    .description = "The node keeps running. Once its new entry is admitted, secrets are sealed to the new key, and the "
                   "old keys serve until `enfilade node retire-keys`. The HSM needs room for three more keys. "
                   "The ML-KEM key and the owners' keys in the HSM do not change. If the node has a key attestation, "
                   "run `enfilade node attest` for the new keys, such as seal-2, and have that entry admitted.",
    .example = "enfilade node rotate keys",
    HOST_DEFAULTS(.on_host = rotate_run, .word = "keys"),
    .run = host_command_run,
};
