/* network: the terms of the factor that judges where a workload calls from. */
#ifndef ENFILADE_FACTORS_NETWORK_H
#define ENFILADE_FACTORS_NETWORK_H

#include "common/factors/factor.h"

#define CIDRS_MAX 64

struct cidr { /* IPv4 within ::ffff:0:0/96 */
    uint8_t address[16];
    unsigned prefix;
};
struct network_terms {
    struct cidr *cidrs;
    size_t cidr_count; /* 1..CIDRS_MAX */
};
extern const struct factor_type network_factor;

#endif
