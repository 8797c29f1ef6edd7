/* config: tokend's configuration file. */
#include "node/tokend/config.h"
#include "common/base/cleanup.h"
#include "common/base/yaml_typed.h"
#include "common/walk/derive.h"
#include "node/tokend/pkcs11_slots.h"
#include "node/tokend/waiver.h"
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CONFIG_MAX (64u * 1024u)
#define SOCKET_PATH_MAX 100 /* sun_path holds 108 bytes, ".leaf" and a NUL included */

struct raw { /* as libcyaml fills it: every value a bounded string or NULL */
    char *enfilade, *network, *node, *module, *softhsm_conf, *pin_file, *identity, *token, *log_token, *profile,
        *socket;
    char *uid, *workers, *spare_workers, *requests;
    char *module_parameters, *log_module, *log_pin_file, *tag_profile, *ecdh_point, *ecdh_mechanism, *eddsa_mechanism,
        *wrap_mechanism, *ecdh_kdf, *unwrap_value_len, *timeout_s, *wait_s, *consent_dir;
    char **accept, **log_accept;
    unsigned accept_count, log_accept_count;
};

#define FIELD(name, flags)                                                                                             \
    CYAML_FIELD_STRING_PTR(#name, CYAML_FLAG_POINTER | (flags), struct raw, name, 1, TOKEND_PATH_MAX - 1)
#define RULES(name)                                                                                                    \
    CYAML_FIELD_SEQUENCE(#name, CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw, name, &rule, 0, WAIVER_COUNT)
static const cyaml_schema_value_t rule = {CYAML_VALUE_STRING(CYAML_FLAG_POINTER, char, 1, NAME_MAX_LEN)};
static const cyaml_schema_field_t fields[] = {
    FIELD(enfilade, 0),
    FIELD(network, 0),
    FIELD(node, 0),
    FIELD(module, 0),
    FIELD(softhsm_conf, CYAML_FLAG_OPTIONAL),
    FIELD(pin_file, 0),
    FIELD(identity, 0),
    FIELD(token, 0),
    FIELD(log_token, CYAML_FLAG_OPTIONAL),
    FIELD(profile, 0),
    FIELD(socket, 0),
    FIELD(uid, CYAML_FLAG_OPTIONAL),
    FIELD(workers, CYAML_FLAG_OPTIONAL),
    FIELD(spare_workers, CYAML_FLAG_OPTIONAL),
    FIELD(requests, CYAML_FLAG_OPTIONAL),
    FIELD(module_parameters, CYAML_FLAG_OPTIONAL),
    FIELD(log_module, CYAML_FLAG_OPTIONAL),
    FIELD(log_pin_file, CYAML_FLAG_OPTIONAL),
    FIELD(tag_profile, CYAML_FLAG_OPTIONAL),
    FIELD(ecdh_point, CYAML_FLAG_OPTIONAL),
    FIELD(ecdh_mechanism, CYAML_FLAG_OPTIONAL),
    FIELD(eddsa_mechanism, CYAML_FLAG_OPTIONAL),
    FIELD(wrap_mechanism, CYAML_FLAG_OPTIONAL),
    FIELD(ecdh_kdf, CYAML_FLAG_OPTIONAL),
    FIELD(unwrap_value_len, CYAML_FLAG_OPTIONAL),
    FIELD(timeout_s, CYAML_FLAG_OPTIONAL),
    FIELD(wait_s, CYAML_FLAG_OPTIONAL),
    FIELD(consent_dir, CYAML_FLAG_OPTIONAL),
    RULES(accept),
    RULES(log_accept),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t schema = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw, fields)};

/* Resolves `value` against the directory of the file `config`. ret has TOKEND_PATH_MAX bytes. */
static int resolve(const char *config, const char *value, const char *field, char *ret, struct err *err)
{
    const char *slash = strrchr(config, '/');
    int n;
    if (value[0] == '/' || slash == NULL)
        n = snprintf(ret, TOKEND_PATH_MAX, "%s", value);
    else
        n = snprintf(ret, TOKEND_PATH_MAX, "%.*s/%s", (int)(slash - config), config, value);

    if (n < 0 || n >= TOKEND_PATH_MAX)
        return err_set(err, ERR_CONFIG, "%s: the path is too long", field);
    return 0;
}

struct dialect tokend_config_dialect(void)
{
    return (struct dialect){.profile = 1,
                            .tag_profile = 1,
                            .ecdh = CKM_ECDH1_DERIVE,
                            .key_wrap = CKM_AES_KEY_WRAP,
                            .eddsa = CKM_EDDSA,
                            .kdf = CKD_SHA256_KDF};
}

static int take_token(const char *value, const char *field, char *ret, struct err *err)
{
    TRY(pkcs11_slots_check_name(value, field, err));
    memcpy(ret, value, strlen(value) + 1);
    return 0;
}

static int take_accept(char *const *names, unsigned count, const char *field, unsigned *ret, struct err *err)
{
    char all[WAIVER_NAMES_MAX];
    for (unsigned i = 0; i < count; i++) {
        if (waiver_find(names[i]) == 0)
            return err_set(err, ERR_CONFIG, "%s: %s cannot be waived; choose from: %s", field, names[i],
                           waiver_names(WAIVER_ALL, all));
        *ret |= waiver_find(names[i]);
    }
    return 0;
}

static int take_tokens(const struct raw *raw, struct tokend_config *c, struct err *err)
{
    TRY(take_token(raw->token, "token", c->token, err));
    TRY(take_accept(raw->accept, raw->accept_count, "accept", &c->accept, err));
    TRY(take_accept(raw->log_accept, raw->log_accept_count, "log_accept", &c->log_accept, err));
    if (raw->module_parameters != NULL)
        memcpy(c->module_parameters, raw->module_parameters, strlen(raw->module_parameters) + 1);

    if (raw->log_token != NULL)
        TRY(take_token(raw->log_token, "log_token", c->log_token, err));
    else if (raw->log_module != NULL || raw->log_pin_file != NULL || c->log_accept != 0)
        return err_set(err, ERR_CONFIG, "log_token: missing; log_module, log_pin_file and log_accept need it");
    if (raw->log_module == NULL && str_equal(c->token, c->log_token))
        return err_set(err, ERR_CONFIG, "log_token: must differ from `token`, or be omitted");
    return 0;
}

int tokend_config_number(const char *value, const char *field, unsigned long *ret, struct err *err)
{
    if (value == NULL)
        return 0;

    size_t digits = strncmp(value, "0x", 2) == 0 ? strspn(value + 2, "0123456789abcdefABCDEF") : 0;
    if (digits < 1 || digits > 8 || value[2 + digits] != '\0')
        return err_set(err, ERR_CONFIG, "%s: must be a number like 0x80000170", field);

    *ret = strtoul(value, NULL, 16);
    return 0;
}

static int take_dialect(const struct raw *raw, struct dialect *d, struct err *err)
{
    *d = tokend_config_dialect();
    TRY(text_u64(raw->profile, "profile", DERIVE_PROFILE_MIN, DERIVE_PROFILE_MAX, &d->profile, err));
    if (raw->tag_profile != NULL)
        TRY(text_u64(raw->tag_profile, "tag_profile", DERIVE_PROFILE_MIN, DERIVE_TAG_PROFILE_MAX, &d->tag_profile,
                     err));

    d->is_point_der = raw->ecdh_point != NULL && strcasecmp(raw->ecdh_point, "raw") != 0;
    if (d->is_point_der && strcasecmp(raw->ecdh_point, "der") != 0)
        return err_set(err, ERR_CONFIG, "ecdh_point: must be raw or der");

    TRY(yaml_typed_bool(raw->unwrap_value_len, "unwrap_value_len", &d->has_unwrap_len, err));
    TRY(tokend_config_number(raw->ecdh_kdf, "ecdh_kdf", &d->kdf, err));
    TRY(tokend_config_number(raw->ecdh_mechanism, "ecdh_mechanism", &d->ecdh, err));
    TRY(tokend_config_number(raw->eddsa_mechanism, "eddsa_mechanism", &d->eddsa, err));
    return tokend_config_number(raw->wrap_mechanism, "wrap_mechanism", &d->key_wrap, err);
}

/* Leaves *ret unchanged if value is NULL. */
static int take_number(const char *value, const char *field, unsigned min, unsigned max, unsigned *ret, struct err *err)
{
    if (value == NULL)
        return 0;

    uint64_t number = 0;
    TRY(text_u64(value, field, min, max, &number, err));
    *ret = (unsigned)number;
    return 0;
}

static int take_numbers(const struct raw *raw, struct tokend_config *c, struct err *err)
{
    c->timeout_s = TOKEND_TIMEOUT_S;
    c->wait_s = 0;
    c->uid = geteuid();
    c->workers = 2;
    c->has_default_workers = raw->workers == NULL;
    c->spare_workers = TOKEND_SPARE_WORKERS;
    c->requests = TOKEND_REQUESTS;

    TRY(take_number(raw->timeout_s, "timeout_s", 1, TOKEND_SECONDS_MAX, &c->timeout_s, err));
    TRY(take_number(raw->wait_s, "wait_s", 0, TOKEND_SECONDS_MAX, &c->wait_s, err));
    TRY(take_number(raw->uid, "uid", 0, UINT32_MAX - 1, &c->uid, err));
    TRY(take_number(raw->workers, "workers", 1, TOKEND_WORKERS_MAX, &c->workers, err));
    TRY(take_number(raw->spare_workers, "spare_workers", 0, TOKEND_WORKERS_MAX, &c->spare_workers, err));
    return take_number(raw->requests, "requests", 1, TOKEND_REQUESTS_MAX, &c->requests, err);
}

static int take_paths(const char *path, const struct raw *raw, struct tokend_config *c, struct err *err)
{
    TRY(resolve(path, raw->module, "module", c->module, err));
    if (raw->softhsm_conf != NULL)
        TRY(resolve(path, raw->softhsm_conf, "softhsm_conf", c->softhsm_conf, err));
    TRY(resolve(path, raw->pin_file, "pin_file", c->pin_file, err));

    if (raw->consent_dir != NULL)
        TRY(resolve(path, raw->consent_dir, "consent_dir", c->consent_dir, err));
    else
        TRY(resolve(c->pin_file, "consent", "pin_file", c->consent_dir, err));

    if (raw->log_module != NULL)
        TRY(resolve(path, raw->log_module, "log_module", c->log_module, err));
    if (raw->log_pin_file != NULL)
        TRY(resolve(path, raw->log_pin_file, "log_pin_file", c->log_pin_file, err));

    TRY(resolve(path, raw->identity, "identity", c->identity, err));
    TRY(resolve(path, raw->socket, "socket", c->socket, err));

    char folder[TOKEND_PATH_MAX];
    (void)snprintf(folder, sizeof(folder), "%s", c->socket);
    if (access(dirname(folder), W_OK) != 0)
        return err_set(err, ERR_CONFIG, "socket: its directory does not exist or is not writable; create it");
    if (strlen(c->socket) > SOCKET_PATH_MAX)
        return err_set(err, ERR_CONFIG, "socket: the path is longer than %d bytes", SOCKET_PATH_MAX);
    return 0;
}

static int take(const char *path, const struct raw *raw, struct tokend_config *c, struct err *err)
{
    if (!str_equal(raw->enfilade, "tokend/v1"))
        return err_set(err, ERR_CONFIG, "enfilade: must be tokend/v1");

    TRY(text_name(raw->network, "network", err));
    TRY(text_name(raw->node, "node", err));
    memcpy(c->network, raw->network, strlen(raw->network) + 1);
    memcpy(c->node, raw->node, strlen(raw->node) + 1);

    TRY(take_paths(path, raw, c, err));
    TRY(take_tokens(raw, c, err));
    TRY(take_dialect(raw, &c->dialect, err));
    return take_numbers(raw, c, err);
}

void tokend_config_place(const struct tokend_config *c, struct err *err)
{
    struct buf text;
    struct err ignored;
    if (file_read(c->path, CONFIG_MAX, &text, &ignored) == 0)
        (void)yaml_place(buf_view(&text), c->path, err);
    buf_done(&text);
}

static int load(const char *path, struct tokend_config *c, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    void *raw = NULL;
    TRY(file_read(path, CONFIG_MAX, &text, err));
    TRY(yaml_load(buf_view(&text), path, &schema, &raw, err));

    int rc = take(path, raw, c, err);
    if (rc != 0)
        rc = yaml_place(buf_view(&text), path, err);
    yaml_free(&schema, raw);
    return rc;
}

int tokend_config_load(const char *path, struct tokend_config *ret, struct err *err)
{
    struct tokend_config c = {0};
    int rc = load(path, &c, err);
    if (rc == ERR_FORMAT || rc == ERR_TOO_LONG) /* whatever is wrong inside a configuration file is ERR_CONFIG */
        rc = ERR_CONFIG;
    if (rc != 0 && err != NULL)
        err->code = rc;
    TRY(rc);

    (void)snprintf(c.path, sizeof(c.path), "%s", path);
    *ret = c;
    return 0;
}
