/* snp_keys: verifies and fetches AMD's certificate chains, which are ARK, ASK, VCEK or ARK, ASVK, VLEK.
 *
 * There are two kinds of collateral item. One like "snp-genoa-vcek" holds the two upper certificates and the CRL.
 * "snp-CHIP-TCB" holds a VCEK with its chain, for hosts that do not supply it to their VMs. */
#include "common/evidence/snp/snp.h"
#include <stdio.h>
#include <string.h>

#define OID "1.3.6.1.4.1.3704.1."

static const char *kind_of(bool is_vlek)
{
    return is_vlek ? "vlek" : "vcek";
}

static void name_product(const struct snp_product *p, bool is_vlek, name_text ret)
{
    (void)snprintf(ret, sizeof(name_text), "snp-%s-%s", p->lower_name, kind_of(is_vlek));
}

static void name_chip(struct bytes chip_id, const uint8_t tcb[SNP_COMPONENTS], name_text ret)
{
    uint8_t id[16] = {0};
    char id_hex[2 * sizeof(id) + 1], tcb_hex[2 * SNP_COMPONENTS + 1];
    memcpy(id, chip_id.p, chip_id.len < sizeof(id) ? chip_id.len : sizeof(id));
    hex_encode(BYTES_OF(id), id_hex);
    hex_encode(BYTES(tcb, SNP_COMPONENTS), tcb_hex);
    (void)snprintf(ret, sizeof(name_text), "snp-%s-%s", id_hex, tcb_hex);
}

/* A version 2 report is not accepted from Turin, because its TCB layout would be ambiguous. */
static bool may_be(const struct snp_report *r, size_t product)
{
    return r->product != NULL ? r->product == &snp_products[product] : product != SNP_TURIN;
}

/* Returns the product that an ASK or ASVK names, or NULL if x is not such a certificate. */
static const struct snp_product *signs_for(const X509 *x, bool is_vlek)
{
    for (size_t i = 0; i < SNP_PRODUCTS; i++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "SEV-%s%s", is_vlek ? "VLEK-" : "", snp_products[i].name);
        if (bytes_is(x509_name(x), name))
            return &snp_products[i];
    }
    return NULL;
}

static int read_tcb(struct verification *q, const X509 *leaf, const struct snp_product *p, uint8_t ret[SNP_COMPONENTS])
{
    static const char *const oids[] = {OID "3.9", OID "3.1", OID "3.2", OID "3.3", OID "3.8"};
    for (size_t i = 0; i < SNP_COMPONENTS; i++) {
        struct cursor c = {x509_extension(leaf, oids[i])};
        uint64_t level = 0;
        if (p->tcb_at[i] >= 0 && (x509_take_number(&c, &level) != 0 || c.left.len > 0 || level > UINT8_MAX))
            return REFUSE(q, KEY, "the certificate's extension %s is missing, malformed or duplicated", oids[i]);
        ret[i] = (uint8_t)level;
    }
    return 0;
}

static int check_leaf(struct verification *q, const struct snp_report *r, const X509 *leaf)
{
    uint8_t tcb[SNP_COMPONENTS];
    TRY(read_tcb(q, leaf, r->product, tcb));
    TRY(REQUIRE(q, KEY, memcmp(tcb, r->reported, sizeof(tcb)) == 0, "the certificate does not match the reported TCB"));
    if (r->is_vlek) {
        struct cursor c = {x509_extension(leaf, OID "5")};
        struct bytes provider;
        TRY(REQUIRE(q, KEY, x509_take(&c, V_ASN1_IA5STRING, &provider) == 0, "the VLEK names no provider"));
        field_text(q, q->claims.fields, "provider", provider);
        return 0;
    }
    size_t len = r->product->chip_id_len;
    TRY(REQUIRE(q, KEY, !bytes_is_zero(r->chip_id), "the host masks the chip's id"));
    bool is_same = bytes_equal(x509_extension(leaf, OID "4"), field_at(r->chip_id, 0, len)); /* not DER-encoded */
    return REQUIRE(q, KEY, is_same && bytes_is_zero(field_at(r->chip_id, len, 64 - len)),
                   "the VCEK is for another chip");
}

/* The report's product selects the root. The chain comes from the host, or otherwise from the collateral. */
static int find_chain(struct verification *q, const struct snp_report *r, struct bytes leaf, struct x509_chain *ret)
{
    const char *pins[SNP_PRODUCTS + 1] = {NULL};
    struct piece from = *q->piece;
    name_text name;
    if (leaf.len == 0) {
        name_chip(r->chip_id, r->reported, name);
        from = verification_collateral(q, name);
        leaf = piece_part(&from, "leaf.der");
    }
    if (leaf.len == 0)
        return REFUSE(q, COLLATERAL, "no certificate came with the report: fetch and import %s", name);
    struct x509_given given = {
        {leaf, piece_part(&from, "intermediate.pem"), piece_part(&from, "root_ark.pem")}, pins, false};
    for (size_t i = 0, n = 0; i < SNP_PRODUCTS; i++) {
        if (!may_be(r, i))
            continue;
        pins[n++] = snp_products[i].root;
        if (given.texts[1].len > 0 && given.texts[2].len > 0)
            continue;
        name_product(&snp_products[i], r->is_vlek, name);
        from = verification_collateral(q, name);
        given.texts[2 * n + 1] = piece_part(&from, "intermediate.pem");
        given.texts[2 * n + 2] = piece_part(&from, "root_ark.pem");
    }
    return x509_chain(q, &given, ret);
}

static int check_revocation(struct verification *q, const struct snp_report *r, const struct x509_chain *chain)
{
    name_text name;
    struct validity valid;
    name_product(r->product, r->is_vlek, name);
    struct piece item = verification_collateral(q, name);
    struct bytes crl = piece_part(&item, "crl.der");
    verification_caveat(q, crl.len == 0, &caveat_no_revocation);
    if (crl.len == 0)
        return 0;
    TRY(x509_crl(q, crl, chain, 2, &valid));
    x509_collateral_dates(q, valid, NULL);
    return 0;
}

int snp_keys_find(struct verification *q, struct snp_report *r, struct bytes leaf, EVP_PKEY **ret)
{
    struct x509_chain chain;
    TRY(find_chain(q, r, leaf, &chain));
    TRY(x509_in_date(q, &chain));
    TRY(REQUIRE(q, KEY, bytes_is(x509_name(chain.at[0]), r->is_vlek ? "SEV-VLEK" : "SEV-VCEK"),
                "the report and the certificate name different kinds of key"));
    const struct snp_product *p = signs_for(chain.at[1], r->is_vlek);
    TRY(REQUIRE(q, CHAIN, chain.count == 3 && p != NULL && may_be(r, (size_t)(p - snp_products)),
                "the certificates are for another product or kind of key"));
    r->product = p;
    TRY(check_leaf(q, r, chain.at[0]));
    *ret = X509_get0_pubkey(chain.at[0]);
    return check_revocation(q, r, &chain);
}

/* ---- collateral */

static int endorse_chip(struct verification *q, const struct x509_chain *chain, struct collateral_label *label)
{
    uint8_t tcb[SNP_COMPONENTS];
    const struct snp_product *p = signs_for(chain->at[1], false);
    struct bytes chip_id = x509_extension(chain->at[0], OID "4");
    TRY(REQUIRE(q, COLLATERAL, p != NULL && chip_id.len > 0, "leaf.der is not a VCEK"));
    TRY(read_tcb(q, chain->at[0], p, tcb));
    name_chip(chip_id, tcb, label->name);
    x509_collateral_dates(q, chain->valid, label);
    return 0;
}

int snp_keys_endorse(struct verification *q, struct collateral_label *label)
{
    const char *pins[SNP_PRODUCTS + 1] = {NULL};
    struct bytes leaf = piece_part(q->piece, "leaf.der"), ask = piece_part(q->piece, "intermediate.pem");
    struct x509_given given = {{leaf.len > 0 ? leaf : ask, ask, piece_part(q->piece, "root_ark.pem")}, pins, false};
    struct x509_chain chain;
    struct validity valid;
    for (size_t i = 0; i < SNP_PRODUCTS; i++)
        pins[i] = snp_products[i].root;
    TRY(x509_chain(q, &given, &chain));
    if (leaf.len > 0)
        return endorse_chip(q, &chain, label);
    bool is_vlek = signs_for(chain.at[0], true) != NULL;
    const struct snp_product *p = signs_for(chain.at[0], is_vlek);
    TRY(REQUIRE(q, COLLATERAL, p != NULL, "intermediate.pem is neither an ASK nor an ASVK"));
    /* Only the CRL's signature is checked here, because a CRL that revokes this ASK must also reach the nodes. */
    struct x509_chain root = {.at = {chain.at[1]}, .count = 1};
    TRY(x509_crl(q, piece_part(q->piece, "crl.der"), &root, 0, &valid));
    name_product(p, is_vlek, label->name);
    x509_collateral_dates(q, valid, label);
    x509_label_chain(&chain, label);
    return 0;
}

static int fetch_item(struct verification *q, const struct fetcher *f, const char *base_path, const char *file,
                      const char *part)
{
    struct fetch_request r = {.service = "amd", .default_url = "https://kdsintf.amd.com"};
    struct piece item = {.format = bytes_str("snp")};
    struct bytes body;
    (void)snprintf(r.path, sizeof(r.path), "%s/cert_chain", base_path);
    TRY(f->ask(f->arg, q, &r, &body, NULL));
    piece_add(&item, "intermediate.pem", body); /* the ARK follows in it */
    (void)snprintf(r.path, sizeof(r.path), "%s/%s", base_path, file);
    TRY(f->ask(f->arg, q, &r, &body, NULL));
    piece_add(&item, part, body);
    return f->keep(f->arg, q, &item);
}

static int fetch_for(struct verification *q, const struct snp_report *r, const struct snp_product *p, bool has_leaf,
                     const struct fetcher *f)
{
    char base_path[32], id[2 * 64 + 1], fmc[16] = "", file[256];
    const uint8_t *tcb = r->reported;
    (void)snprintf(base_path, sizeof(base_path), "/%s/v1/%s", kind_of(r->is_vlek), p->name);
    TRY(fetch_item(q, f, base_path, "crl", "crl.der"));
    if (has_leaf || r->is_vlek) /* only the cloud provider can fetch a VLEK */
        return 0;
    hex_encode(field_at(r->chip_id, 0, p->chip_id_len), id);
    if (p->tcb_at[SNP_FMC] >= 0)
        (void)snprintf(fmc, sizeof(fmc), "fmcSPL=%u&", tcb[SNP_FMC]);
    (void)snprintf(file, sizeof(file), "%s?%sblSPL=%u&teeSPL=%u&snpSPL=%u&ucodeSPL=%u", id, fmc, tcb[SNP_BL],
                   tcb[SNP_TEE], tcb[SNP_SNP], tcb[SNP_UCODE]);
    return fetch_item(q, f, base_path, file, "leaf.der");
}

int snp_keys_fetch(struct verification *q, const struct snp_report *r, struct bytes leaf, const struct fetcher *f)
{
    if (r->product == NULL && leaf.len == 0)
        return REFUSE(q, COLLATERAL, "a version 2 report does not name its product, so its host must supply the VCEK");
    for (size_t i = 0; i < SNP_PRODUCTS; i++)
        if (may_be(r, i))
            TRY(fetch_for(q, r, &snp_products[i], leaf.len > 0, f));
    return 0;
}
