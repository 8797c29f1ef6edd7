/* kms_api: converts between the messages of kms.proto and the calls of wrapping_key. */
#include "orchestrator/bridge/kms_api.h"
#include "common/base/cleanup.h"
#include "common/http/wiped_heap.h"
#include "orchestrator/bridge/kms.pb-c.h"
#include <assert.h>
#include <string.h>

#define SERVICE "/v2.KeyManagementService/"
#define PLAINTEXT_MAX (KMS_CIPHERTEXT_MAX - WRAPPING_KEY_OVERHEAD)

/* ---- messages */

static void *on_alloc(void *, size_t len)
{
    return wiped_heap_alloc(len);
}

static void on_free(void *, void *p)
{
    wiped_heap_free(p);
}

static ProtobufCAllocator allocator = {.alloc = on_alloc, .free = on_free};

static ProtobufCBinaryData field(struct bytes data)
{
    return (ProtobufCBinaryData){.len = data.len, .data = (uint8_t *)data.p};
}

static struct bytes view(ProtobufCBinaryData data)
{
    return BYTES(data.data, data.len);
}

static void pack(const ProtobufCMessage *message, struct grpc_response *ret)
{
    assert(protobuf_c_message_get_packed_size(message) <= sizeof(ret->message));
    ret->len = protobuf_c_message_pack(message, ret->message);
}

/* ---- calls */

static int update_key_id(struct kms_api *api, struct err *err)
{
    struct wrapping_key_id id;
    int rc = wrapping_key_current(&api->source, api->key, &id, err);
    if (rc == 0)
        wrapping_key_full_name(api->key, &id, api->key_id);
    else if (rc != SECRET_PENDING)
        api->key_id[0] = '\0';
    return rc;
}

void kms_api_on_walk_ended(struct kms_api *api, const char *name)
{
    struct err err = {0};
    if (str_equal(name, api->key))
        (void)update_key_id(api, &err);
}

/* The API server allows three seconds by default, so a healthy bridge answers with what it knows while it opens the
 * key again. The next call reports a refusal or a new key. */
static int status(struct kms_api *api, struct grpc_response *ret, struct err *err)
{
    int rc = update_key_id(api, err);
    if (rc == SECRET_PENDING && api->key_id[0] == '\0')
        return rc;

    CLEANUP(buf_done) struct buf health = {.max = (size_t)4 * ERR_TEXT_MAX};
    buf_printable(&health, bytes_str(rc < 0 ? err->text : "ok")); /* Go refuses a string that is not UTF-8 */

    Kms__StatusResponse response = KMS__STATUS_RESPONSE__INIT;
    response.version = field(bytes_str("v2"));
    response.healthz = field(buf_view(&health));
    response.key_id = field(bytes_str(api->key_id));
    pack(&response.base, ret);
    return 0;
}

static int wrap(struct kms_api *api, struct bytes plain, struct grpc_response *ret, struct err *err)
{
    Kms__EncryptResponse response = KMS__ENCRYPT_RESPONSE__INIT;
    uint8_t cipher[KMS_CIPHERTEXT_MAX];
    char key_id[SECRET_NAME_MAX + 1];
    struct wrapping_key_id id;
    if (plain.len == 0 || plain.len > PLAINTEXT_MAX)
        return err_set(err, ERR_USAGE, "the plaintext must have 1 to %u bytes", PLAINTEXT_MAX);

    TRY(wrapping_key_encrypt(&api->source, api->key, plain, &id, cipher, err));
    wrapping_key_full_name(api->key, &id, key_id);

    response.ciphertext = field(BYTES(cipher, plain.len + WRAPPING_KEY_OVERHEAD));
    response.key_id = field(bytes_str(key_id));
    pack(&response.base, ret);
    return 0;
}

static int unwrap(struct kms_api *api, const Kms__DecryptRequest *request, struct grpc_response *ret, struct err *err)
{
    Kms__Plaintext response = KMS__PLAINTEXT__INIT;
    uint8_t plain[PLAINTEXT_MAX];
    struct wrapping_key_id id;
    if (wrapping_key_parse_full_name(view(request->key_id), api->key, &id) != 0)
        return err_set(err, ERR_USAGE, "the data was not encrypted with the --key of this bridge");
    if (request->n_annotations > 0) /* the caller would take them to be authenticated with the ciphertext */
        return err_set(err, ERR_USAGE, "the data has annotations, which enfilade-bridge neither writes nor checks");
    if (request->ciphertext.len > KMS_CIPHERTEXT_MAX)
        return err_set(err, ERR_USAGE, "the ciphertext may have up to %u bytes", KMS_CIPHERTEXT_MAX);

    TRY(wrapping_key_decrypt(&api->source, api->key, &id, view(request->ciphertext), plain, err));
    response.plaintext = field(BYTES(plain, request->ciphertext.len - WRAPPING_KEY_OVERHEAD));
    pack(&response.base, ret);
    wipe(plain, sizeof(plain));
    return 0;
}

int kms_api_call(void *arg, const char *method, struct bytes request, struct grpc_response *ret, struct err *err)
{
    const bool is_encrypt = str_equal(method, SERVICE "Encrypt");
    if (str_equal(method, SERVICE "Status"))
        return status(arg, ret, err);
    if (!is_encrypt && !str_equal(method, SERVICE "Decrypt"))
        return err_set(err, ERR_VERSION, "enfilade-bridge serves only KMS v2: set `apiVersion: v2` for this provider");

    const size_t failure_count = wiped_heap_failure_count();
    ProtobufCMessage *message =
        protobuf_c_message_unpack(is_encrypt ? &kms__plaintext__descriptor : &kms__decrypt_request__descriptor,
                                  &allocator, request.len, request.p);
    if (message == NULL && wiped_heap_failure_count() != failure_count)
        return err_set(err, ERR_BUSY, "enfilade-bridge has no locked memory left");
    if (message == NULL)
        return err_set(err, ERR_USAGE, "the request is not a valid message");

    int rc;
    if (is_encrypt)
        rc = wrap(arg, view(((Kms__Plaintext *)message)->plaintext), ret, err);
    else
        rc = unwrap(arg, (Kms__DecryptRequest *)message, ret, err);
    protobuf_c_message_free_unpacked(message, &allocator);
    return rc;
}
