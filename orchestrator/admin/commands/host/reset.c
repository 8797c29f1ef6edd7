/* reset: `node reset` deletes what `node join`, `network found` or a restore has put on a host. */
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "orchestrator/admin/commands/host/backup_names.h"
#include "orchestrator/admin/commands/host/backup_places.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/host_units.h"
#include "orchestrator/admin/commands/host/restore_host.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/admin/host/host_tokens.h"
#include "orchestrator/admin/host/host_tpm_check.h"
#include "orchestrator/admin/versions/versions.h"
#include "orchestrator/client/terminal.h"
#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Patterns for fnmatch. Only known names are deleted, because a workload and tokend's record share the directories. */
#define SOFTHSM_FILES "@(tokens|tokens.new|tokens.init-*|softhsm2.conf)"
#define TOKEND_FILES "@(identity.pem|public.yaml|mlkem.pub|rotated|consent)"
#define PIN_SUFFIXES "*(.new|.part|.making)"
#define NODE_FILES                                                                                                     \
    "@(documents?(.new)|root-[0-9]*-*.note|identity.@(pem?(.backed-up)|key?(.new))|public.yaml|"                       \
    "operator.@(yaml|key?(.new))|" HOST_PENDING "|" HOST_FETCHED "|" RESTORE_HOST_BEGUN ")"

#define NAMED_MAX 4u /* secrets in a message */

/* Each shows that a node was begun here. They are deleted last, so that an interrupted reset can be repeated. */
static const char *const marks[] = {HOST_FOUNDING_KEY, HOST_JOINED, HOST_RESTORED, HOST_MOVED, "node.yaml", NULL};

/* ---- what the host has */

static bool has_node(const struct host *h)
{
    for (const char *const *mark = marks; *mark != NULL; mark++)
        if (host_has(h, *mark))
            return true;
    return path_exists(h->state.text, "store/data.mdb");
}

static int identify(struct host *h, struct err *err)
{
    const char *config = host_has(h, HOST_MOVED) ? HOST_MOVED : "node.yaml";
    if (host_has(h, config))
        return host_config_read(h, config, err);

    WORDS_COPY(h->name, "unnamed");
    h->is_hsm = host_has(h, "tokend.yaml");
    return h->is_hsm ? host_config_identify_token(h, err) : 0;
}

/* The nodes show only their newest roster, so any roster after the one of the join may have listed the node. */
static bool has_roster_of_join(const struct host *h)
{
    CLEANUP(buf_done) struct buf hash = {0};
    return file_read(path_in(h->etc.text, HOST_JOINED).text, HASH_LEN, &hash, NULL) == 0 &&
           bytes_equal(buf_view(&hash), BYTES_OF(shelf_roster(h->loaded.shelf)->hash));
}

/* ---- what would be lost */

struct dependents {
    const char *node;
    size_t count;
    uint8_t last_id[ENVELOPE_ID_LEN]; /* the versions of a secret follow each other */
    struct buf *names;
};

static int add_dependent(void *arg, const struct stored_version *v, struct err *)
{
    struct dependents *d = arg;
    const struct envelope *e = &v->envelope->envelope;
    if (!envelope_has_member(e, d->node) || (d->count > 0 && memcmp(d->last_id, e->id, ENVELOPE_ID_LEN) == 0))
        return 0;

    memcpy(d->last_id, e->id, ENVELOPE_ID_LEN);
    if (d->count++ < NAMED_MAX)
        buf_printf(d->names, "%s%.64s", d->count > 1 ? ", " : "",
                   e->secret_name[0] != '\0' ? e->secret_name : v->envelope->name);
    return 0;
}

/* It logs in through the host's node, or with its status key. */
static int list_dependents(const struct host *h, struct dependents *d, struct err *err)
{
    const struct path config = path_in(h->etc.text, "operator.yaml");
    CLEANUP(loader_close) struct loader live = {.shelf = NULL};
    TRY(loader_open(&(struct loader_source){.mode = LOADER_WITH_EXPIRED, .config = config.text}, &live, err));
    if (live.remote == NULL || shelf_last_status(live.shelf) == NULL)
        return err_set(err, ERR_DOCUMENTS, "the host has no status from the nodes");

    return versions_each(&(struct versions_query){live.remote, .arg = d}, add_dependent, err);
}

static void describe_shares(const struct host *h, struct buf *out)
{
    CLEANUP(buf_done) struct buf names = {.max = ERR_TEXT_MAX};
    struct dependents d = {.node = h->name, .names = &names};
    if (list_dependents(h, &d, &(struct err){0}) != 0) {
        buf_str(out, ". This command cannot tell which secrets need it, so they may close for good without its shares. "
                     "If the node is stopped, start it and try again");
        return;
    }
    if (d.count == 0) {
        buf_str(out, ". No secret has a share on it, but the other nodes count on it until it is removed");
        return;
    }

    buf_printf(out, ". These secrets still have a share on it: %.*s", PRINTF_BYTES(names));
    if (d.count > NAMED_MAX)
        buf_printf(out, " and %zu more", d.count - NAMED_MAX);
    buf_str(out, ". They may close for good without its shares, so replace the node first");
}

enum standing { STANDING_NEVER_ADMITTED, STANDING_LEFT, STANDING_LISTED, STANDING_UNKNOWN };

static enum standing find_standing(struct host *h)
{
    if (!h->is_connected || !host_has(h, "node.yaml") || host_network_fetch(h, &(struct err){0}) != 0)
        return STANDING_UNKNOWN;
    if (roster_entry_current(h->loaded.shelf, h->name) != NULL)
        return STANDING_LISTED;
    if (path_exists(h->state.text, "store"))
        return STANDING_LEFT;
    return has_roster_of_join(h) ? STANDING_NEVER_ADMITTED : STANDING_UNKNOWN;
}

static void describe_loss(const struct host *h, enum standing standing, struct buf *out)
{
    if (standing == STANDING_LEFT) {
        buf_printf(out, "Node %s has left the network, so its keys are no longer in use", h->name);
        if (h->is_hsm)
            buf_str(out, ". It cannot check whether its shares had moved, which `enfilade network status` shows "
                         "on an administrator's machine");
        return;
    }

    if (host_has(h, HOST_MOVED)) {
        buf_printf(out,
                   "A move has disabled node %s here. Unless it serves on its new host, this may be its only complete "
                   "copy, so repeat `enfilade node move` instead",
                   h->name);
        return;
    }

    if (standing == STANDING_LISTED)
        buf_printf(out, "The roster has node %s", h->name);
    else
        buf_printf(out, "This command cannot tell whether a roster has node %s", h->name);

    if (h->is_hsm && standing == STANDING_LISTED)
        describe_shares(h, out);
    else if (h->is_hsm)
        buf_str(out, ". It would lose its store, its log and its shares, without which secrets may close for good");
    else
        buf_str(out, ". It would lose its store and its identity");

    if (host_has(h, HOST_STATUS_KEY))
        buf_str(out, ". Its status key would be lost, and all secrets close unless another signer runs");
    if (host_has(h, HOST_FOUNDING_KEY))
        buf_str(out, ". Without its founding key, the network must be founded again");
}

/* The node's name confirms the reset. If the network may still need the node, a person at a terminal is asked too. */
static int confirm(struct host *h, struct err *err)
{
    const char *confirmed = h->command->word;
    if (confirmed != NULL && !str_equal(confirmed, h->name))
        return err_set(err, ERR_USAGE, "nothing was deleted, because the node of %s is %s", h->etc.text, h->name);

    const enum standing standing = find_standing(h);
    if (standing == STANDING_NEVER_ADMITTED)
        return 0;

    CLEANUP(buf_done) struct buf loss = {.max = 2 * ERR_TEXT_MAX};
    describe_loss(h, standing, &loss);
    if (confirmed == NULL)
        return err_set(err, ERR_USAGE, "nothing was deleted. %.*s. To confirm the reset, run `enfilade node reset %s`",
                       PRINTF_BYTES(loss), h->name);

    (void)fprintf(stderr, "enfilade: %s%.*s.\n", standing == STANDING_LEFT ? "" : "warning: ", PRINTF_BYTES(loss));
    if (standing != STANDING_LEFT && terminal_declines("Delete the node anyway? [y/N] "))
        return err_set(err, ERR_REFUSED, "nothing was deleted");
    return 0;
}

/* ---- deleting */

/* A service cannot remove its own directory, so an empty one may stay. */
static int delete_path(const struct user *u, struct path path, struct err *err)
{
    user_remove(u, path.text);
    if (access(path.text, F_OK) != 0 || path_is_empty_directory(path.text))
        return 0;
    return err_set(err, ERR_IO, "%s could not be deleted: delete it, and run this command again", path.text);
}

static int delete_matching(const struct user *u, const struct path *directory, const char *pattern, struct err *err)
{
    CLEANUP_POINTER(closedir) DIR *d = opendir(directory->text);
    if (d == NULL)
        return err_errno(err, ERR_IO, directory->text);

    for (const struct dirent *e = readdir(d); e != NULL; e = readdir(d))
        if (fnmatch(pattern, e->d_name, FNM_EXTMATCH) == 0)
            TRY(delete_path(u, path_in(directory->text, e->d_name), err));
    return 0;
}

/* Is this module the SoftHSM whose tokens are in tokend's directory? */
static bool is_own_softhsm(const struct host *h, const struct host_token *t, const struct path *module)
{
    return strstr(module->text, "libsofthsm") != NULL &&
           str_equal(t->softhsm.text, path_in(h->vault.text, "softhsm2.conf").text);
}

static void describe_hsm(const struct host *h, struct buf *out)
{
    CLEANUP(buf_done) struct buf places = {0};
    buf_str(out, ". These keys remain in the HSM:");
    if (host_tokens_list(h, &places, NULL) != 0)
        buf_str(out, " all that the node had");

    struct bytes label;
    for (int i = 0; i < 2; i++)
        for (struct cursor c = {buf_view(&places)};
             backup_places_next(&c, i == 0 ? KEY_PLACE_HSM : KEY_PLACE_SOFTHSM, &label);)
            buf_printf(out, " %.*s", PRINTF_BYTES(label));
    buf_str(out, ". Delete them with its vendor's tool, because a join refuses them. Your tokend.yaml and its PIN file "
                 "were kept");
}

static int delete_token(const struct host *h, const struct host_token *t, struct buf *remains, struct err *err)
{
    const struct user *u = &h->token_user;
    const bool is_own = is_own_softhsm(h, t, &t->module), has_own_log = is_own_softhsm(h, t, &t->log_module);
    TRY(host_keys_prepare(h, err));
    if (!is_own) {
        describe_hsm(h, remains);
        TRY(user_write(u, path_in(h->vault.text, KEY_PLACES_RESET_FILE).text, bytes_str(h->name), err));
    }

    TRY(host_tpm_check_delete(h, err));
    TRY(delete_matching(u, &h->run, "tokend.sock*", err)); /* with the workers' copies of the tokens */
    TRY(delete_matching(u, &h->vault, TOKEND_FILES, err));
    if (!is_own && path_is_file(t->identity.text))
        TRY(delete_path(u, t->identity, err));
    if (is_own || has_own_log)
        TRY(delete_matching(u, &h->vault, "@(" SOFTHSM_FILES "|log-pin" PIN_SUFFIXES ")", err));
    if (!is_own)
        return 0;

    TRY(delete_matching(u, &h->vault, "pin" PIN_SUFFIXES, err));
    return delete_path(USER_SELF, path_in(h->etc.text, "tokend.yaml"), err);
}

static int delete_node(const struct host *h, struct path state, struct err *err)
{
    TRY(delete_path(&h->node_user, state, err));
    TRY(delete_path(USER_SELF, host_config_cache(h), err));
    TRY(delete_path(USER_SELF, path_in(h->etc.text, HOST_STATUS_KEY), err));
    (void)rmdir(path_in(h->etc.text, HOST_KEYS).text);

    struct user signer;
    if (h->is_installed && user_find("enfilade-signer", &signer, NULL) == 0)
        TRY(delete_path(&signer, (struct path){"/var/cache/enfilade-signer"}, err));

    TRY(delete_matching(USER_SELF, &h->etc, NODE_FILES, err));
    for (const char *const *mark = marks; *mark != NULL; mark++)
        TRY(delete_path(USER_SELF, path_in(h->etc.text, *mark), err));
    return 0;
}

/* ---- the command */

static int reset_node(struct host *h, struct buf *remains, struct err *err)
{
    const struct path usual_state = h->state; /* a copy of node.yaml may name the store of its original */
    TRY(identify(h, err));
    TRY(confirm(h, err));

    struct host_token token;
    const bool has_token = h->is_hsm && host_has(h, "tokend.yaml");
    if (has_token)
        TRY(host_config_read_token(h, h->etc.text, &token, err));

    TRY(host_units_retire(h, err));
    if (has_token)
        TRY(delete_token(h, &token, remains, err));
    if (!str_equal(h->state.text, usual_state.text))
        buf_printf(remains, ". Delete %s yourself, which node.yaml named as `state`", h->state.text);
    return delete_node(h, usual_state, err);
}

static int reset_run(struct host *h, struct err *err)
{
    if (host_has(h, BACKUP_SUMS))
        return err_set(err, ERR_USAGE, "%s is a backup: name the node's own directory", h->etc.text);

    struct node_command_result result = {.state = "empty", .change = NODE_UNCHANGED};
    CLEANUP(buf_done) struct buf remains = {.max = KEY_PLACES_MAX};
    buf_str(&remains, "run `enfilade node join` or `enfilade network found`");
    if (has_node(h)) {
        buf_str(&remains, ". Tell the signers that this host's earlier lines are void. If a roster still has this "
                          "node, its administrators run `enfilade remove`");
        TRY(reset_node(h, &remains, err));
        result.node = h->name;
        result.change = NODE_CHANGED;
    }
    return node_command_finish(h->command, result, err, "%.*s", PRINTF_BYTES(remains));
}

static const struct command_option options[] = {HOST_ROWS};

const struct command command_node_reset = {
    .operands = "[NAME]",
    .operands_max = 1,
    HOST_COMMAND(options),
    .description =
        "The command stops the host's services and its backup timer. It deletes the node's configuration, "
        "store and SoftHSM tokens, and any status or founding key. Unless the node was never admitted, the command "
        "demands its NAME, and says whether it has left the network or which secrets still have a share on it. On a "
        "terminal, it also asks before it deletes a node that is not known to have left.\n\n"
        "It keeps tokend's record of the secrets that were used, backups, and a workload's files. With your "
        "own HSM, it keeps tokend.yaml and the PIN, and lists the keys that remain in the HSM. This host "
        "cannot join with that token until you have deleted them.",
    .example = "enfilade node reset",
    HOST_DEFAULTS(.on_host = reset_run),
    .run = host_command_run,
};
