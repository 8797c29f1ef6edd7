/* proxy: parses the PROXY protocol version 2 header, with which a load balancer reports its client's address.
 *
 * TLVs are skipped. The parser is pure and allocates nothing. Source: section 2.2 of proxy-protocol.txt in HAProxy's
 * documentation. */
#ifndef ENFILADE_NET_PROXY_H
#define ENFILADE_NET_PROXY_H

#include "common/base/bytes.h"

#define PROXY_HEADER_MAX 4096u /* bytes, with the TLVs */

enum proxy_result {
    PROXY_INCOMPLETE,
    PROXY_LOCAL,  /* the balancer's own connection, such as a health check */
    PROXY_CLIENT, /* `address` is the client's */
};

struct proxy_header { /* the caller zeroes it */
    enum proxy_result result;
    uint8_t address[16]; /* IPv4 as ::ffff:a.b.c.d */
    uint8_t kept[32];    /* the fixed part and the source address */
    size_t seen;
};

/* Consumes only the header's bytes from the front of *data. Call it until h->result is not PROXY_INCOMPLETE. Returns
 * ERR_FORMAT if there is no valid header for TCP over IPv4 or IPv6, or ERR_TOO_LONG. */
MUST_CHECK int proxy_feed(struct proxy_header *h, struct bytes *data, struct err *err);

#endif
