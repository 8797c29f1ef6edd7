/* nitro: the attester for AWS Nitro Enclaves: one ioctl of /dev/nsm, with CBOR both ways.
 *
 *   {"Attestation": {"user_data": null, "nonce": bind, "public_key": null}}
 *   {"Attestation": {"document": bytes}}, or {"Error": text}
 *
 * Source: Linux, include/uapi/linux/nsm.h, which older distributions lack. */
#include "orchestrator/attest/attest.h"
#include <cbor.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define DEVICE_DEFAULT "/dev/nsm"
#define REQUEST_MAX 256 /* ours has 111 bytes */
#define RESPONSE_MAX 0x3000

struct exchange {
    uint64_t request, request_len, response, response_len; /* the driver sets the last */
};
#define IOCTL_RAW _IOWR(0x0a, 0, struct exchange)

struct nitro {
    const char *path;
    int fd;
};

static int nitro_open(const char *const *settings, void **ret, struct err *err)
{
    const char *path = settings_text(settings, "nsm", DEVICE_DEFAULT);
    int fd = open(path, O_RDWR | O_CLOEXEC | O_NOCTTY);
    if (fd < 0 && errno == ENOENT)
        return err_set(err, ERR_UNAVAILABLE, "%s does not exist yet: is this a Nitro enclave?", path);
    if (fd < 0)
        return err_set(err, ERR_CONFIG, "%s: %s", path, strerror(errno));
    struct nitro *n = malloc(sizeof(*n));
    if (n == NULL) {
        (void)close(fd);
        return err_set(err, ERR_NOMEM, "out of memory");
    }
    *n = (struct nitro){path, fd};
    *ret = n;
    return 0;
}

static void nitro_close(void *attester)
{
    struct nitro *n = attester;
    (void)close(n->fd);
    free(n);
}

static uint8_t *put_key(uint8_t *at, const char *key)
{
    return mempcpy(at + cbor_encode_string_start(strlen(key), at, 1), key, strlen(key));
}

static size_t encode_request(const uint8_t *bind, uint8_t ret[REQUEST_MAX])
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
    for (size_t i = 0; map != NULL && cbor_isa_map(map) && i < cbor_map_size(map); i++)
        if (bytes_is(text_of(cbor_map_handle(map)[i].key), key))
            return cbor_map_handle(map)[i].value;
    return NULL;
}

static int pack(const cbor_item_t *answer, struct buf *out, struct err *err)
{
    const cbor_item_t *document = member(member(answer, "Attestation"), "document");
    struct bytes refusal = text_of(member(answer, "Error"));
    struct piece p = {.format = bytes_str("nitro")};
    if (refusal.len > 0)
        return err_set(err, ERR_IO, "the module refuses: %.*s", (int)refusal.len, (const char *)refusal.p);
    if (document != NULL && cbor_isa_bytestring(document) && cbor_bytestring_is_definite(document))
        piece_add(&p, "attestation.cbor", BYTES(cbor_bytestring_handle(document), cbor_bytestring_length(document)));
    if (p.count == 0)
        return err_set(err, ERR_IO, "the module's answer holds no document");
    return piece_pack(&p, out, err);
}

static int nitro_make(void *attester, const struct attest_job *job, struct buf *out, struct err *err)
{
    const struct nitro *n = attester;
    uint8_t request[REQUEST_MAX], response[RESPONSE_MAX] = {0};
    struct cbor_load_result loaded;
    struct exchange x = {(uintptr_t)request, encode_request(job->bind, request), (uintptr_t)response, sizeof(response)};
    if (ioctl(n->fd, IOCTL_RAW, &x) != 0) {
        if (errno == EPERM)
            return err_set(err, ERR_CONFIG, "%s answers only with CAP_SYS_ADMIN", n->path);
        if (errno == ENOTTY)
            return err_set(err, ERR_CONFIG, "%s is not a Nitro Secure Module", n->path);
        return err_set(err, ERR_IO, "%s: %s", n->path, strerror(errno));
    }
    cbor_item_t *answer =
        x.response_len <= sizeof(response) ? cbor_load(response, (size_t)x.response_len, &loaded) : NULL;
    int rc = pack(answer, out, err);
    if (answer != NULL)
        cbor_decref(&answer);
    return rc;
}

const struct attester_kind nitro_attester = {
    .name = "nitro",
    .source = "the Nitro Secure Module",
    .keys = "nsm",
    .formats = "nitro",
    .open = nitro_open,
    .make = nitro_make,
    .close = nitro_close,
};
