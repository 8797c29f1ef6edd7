/* snp: verifies an SEV-SNP report, and defines the format's caveats and policy keys. */
#include "common/evidence/snp/snp.h"

#define POLICY_MIGRATE_MA (1u << 18)
#define POLICY_DEBUG (1u << 19)
#define PLATFORM_ALIAS_CHECKED (1u << 5)

const struct caveat snp_milan = {"milan", CHECK_POLICY,
                                 .words = "it comes from a Milan CPU, whose reports can be forged"};
const struct caveat snp_report_v2 = {"report-v2", CHECK_POLICY, .words = "its firmware is too old to identify the CPU"};
const struct caveat snp_old_tcb = {"old-tcb", CHECK_TCB,
                                   .words = "its firmware or microcode is below the built-in minimum"};
const struct caveat snp_no_alias_check = {"no-alias-check", CHECK_POLICY,
                                          .words = "its memory was not checked for aliases (BadRAM)"};

int snp_authenticate(struct verification *q, struct snp_report *r, struct bytes leaf)
{
    verification_caveat(q, (r->policy & POLICY_DEBUG) != 0, &caveat_debug);
    verification_caveat(q, (r->policy & POLICY_MIGRATE_MA) != 0, &caveat_migration);
    verification_caveat(q, r->version == 2, &snp_report_v2);
    verification_caveat(q, (r->platform_info & PLATFORM_ALIAS_CHECKED) == 0, &snp_no_alias_check);

    /* The product is described whenever it is known, even if its key is refused. */
    EVP_PKEY *key;
    int rc = snp_keys_find(q, r, leaf, &key);
    if (r->product != NULL) {
        field_set(q, q->claims.fields, "product", json_string(r->product->lower_name));
        verification_caveat(q, r->product == &snp_products[SNP_MILAN], &snp_milan);
        for (size_t i = 0; i < SNP_COMPONENTS; i++)
            verification_caveat(q, r->least[i] < r->product->floor[i], &snp_old_tcb);
    }
    TRY(rc);

    return REQUIRE(q, SIGNATURE, key_verify(key, "ES384", r->signed_bytes, BYTES_OF(r->signature)),
                   "the report's signature does not verify");
}

static int verify(struct verification *q)
{
    struct snp_report r;
    TRY(snp_report_read(q, piece_part(q->piece, "report.bin"), q->claims.fields, &r));
    verification_set_report_data(q, r.report_data);

    /* The digest of the author's key counts only if the report says that such a key was used. */
    if (json_integer_value(claims_at(&q->claims, "author_key_en")) == 1)
        field_set(q, q->claims.fields, "author", json_incref(claims_at(&q->claims, "author_key_digest")));
    return snp_authenticate(q, &r, piece_part(q->piece, "leaf.der"));
}

static int fetch(struct verification *q, const struct fetcher *f)
{
    struct snp_report r;
    TRY(snp_report_read(q, piece_part(q->piece, "report.bin"), q->claims.fields, &r));
    return snp_keys_fetch(q, &r, piece_part(q->piece, "leaf.der"), f);
}

static const struct claim_rule rules[] = {
    RULE("measurement", HEX, "measurement", RULE_IDENTIFIES | RULE_SUGGESTED, .len = 48),
    RULE("host_data", HEX, "host_data", RULE_SUGGESTED, .len = 32),
    RULE("id_key_digest", HEX, "id_key_digest", RULE_IDENTIFIES, .len = 48),
    RULE("author_key_digest", HEX, "author", RULE_IDENTIFIES, .len = 48),
    RULE("family_id", HEX, "family_id", 0, .len = 16, .with = "id_key_digest"),
    RULE("image_id", HEX, "image_id", 0, .len = 16, .with = "id_key_digest"),
    SNP_RULES("", 0),
    RULES_END,
};

const struct evidence_format snp_format = {
    .name = "snp",
    .title = "AMD SEV-SNP report",
    .subject = OF_TEE,
    .binding = BY_FIELD,
    .parts = LIST_OF("report.bin", "leaf.der", "intermediate.pem", "root_ark.pem"),
    .rules = rules,
    .chips = LIST_OF("chip_id"),
    .allowable = CAVEATS_OF(&caveat_debug, &caveat_migration, &caveat_stale_collateral, SNP_CAVEATS),
    .items = LIST_OF("snp-"),
    .item_parts = LIST_OF("crl.der"),
};
const struct evidence_verifier snp_verifier = {.verify = verify, .endorse = snp_keys_endorse, .fetch = fetch};
