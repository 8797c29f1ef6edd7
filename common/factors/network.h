/* network: declares the terms of the factor that checks a workload's network address. */
#ifndef ENFILADE_FACTORS_NETWORK_H
#define ENFILADE_FACTORS_NETWORK_H

#include "common/factors/factor.h"

#define CIDRS_MAX 64

struct cidr { /* an IPv4 network is stored as a part of ::ffff:0:0/96 */
    uint8_t address[16];
    unsigned prefix;
};

struct network_terms {
    struct cidr *cidrs;
    size_t cidr_count; /* 1..CIDRS_MAX */
};
extern const struct factor_type network_factor;

#define NETWORK_TEXT_MAX 46 /* INET6_ADDRSTRLEN */

bool network_holds(const struct network_terms *f, const uint8_t address[16]);
bool network_cidr_parse(const char *text, struct cidr *ret);   /* the caller must zero *ret */
bool network_address_parse(const char *text, uint8_t ret[16]); /* IPv4, IPv6 or mapped */
void network_address_text(const uint8_t a[16], char ret[NETWORK_TEXT_MAX]);
unsigned network_prefix(const struct cidr *c); /* the prefix length as the policy writes it */

#endif
