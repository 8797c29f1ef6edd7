/* proxy: reads the header of HAProxy's PROXY protocol, version 2, with which a load balancer begins a connection.
 *
 * The header says where the balancer's client is. Its TLVs are skipped. Pure, and it allocates nothing.
 * Source: proxy-protocol.txt in the documentation of HAProxy, section 2.2. */
#ifndef ENFILADE_NET_PROXY_H
#define ENFILADE_NET_PROXY_H

#include "common/base/bytes.h"

#define PROXY_HEADER_MAX 4096u /* bytes, with the TLVs */

enum proxy_result {
    PROXY_INCOMPLETE,
    PROXY_LOCAL,  /* the balancer's own connection, such as a health check */
    PROXY_CLIENT, /* `address` is the client's */
};

struct proxy_header { /* zeroed at first */
    enum proxy_result result;
    uint8_t address[16]; /* IPv4 as ::ffff:a.b.c.d */
    uint8_t kept[32];    /* the fixed part and the source address */
    size_t seen;
};

/* Takes the header's bytes from the front of *data, and no more. Call it until h->result is not PROXY_INCOMPLETE.
 * ERR_FORMAT: no such header, or not one for TCP over IPv4 or IPv6. ERR_TOO_LONG. */
MUST_CHECK int proxy_feed(struct proxy_header *h, struct bytes *data, struct err *err);

#endif
