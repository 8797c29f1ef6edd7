/* host_config: reads top-level keys without a schema, and replaces them line by line. */
#include "orchestrator/admin/host/host_config.h"
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/base/yaml_typed.h"
#include "common/net/address.h"
#include "orchestrator/admin/host/host_dev.h"
#include "orchestrator/client/config_edit.h"
#include "orchestrator/client/remote/remote_config.h"
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define HEADING "# Configuration of %s %s; deploy/manual/reference/configuration.md explains every line.\n"

#define CLAIM(key, array)                                                                                              \
    {                                                                                                                  \
        key, array, sizeof(array)                                                                                      \
    }

/* ---- texts */

static int read_keys(const char *path, const struct yaml_claim *claims, size_t count, struct err *err)
{
    struct buf text;
    int rc = config_edit_read(path, &text, err);
    if (rc == 0) {
        rc = yaml_scan_claims(buf_view(&text), true, claims, count, err);
        buf_done(&text);
    }
    return rc != 0 ? cli_value(err_wrap(err, rc, "%s", path), err) : 0;
}

/* The node and tokend take a null for an absent key, so commands must not take it for a file's name. */
static int read_optional_keys(const char *path, const struct yaml_claim *claims, size_t count, struct err *err)
{
    TRY(read_keys(path, claims, count, err));
    for (size_t i = 0; i < count; i++)
        if (yaml_typed_is_null(claims[i].ret))
            claims[i].ret[0] = '\0';
    return 0;
}

static void set_path(const struct host *h, struct buf *text, const char *key, struct path p)
{
    config_edit_set(text, key, "%s", path_from(h->etc.text, &p));
}

static int write_text(const struct host *h, const char *file, struct buf *text, struct err *err)
{
    return config_edit_write(path_in(h->etc.text, file).text, text, err);
}

/* ---- reading */

int host_config_check_here(const struct host *h, struct err *err)
{
    if (!host_has(h, HOST_MOVED))
        return 0;
    return err_set(err, ERR_USAGE,
                   "a move has disabled the node of %s, so it must not run here again. If `enfilade node move` failed "
                   "or its result is lost, repeat it. Once the node serves on its new host, `enfilade node reset` "
                   "deletes its keys here",
                   h->etc.text);
}

int host_config_identify(struct host *h, const char *path, struct err *err)
{
    char role[16], hash[2 * HASH_LEN + 1];
    const struct yaml_claim claims[] = {CLAIM("network", h->network), CLAIM("name", h->name), CLAIM("role", role),
                                        CLAIM("root_hash", hash)};
    TRY(read_keys(path, claims, COUNT_OF(claims), err));

    h->is_hsm = strcasecmp(role, "hsm") == 0;
    if (text_name(h->name, "name", err) != 0 || text_hex(hash, "root_hash", h->root_hash, HASH_LEN, err) != 0)
        return cli_value(err_wrap(err, ERR_FORMAT, "%s", path), err);
    return 0;
}

/* Each claim is the text of a struct path, and is resolved against the directory. */
static int read_paths(const struct host *h, const char *directory, const char *file, const struct yaml_claim *claims,
                      size_t count, struct err *err)
{
    TRY(read_optional_keys(path_in(directory, file).text, claims, count, err));
    for (size_t i = 0; i < count; i++) {
        struct path whole = host_dev_from_config(h, path_in(directory, claims[i].ret));
        memcpy(claims[i].ret, whole.text, strlen(whole.text) + 1);
    }
    return 0;
}

int host_config_read(struct host *h, const char *file, struct err *err)
{
    const struct yaml_claim paths[] = {CLAIM("state", h->state.text), CLAIM("documents", h->documents.text),
                                       CLAIM("root", h->root.text), CLAIM("identity", h->identity.text),
                                       CLAIM("identity_key", h->identity_key.text)};

    if (!host_has(h, file)) {
        TRY(host_config_check_here(h, err));
        return err_set(err, ERR_USAGE, "%s has no node.yaml: run `enfilade node join` or `restore` first", h->etc.text);
    }

    TRY(host_config_identify(h, path_in(h->etc.text, file).text, err));
    TRY(read_paths(h, h->etc.text, file, paths, COUNT_OF(paths), err));
    if (h->documents.text[0] == '\0')
        return err_set(err, ERR_CONFIG, "%s/%s: name a directory as `documents`", h->etc.text, file);
    return 0;
}

int host_config_identify_token(struct host *h, struct err *err)
{
    const struct yaml_claim names[] = {CLAIM("network", h->network), CLAIM("node", h->name)};
    return read_keys(path_in(h->etc.text, "tokend.yaml").text, names, COUNT_OF(names), err);
}

int host_config_read_token(const struct host *h, const char *directory, struct host_token *ret, struct err *err)
{
    name_text network, node;
    const struct yaml_claim names[] = {CLAIM("network", network), CLAIM("node", node)};
    const struct yaml_claim words[] = {CLAIM("tag_profile", ret->tag_profile), CLAIM("log_token", ret->log_token)};
    const struct yaml_claim paths[] = {
        CLAIM("pin_file", ret->pin.text),         CLAIM("log_pin_file", ret->log_pin.text),
        CLAIM("softhsm_conf", ret->softhsm.text), CLAIM("identity", ret->identity.text),
        CLAIM("socket", ret->socket.text),        CLAIM("module", ret->module.text),
        CLAIM("log_module", ret->log_module.text)};

    TRY(read_keys(path_in(directory, "tokend.yaml").text, names, COUNT_OF(names), err));
    if (!str_equal(network, h->network) || !str_equal(node, h->name))
        return err_set(err, ERR_CONFIG,
                       "%s/tokend.yaml is for %s/%s: it must say `network: %s` and `node: %s`. If an earlier join "
                       "wrote it, run `enfilade node reset`",
                       directory, network, node, h->network, h->name);

    TRY(read_optional_keys(path_in(directory, "tokend.yaml").text, words, COUNT_OF(words), err));
    return read_paths(h, directory, "tokend.yaml", paths, COUNT_OF(paths), err);
}

/* ---- writing */

static void set_token_files(const struct host *h, bool has_softhsm, bool has_log_pin, struct buf *text)
{
    if (has_softhsm)
        set_path(h, text, "softhsm_conf", path_in(h->vault.text, "softhsm2.conf"));
    if (has_log_pin)
        set_path(h, text, "log_pin_file", path_in(h->vault.text, "log-pin"));
    set_path(h, text, "pin_file", path_in(h->vault.text, "pin"));
}

static void set_token_access(const struct host *h, struct buf *text)
{
    set_path(h, text, "identity", path_in(h->vault.text, "identity.pem"));
    set_path(h, text, "socket", host_dev_to_config(h, path_in(h->run.text, "tokend.sock")));
    if (h->is_installed)
        config_edit_set(text, "uid", "%u", (unsigned)h->node_user.uid);
}

/* tokend would write the real path of the tokens, which SoftHSM cannot read if it contains # or =. */
static int write_dev_softhsm_conf(const struct host *h, struct err *err)
{
    const struct path tokens = path_in(h->vault.text, "tokens");
    char text[PATH_MAX + 64];
    (void)snprintf(text, sizeof(text), "directories.tokendir = %s\nlog.level = ERROR\n",
                   host_dev_to_config(h, tokens).text);

    TRY(file_make_folder(tokens.text, 0700, err));
    return file_write(path_in(h->vault.text, "softhsm2.conf").text, bytes_str(text), 0600, err);
}

int host_config_create_token(const struct host *h, const struct host_new_token *t, struct err *err)
{
    if (host_dev_is_used(h))
        TRY(write_dev_softhsm_conf(h, err));

    struct buf text = {.max = CONFIG_EDIT_MAX};
    buf_printf(&text, HEADING "enfilade: tokend/v1\nnetwork: %s\nnode: %s\n", "enfilade-tokend of", h->name, h->network,
               h->name);
    if (t->settings.len > 0) {
        buf_put(&text, t->settings);
        buf_str(&text, "\n");
    } else {
        buf_printf(&text, "module: %s\n", t->module);
        set_token_files(h, true, false, &text);
        buf_str(&text, "token: enfilade\nlog_token: enfilade-log\nprofile: 1\n");
    }

    if (t->tag_profile > 1)
        config_edit_set(&text, "tag_profile", "%u", (unsigned)t->tag_profile);
    set_token_access(h, &text);
    if (t->socket.text[0] != '\0')
        set_path(h, &text, "socket", t->socket);
    if (t->workers > 0)
        config_edit_set(&text, "workers", "%u", t->workers);

    return write_text(h, "tokend.yaml", &text, err);
}

int host_config_restore_token(const struct host *h, const char *from, struct err *err)
{
    struct host_token old;
    struct buf text;
    TRY(host_config_read_token(h, from, &old, err));
    TRY(config_edit_read(path_in(from, "tokend.yaml").text, &text, err));
    config_edit_drop(&text, "uid");
    set_token_files(h, old.softhsm.text[0] != '\0', old.log_pin.text[0] != '\0', &text);
    set_token_access(h, &text);
    return write_text(h, "tokend.yaml", &text, err);
}

int host_config_add_log_token(const struct host *h, const struct host_token *present, struct err *err)
{
    const bool has_conf = present->softhsm.text[0] != '\0';
    if (!has_conf && host_dev_is_used(h))
        TRY(write_dev_softhsm_conf(h, err));

    struct buf text;
    TRY(config_edit_read(path_in(h->etc.text, "tokend.yaml").text, &text, err));
    if (!has_conf)
        set_path(h, &text, "softhsm_conf", path_in(h->vault.text, "softhsm2.conf"));
    config_edit_set(&text, "log_module", HOST_CONFIG_SOFTHSM);
    config_edit_set(&text, "log_token", "enfilade-log");
    set_path(h, &text, "log_pin_file", path_in(h->vault.text, "log-pin"));
    return write_text(h, "tokend.yaml", &text, err);
}

static const char *listen_of(const struct node_command *o)
{
    return o->listen != NULL ? o->listen : o->address;
}

int host_config_check_listen(const struct node_command *o, struct err *err)
{
    struct sockaddr_storage address;
    if (listen_of(o) == NULL || address_parse(listen_of(o), &address) == 0)
        return 0;
    return err_set(err, ERR_USAGE,
                   "a node cannot listen on '%s': give a numeric address, such as --listen 0.0.0.0:7600", listen_of(o));
}

/* Returns 0 or an errno. */
static int try_bind(const struct sockaddr_storage *address)
{
    static const int yes = 1;
    CLEANUP(descriptor_close) int fd = socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_bound = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) == 0 &&
                    bind(fd, (const struct sockaddr *)address, sizeof(*address)) == 0;
    return is_bound ? 0 : errno;
}

int host_config_try_listen(const struct node_command *o, struct err *err)
{
    struct sockaddr_storage address;
    if (listen_of(o) == NULL || address_parse(listen_of(o), &address) != 0)
        return host_config_check_listen(o, err);

    int error = try_bind(&address);
    if (error == 0)
        return 0;
    return err_set(err, ERR_USAGE, "this host cannot listen on %s: %s. Correct the address, or give --listen",
                   listen_of(o), strerror(error));
}

/* A backup may be older than the node's last change of address. That shows when the roster's address is a free one of
 * this host, and the configuration has neither that address nor one that stands for all. */
static bool lacks_own_address(const struct host *h, struct bytes config)
{
    const char *const covering[] = {h->me.node.addresses[0], "0.0.0.0:", "[::]:"};
    struct sockaddr_storage address;
    for (size_t i = 0; i < COUNT_OF(covering); i++)
        if (bytes_contain(config, covering[i]))
            return false;
    return address_parse(h->me.node.addresses[0], &address) == 0 && try_bind(&address) == 0;
}

static void set_listen(const struct host *h, bool is_from_backup, struct buf *text)
{
    const char *listen = h->command->listen, *port = strrchr(h->me.node.gossip, ':');
    const char *address = listen_of(h->command);
    if (address == NULL && is_from_backup && lacks_own_address(h, buf_view(text)))
        address = h->me.node.addresses[0];
    if (address == NULL)
        return;

    config_edit_set(text, "listen", "[\"%s\"]", address);
    config_edit_drop(text, "gossip_listen");
    if (listen != NULL && strchr(listen, ':') != NULL && port != NULL)
        config_edit_set(text, "gossip_listen", "\"%.*s%s\"", (int)(strrchr(listen, ':') - listen), listen, port);
}

static void set_trust(const struct host *h, struct buf *text)
{
    set_path(h, text, "root", h->root);
    config_edit_set(text, "root_hash", "%s", hex_text(BYTES_OF(h->root_hash)).text);
    set_path(h, text, "documents", h->documents);
}

static int write_operator(const struct host *h, struct err *err)
{
    struct buf text = {.max = CONFIG_EDIT_MAX};
    buf_printf(&text, "enfilade: client/v1\nnetwork: %s\n", h->network);
    set_trust(h, &text);
    config_edit_set(&text, "nodes", "[{node: %s, control: %s/control, config: node.yaml}]", h->name,
                    path_from(h->etc.text, &h->state));
    return write_text(h, "operator.yaml", &text, err);
}

int host_config_write_pin(const struct host *h, struct err *err)
{
    struct buf text;
    TRY(config_edit_read(path_in(h->etc.text, "node.yaml").text, &text, err));
    set_trust(h, &text);
    return write_text(h, "node.yaml", &text, err);
}

struct path host_config_cache(const struct host *h)
{
    return path_in(h->etc.text, h->is_installed ? "/var/cache/enfilade" : "cache");
}

/* Without a key, commands log in through the node's control socket. */
static const char *operator_key(const struct host *h)
{
    if (host_has(h, HOST_OPERATOR_KEY))
        return HOST_OPERATOR_KEY;
    return host_has(h, HOST_STATUS_KEY) ? HOST_STATUS_KEY : NULL;
}

static bool has_older_roster(const char *cache, const struct shelf *s)
{
    const struct document *ours = shelf_roster(s);
    struct document_claim cached = {.version = 0};
    CLEANUP(buf_done) struct buf note;
    bool is_read = file_read(path_in(cache, "roster.note").text, NOTE_MAX, &note, NULL) == 0 &&
                   document_peek(buf_view(&note), &cached, NULL) == 0;
    return !is_read || (ours != NULL && cached.version < ours->version);
}

/* A cache that is current is left alone, because the signer may be using it. */
int host_config_write_operator(const struct host *h, struct err *err)
{
    const struct path path = path_in(h->etc.text, "operator.yaml"), cache = host_config_cache(h);
    char nodes[PATH_MAX + 256];
    CLEANUP_POINTER(config_free) struct client_config *old = NULL;
    struct remote_config c = {.path = path.text, .shelf = h->loaded.shelf, .key = operator_key(h)};
    (void)snprintf(nodes, sizeof(nodes), "nodes: [{node: %s, control: %s/control, config: node.yaml}]\n", h->name,
                   path_from(h->etc.text, &h->state));

    if (config_load(path.text, &old, &(struct err){0}) == 0 && old->is_connected) {
        c.existing = old;
    } else {
        c.cache = path_from(h->etc.text, &cache);
        c.extra = nodes;
    }
    if (c.existing != NULL && old->key != NULL)
        c.key = NULL;

    bool is_complete = c.existing != NULL && c.key == NULL && !has_older_roster(old->documents, c.shelf);
    if (is_complete)
        return 0;
    return remote_config_write(&c, err);
}

static void set_token_socket(const struct host *h, const struct host_token *token, struct buf *text)
{
    const struct path socket = host_dev_to_config(h, token->socket);
    if (h->is_installed)
        config_edit_set(text, "token", "{socket: %s, uid: %u}", socket.text, (unsigned)h->token_user.uid);
    else
        config_edit_set(text, "token", "\n  socket: %s", path_from(h->etc.text, &socket));
}

int host_config_write_node(const struct host *h, const char *from, struct err *err)
{
    struct host_token token = {0};
    struct buf text;
    if (h->is_hsm)
        TRY(host_config_read_token(h, h->etc.text, &token, err));

    if (from != NULL) {
        TRY(config_edit_read(path_in(from, "node.yaml").text, &text, err));
    } else {
        buf_init(&text, CONFIG_EDIT_MAX);
        buf_printf(&text, HEADING "enfilade: node/v1\nnetwork: %s\nname: %s\nrole: %s\n", "enfilade-node", h->name,
                   h->network, h->name, h->is_hsm ? "hsm" : "config");
    }

    set_path(h, &text, "state", host_dev_to_config(h, h->state));
    set_listen(h, from != NULL && !str_equal(from, h->etc.text), &text);
    set_trust(h, &text);
    if (from == NULL && host_dev_is_used(h)) /* all requests come from one address */
        config_edit_set(&text, "limits", "{begins_per_minute: 100000, connections_per_address: 512}");

    set_path(h, &text, "identity", h->identity);
    if (h->is_hsm)
        set_token_socket(h, &token, &text);
    else
        set_path(h, &text, "identity_key", h->identity_key);

    return write_text(h, "node.yaml", &text, err);
}

int host_config_write(const struct host *h, const char *from, struct err *err)
{
    if (h->is_connected)
        TRY(host_config_write_operator(h, err));
    else if (!host_has(h, "operator.yaml"))
        TRY(write_operator(h, err));
    return host_config_write_node(h, from, err);
}
