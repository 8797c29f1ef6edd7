/* serve_options: refuses every combination that would leave the bridge open to more callers than it seems. */
#include "orchestrator/bridge/serve_options.h"
#include "common/base/duration.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/yaml.h"
#include "common/net/address.h"
#include "common/net/socket_path.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DURATION_MAX_MS DAY_MS
#define KEY_LABEL "--key number %zu"
#define SECRET_LABEL "--secret number %zu"

struct raw {
    const char *socket, *listen, *token_file, *hold, *refresh, *retry_after, *wait;
    struct cli_list keys, secrets, users;
};

static int read_duration(const char *text, const char *option, uint64_t *ret_ms, struct err *err)
{
    if (duration_parse(text, ret_ms) == 0 && *ret_ms <= DURATION_MAX_MS)
        return 0;
    return err_set(err, ERR_USAGE, "--%s: '%s' is not a duration from 0s to 24h, such as 30s or 1h30m", option, text);
}

/* ---- keys and secrets */

/* Reads NAME or PATH=NAME. Clients would percent-encode other characters of a path. */
static int read_path(const char *text, struct vault_path *ret, struct err *err)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/";
    size_t len = strcspn(text, "=");
    *ret = (struct vault_path){.path = BYTES(text, len), .name = text[len] == '=' ? text + len + 1 : text};

    if (!secret_name_is_valid(ret->name) && !name_ok(bytes_str(ret->name)))
        return err_set(err, ERR_USAGE, "this is not the name of a secret: %s", secret_name_fault(ret->name).text);
    if (len == 0 || strspn(text, allowed) != len || text[0] == '/')
        return err_set(err, ERR_USAGE, "the path before = may have letters, digits, '.', '_', '-' and inner '/'");
    return 0;
}

static int add_key(const char *text, struct vault_paths *keys, struct err *err)
{
    struct vault_path *key = &keys->at[keys->count];
    TRY(read_path(text, key, err));
    TRY(wrapping_key_check_name(key->name, err));
    for (size_t i = 0; i < keys->count; i++)
        if (bytes_equal(keys->at[i].path, key->path))
            return err_set(err, ERR_USAGE, "an earlier --key has the same path");

    keys->count++;
    return 0;
}

/* Is this the key's name, or NAME/ID? */
static bool belongs_to_key(const char *name, const char *key)
{
    struct wrapping_key_id id;
    return str_equal(name, key) || wrapping_key_parse_full_name(bytes_str(name), key, &id) == 0;
}

/* vault_api refuses every key by its value. This reports the obvious cases at the start. */
static int add_secret(const char *text, struct serve_options *o, struct err *err)
{
    struct vault_path *secret = &o->secrets.at[o->secrets.count];
    TRY(read_path(text, secret, err));
    for (size_t i = 0; i < o->keys.count; i++)
        if (belongs_to_key(secret->name, o->keys.at[i].name))
            return err_set(err, ERR_USAGE, "this is a key, and keys are never revealed");

    o->secrets.count++;
    return 0;
}

/* An error gives the option's position and not its text, which may be a value in the name's place. */
static int read_keys_and_secrets(const struct raw *raw, struct serve_options *o, struct err *err)
{
    for (size_t i = 0; i < raw->keys.count; i++) {
        const int rc = add_key(raw->keys.at[i], &o->keys, err);
        if (rc != 0)
            return err_wrap(err, rc, KEY_LABEL, i + 1);
    }
    for (size_t i = 0; i < raw->secrets.count; i++) {
        const int rc = add_secret(raw->secrets.at[i], o, err);
        if (rc != 0)
            return err_wrap(err, rc, SECRET_LABEL, i + 1);
    }
    return 0;
}

/* Passwords and tokens are often valid names, but then hardly ever have a slash. */
static bool may_be_value(const char *name)
{
    return strchr(name, '/') == NULL;
}

void serve_options_label(const struct serve_options *o, const char *name, char ret_label[SECRET_NAME_MAX + 1])
{
    words_copy(ret_label, SECRET_NAME_MAX + 1, name);
    for (size_t i = 0; i < o->keys.count; i++)
        if (may_be_value(o->keys.at[i].name) && belongs_to_key(name, o->keys.at[i].name))
            (void)snprintf(ret_label, SECRET_NAME_MAX + 1, "<" KEY_LABEL ">", i + 1);
    for (size_t i = 0; i < o->secrets.count; i++)
        if (may_be_value(name) && str_equal(name, o->secrets.at[i].name))
            (void)snprintf(ret_label, SECRET_NAME_MAX + 1, "<" SECRET_LABEL ">", i + 1);
}

/* ---- where it listens, and for whom */

static int read_listen(const struct raw *raw, struct serve_options *o, struct err *err)
{
    if (!address_is_loopback(raw->listen))
        return err_set(err, ERR_USAGE,
                       "--listen: '%s' is not a loopback address such as localhost:8200 or [::1]:8200. Only this host "
                       "is attested, so run a bridge beside each client",
                       raw->listen);
    if (raw->token_file == NULL)
        return err_set(err, ERR_USAGE, "--listen needs --token-file, because every local user can connect to a port");
    if (raw->users.count > 0)
        return err_set(err, ERR_USAGE, "--user needs --socket, because TCP does not identify the caller");

    WORDS_COPY(o->address, raw->listen);
    return 0;
}

static int read_socket(const struct raw *raw, struct serve_options *o, struct err *err)
{
    char directory[PATH_MAX];
    if (raw->socket[0] == '/')
        WORDS_COPY(o->address, raw->socket);
    else if (getcwd(directory, sizeof(directory)) != NULL)
        TRY(file_join(directory, raw->socket, o->address, sizeof(o->address), err));
    else
        return err_set(err, ERR_USAGE, "--socket: give an absolute path");

    if (strlen(o->address) > SOCKET_PATH_MAX)
        return err_set(err, ERR_USAGE, "--socket: the path is too long; it may have %u bytes", SOCKET_PATH_MAX);
    return callers_set_users(&o->callers, &raw->users, err);
}

static int check_command(const struct raw *raw, bool is_kms, struct err *err)
{
    if (is_kms && (raw->socket == NULL || raw->keys.count != 1 || strchr(raw->keys.at[0], '=') != NULL))
        return err_set(err, ERR_USAGE, "give --socket PATH and one --key NAME");
    if ((raw->socket == NULL) == (raw->listen == NULL))
        return err_set(err, ERR_USAGE, "give either --socket PATH or --listen ADDRESS");
    if (raw->keys.count + raw->secrets.count == 0)
        return err_set(err, ERR_USAGE, "give at least one --key NAME or --secret NAME");
    return 0;
}

static int parse(int argc, char **argv, struct raw *raw, struct serve_options *o, struct err *err)
{
    enum { VAULT_ONLY_COUNT = 3 };
    const struct cli_option table[] = {{"socket", .value = &raw->socket},
                                       {"key", .list = &raw->keys},
                                       {"user", .list = &raw->users},
                                       {"config", .value = &o->config},
                                       {"hold", .value = &raw->hold},
                                       {"refresh", .value = &raw->refresh},
                                       {"retry-after", .value = &raw->retry_after},
                                       {"wait", .value = &raw->wait},
                                       {"reason", .value = &o->cache.reason},
                                       {"json", .flag = &o->json},
                                       {"allow-swap", .flag = &o->allows_swap},
                                       {"listen", .value = &raw->listen},
                                       {"secret", .list = &raw->secrets},
                                       {"token-file", .value = &raw->token_file}};
    struct options parser = {.argc = argc, .argv = argv, .table = table, .refuses_repeats = true};
    struct cli_list operands = {.count = 0};
    parser.count = COUNT_OF(table) - (o->is_kms ? VAULT_ONLY_COUNT : 0);

    TRY(options_parse(&parser, &operands, err));
    if (operands.count > 0)
        return err_set(err, ERR_USAGE, "unexpected argument without an option; repeat the option for each value");
    return 0;
}

int serve_options_read(int argc, char **argv, struct serve_options *o, struct err *err)
{
    struct raw raw = {.socket = NULL};
    TRY(parse(argc, argv, &raw, o, err));
    const char *swap = getenv("ENFILADE_ALLOW_SWAP");
    o->allows_swap = o->allows_swap || (swap != NULL && str_equal(swap, "1"));

    TRY(check_command(&raw, o->is_kms, err));
    TRY(read_keys_and_secrets(&raw, o, err));

    TRY(read_duration(raw.hold != NULL ? raw.hold : "15m", "hold", &o->cache.hold_ms, err));
    TRY(read_duration(raw.refresh != NULL ? raw.refresh : "0", "refresh", &o->cache.refresh_ms, err));
    if (o->cache.refresh_ms > 0 && o->cache.refresh_ms >= o->cache.hold_ms)
        return err_set(err, ERR_USAGE, "--refresh must be shorter than --hold, as in --hold 1h --refresh 15m");
    TRY(read_duration(raw.retry_after != NULL ? raw.retry_after : "10s", "retry-after", &o->cache.retry_after_ms, err));
    TRY(read_duration(raw.wait != NULL ? raw.wait : "45s", "wait", &o->cache.wait_ms, err));

    if (raw.socket != NULL)
        TRY(read_socket(&raw, o, err));
    else
        TRY(read_listen(&raw, o, err));

    if (o->config != NULL && o->config[0] == '\0') /* the library then takes its default */
        o->config = NULL;
    return raw.token_file != NULL ? callers_set_token(&o->callers, raw.token_file, err) : 0;
}
