/* vault_fuzz: passes any input to the bridge's Vault API as a request, and as the value of a secret and of a key.
 *
 * Every answer must be JSON, and none may contain the key. */
#include "common/http/wiped_heap.h"
#include "orchestrator/bridge/vault_api.h"
#include "orchestrator/bridge/vault_transit.h"
#include "tests/fuzz/bridge_source.h"
#include <jansson.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void add_path(struct vault_paths *paths, const char *path, const char *name)
{
    paths->at[paths->count++] = (struct vault_path){bytes_str(path), name};
}

/* Jansson cannot represent some valid JSON. */
static void require_json(struct bytes text)
{
    json_error_t error;
    json_t *parsed = json_loadb((const char *)text.p, text.len, JSON_ALLOW_NUL, &error);
    const enum json_error_code why = parsed == NULL ? json_error_code(&error) : json_error_unknown;
    require(json_is_object(parsed) || why == json_error_stack_overflow || why == json_error_numeric_overflow ||
            why == json_error_null_byte_in_key);
    json_decref(parsed);
}

/* The first call finds no secret in memory, so that a batch is interrupted and resumed. */
static void check(const struct vault_api *api, const struct http_message *request, struct bytes input)
{
    struct fuzz_source *source = api->source.arg;
    struct vault_answer answer;
    struct wiped_buf saved = {0};
    require(vault_api_token(request).len <= input.len);
    source->is_pending = true;
    int rc = vault_api_answer(api, request, &saved, &answer);
    source->is_pending = false;
    if (rc == SECRET_PENDING)
        rc = vault_api_answer(api, request, &saved, &answer);
    require(rc == 0 && answer.json.len > 0 && saved.p == NULL);
    const struct bytes json = BYTES(answer.json.p, answer.json.len);
    const bool is_error = json.len > 12 && memcmp(json.p, "{\"errors\":[\"", 12) == 0;
    const bool has_own_status = vault_api_is_public(request) || memmem(json.p, json.len, "\"error\":", 8) != NULL;
    require(is_error ? answer.code != HTTP_OK : answer.code == HTTP_OK || has_own_status);
    require_json(json);
    require_no_key(json, input);
    wiped_heap_free(answer.json.p);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const names[] = {"k", "input", "refused"};
    const struct bytes input = BYTES(data, size);
    struct fuzz_source source = {.input = input};
    struct vault_api api = {.version = "1.0.0", .source = {fuzz_get, fuzz_peek, fuzz_is_retrying, &source}};
    struct http_reader *reader = NULL;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        add_path(&api.keys, names[i], names[i]);
        add_path(&api.secrets, names[i], names[i]);
        add_path(&api.secrets, "1", names[i]);
    }
    require(http_reader_new(HTTP_KIND_REQUEST, VAULT_REQUEST_MAX, &reader) == 0);
    if (http_reader_feed(reader, input) == 0 && http_reader_message(reader) != NULL)
        check(&api, http_reader_message(reader), input);
    http_reader_free(reader);

    const struct http_message fixed[] = {
        {.method = HTTP_METHOD_GET, .path = bytes_str("/v1/m/data/input")},
        {.method = HTTP_METHOD_GET, .path = bytes_str("/v1/m/keys/input")},
        {.method = HTTP_METHOD_GET, .path = bytes_str("/v1/sys/health"), .query = input},
        {.method = HTTP_METHOD_PUT,
         .path = bytes_str("/v1/m/encrypt/input"),
         .body = bytes_str("{\"plaintext\":\"\"}")},
        {.method = HTTP_METHOD_PUT, .path = bytes_str("/v1/m/encrypt/k"), .body = input},
        {.method = HTTP_METHOD_PUT, .path = bytes_str("/v1/m/decrypt/k"), .body = input},
        {.method = HTTP_METHOD_PUT, .path = bytes_str("/v1/m/datakey/plaintext/k"), .body = input},
        {.method = HTTP_METHOD_GET, .path = bytes_str("/v1/m/data/k"), .query = input},
        {.method = HTTP_METHOD_PUT, .path = bytes_str("/v1/m/rewrap/k"), .body = input}};
    for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++)
        check(&api, &fixed[i], input);
    return 0;
}
