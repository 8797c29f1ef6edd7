/* nsm_message: writes and reads the messages with libcbor. */
#include "orchestrator/attest/nsm_message.h"
#include "common/base/macros.h"
#include <cbor.h>
#include <string.h>

static uint8_t *put_key(uint8_t *at, const char *key)
{
    return mempcpy(at + cbor_encode_string_start(strlen(key), at, 1), key, strlen(key));
}

size_t nsm_message_request(const uint8_t *bind, uint8_t ret[NSM_REQUEST_MAX])
{
    uint8_t *at = ret;
    at = put_key(at + cbor_encode_map_start(1, at, 1), "Attestation");
    at = put_key(at + cbor_encode_map_start(3, at, 1), "user_data");
    at = put_key(at + cbor_encode_null(at, 1), "nonce");
    at += cbor_encode_bytestring_start(ATTEST_BIND_LEN, at, 2);
    at = put_key(mempcpy(at, bind, ATTEST_BIND_LEN), "public_key");
    return (size_t)(at - ret) + cbor_encode_null(at, 1);
}

static struct bytes text_of(const cbor_item_t *item)
{
    if (item == NULL || !cbor_isa_string(item) || !cbor_string_is_definite(item))
        return bytes_str("");
    return BYTES(cbor_string_handle(item), cbor_string_length(item));
}

static const cbor_item_t *member(const cbor_item_t *map, const char *key)
{
    if (map == NULL || !cbor_isa_map(map))
        return NULL;

    for (size_t i = 0; i < cbor_map_size(map); i++)
        if (bytes_is(text_of(cbor_map_handle(map)[i].key), key))
            return cbor_map_handle(map)[i].value;
    return NULL;
}

static int pack(const cbor_item_t *answer, const char *format, struct buf *out, struct err *err)
{
    const cbor_item_t *document = member(member(answer, "Attestation"), "document");
    struct bytes refusal = text_of(member(answer, "Error"));
    struct piece p = {.format = bytes_str(format)};

    if (refusal.len > 0)
        return err_set(err, ERR_IO, "the module refuses: %.*s", PRINTF_BYTES(refusal));

    if (document != NULL && cbor_isa_bytestring(document) && cbor_bytestring_is_definite(document))
        piece_add(&p, "attestation.cbor", BYTES(cbor_bytestring_handle(document), cbor_bytestring_length(document)));
    if (p.count == 0)
        return err_set(err, ERR_IO, "the module's answer holds no document");
    return piece_pack(&p, out, err);
}

int nsm_message_pack(struct bytes answer, const char *format, struct buf *out, struct err *err)
{
    struct cbor_load_result loaded;
    cbor_item_t *item = answer.len > 0 ? cbor_load(answer.p, answer.len, &loaded) : NULL;
    int rc = pack(item, format, out, err);
    if (item != NULL)
        cbor_decref(&item);
    return rc;
}
