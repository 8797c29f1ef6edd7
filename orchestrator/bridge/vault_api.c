/* vault_api: finds the handler for a path, and converts between Vault's JSON and the calls of wrapping_key. */
#include "orchestrator/bridge/vault_api.h"
#include "common/http/wiped_heap.h"
#include <jansson.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define CIPHERTEXT_PREFIX "vault:v"
#define SHOWN_MAX 200 /* bytes of the caller's text in a message */
#define SHOWN(text)                                                                                                    \
    (int)((text).len < SHOWN_MAX ? (text).len : SHOWN_MAX), ((text).len > 0 ? (const char *)(text).p : "")
/* A secret's generation and dates change when it is resealed, so they are not reported. Clients need some time. */
#define CREATED_TIME "1970-01-01T00:00:00Z"

struct call {
    const struct vault_api *api;
    const struct http_message *request;
    struct bytes mount, path; /* the parts of the URL before and after the operation */
    const char *key;          /* the name of the secret, for transit */
    json_t *input, *output;
    uint8_t *plain, *cipher; /* each has room for the request's body and the overhead */
};

/* ---- text */

static bool take_prefix(struct bytes *text, const char *prefix)
{
    size_t len = strlen(prefix);
    if (text->len < len || memcmp(text->p, prefix, len) != 0)
        return false;
    *text = BYTES(text->p + len, text->len - len);
    return true;
}

/* Takes the text before the separator, or all of it. The separator is dropped. */
static struct bytes take_until(struct bytes *text, char separator)
{
    const struct bytes all = *text;
    const uint8_t *end = all.len > 0 ? memchr(all.p, separator, all.len) : NULL;
    size_t len = end != NULL ? (size_t)(end - all.p) : all.len;
    *text = end != NULL ? BYTES(end + 1, all.len - len - 1) : BYTES_NONE;
    return BYTES(all.p, len);
}

static json_t *base64_after(const char *prefix, struct bytes data)
{
    size_t prefix_len = strlen(prefix);
    char *text = wiped_heap_alloc(prefix_len + (data.len + 2) / 3 * 4 + 1);
    if (text == NULL)
        return NULL;
    memcpy(text, prefix, prefix_len + 1);
    (void)EVP_EncodeBlock((uint8_t *)text + prefix_len, data.p, (int)data.len);
    json_t *string = json_string(text);
    wiped_heap_free(text);
    return string;
}

/* ---- transit */

static bool is_unset(const json_t *value)
{
    return json_is_null(value) || json_is_false(value) || (json_is_string(value) && json_string_length(value) == 0) ||
           (json_is_integer(value) && json_integer_value(value) == 0);
}

/* Parameters such as associated_data promise a protection, so they are refused and not ignored. */
static int read_parameter(struct call *c, const char *wanted, struct bytes *ret_text, struct err *err)
{
    const struct bytes body = c->request->body;
    const char *name = NULL;
    json_t *value = NULL;
    if (body.len > 0)
        c->input = json_loadb((const char *)body.p, body.len, JSON_REJECT_DUPLICATES, NULL);
    json_object_foreach(c->input, name, value)
    {
        if (strcmp(name, wanted) != 0 && !is_unset(value))
            return err_set(err, ERR_USAGE, "enfilade-bridge does not support the parameter '%.*s'", SHOWN_MAX, name);
    }
    value = json_object_get(c->input, wanted);
    if (!json_is_string(value))
        return err_set(err, ERR_USAGE, "the body must be a JSON object with the string '%s'", wanted);
    *ret_text = BYTES(json_string_value(value), json_string_length(value));
    return 0;
}

static int begin_transit(struct call *c, const char *parameter, struct bytes *ret_text, struct err *err)
{
    for (size_t i = 0; i < c->api->keys.count; i++)
        if (bytes_equal(c->api->keys.at[i].path, c->path))
            c->key = c->api->keys.at[i].name;
    if (c->key == NULL)
        return err_set(err, ERR_POLICY, "enfilade-bridge was not started with --key %.*s", SHOWN(c->path));
    TRY(read_parameter(c, parameter, ret_text, err));
    c->plain = wiped_heap_alloc(ret_text->len + WRAPPING_KEY_OVERHEAD);
    c->cipher = wiped_heap_alloc(ret_text->len + WRAPPING_KEY_OVERHEAD);
    return c->plain != NULL && c->cipher != NULL ? 0 : err_set(err, ERR_NOMEM, "out of memory");
}

/* Like base64_decode, which would copy the text to memory that is not locked. Only the canonical spelling passes. */
static int decode_plaintext(struct call *c, struct bytes text, size_t *ret_len)
{
    if (text.len % 4 != 0 || EVP_DecodeBlock(c->plain, text.p, (int)text.len) < 0)
        return ERR_FORMAT;
    size_t len = text.len / 4 * 3;
    for (size_t i = 1; len > 0 && i <= 2 && text.p[text.len - i] == '='; i++)
        len--;
    const int again_len = EVP_EncodeBlock(c->cipher, c->plain, (int)len);
    *ret_len = len;
    return bytes_equal(BYTES(c->cipher, (size_t)again_len), text) ? 0 : ERR_FORMAT;
}

static int transit_encrypt(struct call *c, struct err *err)
{
    struct bytes text;
    struct wrapping_key_id id;
    char prefix[sizeof(CIPHERTEXT_PREFIX ":") + WRAPPING_KEY_ID_LEN];
    size_t len = 0;
    TRY(begin_transit(c, "plaintext", &text, err));
    if (decode_plaintext(c, text, &len) != 0)
        return err_set(err, ERR_USAGE, "the plaintext must be base64, with padding and on one line");
    if (len > VAULT_PLAINTEXT_MAX)
        return err_set(err, ERR_USAGE, "the plaintext may have up to %zu bytes", VAULT_PLAINTEXT_MAX);
    TRY(wrapping_key_encrypt(&c->api->source, c->key, BYTES(c->plain, len), &id, c->cipher, err));
    (void)snprintf(prefix, sizeof(prefix), CIPHERTEXT_PREFIX "%s:", id.text);
    c->output = json_pack("{s:{s:o}}", "data", "ciphertext",
                          base64_after(prefix, BYTES(c->cipher, len + WRAPPING_KEY_OVERHEAD)));
    return 0;
}

static int transit_decrypt(struct call *c, struct err *err)
{
    struct bytes text;
    struct wrapping_key_id id;
    size_t len = 0;
    TRY(begin_transit(c, "ciphertext", &text, err));
    if (!take_prefix(&text, CIPHERTEXT_PREFIX) || wrapping_key_parse_id(take_until(&text, ':'), &id) != 0 ||
        base64_decode(text, c->cipher, text.len, &len) != 0)
        return err_set(err, ERR_USAGE, "the ciphertext was not made by enfilade-bridge");
    TRY(wrapping_key_decrypt(&c->api->source, c->key, &id, BYTES(c->cipher, len), c->plain, err));
    c->output =
        json_pack("{s:{s:o}}", "data", "plaintext", base64_after("", BYTES(c->plain, len - WRAPPING_KEY_OVERHEAD)));
    return 0;
}

/* ---- key-value */

/* Version 0, like none, means the newest. */
static int wanted_version(struct bytes query, size_t *ret_version, struct err *err)
{
    *ret_version = 0;
    while (query.len > 0) {
        struct bytes digits = take_until(&query, '&');
        if (!take_prefix(&digits, "version="))
            continue;
        *ret_version = 0;
        for (size_t i = 0; i < digits.len; i++) {
            if (digits.p[i] < '0' || digits.p[i] > '9' || i >= 9)
                return err_set(err, ERR_USAGE, "the version must be a number of up to 9 digits");
            *ret_version = *ret_version * 10 + (size_t)(digits.p[i] - '0');
        }
    }
    return 0;
}

static int find_version(const struct call *c, const char **ret_name, size_t *ret_version, struct err *err)
{
    const struct vault_paths *secrets = &c->api->secrets;
    size_t wanted = 0, count = 0;
    TRY(wanted_version(c->request->query, &wanted, err));
    for (size_t i = 0; i < secrets->count && (wanted == 0 || count < wanted); i++)
        if (bytes_equal(secrets->at[i].path, c->path)) {
            *ret_name = secrets->at[i].name;
            count++;
        }
    if (count == 0)
        return err_set(err, ERR_NOT_FOUND, "enfilade-bridge was not started with --secret %.*s", SHOWN(c->path));
    if (count < wanted)
        return err_set(err, ERR_NOT_FOUND, "'%.*s' has no version %zu", SHOWN(c->path), wanted);
    *ret_version = count;
    return 0;
}

/* Returns NULL if the value is not UTF-8. */
static json_t *fields_of(struct bytes value)
{
    const char *text = value.len > 0 ? (const char *)value.p : "";
    struct bytes after_mark = BYTES(text, value.len);
    (void)take_prefix(&after_mark, "\xef\xbb\xbf"); /* editors on Windows write a byte order mark */
    json_t *fields = json_loadb((const char *)after_mark.p, after_mark.len, JSON_REJECT_DUPLICATES, NULL);
    if (json_is_object(fields))
        return fields;
    json_decref(fields);
    return json_pack("{s:o}", "data", json_stringn(text, value.len));
}

static int read_secret(struct call *c, struct err *err)
{
    const char *name = NULL;
    size_t version = 0;
    struct bytes value;
    TRY(find_version(c, &name, &version, err));
    TRY(c->api->source.get(c->api->source.arg, name, &value, err));
    if (wrapping_key_is_key(value))
        return err_set(err, ERR_POLICY, "'%s' is a key, and enfilade-bridge never reveals a key", name);
    json_t *fields = fields_of(value);
    if (fields == NULL)
        return err_set(err, ERR_CONFIG, "the secret '%s' is not UTF-8 text: store it in hex or base64", name);
    c->output = json_pack("{s:{s:o,s:{s:I,s:s,s:s,s:b,s:n}}}", "data", "data", fields, "metadata", "version",
                          (json_int_t)version, "created_time", CREATED_TIME, "deletion_time", "", "destroyed", 0,
                          "custom_metadata");
    return 0;
}

/* Clients ask this to learn which version of the key-value API a mount has. */
static int describe_mount(struct call *c, struct err *err)
{
    json_t *path = json_sprintf("%.*s/", SHOWN(c->mount));
    if (path == NULL)
        return err_set(err, ERR_USAGE, "the name of the mount is not UTF-8");
    c->output = json_pack("{s:{s:s},s:{s:o,s:s,s:{s:s}}}", "options", "version", "2", "data", "path", path, "type",
                          "kv", "options", "version", "2");
    return 0;
}

/* ---- paths */

static int dispatch(struct call *c, struct err *err)
{
    const enum http_method method = c->request->method;
    const bool is_get = method == HTTP_METHOD_GET, is_write = method == HTTP_METHOD_PUT || method == HTTP_METHOD_POST;
    c->path = c->request->path;
    if (is_get && (take_prefix(&c->path, "/v1/sys/internal/ui/mounts/") || take_prefix(&c->path, "/v1/sys/mounts/"))) {
        c->mount = take_until(&c->path, '/');
        return describe_mount(c, err);
    }
    if (take_prefix(&c->path, "/v1/")) {
        c->mount = take_until(&c->path, '/');
        if (is_write && take_prefix(&c->path, "encrypt/"))
            return transit_encrypt(c, err);
        if (is_write && take_prefix(&c->path, "decrypt/"))
            return transit_decrypt(c, err);
        if (is_get && take_prefix(&c->path, "data/"))
            return read_secret(c, err);
    }
    /* Not 404, which clients take for a secret that does not exist. */
    return err_set(err, ERR_USAGE, "enfilade-bridge only encrypts, decrypts and reads secrets, and does not serve %.*s",
                   SHOWN(c->request->path));
}

static struct vault_answer answer_with(enum http_code code, json_t *output)
{
    const size_t len = json_dumpb(output, NULL, 0, JSON_COMPACT);
    struct vault_answer answer = {code, len > 0 ? wiped_heap_alloc(len + 1) : NULL};
    if (answer.json == NULL || json_dumpb(output, answer.json, len, JSON_COMPACT) != len) {
        wiped_heap_free(answer.json);
        answer = (struct vault_answer){HTTP_UNAVAILABLE, NULL};
    }
    json_decref(output);
    return answer;
}

/* Vault's clients repeat a request after 5xx, but not after 4xx. */
static enum http_code status_of(int code)
{
    if (code == ERR_USAGE)
        return HTTP_BAD_REQUEST;
    if (code == ERR_NOT_FOUND)
        return HTTP_NOT_FOUND;
    if (err_exit(code) == EXIT_DENIED)
        return HTTP_FORBIDDEN;
    return err_exit(code) == EXIT_UNAVAILABLE ? HTTP_UNAVAILABLE : HTTP_FAILED;
}

struct vault_answer vault_api_error(const struct err *err)
{
    struct buf text;
    buf_init(&text, (size_t)4 * ERR_TEXT_MAX);
    buf_printable(&text, bytes_str(err->text));
    json_t *output = json_pack("{s:[s]}", "errors", buf_cstr(&text));
    buf_done(&text);
    return answer_with(status_of(err->code), output);
}

int vault_api_answer(const struct vault_api *api, const struct http_message *request, struct vault_answer *ret)
{
    struct call c = {.api = api, .request = request};
    struct err err = {0};
    const size_t failure_count = wiped_heap_failure_count();
    int rc = dispatch(&c, &err);
    if (wiped_heap_failure_count() != failure_count) { /* Jansson may have taken valid JSON for something else */
        json_decref(c.output);
        rc = err_set(&err, ERR_BUSY, "enfilade-bridge has no locked memory left: try again, or " WIPED_HEAP_ADVICE);
    }
    json_decref(c.input);
    wiped_heap_free(c.plain);
    wiped_heap_free(c.cipher);
    if (rc == SECRET_PENDING)
        return rc;
    *ret = rc == 0 ? answer_with(HTTP_OK, c.output) : vault_api_error(&err);
    return 0;
}

struct bytes vault_api_token(const struct http_message *request)
{
    struct bytes token = http_reader_header(request, "X-Vault-Token");
    struct bytes bearer = http_reader_header(request, "Authorization");
    return token.len == 0 && take_prefix(&bearer, "Bearer ") ? bearer : token;
}
