/* vault_fuzz: passes any input to the bridge's Vault API as a request, and as the value of a secret and of a key.
 *
 * Every answer must be JSON, and none may contain the key. */
#include "common/http/wiped_heap.h"
#include "orchestrator/bridge/vault_api.h"
#include "tests/fuzz/bridge_source.h"
#include <jansson.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void add_path(struct vault_paths *paths, const char *path, const char *name)
{
    paths->at[paths->count++] = (struct vault_path){bytes_str(path), name};
}

static void check(const struct vault_api *api, const struct http_message *request, struct bytes input)
{
    struct vault_answer answer;
    require(vault_api_token(request).len <= input.len);
    require(vault_api_answer(api, request, &answer) == 0 && answer.json != NULL);
    require(strncmp(answer.json, "{\"errors\":[\"", 12) == 0 ? answer.code != HTTP_OK : answer.code == HTTP_OK);
    json_error_t error;
    json_t *parsed = json_loads(answer.json, JSON_ALLOW_NUL, &error);
    require(json_is_object(parsed) || json_error_code(&error) == json_error_stack_overflow);
    require_no_key(bytes_str(answer.json), input);
    json_decref(parsed);
    wiped_heap_free(answer.json);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const names[] = {"k", "input", "refused"};
    const struct bytes input = BYTES(data, size);
    struct fuzz_source source = {.input = input};
    struct vault_api api = {.source = {fuzz_get, fuzz_peek, &source}};
    struct http_reader *reader = NULL;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        add_path(&api.keys, names[i], names[i]);
        add_path(&api.secrets, names[i], names[i]);
        add_path(&api.secrets, "1", names[i]);
    }
    require(http_reader_new(HTTP_KIND_REQUEST, HTTP_POST_MAX, &reader) == 0);
    if (http_reader_feed(reader, input) == 0 && http_reader_message(reader) != NULL)
        check(&api, http_reader_message(reader), input);
    http_reader_free(reader);

    const struct http_message fixed[] = {
        {.method = HTTP_METHOD_GET, .path = bytes_str("/v1/m/data/input")},
        {.method = HTTP_METHOD_PUT,
         .path = bytes_str("/v1/m/encrypt/input"),
         .body = bytes_str("{\"plaintext\":\"\"}")},
        {.method = HTTP_METHOD_PUT, .path = bytes_str("/v1/m/encrypt/k"), .body = input},
        {.method = HTTP_METHOD_PUT, .path = bytes_str("/v1/m/decrypt/k"), .body = input}};
    for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++)
        check(&api, &fixed[i], input);
    return 0;
}
