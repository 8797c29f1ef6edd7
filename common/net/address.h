/* address: where to listen or to call, as written in configurations and rosters: "host:port", "[v6]:port". */
#ifndef ENFILADE_NET_ADDRESS_H
#define ENFILADE_NET_ADDRESS_H

#include "common/base/err.h"
#include <stdint.h>

struct sockaddr_storage;

/* "127.0.0.11:7600" or "[::1]:7600". The only name is "localhost", which stands for 127.0.0.1. ERR_FORMAT. */
MUST_CHECK int address_parse(const char *text, struct sockaddr_storage *ret);
/* Does address_parse accept the text, and does it name the loopback interface? */
bool address_is_loopback(const char *text);

#define ADDRESS_HOST_MAX 253 /* of a name, RFC 1035 §2.3.4 */
struct address {
    char host[ADDRESS_HOST_MAX + 1]; /* as written, without brackets */
    uint16_t port;                   /* 1..65535 */
    bool is_name;                    /* resolve.h asks where it is */
};
/* Where to call. A name is one of RFC 1123 §2.1 in either case, with or without a dot at its end; its last label is not
 * a number, which a resolver would take for a part of an IPv4 address. ERR_FORMAT; text says which part is wrong. */
MUST_CHECK int address_read(const char *text, struct address *ret, struct err *err);

#define ADDRESS_TEXT_MAX 56 /* "[", an IPv6 address, "]:65535" */
/* The opposite of address_parse. */
void address_text(const struct sockaddr_storage *a, char ret[ADDRESS_TEXT_MAX]);
/* Where to listen for who calls `called` (as address_read takes it): there; or when that is a name, which may mean
 * something else on its own host, at its port and the host of `listen` (numeric). ERR_FORMAT. */
MUST_CHECK int address_listen(const char *called, const char *listen, char ret[ADDRESS_TEXT_MAX]);

#endif
