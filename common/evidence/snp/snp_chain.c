/* snp_chain: tells from their names which product AMD's certificates are for. */
#include "common/base/prefix.h"
#include "common/evidence/snp/snp.h"
#include <ctype.h>
#include <stdio.h>

/* The TCB's layout must agree, so a version 2 report is not accepted from Turin. */
bool snp_may_be(const struct snp_report *r, const struct snp_product *p)
{
    return r->product != NULL ? r->product == p : r->has_fmc == (p->tcb_at[SNP_FMC] >= 0);
}

static bool is_named(const X509 *ask, bool is_vlek, const char *product)
{
    char name[32];
    (void)snprintf(name, sizeof(name), "SEV-%s%s", is_vlek ? "VLEK-" : "", product);
    return bytes_is(x509_name(ask), name);
}

/* Reads NAME from "ARK-NAME". It becomes part of a URL, so only letters and digits are accepted. */
static bool read_product(const X509 *root, struct snp_new_chain *ret)
{
    struct bytes name = x509_name(root);
    if (!bytes_take_prefix(&name, "ARK-") || name.len == 0 || name.len >= sizeof(ret->name))
        return false;
    for (size_t i = 0; i < name.len; i++)
        if (name.p[i] > 'z' || !isalnum(name.p[i]))
            return false;

    WORDS_COPY_BYTES(ret->name, name);
    return true;
}

const struct snp_product *snp_signs_for(const X509 *ask, const X509 *root, bool is_vlek)
{
    for (size_t i = 0; i < SNP_PRODUCTS; i++)
        if (is_named(ask, is_vlek, snp_products[i].name))
            return &snp_products[i];

    struct snp_new_chain other;
    if (read_product(root, &other) && is_named(ask, is_vlek, other.name))
        return &snp_new_product;
    return NULL;
}

bool snp_read_new_chain(struct verification *q, const struct piece *p, struct snp_new_chain *ret)
{
    STACK_OF(X509) *upper = NULL, *roots = NULL;
    if (x509_read(q, piece_part(p, "intermediate.pem"), &upper) != 0 ||
        x509_read(q, piece_part(p, "root_ark.pem"), &roots) != 0)
        return false;

    const X509 *ask = sk_X509_value(upper, 0);
    const X509 *root = sk_X509_num(roots) > 0 ? sk_X509_value(roots, 0) : sk_X509_value(upper, 1);
    uint8_t hash[HASH_LEN];
    if (ask == NULL || root == NULL || X509_digest(root, EVP_sha256(), hash, NULL) != 1)
        return false;

    hex_encode(BYTES_OF(hash), ret->root);
    return read_product(root, ret) &&
           (snp_signs_for(ask, root, false) == &snp_new_product || snp_signs_for(ask, root, true) == &snp_new_product);
}
