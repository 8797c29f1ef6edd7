/* sgx: verifies the DCAP quote of an Intel SGX enclave. */
#include "common/evidence/dcap/dcap.h"

#define ATTRIBUTE_INIT 1u
#define ATTRIBUTE_DEBUG 2u
enum { ATTRIBUTES_AT = 48, REPORT_DATA_AT = 320 }; /* in the Enclave Report Body of Intel's DCAP quote format */

static int verify(struct verification *q)
{
    struct dcap_quote quote;
    json_t *body = field_set(q, q->claims.fields, "body", json_object());
    TRY(dcap_quote_read(q, piece_part(q->piece, "quote.bin"), false, q->claims.fields, &quote));

    uint64_t attributes = field_le(quote.body, ATTRIBUTES_AT, 8);
    field_table(q, body, quote.body, dcap_enclave_fields);
    verification_set_report_data(q, field_at(quote.body, REPORT_DATA_AT, 64));
    verification_caveat(q, (attributes & ATTRIBUTE_DEBUG) != 0, &caveat_debug);

    TRY(dcap_authenticate(q, &quote));
    return REQUIRE(q, STATUS, (attributes & ATTRIBUTE_INIT) != 0, "the enclave is not initialised");
}

static int fetch(struct verification *q, const struct fetcher *f)
{
    struct dcap_quote quote;
    TRY(dcap_quote_read(q, piece_part(q->piece, "quote.bin"), false, q->claims.fields, &quote));
    return dcap_collateral_fetch(q, &quote, f);
}

static const struct claim_rule rules[] = {
    RULE("mrenclave", HEX, "body.mrenclave", RULE_IDENTIFIES | RULE_SUGGESTED, .len = 32),
    RULE("mrsigner", HEX, "body.mrsigner", RULE_IDENTIFIES, .len = 32, .with = "isv_prod_id"),
    RULE("isv_prod_id", EQUAL, "body.isv_prod_id", 0, .with = "min_isv_svn"),
    RULE("min_isv_svn", LEAST, "body.isv_svn", 0, .with = "mrsigner"),
    RULE("config_id", HEX, "body.config_id", 0, .len = 64),
    DCAP_RULES(""),
    RULES_END,
};

const struct evidence_format sgx_format = {
    .name = "sgx",
    .title = "Intel SGX quote",
    .subject = OF_TEE,
    .binding = BY_FIELD,
    .parts = LIST_OF("quote.bin"),
    .rules = rules,
    .chips = LIST_OF("pck.ppid", "pck.platform_instance"),
    .allowable = CAVEATS_OF(DCAP_CAVEATS),
    .items = LIST_OF("sgx-"),
    .item_parts = LIST_OF(DCAP_ITEM_PARTS),
};
const struct evidence_verifier sgx_verifier = {.verify = verify, .endorse = dcap_collateral_endorse, .fetch = fetch};
