/* proxy: parses the header incrementally.
 *
 * It has a 12-byte signature, the version and command, the family and a u16be length, followed by that many bytes of
 * addresses and TLVs. */
#include "common/net/proxy.h"
#include "common/base/minmax.h"
#include <string.h>

#define FIXED_LEN 16u

enum { AT_COMMAND = 12, AT_FAMILY = 13, AT_LENGTH = 14 };
enum { COMMAND_LOCAL = 0x20, COMMAND_PROXY = 0x21 };
enum { TCP_IPV4 = 0x11, TCP_IPV6 = 0x21 };
enum { IPV4_LEN = 12, IPV6_LEN = 36 }; /* two addresses and two ports */

static const uint8_t signature[AT_COMMAND] = {0x0d, 0x0a, 0x0d, 0x0a, 0x00, 0x0d, 0x0a, 0x51, 0x55, 0x49, 0x54, 0x0a};

/* Consumes input until `end` bytes of the header have been seen. */
static void take(struct proxy_header *h, struct bytes *data, size_t end)
{
    size_t len = h->seen < end ? min_size(end - h->seen, data->len) : 0;
    if (len == 0)
        return;

    if (h->seen < sizeof(h->kept))
        memcpy(h->kept + h->seen, data->p, min_size(len, sizeof(h->kept) - h->seen));
    h->seen += len;
    *data = BYTES(data->p + len, data->len - len);
}

static int check_fixed(const uint8_t *fixed, size_t rest_len, struct err *err)
{
    uint8_t command = fixed[AT_COMMAND], family = fixed[AT_FAMILY];
    if (command != COMMAND_LOCAL && command != COMMAND_PROXY)
        return err_set(err, ERR_FORMAT, "a PROXY header with an unknown version or command");
    if (FIXED_LEN + rest_len > PROXY_HEADER_MAX)
        return err_set(err, ERR_TOO_LONG, "a PROXY header of more than %u bytes", PROXY_HEADER_MAX);
    if (command == COMMAND_LOCAL)
        return 0;
    if (family != TCP_IPV4 && family != TCP_IPV6)
        return err_set(err, ERR_FORMAT, "a PROXY header for a client that is not on TCP over IPv4 or IPv6");
    if (rest_len < (family == TCP_IPV4 ? IPV4_LEN : IPV6_LEN))
        return err_set(err, ERR_FORMAT, "a PROXY header that is too short for its addresses");
    return 0;
}

int proxy_feed(struct proxy_header *h, struct bytes *data, struct err *err)
{
    take(h, data, FIXED_LEN);
    if (memcmp(h->kept, signature, min_size(h->seen, sizeof(signature))) != 0)
        return err_set(err, ERR_FORMAT, "no PROXY protocol version 2 header: configure the load balancer to send one");
    if (h->seen < FIXED_LEN)
        return 0;

    size_t rest_len = (size_t)h->kept[AT_LENGTH] << 8 | h->kept[AT_LENGTH + 1];
    TRY(check_fixed(h->kept, rest_len, err));
    take(h, data, FIXED_LEN + rest_len);
    if (h->seen < FIXED_LEN + rest_len)
        return 0;

    h->result = h->kept[AT_COMMAND] == COMMAND_LOCAL ? PROXY_LOCAL : PROXY_CLIENT;
    if (h->result == PROXY_CLIENT && h->kept[AT_FAMILY] == TCP_IPV6) {
        memcpy(h->address, h->kept + FIXED_LEN, 16);
    } else if (h->result == PROXY_CLIENT) {
        h->address[10] = h->address[11] = 0xff;
        memcpy(h->address + 12, h->kept + FIXED_LEN, 4);
    }
    return 0;
}
