/* kms_fuzz: passes any input to the bridge's KMS service as an HTTP/2 connection, and as the message of each call.
 *
 * The connection's calls wait for the key during the first half of the input. No output may contain the key. */
#include "orchestrator/bridge/kms_api.h"
#include "tests/fuzz/bridge_source.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool drain(struct grpc_session *session, struct bytes input)
{
    struct bytes output;
    while (grpc_session_output(session, &output) == 0) {
        if (output.len == 0)
            return true;
        require_no_key(output, input);
    }
    return false;
}

static void check_connection(struct kms_api *api, struct fuzz_source *source, struct bytes input)
{
    const struct grpc_service service = {kms_api_call, api};
    const size_t half = input.len / 2;
    struct grpc_session *session = NULL;
    require(grpc_session_new(&service, &session) == 0);
    source->is_pending = true;
    bool is_open = grpc_session_feed(session, BYTES(input.p, half)) == 0 && drain(session, input);
    source->is_pending = false;
    if (is_open) {
        kms_api_on_walk_ended(api, api->key);
        grpc_session_retry(session);
        if (grpc_session_feed(session, BYTES(input.p + half, input.len - half)) == 0)
            (void)drain(session, input);
    }
    grpc_session_free(session);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const methods[] = {"/v2.KeyManagementService/Encrypt", "/v2.KeyManagementService/Decrypt"};
    const struct bytes input = BYTES(data, size);
    struct fuzz_source source = {.input = input};
    struct kms_api api = {.key = size % 8 == 7 ? "refused" : "k",
                          .source = {fuzz_get, fuzz_peek, fuzz_is_retrying, &source}};
    if (size > 0)
        check_connection(&api, &source, input);
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        struct grpc_response response = {.len = 0};
        struct err err = {0};
        int rc = kms_api_call(&api, methods[i], input, &response, &err);
        require(rc == 0 ? response.len <= GRPC_RESPONSE_MAX : rc == err.code);
        require_no_key(BYTES(response.message, response.len), input);
    }
    return 0;
}
