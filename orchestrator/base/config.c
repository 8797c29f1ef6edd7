/* config: reads client.yaml, converts its strings and checks them. */
#include "orchestrator/base/config.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/yaml_typed.h"
#include "common/documents/secret_name.h"
#include "common/net/address.h"
#include <arpa/inet.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* ---- the file as libcyaml sees it: strings only */

/* The keys that have one value. */
#define NEEDS_KEYS(X) X(class) X(near) X(min_regions) X(min_operators) X(min_vendors) X(latency_ms)
#define NEEDS_MEMBER(key) char *key;
struct raw_needs {
    char **regions, **avoid_regions;
    unsigned regions_count, avoid_regions_count;
    NEEDS_KEYS(NEEDS_MEMBER)
};
struct raw_operation {
    char *name, *operation, *envelope, *owner, *certificate;
    struct raw_needs *needs;
};
struct raw_owner {
    char *prefix, *owner;
};
struct raw_server {
    char *node, *address;
};
struct raw_node {
    char *node, *control, *config;
};
struct raw_device {
    char *certificate, *key, *vouchers;
};
/* X(key, is it a path?): the keys of all kinds of attester that have one value. Each kind checks its own. */
#define ATTESTER_KEYS(X)                                                                                               \
    X(device, false)                                                                                                   \
    X(key, false)                                                                                                      \
    X(attestation, true)                                                                                               \
    X(chain_service, false)                                                                                            \
    X(sev_guest, true)                                                                                                 \
    X(certificate, true)                                                                                               \
    X(chain, true) X(tsm, true) X(privlevel, false) X(nsm, true) X(service, false) X(timeout_ms, false)
#define ATTESTER_LIST_MAX 32
#define ATTESTER_MEMBER(key, is_path) char *key;
struct raw_attester {
    char *kind, **command, **formats;
    unsigned command_count, formats_count;
    ATTESTER_KEYS(ATTESTER_MEMBER)
};
struct raw {
    char *enfilade, *network, *root, *root_hash, *documents, *state, *payload, *source, *deadline_s, *hedge_ms,
        *approval_wait_s, *spread, *connected, *key, *proxy, *pcr_signature, *host;
    struct raw_owner *owners;
    unsigned owners_count;
    struct raw_operation *operations;
    unsigned operations_count;
    struct raw_server *config_servers;
    unsigned config_servers_count;
    struct raw_node *nodes;
    unsigned nodes_count;
    struct raw_needs *needs;
    struct raw_device *device;
    struct raw_attester *attester, *attesters;
    unsigned attesters_count;
};

#define NEEDED(key, type) CYAML_FIELD_STRING_PTR(#key, CYAML_FLAG_POINTER, struct type, key, 1, PATH_MAX)
#define OPTIONAL(key, type)                                                                                            \
    CYAML_FIELD_STRING_PTR(#key, CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct type, key, 1, PATH_MAX)

static const cyaml_schema_value_t word_schema = {CYAML_VALUE_STRING(CYAML_FLAG_POINTER, char, 0, PATH_MAX)};
#define WORDS(key, type, max)                                                                                          \
    CYAML_FIELD_SEQUENCE(#key, CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct type, key, &word_schema, 1, max)

static const cyaml_schema_field_t needs_fields[] = {WORDS(regions, raw_needs, NEEDS_REGIONS_MAX),
                                                    WORDS(avoid_regions, raw_needs, NEEDS_REGIONS_MAX),
                                                    OPTIONAL(class, raw_needs),
                                                    OPTIONAL(near, raw_needs),
                                                    OPTIONAL(min_regions, raw_needs),
                                                    OPTIONAL(min_operators, raw_needs),
                                                    OPTIONAL(min_vendors, raw_needs),
                                                    OPTIONAL(latency_ms, raw_needs),
                                                    CYAML_FIELD_END};

static const cyaml_schema_field_t operation_fields[] = {
    NEEDED(name, raw_operation),
    OPTIONAL(operation, raw_operation),
    OPTIONAL(envelope, raw_operation),
    OPTIONAL(owner, raw_operation),
    OPTIONAL(certificate, raw_operation),
    CYAML_FIELD_MAPPING_PTR("needs", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_operation, needs,
                            needs_fields),
    CYAML_FIELD_END};
static const cyaml_schema_value_t operation_schema = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_operation, operation_fields)};

static const cyaml_schema_field_t owner_fields[] = {OPTIONAL(prefix, raw_owner), NEEDED(owner, raw_owner),
                                                    CYAML_FIELD_END};
static const cyaml_schema_value_t owner_schema = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_owner, owner_fields)};

static const cyaml_schema_field_t server_fields[] = {NEEDED(node, raw_server), OPTIONAL(address, raw_server),
                                                     CYAML_FIELD_END};
static const cyaml_schema_value_t server_schema = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_server, server_fields)};

static const cyaml_schema_field_t node_fields[] = {NEEDED(node, raw_node), OPTIONAL(control, raw_node),
                                                   OPTIONAL(config, raw_node), CYAML_FIELD_END};
static const cyaml_schema_value_t node_schema = {CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_node, node_fields)};

static const cyaml_schema_field_t device_fields[] = {NEEDED(certificate, raw_device), NEEDED(key, raw_device),
                                                     OPTIONAL(vouchers, raw_device), CYAML_FIELD_END};

#define ATTESTER_FIELD(key, is_path) OPTIONAL(key, raw_attester),
static const cyaml_schema_field_t attester_fields[] = {
    NEEDED(kind, raw_attester), WORDS(command, raw_attester, ATTESTER_LIST_MAX),
    WORDS(formats, raw_attester, ATTESTER_LIST_MAX), ATTESTER_KEYS(ATTESTER_FIELD) CYAML_FIELD_END};
static const cyaml_schema_value_t attester_schema = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_attester, attester_fields)};

static const cyaml_schema_field_t fields[] = {
    NEEDED(enfilade, raw),
    NEEDED(network, raw),
    NEEDED(root, raw),
    NEEDED(root_hash, raw),
    OPTIONAL(host, raw),
    OPTIONAL(documents, raw),
    OPTIONAL(state, raw),
    OPTIONAL(payload, raw),
    OPTIONAL(source, raw),
    OPTIONAL(proxy, raw),
    OPTIONAL(pcr_signature, raw),
    OPTIONAL(deadline_s, raw),
    OPTIONAL(hedge_ms, raw),
    OPTIONAL(spread, raw),
    OPTIONAL(approval_wait_s, raw),
    OPTIONAL(connected, raw),
    OPTIONAL(key, raw),
    CYAML_FIELD_SEQUENCE("owners", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, owners, &owner_schema, 0,
                         ROOT_OWNERS_MAX),
    CYAML_FIELD_SEQUENCE("operations", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, operations,
                         &operation_schema, 0, CONFIG_OPERATIONS_MAX),
    CYAML_FIELD_SEQUENCE("config_servers", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, config_servers,
                         &server_schema, 0, CONFIG_SERVERS_MAX),
    CYAML_FIELD_SEQUENCE("nodes", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, nodes, &node_schema, 0,
                         CONFIG_NODES_MAX),
    CYAML_FIELD_MAPPING_PTR("needs", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, needs, needs_fields),
    CYAML_FIELD_MAPPING_PTR("device", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, device, device_fields),
    CYAML_FIELD_MAPPING_PTR("attester", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, attester,
                            attester_fields),
    CYAML_FIELD_SEQUENCE("attesters", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, attesters, &attester_schema,
                         0, CONFIG_ATTESTERS_MAX),
    CYAML_FIELD_END};
static const cyaml_schema_value_t schema = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw, fields)};

/* ---- conversion */

/* NULL stays NULL. A relative path is resolved against the directory of the file `base`. */
static int path_beside(const char *base, const char *path, char **ret)
{
    *ret = NULL;
    if (path == NULL)
        return 0;

    const char *slash = strrchr(base, '/');
    char joined[PATH_MAX];
    int folder_len = path[0] == '/' || slash == NULL ? 0 : (int)(slash - base + 1);
    int n = snprintf(joined, sizeof(joined), "%.*s%s", folder_len, base, path);
    if (n < 0 || (size_t)n >= sizeof(joined))
        return ERR_TOO_LONG;

    *ret = strdup(joined);
    return *ret != NULL ? 0 : ERR_NOMEM;
}

static int convert_regions(const char *key, char *const *names, unsigned count, struct needs *n, struct err *err)
{
    char joined[NEEDS_REGIONS_MAX * sizeof(name_text)];
    size_t used = 0;
    for (unsigned i = 0; i < count; i++) {
        TRY(text_name(names[i], key, err));
        used += (size_t)snprintf(joined + used, sizeof(joined) - used, "%s%s", i > 0 ? "," : "", names[i]);
    }
    return count > 0 ? needs_set(n, key, joined, err) : 0;
}

static int convert_needs(const struct raw_needs *raw, struct needs *n, struct err *err)
{
    if (raw == NULL)
        return 0;
#define NEEDS_SETTING(key) TRY(raw->key != NULL ? needs_set(n, #key, raw->key, err) : 0);
    NEEDS_KEYS(NEEDS_SETTING)
    TRY(convert_regions("regions", raw->regions, raw->regions_count, n, err));
    return convert_regions("avoid_regions", raw->avoid_regions, raw->avoid_regions_count, n, err);
}

static bool is_only_name(const struct raw_operation *from)
{
    return from->envelope == NULL && from->owner == NULL && from->operation == NULL;
}

/* `enroll` must read the file in order to add a new prefix's owner, and the other secrets must open meanwhile. So such
 * an entry is left out, and config_resolve tells whoever asks for its name. */
static bool awaits_owner(const struct raw_operation *from, const struct client_config *c)
{
    return is_only_name(from) && strchr(from->name, '/') != NULL && secret_name_is_valid(from->name) &&
           secret_name_owner(c->owners, c->owner_count, from->name) == NULL;
}

/* An entry without an envelope stands for the secret of that name, which `owners` finds. */
static int identify_operation(const struct raw_operation *from, const struct client_config *c,
                              struct client_operation *to, struct err *err)
{
    if (is_only_name(from) && c->owner_count > 0) {
        if (config_resolve(c, from->name, to, err) != 0)
            return err_wrap(err, ERR_CONFIG, "operations");
        return 0;
    }

    TRY(text_name(from->name, "operations: name", err));
    if (from->envelope == NULL || from->owner == NULL)
        return err_set(err, ERR_CONFIG,
                       "operations: '%s' needs both `envelope` and `owner`, or only a name that `owners` covers",
                       from->name);

    const char *operation = from->operation != NULL ? from->operation : from->name;
    TRY(text_name(operation, "operations: operation", err));
    WORDS_COPY(to->name, operation);
    if (!str_equal(operation, from->name))
        WORDS_COPY(to->alias, from->name);

    TRY(text_hex(from->envelope, "operations: envelope", to->envelope, sizeof(to->envelope), err));
    int rc = note_key_parse(from->owner, &to->owner, err);
    if (rc != 0)
        return err_wrap(err, rc, "operations: owner of '%s'", from->name);
    return 0;
}

static int convert_operations(const char *path, const struct raw *raw, struct client_config *c, struct err *err)
{
    TRY(convert_needs(raw->needs, &c->needs, err));
    if (raw->operations_count == 0)
        return 0;

    c->operations = calloc(raw->operations_count, sizeof(*c->operations));
    if (c->operations == NULL)
        return err_nomem(err);

    for (unsigned i = 0; i < raw->operations_count; i++) {
        const struct raw_operation *from = &raw->operations[i];
        struct client_operation *to = &c->operations[c->operation_count];
        if (awaits_owner(from, c))
            continue;
        if (config_secret(c, from->name) != NULL)
            return err_set(err, ERR_CONFIG, "operations: '%s' is listed twice", from->name);
        TRY(identify_operation(from, c, to, err));

        to->needs = c->needs;
        if (convert_needs(from->needs, &to->needs, err) != 0)
            return err_wrap(err, ERR_CONFIG, "operations: needs of '%s'", from->name);
        TRY(path_beside(path, from->certificate, &to->certificate));
        c->operation_count++;
    }
    return 0;
}

static int convert_owner(const struct raw_owner *from, struct client_config *c, struct err *err)
{
    struct root_owner *to = &c->owners[c->owner_count];
    const char *prefix = from->prefix != NULL ? from->prefix : "";
    if (!secret_name_is_prefix(prefix))
        return err_set(err, ERR_CONFIG, "owners: prefix: '%s' must be a name followed by a slash, such as shop/: %s",
                       prefix, secret_name_fault(prefix).text);

    for (size_t i = 0; i < c->owner_count; i++)
        if (str_equal(c->owners[i].prefix, prefix))
            return err_set(err, ERR_CONFIG, "owners: the prefix '%s' is listed twice", prefix);

    int rc = note_key_parse(from->owner, &to->key, err);
    if (rc != 0)
        return err_wrap(err, rc, "owners: owner of '%s'", prefix);

    WORDS_COPY(to->prefix, prefix);
    c->owner_count++;
    return 0;
}

static int convert_owners(const struct raw *raw, struct client_config *c, struct err *err)
{
    if (raw->owners_count == 0)
        return 0;

    c->owners = calloc(raw->owners_count, sizeof(*c->owners));
    if (c->owners == NULL)
        return err_nomem(err);
    for (unsigned i = 0; i < raw->owners_count; i++)
        TRY(convert_owner(&raw->owners[i], c, err));
    return 0;
}

static int convert_connected(const char *path, const struct raw *raw, struct client_config *c, struct err *err)
{
    TRY(yaml_typed_bool(raw->connected, "connected", &c->is_connected, err));
    if (c->is_connected && c->documents == NULL)
        return err_set(err, ERR_CONFIG, "connected: add `documents`, the directory for the fetched documents");

    bool is_uri = raw->key != NULL && strncasecmp(raw->key, "pkcs11:", strlen("pkcs11:")) == 0;
    return path_beside(is_uri ? "" : path, raw->key, &c->key);
}

static int convert_servers(const struct raw *raw, struct client_config *c, struct err *err)
{
    if (raw->config_servers_count == 0)
        return 0;

    c->servers = calloc(raw->config_servers_count, sizeof(*c->servers));
    if (c->servers == NULL)
        return err_nomem(err);

    for (unsigned i = 0; i < raw->config_servers_count; i++) {
        const struct raw_server *from = &raw->config_servers[i];
        struct client_server *to = &c->servers[i];
        TRY(text_name(from->node, "config_servers: node", err));
        WORDS_COPY(to->node, from->node);

        if (from->address != NULL && strlen(from->address) >= sizeof(to->address))
            return err_set(err, ERR_CONFIG, "config_servers: address of '%s' is too long", to->node);
        struct address checked;
        int rc = from->address != NULL ? address_read(from->address, &checked, err) : 0;
        if (rc != 0)
            return err_wrap(err, rc, "config_servers: address of '%s'", to->node);

        WORDS_COPY(to->address, from->address);
        c->server_count++;
    }
    return 0;
}

static int convert_nodes(const char *path, const struct raw *raw, struct client_config *c, struct err *err)
{
    if (raw->nodes_count == 0)
        return 0;

    c->nodes = calloc(raw->nodes_count, sizeof(*c->nodes));
    if (c->nodes == NULL)
        return err_nomem(err);

    for (unsigned i = 0; i < raw->nodes_count; i++) {
        struct client_node *to = &c->nodes[c->node_count++];
        TRY(text_name(raw->nodes[i].node, "nodes: node", err));
        WORDS_COPY(to->node, raw->nodes[i].node);
        TRY(path_beside(path, raw->nodes[i].control, &to->control));
        TRY(path_beside(path, raw->nodes[i].config, &to->config));
    }
    return 0;
}

static int convert_source(const char *source, struct client_config *c, struct err *err)
{
    uint8_t address[16];
    if (source == NULL)
        return 0;

    if (inet_pton(AF_INET, source, address) != 1 && inet_pton(AF_INET6, source, address) != 1)
        return err_set(err, ERR_CONFIG, "source: '%s' is not a numeric IP address", source);
    WORDS_COPY(c->source, source);
    return 0;
}

/* The environment may set this, because no security decision depends on the order of members. */
static int convert_spread(const char *given, struct client_config *c, struct err *err)
{
    const char *word = given != NULL ? given : secure_getenv("ENFILADE_SPREAD");
    if (word == NULL || word[0] == '\0')
        return 0;

    bool spreads = true;
    TRY(yaml_typed_bool(word, given != NULL ? "spread" : "ENFILADE_SPREAD", &spreads, err));
    c->keeps_order = !spreads;
    return 0;
}

/* `base` is "" for a value that is not a path. */
static int add_setting(char **settings, const char *key, const char *value, const char *base)
{
    if (value == NULL)
        return 0;

    while (settings[0] != NULL)
        settings += 2;
    settings[0] = strdup(key);
    if (settings[0] == NULL)
        return ERR_NOMEM;
    return path_beside(base, value, &settings[1]);
}

static int convert_attester(const char *path, const struct raw_attester *raw, struct client_config *c, struct err *err)
{
    size_t pairs = COUNT_OF(attester_fields) + raw->command_count + raw->formats_count;
    TRY(text_name(raw->kind, "attester: kind", err));

    char **s = calloc(2 * pairs, sizeof(*s));
    if (s == NULL)
        return ERR_NOMEM;
    c->attesters[c->attester_count++] = s;

    TRY(add_setting(s, "kind", raw->kind, ""));
#define ATTESTER_SETTING(key, is_path) TRY(add_setting(s, #key, raw->key, (is_path) ? path : ""));
    ATTESTER_KEYS(ATTESTER_SETTING)
    for (unsigned i = 0; i < raw->command_count; i++) /* a program's bare name is looked for in PATH */
        TRY(add_setting(s, "command", raw->command[i], i == 0 && strchr(raw->command[0], '/') != NULL ? path : ""));
    for (unsigned i = 0; i < raw->formats_count; i++)
        TRY(add_setting(s, "formats", raw->formats[i], ""));
    return 0;
}

static int convert_attesters(const char *path, const struct raw *raw, struct client_config *c, struct err *err)
{
    if (raw->attester != NULL && raw->attesters_count > 0)
        return err_set(err, ERR_CONFIG, "attesters: the file also has `attester`: move it into this list");

    for (unsigned i = 0; i < raw->attesters_count; i++)
        TRY(convert_attester(path, &raw->attesters[i], c, err));
    return raw->attester != NULL ? convert_attester(path, raw->attester, c, err) : 0;
}

static int convert_host(const struct raw *raw, struct client_config *c, struct err *err)
{
    char inside[PATH_MAX];
    if (raw->host == NULL)
        return 0;

    if (raw->device != NULL || raw->documents != NULL || raw->connected != NULL)
        return err_set(err, ERR_CONFIG, "host: remove `device`, `documents` and `connected`, or remove `host`");
    if (raw->host[0] != '/' || raw->host[strlen(raw->host) - 1] == '/')
        return err_set(err, ERR_CONFIG, "host: write a full path without a final slash, such as /efi/enfilade");

    if (snprintf(inside, sizeof(inside), "%s/", raw->host) >= (int)sizeof(inside))
        return ERR_TOO_LONG;
    TRY(path_beside("", raw->host, &c->host));
    TRY(path_beside(inside, CONFIG_DOCUMENTS, &c->documents));
    TRY(path_beside(inside, CONFIG_DEVICE_CERTIFICATE, &c->device_certificate));
    TRY(path_beside(inside, CONFIG_DEVICE_KEY, &c->device_key));
    return path_beside(inside, CONFIG_DEVICE_VOUCHERS, &c->device_vouchers);
}

static int convert(const char *path, const struct raw *raw, struct client_config *c, struct err *err)
{
    if (!str_equal(raw->enfilade, "client/v1"))
        return err_set(err, ERR_CONFIG, "enfilade: must be client/v1 here, not '%s'", raw->enfilade);
    TRY(text_name(raw->network, "network", err));
    WORDS_COPY(c->network, raw->network);
    TRY(text_hex(raw->root_hash, "root_hash", c->root_hash, sizeof(c->root_hash), err));

    TRY(path_beside(path, raw->root, &c->root));
    TRY(path_beside(path, raw->documents, &c->documents));
    TRY(path_beside(path, raw->state, &c->state));
    TRY(path_beside(path, raw->payload, &c->payload));

    uint64_t seconds = CONFIG_DEADLINE_S_DEFAULT;
    if (raw->deadline_s != NULL)
        TRY(text_u64(raw->deadline_s, "deadline_s", 1, CONFIG_DEADLINE_S_MAX, &seconds, err));
    c->deadline_ms = seconds * 1000;
    c->has_deadline = raw->deadline_s != NULL;
    if (raw->hedge_ms != NULL)
        TRY(text_u64(raw->hedge_ms, "hedge_ms", CONFIG_HEDGE_MS_MIN, CONFIG_HEDGE_MS_MAX, &c->hedge_ms, err));
    if (raw->approval_wait_s != NULL)
        TRY(text_u64(raw->approval_wait_s, "approval_wait_s", 0, CONFIG_APPROVAL_WAIT_S_MAX, &seconds, err));
    c->approval_wait_ms = raw->approval_wait_s != NULL ? seconds * 1000 : UINT64_MAX;

    TRY(convert_spread(raw->spread, c, err));
    TRY(convert_source(raw->source, c, err));
    if (http_proxy_new(raw->proxy, &c->proxy, err) != 0)
        return err_wrap(err, ERR_CONFIG, "proxy");

    if (raw->device != NULL) {
        TRY(path_beside(path, raw->device->certificate, &c->device_certificate));
        TRY(path_beside(path, raw->device->key, &c->device_key));
        TRY(path_beside(path, raw->device->vouchers, &c->device_vouchers));
    }
    TRY(convert_host(raw, c, err));
    TRY(path_beside(path, raw->pcr_signature, &c->pcr_signature));

    TRY(convert_attesters(path, raw, c, err));
    TRY(convert_owners(raw, c, err));
    TRY(convert_operations(path, raw, c, err));
    TRY(convert_connected(path, raw, c, err));
    TRY(convert_servers(raw, c, err));
    return convert_nodes(path, raw, c, err);
}

static int load(const char *path, struct client_config *c, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    int rc = file_read(path, CONFIG_FILE_MAX, &text, err);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, rc,
                       "%s: no such file; check the path. `enfilade enroll`, `connect` and `dev start` write a "
                       "client.yaml, and commands find it through --config or $ENFILADE_CONFIG",
                       path);
    TRY(rc);

    void *raw = NULL;
    rc = yaml_load(buf_view(&text), path, &schema, &raw, err);
    if (rc == 0) {
        rc = convert(path, raw, c, err);
        if (rc != 0 && err != NULL && err->code != rc)
            rc = err_plain(err, rc);
        if (rc != 0 && err != NULL)
            (void)yaml_place(buf_view(&text), path, err);
    }

    if (raw != NULL)
        yaml_free(&schema, raw);
    return rc;
}

int config_load(const char *path, struct client_config **ret, struct err *err)
{
    struct client_config *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return err_set(err, ERR_CONFIG, "out of memory");

    if (load(path, c, err) == 0) {
        *ret = c;
        return 0;
    }

    config_free(c);
    return err_recode(err, ERR_CONFIG); /* whatever the reason, it is the file that must be corrected */
}

void config_free(struct client_config *c)
{
    if (c == NULL)
        return;

    for (size_t i = 0; i < c->node_count; i++) {
        free(c->nodes[i].control);
        free(c->nodes[i].config);
    }
    for (size_t i = 0; i < c->operation_count; i++)
        free(c->operations[i].certificate);

    free(c->operations);
    free(c->owners);
    free(c->key);
    http_proxy_free(c->proxy);
    free(c->servers);
    free(c->nodes);
    free(c->root);
    free(c->host);
    free(c->documents);
    free(c->state);
    free(c->payload);
    free(c->device_certificate);
    free(c->device_key);
    free(c->device_vouchers);
    free(c->pcr_signature);

    for (size_t i = 0; i < c->attester_count; i++) {
        for (char **s = c->attesters[i]; *s != NULL; s++)
            free(*s);
        free(c->attesters[i]);
    }
    free(c);
}

const char *config_secret_name(const struct client_operation *op)
{
    return op->alias[0] != '\0' ? op->alias : op->name;
}

const struct client_operation *config_secret(const struct client_config *c, const char *name)
{
    for (size_t i = 0; i < c->operation_count; i++) {
        if (str_equal(config_secret_name(&c->operations[i]), name))
            return &c->operations[i];
    }
    return NULL;
}

int config_resolve(const struct client_config *c, const char *name, struct client_operation *ret, struct err *err)
{
    const struct client_operation *listed = config_secret(c, name);
    if (listed != NULL) {
        *ret = *listed;
        return 0;
    }

    if (c->owner_count == 0 && strchr(name, '/') == NULL)
        return err_set(err, ERR_NOT_FOUND, "the configuration has no operation '%s'", name);
    if (!secret_name_is_valid(name))
        return err_set(err, ERR_NOT_FOUND, "'%s' is not the name of a secret: %s", name, secret_name_fault(name).text);

    const struct root_owner *owner = secret_name_owner(c->owners, c->owner_count, name);
    if (owner == NULL)
        return err_set(err, ERR_NOT_FOUND,
                       "client.yaml names no owner for the secret '%s': check the name. If the owner is new, run "
                       "`enfilade enroll` again, or add its prefix and the owner's key to `owners`",
                       name);

    *ret = (struct client_operation){.needs = c->needs, .owner = owner->key, .is_derived = true};
    WORDS_COPY(ret->alias, name);
    secret_name_id(c->network, owner->key.public, name, ret->envelope);
    return 0;
}

const struct client_operation *config_operation(const struct client_config *c, const char *operation)
{
    const struct client_operation *op = config_secret(c, operation);
    return op != NULL && op->alias[0] == '\0' ? op : NULL;
}
