/* network: requires that the workload's address is in one of the listed networks. */
#include "common/factors/network.h"
#include "common/base/mutant.h"
#include "common/factors/leaves.h"
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

static const uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

struct raw_network {
    char **cidrs;
    unsigned cidrs_count;
};
static const cyaml_schema_field_t network_fields[] = {
    FIELD_TEXTS("cidrs", CYAML_FLAG_DEFAULT, struct raw_network, cidrs, 1, CIDRS_MAX),
    CYAML_FIELD_END,
};

static bool is_v4(const uint8_t a[16])
{
    return memcmp(a, mapped, sizeof(mapped)) == 0;
}

/* Accepts only the canonical form: no bits beyond the prefix, IPv6 as inet_ntop writes it, and no mapped IPv4. */
bool network_cidr_parse(const char *text, struct cidr *ret)
{
    const char *slash = strchr(text, '/');
    char host[INET6_ADDRSTRLEN], again[INET6_ADDRSTRLEN];
    if (slash == NULL || (size_t)(slash - text) >= sizeof(host))
        return false;
    WORDS_COPY_BYTES(host, BYTES(text, (size_t)(slash - text)));

    bool is_ipv4 = strchr(host, ':') == NULL;
    int family = is_ipv4 ? AF_INET : AF_INET6;
    uint8_t *at = is_ipv4 ? ret->address + 12 : ret->address;
    if (inet_pton(family, host, at) != 1)
        return false;
    if (inet_ntop(family, at, again, sizeof(again)) == NULL || !str_equal(host, again))
        return false;

    uint64_t prefix;
    if (text_u64(slash + 1, "prefix", 0, is_ipv4 ? 32 : 128, &prefix, NULL) != 0)
        return false;
    if (!is_ipv4 && is_v4(ret->address))
        return false;

    if (is_ipv4)
        memcpy(ret->address, mapped, sizeof(mapped));
    ret->prefix = (unsigned)prefix + (is_ipv4 ? 96 : 0);

    for (unsigned bit = ret->prefix; bit < 128; bit++)
        if ((ret->address[bit / 8] >> (7 - bit % 8) & 1) != 0)
            return false;
    return true;
}

static int read_network(struct reader *r, const void *raw, void *ret_terms)
{
    const struct raw_network *n = raw;
    struct network_terms *f = ret_terms;
    TRY(read_array(r, n->cidrs_count, sizeof(*f->cidrs), &f->cidrs));
    f->cidr_count = n->cidrs_count;

    for (size_t i = 0; i < n->cidrs_count; i++) {
        char key[64];
        (void)snprintf(key, sizeof(key), "network.cidrs[%zu]", i);
        if (strncmp(n->cidrs[i], "::ffff:", 7) == 0 && strchr(n->cidrs[i], '.') != NULL)
            return read_fail(r, ERR_FORMAT, key,
                             "'%.50s': write it as IPv4, like 10.1.0.0/16, which covers mapped addresses", n->cidrs[i]);
        if (!network_cidr_parse(n->cidrs[i], &f->cidrs[i]))
            return read_fail(r, ERR_FORMAT, key,
                             "'%.50s' is not a network like 10.1.0.0/16 or fd00::/8 (no bits beyond the prefix)",
                             n->cidrs[i]);
    }
    return 0;
}

static bool in_cidr(const struct cidr *c, const uint8_t address[16])
{
    unsigned whole = c->prefix / 8, rest = c->prefix % 8;
    if (memcmp(c->address, address, whole) != 0)
        return false;
    if (rest == 0)
        return true;

    uint8_t mask = (uint8_t)(0xff << (8 - rest));
    return (c->address[whole] & mask) == (address[whole] & mask);
}

bool network_holds(const struct network_terms *f, const uint8_t address[16])
{
    for (size_t i = 0; i < f->cidr_count; i++)
        if (in_cidr(&f->cidrs[i], address))
            return true;
    return false;
}

bool network_address_parse(const char *text, uint8_t ret[16])
{
    memcpy(ret, mapped, sizeof(mapped));
    return inet_pton(AF_INET, text, ret + 12) == 1 || inet_pton(AF_INET6, text, ret) == 1;
}

void network_address_text(const uint8_t a[16], char ret[NETWORK_TEXT_MAX])
{
    (void)inet_ntop(is_v4(a) ? AF_INET : AF_INET6, is_v4(a) ? a + 12 : a, ret, NETWORK_TEXT_MAX);
}

unsigned network_prefix(const struct cidr *c)
{
    return is_v4(c->address) ? c->prefix - 96 : c->prefix;
}

static int evaluate_network(const void *terms, const struct appraise_facts *facts, struct explanation *ret)
{
    const struct network_terms *f = terms;
    char text[NETWORK_TEXT_MAX];
    for (size_t i = 0; i < f->cidr_count; i++) {
        const struct cidr *c = &f->cidrs[i];
        network_address_text(c->address, text);
        explanation_expected(ret, "%s%s/%u", i > 0 ? ", " : "", text, network_prefix(c));
    }

    network_address_text(facts->address, text);
    explanation_actual(ret, "%s", text);
    return network_holds(f, facts->address) || mutant("CLIENT_ADDRESS") ? 0 : ERR_NETWORK;
}

static struct factor_strength strength_of(const void *)
{
    return (struct factor_strength){NEEDS_NOTHING, .effort = 2};
}

const struct factor_type network_factor = {
    .name = "network",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_network, network_fields)},
    .read = read_network,
    .terms_len = sizeof(struct network_terms),
    .evaluate = evaluate_network,
    .strength = strength_of,
    .lead_in = "an address in ",
};
