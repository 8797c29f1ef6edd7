/* snp_keys: verifies AMD's certificate chains, which are ARK, ASK, VCEK or ARK, ASVK, VLEK.
 *
 * There are two kinds of collateral item. One like "snp-genoa-vcek" holds the two upper certificates and the CRL.
 * "snp-CHIP-TCB" holds a VCEK with its chain, for hosts that do not supply the right one to their VMs.
 *
 * A new product's root is not built in. Its items are named after that root's fingerprint, so they cannot replace other
 * items, and they are used only under a policy that lists the root. */
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/evidence/snp/snp.h"
#include <stdio.h>
#include <string.h>

#define OID "1.3.6.1.4.1.3704.1."
#define NAMED_LEN 16    /* bytes of a fingerprint or a chip's id in an item's name */
#define NEW_ROOTS_MAX 3 /* so that their certificates fit into one struct x509_given */

static const char *kind_of(bool is_vlek)
{
    return is_vlek ? "vlek" : "vcek";
}

/* `root` is NULL for a product whose root is built in. */
static void name_product(const struct snp_product *p, const uint8_t *root, bool is_vlek, name_text ret)
{
    (void)snprintf(ret, sizeof(name_text), "snp-%.32s-%s",
                   root != NULL ? hex_text(BYTES(root, NAMED_LEN)).text : p->lower_name, kind_of(is_vlek));
}

static void name_chip(const uint8_t *root, struct bytes chip_id, const uint8_t tcb[SNP_COMPONENTS], name_text ret)
{
    uint8_t id[NAMED_LEN] = {0};
    memcpy(id, chip_id.p, min_size(chip_id.len, sizeof(id)));
    const struct value_text chip = hex_text(BYTES_OF(id)), levels = hex_text(BYTES(tcb, SNP_COMPONENTS));

    if (root == NULL)
        (void)snprintf(ret, sizeof(name_text), "snp-%.32s-%.10s", chip.text, levels.text);
    else
        (void)snprintf(ret, sizeof(name_text), "snp-%.32s-%.16s-%.10s", hex_text(BYTES(root, NAMED_LEN)).text,
                       chip.text, levels.text);
}

static const uint8_t *new_root(const struct snp_product *p, const struct x509_chain *chain)
{
    return p == &snp_new_product ? chain->root : NULL;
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
    /* The key is certified for one TCB. Without this comparison, compromised old firmware could report a newer TCB. */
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

bool snp_keys_need_other(const struct snp_report *r, const X509 *leaf, struct err *why)
{
    struct snp_report assumed = *r;
    assumed.product = &snp_products[r->has_fmc ? SNP_TURIN : SNP_MILAN]; /* only the layout matters */
    return !r->is_vlek && !bytes_is_zero(r->chip_id) &&
           check_leaf(&(struct verification){.err = why}, &assumed, leaf) != 0;
}

/* The roots in a policy's `ark` under which this report's collateral may be stored. */
static size_t new_root_count(const struct verification *q, const struct snp_report *r)
{
    size_t count = snp_may_be(r, &snp_new_product) ? q->anchors->root_count : 0;
    return min_size(count, NEW_ROOTS_MAX);
}

static int find_vcek(struct verification *q, const struct snp_report *r, const char *why, struct piece *ret)
{
    name_text name;
    for (size_t i = 0; i < new_root_count(q, r); i++) {
        name_chip(q->anchors->roots[i].p, r->chip_id, r->reported, name);
        *ret = verification_collateral(q, name);
        if (piece_part(ret, "leaf.der").len > 0)
            return 0;
    }

    name_chip(NULL, r->chip_id, r->reported, name);
    *ret = verification_collateral(q, name);
    if (piece_part(ret, "leaf.der").len == 0)
        return REFUSE(q, COLLATERAL, "%s: fetch and import %s", why, name);
    return 0;
}

static void add_upper(const struct piece *from, struct x509_given *to, size_t *count)
{
    to->texts[(*count)++] = piece_part(from, "intermediate.pem");
    to->texts[(*count)++] = piece_part(from, "root_ark.pem");
}

/* The report's product selects the root. The chain comes from the host, or otherwise from the collateral. */
static int find_chain(struct verification *q, const struct snp_report *r, struct bytes leaf, const char *why,
                      struct x509_chain *ret)
{
    struct piece from = *q->piece;
    if (leaf.len == 0) {
        TRY(find_vcek(q, r, why, &from));
        leaf = piece_part(&from, "leaf.der");
    }

    const char *pins[SNP_PRODUCTS + 1] = {NULL};
    size_t count = 1;
    struct x509_given given = {.texts = {leaf}, .pins = pins};
    add_upper(&from, &given, &count);
    bool is_complete = given.texts[1].len > 0 && given.texts[2].len > 0;

    name_text name;
    if (!is_complete) {
        for (size_t i = 0; i < new_root_count(q, r); i++) {
            name_product(&snp_new_product, q->anchors->roots[i].p, r->is_vlek, name);
            from = verification_collateral(q, name);
            add_upper(&from, &given, &count);
        }
    }

    for (size_t i = 0, n = 0; i < SNP_PRODUCTS; i++) {
        if (!snp_may_be(r, &snp_products[i]))
            continue;
        pins[n++] = snp_products[i].root;
        if (is_complete)
            continue;
        name_product(&snp_products[i], NULL, r->is_vlek, name);
        from = verification_collateral(q, name);
        add_upper(&from, &given, &count);
    }

    return x509_chain(q, &given, ret);
}

/* All factors of a stage share their anchors. The claim `ark` makes sure that a root from one factor does not satisfy
 * another. Roots that come with certificates are not from a policy, but from `evidence verify --trust-given`. */
static void describe_root(struct verification *q, const struct snp_product *p, const struct x509_chain *chain)
{
    bool is_from_policy = false;
    if (q->anchors->certificates.len == 0)
        for (size_t i = 0; i < q->anchors->root_count; i++)
            is_from_policy |= bytes_equal(q->anchors->roots[i], BYTES_OF(chain->root));

    if (p == &snp_new_product || (is_from_policy && !str_equal(hex_text(BYTES_OF(chain->root)).text, p->root)))
        field_hex(q, q->claims.fields, "ark", BYTES_OF(chain->root));
}

static int check_revocation(struct verification *q, const struct snp_report *r, const struct x509_chain *chain)
{
    name_text name;
    name_product(r->product, new_root(r->product, chain), r->is_vlek, name);
    struct piece item = verification_collateral(q, name);
    struct bytes crl = piece_part(&item, "crl.der");
    verification_caveat(q, crl.len == 0, &caveat_no_revocation);
    if (crl.len == 0)
        return 0;

    struct validity valid;
    TRY(x509_crl(q, crl, chain, 2, &valid));
    x509_collateral_dates(q, valid, NULL);
    return 0;
}

/* `why` says why `leaf` is absent. */
static int find_key(struct verification *q, struct snp_report *r, struct bytes leaf, const char *why, EVP_PKEY **ret)
{
    struct x509_chain chain;
    struct snp_new_chain other;
    int rc = find_chain(q, r, leaf, why, &chain);
    if (rc != 0 && q->claims.failed == CHECK_TRUST && snp_read_new_chain(q, q->piece, &other))
        return REFUSE(q, TRUST, "this release does not know the product %s; a policy can trust its root with ark: [%s]",
                      other.name, other.root);
    TRY(rc);

    TRY(x509_in_date(q, &chain));
    TRY(REQUIRE(q, KEY, bytes_is(x509_name(chain.at[0]), r->is_vlek ? "SEV-VLEK" : "SEV-VCEK"),
                "the report and the certificate name different kinds of key"));
    const struct snp_product *p = snp_signs_for(chain.at[1], chain.at[chain.count - 1], r->is_vlek);
    TRY(REQUIRE(q, CHAIN, chain.count == 3 && p != NULL && snp_may_be(r, p),
                "the certificates are for another product or kind of key"));

    /* A host can leave its certificate out, so it gains nothing if an outdated one is ignored. */
    struct err difference = {.code = 0};
    if (leaf.len > 0 && snp_keys_need_other(r, chain.at[0], &difference))
        return find_key(q, r, BYTES_NONE, difference.text, ret);

    r->product = p;
    describe_root(q, p, &chain);
    TRY(check_leaf(q, r, chain.at[0]));
    *ret = X509_get0_pubkey(chain.at[0]);
    return check_revocation(q, r, &chain);
}

int snp_keys_find(struct verification *q, struct snp_report *r, struct bytes leaf, EVP_PKEY **ret)
{
    return find_key(q, r, leaf, "no certificate came with the report", ret);
}

/* ---- collateral */

static int endorse_chip(struct verification *q, const struct snp_product *p, const struct x509_chain *chain,
                        struct collateral_label *label)
{
    uint8_t tcb[SNP_COMPONENTS];
    struct bytes chip_id = x509_extension(chain->at[0], OID "4");
    TRY(REQUIRE(q, COLLATERAL, p != NULL && chip_id.len > 0, "leaf.der is not a VCEK"));

    TRY(read_tcb(q, chain->at[0], p, tcb));
    name_chip(new_root(p, chain), chip_id, tcb, label->name);
    x509_collateral_dates(q, chain->valid, label);
    return 0;
}

int snp_keys_endorse(struct verification *q, struct collateral_label *label)
{
    const char *pins[SNP_PRODUCTS + 1] = {NULL};
    struct bytes leaf = piece_part(q->piece, "leaf.der"), ask = piece_part(q->piece, "intermediate.pem");
    struct x509_given given = {.texts = {leaf.len > 0 ? leaf : ask, ask, piece_part(q->piece, "root_ark.pem")},
                               .pins = pins};
    struct x509_chain chain;
    struct validity valid;
    struct snp_new_chain other;
    bool is_new = snp_read_new_chain(q, q->piece, &other);
    for (size_t i = 0; i < SNP_PRODUCTS; i++)
        pins[i] = is_new ? other.root : snp_products[i].root;
    TRY(x509_chain(q, &given, &chain));

    const X509 *signer = chain.at[leaf.len > 0 ? 1 : 0], *ark = chain.at[chain.count - 1];
    bool is_vlek = leaf.len == 0 && snp_signs_for(signer, ark, true) != NULL;
    const struct snp_product *p = snp_signs_for(signer, ark, is_vlek);
    TRY(REQUIRE(q, TRUST, !is_new || p == &snp_new_product, "a known product's certificate leads to an unknown root"));

    if (leaf.len > 0)
        return endorse_chip(q, p, &chain, label);

    TRY(REQUIRE(q, COLLATERAL, p != NULL, "intermediate.pem is neither an ASK nor an ASVK"));
    /* Only the CRL's signature is checked here, because a CRL that revokes this ASK must also reach the nodes. */
    struct x509_chain root = {.at = {chain.at[1]}, .count = 1};
    TRY(x509_crl(q, piece_part(q->piece, "crl.der"), &root, 0, &valid));

    name_product(p, new_root(p, &chain), is_vlek, label->name);
    x509_collateral_dates(q, valid, label);
    x509_label_chain(&chain, label);
    return 0;
}
