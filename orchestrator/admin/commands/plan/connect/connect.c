/* connect: `enfilade connect` gives a person a key and a connected configuration. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/documents/parts_files.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include "orchestrator/admin/join/join_ca.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/cli/shell_word.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote.h"
#include "orchestrator/client/remote/remote_config.h"
#include "orchestrator/client/terminal.h"
#include <ctype.h>
#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define KEY_FILE "key.pem"

struct connecting {
    const char *key_option, *name_option, *config;
    bool no_passphrase, makes_ca, replaces, json;

    struct invitation invitation;
    struct remote *remote;          /* without a login */
    struct client_config *existing; /* the configuration that is kept, or NULL */
    struct path directory, key_path, replaced_key;
    struct ed25519_key *new_key;
    bool is_changed; /* a key was created, or the configuration is new or names another key */
    struct user_key key;
    enum hardware_kind hardware;
    name_text name;
    struct buf vkey;
    uint64_t rights;
    bool lacks_status; /* the login has worked, and the pinned root has verified none */
    char ca_fingerprint[JOIN_FINGERPRINT_LEN + 1];
};

/* ---- an existing configuration */

/* A root that a node has sent counts only if it follows from the pinned one. */
static bool leads_to_invitation(const struct connecting *c, const struct client_config *existing, struct bytes pinned,
                                const struct msg_documents *sent)
{
    const struct document *newest = shelf_root(c->remote->shelf), *held = NULL;
    enum shelf_outcome outcome;
    struct shelf *shelf = NULL;
    if (shelf_new(SHELF_COMMAND, existing->network, existing->root_hash, &shelf) != 0)
        return false;

    (void)!shelf_restore(shelf, pinned, existing->root, &outcome, &held, NULL);
    for (size_t i = 0; i < sent->notes.count; i++)
        (void)!shelf_restore(shelf, sent->notes.at[i].text, "a node's root", &outcome, &held, NULL);

    const bool leads = shelf_find_hash(shelf, DOCUMENT_ROOT, c->invitation.root_hash) != NULL ||
                       shelf_find_hash(shelf, DOCUMENT_ROOT, newest->hash) != NULL;
    shelf_free(shelf);
    return leads;
}

/* Nodes forget a founding root, which a machine still pins if it has not been used since the first change. They send
 * the later roots to anybody who has an invitation. */
static bool follows_pinned_root(const struct connecting *c, const struct client_config *existing)
{
    const struct message question = {.type = MESSAGE_INTRODUCE, .introduce = {BYTES_OF(c->invitation.root_hash)}};
    struct remote *r = c->remote;
    CLEANUP(buf_done) struct buf pinned = {0};
    if (file_read(existing->root, NOTE_MAX, &pinned, NULL) != 0)
        return false;

    (void)remote_ask_all(r, &question, MESSAGE_DOCUMENTS, REMOTE_WAIT_MAJORITY);
    for (size_t i = 0; i < r->count; i++) {
        const struct message *answer = r->nodes[i]->answer;
        if (answer != NULL && leads_to_invitation(c, existing, buf_view(&pinned), &answer->documents))
            return true;
    }
    return false;
}

/* The roots form one chain. The invitation may name an earlier or a later one than the configuration. */
static bool is_same_network(const struct connecting *c, const struct client_config *existing)
{
    struct invitation pinned = c->invitation;
    CLEANUP_POINTER(remote_close) struct remote *r = NULL;
    if (!str_equal(existing->network, c->invitation.network))
        return false;
    if (shelf_find_hash(c->remote->shelf, DOCUMENT_ROOT, existing->root_hash) != NULL ||
        follows_pinned_root(c, existing))
        return true;

    memcpy(pinned.root_hash, existing->root_hash, HASH_LEN);
    const struct document *newest = shelf_root(c->remote->shelf);
    return remote_login_open(&(struct remote_source){.invitation = &pinned, .is_quiet = true}, &r, NULL) == 0 &&
           (shelf_find_hash(r->shelf, DOCUMENT_ROOT, c->invitation.root_hash) != NULL ||
            shelf_find_hash(r->shelf, DOCUMENT_ROOT, newest->hash) != NULL);
}

static bool is_uri(const char *key)
{
    return strncasecmp(key, "pkcs11:", strlen("pkcs11:")) == 0;
}

/* The key in KEY_FILE stays in any case. A restored copy of a network has the same name and the same people. */
static void keep_replaced_key(struct connecting *c)
{
    struct client_config *old = NULL;
    if (c->key_option != NULL || c->no_passphrase || config_load(c->config, &old, &(struct err){0}) != 0)
        return;

    const bool has_key = old->is_connected && old->key != NULL && (is_uri(old->key) || path_is_file(old->key));
    if (has_key && str_equal(old->network, c->invitation.network) &&
        !str_equal(old->key, path_in(c->directory.text, KEY_FILE).text)) {
        WORDS_COPY(c->replaced_key.text, old->key);
        c->key_option = c->replaced_key.text;
    }
    config_free(old);
}

static int check_existing(struct connecting *c, struct err *err)
{
    static const char remedy[] = "choose another file with --config, or overwrite it with --replace";
    struct err why = {0};
    if (c->replaces || access(c->config, F_OK) != 0)
        return 0;

    if (config_load(c->config, &c->existing, &why) != 0)
        return err_set(err, ERR_CONFIG, "%s; correct it, %s", why.text, remedy);
    if (!c->existing->is_connected)
        return err_set(err, ERR_CONFIG, "%s exists and is not a connected configuration: %s", c->config, remedy);
    if (!is_same_network(c, c->existing))
        return err_set(err, ERR_CONFIG, "%s trusts another root (network %s) than the invitation: %s", c->config,
                       c->existing->network, remedy);
    return 0;
}

/* ---- the key */

/* Containers and some services have no $USER. */
static const char *login_name(void)
{
    const char *user = getenv("USER");
    if (user != NULL && user[0] != '\0')
        return user;

    const struct passwd *account = getpwuid(geteuid());
    return account != NULL ? account->pw_name : "";
}

/* The name stays empty if the login is no valid name. */
static int choose_name(struct connecting *c, struct err *err)
{
    if (c->name_option != NULL)
        TRY(cli_value(text_name(c->name_option, "--name", err), err));

    const char *name = c->name_option != NULL ? c->name_option : login_name();
    if (strlen(name) > NAME_MAX_LEN)
        return 0;

    WORDS_COPY(c->name, name);
    for (char *at = c->name; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    if (!name_ok(bytes_str(c->name)))
        c->name[0] = '\0';
    return 0;
}

static int ask_for_name(struct err *err)
{
    return err_set(err, ERR_USAGE, "your login name '%.80s' cannot be your name in the network: give --name",
                   login_name());
}

/* A key that has a role has a name already, so scripts can connect it under any login. */
static int take_name_of_key(struct connecting *c, struct err *err)
{
    const struct note_key *known = plan_root_find(&shelf_root(c->remote->shelf)->root, c->key.signer.public);
    const char *name = known != NULL ? change_key_name(c->invitation.network, known) : "";
    if (!name_ok(bytes_str(name)))
        return ask_for_name(err);

    WORDS_COPY(c->name, name);
    return 0;
}

static int make_key(struct connecting *c, struct err *err)
{
    CLEANUP_POINTER(secret_free) struct secret *passphrase = NULL;
    const int rc = c->no_passphrase ? 0 : user_key_new_passphrase(c->key_path.text, &passphrase, err);
    if (rc != 0)
        return err_wrap(err, rc, "a new key needs a passphrase, or --no-passphrase if a program uses it unattended");
    TRY(ed25519_key_new(&c->new_key, err));

    c->key.signer = ed25519_key_signer(c->new_key);
    TRY(path_make_directories(c->directory.text, 0700, err));
    if (c->no_passphrase)
        return ed25519_key_save(c->new_key, c->key_path.text, err);

    TRY(ed25519_key_save_encrypted(c->new_key, passphrase, c->key_path.text, err));
    (void)fprintf(stderr, "enfilade: your new key is in %s; keep a backup of it\n", c->key_path.text);
    return 0;
}

static bool has_deleted_own_key(const struct connecting *c)
{
    return str_equal(c->existing->key, path_in(c->directory.text, KEY_FILE).text) &&
           !path_exists(c->directory.text, KEY_FILE);
}

/* *ret_setting is the value of `key` in the configuration, or NULL if that stays as it is. */
static int choose_key(struct connecting *c, const char **ret_setting, struct err *err)
{
    char here[PATH_MAX];
    *ret_setting = NULL;
    if (c->key_option != NULL) {
        c->key_path = path_in(getcwd(here, sizeof(here)) != NULL ? here : ".", c->key_option);
        *ret_setting = is_uri(c->key_option) ? c->key_option : c->key_path.text;
        return user_key_open(c->key_option, &c->key, err);
    }

    if (c->existing != NULL && c->existing->key != NULL && !has_deleted_own_key(c))
        return user_key_open(c->existing->key, &c->key, err);

    *ret_setting = KEY_FILE;
    c->key_path = path_in(c->directory.text, KEY_FILE);
    if (path_exists(c->directory.text, KEY_FILE))
        return user_key_open(c->key_path.text, &c->key, err);
    if (c->name[0] == '\0')
        return ask_for_name(err);
    return make_key(c, err);
}

static int describe_key(struct connecting *c, struct err *err)
{
    char name[NOTE_NAME_MAX + 1];
    struct note_key vkey;
    (void)snprintf(name, sizeof(name), "%s/%s", c->invitation.network, c->name);
    if (note_key_make(name, c->key.signer.public, &vkey) != 0)
        return err_set(err, ERR_INTERNAL, "cannot describe the key");

    note_key_text(&vkey, &c->vkey);
    if (buf_cstr(&c->vkey) == NULL)
        return err_nomem(err);
    return 0;
}

static int try_key(struct connecting *c, struct err *err)
{
    const int rc = hardware_key_try(&c->key.signer, &c->hardware, err);
    if (rc != 0 && c->key_option == c->replaced_key.text)
        (void)err_wrap(err, rc, "--replace keeps that key unless you give --key or --no-passphrase");
    if (rc != 0)
        return err_wrap(err, rc, "nothing was changed, because your key has not signed a trial text");

    if (c->hardware != HARDWARE_NONE && c->hardware != HARDWARE_FIDO2)
        (void)fputs("enfilade: your card has signed only short texts, so its line is marked. If you have only missed a "
                    "touch, run this command again\n",
                    stderr);
    return 0;
}

/* ---- the whole command */

/* A key without a role cannot log in yet, which is the normal case for a newcomer. */
static int try_login(struct connecting *c, struct err *err)
{
    CLEANUP_POINTER(remote_close) struct remote *r = NULL;
    struct err why = {0};
    TRY(remote_login_open(&(struct remote_source){.config = c->config, .opened_key = &c->key}, &r, err));
    int rc = remote_sync(r, &why);

    /* A right counts only if most of the nodes that answered grant it. */
    for (unsigned bit = 1; bit <= LOGIN_BUILDS; bit <<= 1) {
        size_t granting = 0, asked = 0;
        for (size_t i = 0; i < r->count; i++) {
            asked += r->nodes[i]->view != NULL;
            granting += r->nodes[i]->view != NULL && (r->nodes[i]->rights & bit) != 0;
        }
        if (2 * granting > asked)
            c->rights |= bit;
    }

    c->lacks_status = rc == 0 && shelf_last_status(r->shelf) == NULL;
    if (rc != 0 && rc != ERR_REFUSED)
        (void)fprintf(stderr, "enfilade: warning: %s\n", why.text);
    return 0;
}

static int post_ca(struct connecting *c, struct err *err)
{
    const bool had_key = path_exists(c->directory.text, JOIN_CA_KEY);
    c->is_changed |= !path_exists(c->directory.text, JOIN_CA_CERTIFICATE);
    int rc = join_ca_post(c->remote, c->invitation.network, c->directory.text, c->ca_fingerprint, err);
    if (!had_key && path_exists(c->directory.text, JOIN_CA_KEY))
        (void)fprintf(stderr, "enfilade: the key of your device CA is in %s, not encrypted\n",
                      path_in(c->directory.text, JOIN_CA_KEY).text);
    return rc;
}

static bool names_another_key(const struct client_config *existing, const char *setting)
{
    return setting != NULL && (existing->key == NULL || !str_equal(existing->key, setting));
}

/* Returns the key that the person must use until a change has given the new one a role, or NULL. */
static const char *find_earlier_key(const struct connecting *c, const char *setting)
{
    const bool has_role = plan_root_find(&shelf_root(c->remote->shelf)->root, c->key.signer.public) != NULL;
    if (has_role || c->new_key != NULL || c->existing == NULL || !names_another_key(c->existing, setting))
        return NULL;
    return c->existing->key;
}

/* Its documents may outrank the network's, if they come from a restored copy of it. They are kept, because a restore
 * may need them. */
static int set_cache_aside(const struct connecting *c, struct err *err)
{
    const struct path cache = path_in(c->directory.text, "cache"), aside = path_in(c->directory.text, "cache.replaced");
    if (!path_is_directory(cache.text))
        return 0;

    file_remove_tree(aside.text);
    return rename(cache.text, aside.text) == 0 ? 0 : file_fault(cache.text, errno, "renamed", err);
}

static int set_up(struct connecting *c, const char *invitation, struct err *err)
{
    const struct bytes parent = parts_dir_of(c->config);
    const char *key_setting = NULL;
    WORDS_COPY_BYTES(c->directory.text, parent);
    TRY(invitation_parse(invitation, &c->invitation, err));
    TRY(choose_name(c, err));

    TRY(remote_login_open(&(struct remote_source){.invitation = &c->invitation}, &c->remote, err));
    (void)!remote_sync(c->remote, NULL); /* the first node to answer may be out of date; try_login reports problems */
    TRY(check_existing(c, err));

    if (c->replaces)
        keep_replaced_key(c);
    TRY(choose_key(c, &key_setting, err));
    if (c->name[0] == '\0')
        TRY(take_name_of_key(c, err));
    TRY(describe_key(c, err));
    TRY(try_key(c, err));

    if (c->replaces)
        TRY(set_cache_aside(c, err));
    struct remote_config config = {.path = c->config,
                                   .shelf = c->remote->shelf,
                                   .key = key_setting,
                                   .earlier_key = find_earlier_key(c, key_setting),
                                   .existing = c->existing};
    TRY(remote_config_write(&config, err));
    c->is_changed = c->new_key != NULL || c->existing == NULL || names_another_key(c->existing, key_setting);

    if (config.earlier_key != NULL)
        (void)fprintf(stderr,
                      "enfilade: the configuration now names the new key. Until a change has replaced your old one, "
                      "keep it, and use it with --key %s\n",
                      shell_word(config.earlier_key).text);

    if (c->makes_ca)
        TRY(post_ca(c, err));
    TRY(try_login(c, err));

    /* Until a new status key has signed, only the invitation's root can verify a status; see invite.c. */
    config.root = shelf_find_hash(c->remote->shelf, DOCUMENT_ROOT, c->invitation.root_hash);
    return c->lacks_status ? remote_config_write(&config, err) : 0;
}

static const struct {
    enum login_right right;
    const char *name;
} right_names[] = {{LOGIN_READ, "read"},       {LOGIN_AUDIT, "audit"},   {LOGIN_PUBLISH, "publish"},
                   {LOGIN_OWNER, "owner"},     {LOGIN_STATUS, "status"}, {LOGIN_ROLE, "role"},
                   {LOGIN_INVITED, "invited"}, {LOGIN_BUILDS, "builds"}};

static void put_json(const struct connecting *c, struct json *j)
{
    json_text(j, "network", c->invitation.network);
    json_text(j, "config", c->config);
    json_text(j, "name", c->name);
    json_bytes(j, "key", buf_view(&c->vkey));
    if (c->hardware != HARDWARE_NONE)
        json_text(j, "hardware", hardware_kind_name(c->hardware));

    if (c->makes_ca)
        json_text(j, "device_ca", c->ca_fingerprint);
    if (c->new_key != NULL)
        json_flag(j, "key_encrypted", !c->no_passphrase);
    json_flag(j, "changed", c->is_changed);

    json_open(j, "rights", '[');
    for (size_t i = 0; i < COUNT_OF(right_names); i++)
        if ((c->rights & right_names[i].right) != 0)
            json_text(j, NULL, right_names[i].name);
    json_close(j, ']');
}

static int report(const struct connecting *c)
{
    struct diagnostics_output o;
    diagnostics_output_begin(&o, c->json);
    if (c->json) {
        put_json(c, o.json);
        return diagnostics_output_print(&o);
    }

    (void)fprintf(stderr, "enfilade: wrote %s. %s:\n", c->config,
                  (c->rights & LOGIN_READ) != 0 ? "The network already knows your key"
                                                : "Your key has no rights yet, so send this line to those who sign");

    buf_printf(&o.out, "holders:\n  - {name: %s, key: %.*s%s%s}\n", c->name, PRINTF_BYTES(c->vkey),
               c->hardware != HARDWARE_NONE ? ", hardware: " : "", hardware_kind_name(c->hardware));
    if (c->makes_ca)
        buf_printf(&o.out, "device_cas:\n  - {fingerprint: %s}\n", c->ca_fingerprint);
    return diagnostics_output_print(&o);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct connecting *c = arguments;
    if (c->key_option != NULL && c->no_passphrase)
        return err_set(err, ERR_USAGE, "connect: --no-passphrase is for a new key, and cannot be combined with --key");

    c->config = cli_named_config(c->config) != NULL ? cli_named_config(c->config) : cli_user_config();
    if (c->config == NULL)
        return err_set(err, ERR_USAGE, "connect: HOME is not set, so name the file to write with --config");

    buf_init(&c->vkey, (size_t)4 * NOTE_NAME_MAX);
    int result = set_up(c, operands.at[0], err);
    if (result == 0)
        result = report(c);

    if (c->new_key == NULL)
        user_key_close(&c->key);
    ed25519_key_free(c->new_key);
    config_free(c->existing);
    remote_close(c->remote);
    buf_done(&c->vkey);
    return result;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct connecting, key_option, "key", "KEY",
                "Your key (default: the one that you already have, or else a new one)."),
    OPTION_FLAG(struct connecting, no_passphrase, "no-passphrase",
                "Write the new key, key.pem beside the configuration, without encryption. Without a terminal, a new "
                "key needs this option."),
    OPTION_TEXT(struct connecting, name_option, "name", "NAME",
                "Your name in the printed line, and as --operator of your nodes (default: your login name)."),
    OPTION_FLAG(struct connecting, makes_ca, "device-ca",
                "Also make a device CA and print its line, for a network whose workloads need certificates."),
    OPTION_TEXT(struct connecting, config, "config", "FILE",
                "Where to write (default: $ENFILADE_CONFIG, or else ~/.config/enfilade/client.yaml)."),
    OPTION_FLAG(struct connecting, replaces, "replace",
                "Overwrite a configuration that is not connected, or belongs to another network or to a restored copy "
                "of this one. Its cache is renamed to cache.replaced. Your key for a network of the same name stays."),
    OPTION_JSON(struct connecting, json),
};

static const char description[] =
    "The command prints a line with your public key. Your key gets a role when those who sign have given that "
    "line to `enfilade add`. Anybody who has a role can print an invitation with `enfilade invite`.\n"
    "\n"
    "A key in ssh-agent or a token first signs trial texts. The line of a FIDO2 key is marked with `hardware`, and so "
    "is that of a card that signs only short texts. Pass it on with that mark.\n"
    "\n"
    "Running the command again is safe. It keeps your key and any lines that you added to the configuration.";

const struct command command_connect = {
    .operands = "INVITATION",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct connecting, options),
    .description = description,
    .notes = USER_KEY_HELP,
    .example = "enfilade connect \"$INVITATION\" --name alice",
    .run = run,
};
