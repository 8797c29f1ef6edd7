/* config: reads and checks the node's configuration file. */
#include "node/base/config.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/net/address.h"
#include "common/net/socket_path.h"
#include <limits.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct raw_token {
    char *socket, *uid;
};

struct raw_limits {
    char *connections, *connections_per_address, *begins_per_minute, *denial_days, *workers, *leaf_hours, *store_gib;
    char *frontier_s, *witness_s;
};

struct raw_witness {
    char *key, *url, *ca;
};

struct raw_log {
    char *key, *origin;
};

struct raw {
    char *enfilade, *network, *name, *role, *state, *root, *root_hash, *documents, *identity, *identity_key;
    char **listen, **proxy_protocol_from, *gossip_listen, *metrics_listen, *witness_listen;
    unsigned listen_count, proxy_protocol_from_count, witnesses_count, witness_logs_count;
    struct raw_witness *witnesses;
    struct raw_log *witness_logs;
    struct raw_token *token;
    struct raw_limits *limits;
};

#define TEXT(key, flags, field) CYAML_FIELD_STRING_PTR(key, CYAML_FLAG_POINTER | (flags), struct raw, field, 1, 1024)

static const cyaml_schema_value_t listen_item = {CYAML_VALUE_STRING(CYAML_FLAG_POINTER, char, 1, 64)};

static const cyaml_schema_field_t token_fields[] = {
    CYAML_FIELD_STRING_PTR("socket", CYAML_FLAG_POINTER, struct raw_token, socket, 1, 100),
    CYAML_FIELD_STRING_PTR("uid", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_token, uid, 1, 10),
    CYAML_FIELD_END,
};

#define LIMIT(name)                                                                                                    \
    CYAML_FIELD_STRING_PTR(#name, CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_limits, name, 1, 10)
static const cyaml_schema_field_t limit_fields[] = {
    LIMIT(connections),       LIMIT(connections_per_address),
    LIMIT(begins_per_minute), LIMIT(denial_days),
    LIMIT(workers),           LIMIT(leaf_hours),
    LIMIT(frontier_s),        LIMIT(store_gib),
    LIMIT(witness_s),         CYAML_FIELD_END,
};

static const cyaml_schema_field_t witness_fields[] = {
    CYAML_FIELD_STRING_PTR("key", CYAML_FLAG_POINTER, struct raw_witness, key, 1, 4096),
    CYAML_FIELD_STRING_PTR("url", CYAML_FLAG_POINTER, struct raw_witness, url, 1, HTTP_URL_MAX),
    CYAML_FIELD_STRING_PTR("ca", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_witness, ca, 1, 1024),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t witness_item = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_witness, witness_fields)};

static const cyaml_schema_field_t log_fields[] = {
    CYAML_FIELD_STRING_PTR("key", CYAML_FLAG_POINTER, struct raw_log, key, 1, 4096),
    CYAML_FIELD_STRING_PTR("origin", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_log, origin, 1,
                           NOTE_NAME_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t log_item = {CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_log, log_fields)};

static const cyaml_schema_field_t fields[] = {
    TEXT("enfilade", 0, enfilade),
    TEXT("network", 0, network),
    TEXT("name", 0, name),
    TEXT("role", 0, role),
    TEXT("state", 0, state),
    CYAML_FIELD_SEQUENCE("listen", CYAML_FLAG_POINTER, struct raw, listen, &listen_item, 1, NODE_LISTEN_MAX),
    CYAML_FIELD_SEQUENCE("proxy_protocol_from", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw,
                         proxy_protocol_from, &listen_item, 0, CIDRS_MAX),
    CYAML_FIELD_STRING_PTR("gossip_listen", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, gossip_listen, 1, 64),
    TEXT("metrics_listen", CYAML_FLAG_OPTIONAL, metrics_listen),
    CYAML_FIELD_SEQUENCE("witnesses", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, witnesses, &witness_item, 0,
                         WITNESSES_MAX),
    TEXT("witness_listen", CYAML_FLAG_OPTIONAL, witness_listen),
    CYAML_FIELD_SEQUENCE("witness_logs", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, witness_logs, &log_item,
                         0, WITNESS_LOGS_MAX),
    TEXT("root", 0, root),
    TEXT("root_hash", 0, root_hash),
    TEXT("documents", CYAML_FLAG_OPTIONAL, documents),
    TEXT("identity", 0, identity),
    TEXT("identity_key", CYAML_FLAG_OPTIONAL, identity_key),
    CYAML_FIELD_MAPPING_PTR("token", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, token, token_fields),
    CYAML_FIELD_MAPPING_PTR("limits", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, limits, limit_fields),
    CYAML_FIELD_END,
};

static const cyaml_schema_value_t schema = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw, fields)};

/* Relative paths are relative to the folder of the file they stand in. */
static char *resolve(const char *file, const char *path)
{
    if (path == NULL)
        return NULL;
    if (path[0] == '/')
        return strdup(path);
    char real[PATH_MAX];
    if (realpath(file, real) == NULL)
        return NULL;
    char *slash = strrchr(real, '/');
    if (slash != NULL)
        *slash = '\0';
    char joined[PATH_MAX + 1];
    return file_join(real, path, joined, sizeof(joined), NULL) == 0 ? strdup(joined) : NULL;
}

static int read_limit(const char *text, const char *field, unsigned least, unsigned most, unsigned standard,
                      unsigned *ret, struct err *err)
{
    uint64_t v = standard;
    if (text != NULL)
        TRY(text_u64(text, field, least, most, &v, err));
    *ret = (unsigned)v;
    return 0;
}

static int read_limits(const struct raw_limits *raw, struct node_config *c, struct err *err)
{
    static const struct raw_limits none;
    const struct raw_limits *l = raw != NULL ? raw : &none;
    TRY(read_limit(l->connections, "limits.connections", 1, 100000, 1024, &c->connections, err));
    TRY(read_limit(l->connections_per_address, "limits.connections_per_address", 1, 100000, 64,
                   &c->connections_per_address, err));
    TRY(read_limit(l->begins_per_minute, "limits.begins_per_minute", 1, 1000000, 600, &c->begins_per_minute, err));
    TRY(read_limit(l->denial_days, "limits.denial_days", 1, 3650, 30, &c->denial_days, err));
    TRY(read_limit(l->workers, "limits.workers", 1, 64, 2, &c->workers, err));
    TRY(read_limit(l->frontier_s, "limits.frontier_s", 1, 3600, 60, &c->frontier_s, err));
    TRY(read_limit(l->witness_s, "limits.witness_s", 1, 86400, 60, &c->witness_s, err));
    TRY(read_limit(l->leaf_hours, "limits.leaf_hours", 1, 168, 24, &c->leaf_hours, err));
    return read_limit(l->store_gib, "limits.store_gib", 1, 4096, 256, &c->store_gib, err);
}

static int read_role(const struct raw *raw, struct node_config *c, struct err *err)
{
    if (strcasecmp(raw->role, "hsm") == 0) {
        c->hsm = true;
        if (raw->token == NULL)
            return err_set(err, ERR_CONFIG, "field token: role hsm needs it (socket of enfilade-tokend)");
        if (raw->identity_key != NULL)
            return err_set(err, ERR_CONFIG, "field identity_key: only role config has a software key; remove it");
        uint64_t uid = getuid();
        if (raw->token->uid != NULL)
            TRY(text_u64(raw->token->uid, "token.uid", 0, UINT32_MAX - 1, &uid, err));
        c->token_uid = (unsigned)uid;
        return 0;
    }
    if (strcasecmp(raw->role, "config") != 0)
        return err_set(err, ERR_CONFIG, "field role: '%s' is neither hsm nor config", raw->role);
    if (raw->token != NULL)
        return err_set(err, ERR_CONFIG, "field token: role config has no token; remove it");
    if (raw->identity_key == NULL)
        return err_set(err, ERR_CONFIG, "field identity_key: role config needs it (PEM of the identity's key)");
    return 0;
}

/* Other code reads the text again, and expects digits where the file may say "localhost". */
static char *numeric_text(const struct sockaddr_storage *address)
{
    char text[ADDRESS_TEXT_MAX];
    address_text(address, text);
    return strdup(text);
}

static int read_gossip(const struct raw *raw, struct node_config *c, struct err *err)
{
    struct sockaddr_storage to;
    if (raw->gossip_listen == NULL)
        return 0;
    if (!c->hsm)
        return err_set(err, ERR_CONFIG, "field gossip_listen: role config does not take part in gossip; remove it");
    if (address_parse(raw->gossip_listen, &to) != 0)
        return err_set(err, ERR_CONFIG,
                       "field gossip_listen: '%s' is not a numeric address with a port, like 127.0.0.11:7700",
                       raw->gossip_listen);
    c->gossip_listen = numeric_text(&to);
    return c->gossip_listen != NULL ? 0 : err_nomem(err);
}

static int read_proxies(const struct raw *raw, struct node_config *c, struct err *err)
{
    c->proxies.cidrs = calloc(raw->proxy_protocol_from_count + 1, sizeof(*c->proxies.cidrs));
    if (c->proxies.cidrs == NULL)
        return err_nomem(err);
    for (size_t i = 0; i < raw->proxy_protocol_from_count; i++) {
        const char *text = raw->proxy_protocol_from[i];
        struct cidr *to = &c->proxies.cidrs[c->proxies.cidr_count++];
        to->prefix = 128;
        if (!(strchr(text, '/') != NULL ? network_cidr_parse(text, to) : network_address_parse(text, to->address)))
            return err_set(err, ERR_CONFIG,
                           "field proxy_protocol_from: '%s' is neither a numeric address without a port, like "
                           "10.1.0.5, nor a network, like 10.1.0.0/28",
                           text);
        if (network_prefix(to) == 0)
            return err_set(
                err, ERR_CONFIG,
                "field proxy_protocol_from: with '%s' any client could claim any address; list only the load "
                "balancers",
                text);
    }
    return 0;
}

static int read_metrics(const char *path, const char *text, struct node_config *c, struct err *err)
{
    if (text == NULL)
        return 0;
    bool is_unix = strncmp(text, "unix:", 5) == 0 && text[5] != '\0';
    if (!is_unix && !address_is_loopback(text))
        return err_set(err, ERR_CONFIG,
                       "field metrics_listen: '%s' is neither a loopback address, like "
                       "127.0.0.1:7800, nor unix:PATH; for other hosts put a proxy in front",
                       text);
    c->metrics_listen = is_unix ? resolve(path, text + 5) : strdup(text);
    if (c->metrics_listen == NULL)
        return err_nomem(err);
    if (strlen(c->metrics_listen) > SOCKET_PATH_MAX)
        return err_set(err, ERR_CONFIG, "field metrics_listen: a socket's path has at most %u bytes: shorten %s",
                       SOCKET_PATH_MAX, c->metrics_listen);
    return 0;
}

static int read_witnesses(const char *path, const struct raw *raw, struct node_config *c, struct err *err)
{
    if (raw->witnesses_count > 0 && !c->hsm)
        return err_set(err, ERR_CONFIG, "field witnesses: role config has no log to be witnessed; remove it");
    c->witnesses = calloc(raw->witnesses_count + 1, sizeof(*c->witnesses));
    for (size_t i = 0; c->witnesses != NULL && i < raw->witnesses_count; i++) {
        const struct raw_witness *w = &raw->witnesses[i];
        TRY(witness_config_read_peer(w->key, w->url, c->witnesses, i, err));
        c->witnesses[c->witness_count++].ca = resolve(path, w->ca);
        if (w->ca != NULL && c->witnesses[i].ca == NULL)
            return err_nomem(err);
    }
    return c->witnesses != NULL ? 0 : err_nomem(err);
}

static int read_witness_door(const char *path, const struct raw *raw, struct node_config *c, struct err *err)
{
    const char *text = raw->witness_listen;
    struct sockaddr_storage to;
    if (text == NULL && raw->witness_logs_count > 0)
        return err_set(err, ERR_CONFIG,
                       "field witness_logs: these logs need an address to connect to; add witness_listen");
    if (text == NULL)
        return 0;
    bool is_unix = strncmp(text, "unix:", 5) == 0 && text[5] != '\0';
    if (!is_unix && address_parse(text, &to) != 0)
        return err_set(err, ERR_CONFIG,
                       "field witness_listen: '%s' is neither a numeric address with a port, like 127.0.0.1:7900, nor "
                       "unix:PATH",
                       text);
    c->witness_listen = is_unix ? resolve(path, text + 5) : strdup(text);
    c->witness_logs = calloc(raw->witness_logs_count + 1, sizeof(*c->witness_logs));
    if (c->witness_listen == NULL || c->witness_logs == NULL)
        return err_nomem(err);
    if (strlen(c->witness_listen) > SOCKET_PATH_MAX)
        return err_set(err, ERR_CONFIG, "field witness_listen: a socket's path has at most %u bytes: shorten %s",
                       SOCKET_PATH_MAX, c->witness_listen);
    for (; c->witness_log_count < raw->witness_logs_count; c->witness_log_count++) {
        const struct raw_log *l = &raw->witness_logs[c->witness_log_count];
        TRY(witness_config_read_log(l->key, l->origin, c->network, c->witness_logs, c->witness_log_count, err));
    }
    return 0;
}

static int convert(const char *path, const struct raw *raw, struct node_config *c, struct err *err)
{
    if (!str_equal(raw->enfilade, "node/v1"))
        return err_set(err, ERR_CONFIG, "field enfilade: '%s' is not node/v1", raw->enfilade);
    TRY(text_name(raw->network, "network", err));
    TRY(text_name(raw->name, "name", err));
    (void)strcpy(c->network, raw->network);
    (void)strcpy(c->name, raw->name);
    TRY(text_hex(raw->root_hash, "root_hash", c->root_hash, HASH_LEN, err));
    TRY(read_role(raw, c, err));
    TRY(read_limits(raw->limits, c, err));
    c->state = resolve(path, raw->state);
    c->root = resolve(path, raw->root);
    c->documents = resolve(path, raw->documents);
    c->identity = resolve(path, raw->identity);
    c->identity_key = resolve(path, raw->identity_key);
    c->names_are_local = resolve(path, "keep-names-local");
    c->socket = raw->token != NULL ? resolve(path, raw->token->socket) : NULL;
    for (unsigned i = 0; i < raw->listen_count; i++) {
        struct sockaddr_storage to;
        if (address_parse(raw->listen[i], &to) != 0)
            return err_set(err, ERR_CONFIG,
                           "field listen: '%s' is not a numeric address with a port, like 127.0.0.11:7600",
                           raw->listen[i]);
        c->listen[i] = numeric_text(&to);
        c->listen_count = i + 1;
    }
    TRY(read_proxies(raw, c, err));
    TRY(read_gossip(raw, c, err));
    TRY(read_metrics(path, raw->metrics_listen, c, err));
    TRY(read_witnesses(path, raw, c, err));
    TRY(read_witness_door(path, raw, c, err));
    if (c->state == NULL || c->root == NULL || c->identity == NULL || c->names_are_local == NULL)
        return err_nomem(err);
    return 0;
}

int node_config_load(const char *path, struct node_config **ret, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    void *raw = NULL;
    struct node_config *c = calloc(1, sizeof(*c));
    int rc = c != NULL ? file_read(path, 64 * 1024, &text, err) : ERR_NOMEM;
    if (rc == 0)
        rc = yaml_load(buf_view(&text), path, &schema, &raw, err);
    if (rc == 0) {
        rc = convert(path, raw, c, err);
        if (rc != 0)
            (void)yaml_place(buf_view(&text), path, err);
    }
    if (rc == ERR_FORMAT || rc == ERR_TOO_LONG) /* whatever is wrong inside a configuration file is ERR_CONFIG */
        rc = ERR_CONFIG;
    yaml_free(&schema, raw);
    if (rc != 0) {
        node_config_free(c);
        return err_recode(err, rc);
    }
    *ret = c;
    return 0;
}

void node_config_place(const char *path, struct err *err)
{
    struct buf text;
    struct err ignored;
    if (strncmp(err->text, "field ", 6) != 0)
        return;
    if (file_read(path, 64 * 1024, &text, &ignored) == 0)
        (void)yaml_place(buf_view(&text), path, err);
    buf_done(&text);
}

void node_config_free(struct node_config *c)
{
    if (c == NULL)
        return;
    char *paths[] = {c->state, c->root, c->documents, c->identity, c->identity_key, c->socket, c->names_are_local};
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
        free(paths[i]);
    for (size_t i = 0; i < c->listen_count; i++)
        free(c->listen[i]);
    free(c->proxies.cidrs);
    free(c->gossip_listen);
    free(c->metrics_listen);
    for (size_t i = 0; i < c->witness_count; i++)
        free(c->witnesses[i].ca);
    free(c->witnesses);
    free(c->witness_listen);
    free(c->witness_logs);
    free(c);
}
