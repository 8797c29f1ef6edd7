/* padded_serial: moves the needless zeros into the number's length, where OpenSSL accepts them.
 *
 * `02 LEN 00 ... 00` becomes `02 8N 00 ... LEN-N`. That moves no other byte, and the verifier can undo it. */
#include "orchestrator/attest/padded_serial.h"
#include "common/base/bytes.h"
#include "common/base/minmax.h"
#include <string.h>

#define LONG_HEADER_LEN 4 /* 30 82, and two bytes of length */
#define SERIAL_MAX 32
#define PADDED_MAX 8192

/* Returns the offset of the serial number's tag in the signed part of a certificate, or 0. */
static size_t find_serial(struct bytes signed_part)
{
    static const uint8_t version_3[] = {0xa0, 3, V_ASN1_INTEGER, 1, 2, V_ASN1_INTEGER};
    const size_t at = LONG_HEADER_LEN + sizeof(version_3) - 1;
    if (signed_part.len < at + SERIAL_MAX + 3)
        return 0;
    return memcmp(signed_part.p + LONG_HEADER_LEN, version_3, sizeof(version_3)) == 0 ? at : 0;
}

static void move_padding_to_length(uint8_t *serial)
{
    const uint8_t len = serial[1], *digits = serial + 2;
    uint8_t count = 0;
    while (len <= SERIAL_MAX && count + 1 < len && digits[count] == 0 && digits[count + 1] < 0x80)
        count++;
    if (count == 0)
        return;

    serial[1] = 0x80 | count;
    serial[1 + count] = (uint8_t)(len - count);
}

static bool move_padding_to_number(uint8_t *serial)
{
    const uint8_t count = serial[1] & 0x7f;
    if (serial[1] <= 0x80 || count > SERIAL_MAX || !bytes_is_zero(BYTES(serial + 2, count - 1u)))
        return false;

    const size_t len = (size_t)serial[1 + count] + count;
    serial[1] = (uint8_t)len;
    serial[1 + count] = 0;
    return len <= SERIAL_MAX;
}

X509 *padded_serial_parse(const uint8_t **p, size_t len)
{
    uint8_t copy[PADDED_MAX];
    len = min_size(len, sizeof(copy));
    const size_t at = len > LONG_HEADER_LEN ? find_serial(BYTES(*p + LONG_HEADER_LEN, len - LONG_HEADER_LEN)) : 0;
    if (at == 0)
        return NULL;

    memcpy(copy, *p, len);
    move_padding_to_length(copy + LONG_HEADER_LEN + at);

    const uint8_t *end = copy;
    X509 *certificate = d2i_X509(NULL, &end, (long)len);
    *p += end - copy;
    return certificate;
}

bool padded_serial_is_signed_by(const X509 *certificate, const X509 *issuer)
{
    uint8_t der[PADDED_MAX], *end = der;
    const int len = i2d_X509(certificate, NULL);
    if (len < 2 * LONG_HEADER_LEN || len > PADDED_MAX || i2d_X509(certificate, &end) != len)
        return false;

    uint8_t *part = der + LONG_HEADER_LEN;
    const int part_len = LONG_HEADER_LEN + (part[2] << 8 | part[3]);
    const size_t at = part[1] == 0x82 && part_len < end - part ? find_serial(BYTES(part, (size_t)part_len)) : 0;
    if (at == 0 || !move_padding_to_number(part + at))
        return false;

    const ASN1_BIT_STRING *signature = NULL;
    const X509_ALGOR *algorithm = NULL;
    X509_get0_signature(&signature, &algorithm, certificate);
    ASN1_STRING bytes = {.length = part_len, .type = V_ASN1_SEQUENCE, .data = part};
    const ASN1_TYPE value = {.type = V_ASN1_SEQUENCE, .value.sequence = &bytes};
    return ASN1_item_verify(ASN1_ITEM_rptr(ASN1_ANY), algorithm, signature, &value, X509_get0_pubkey(issuer)) == 1;
}
