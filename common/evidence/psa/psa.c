/* psa: verifies a PSA attestation token in the profile of RFC 9783 or in one of the two earlier profiles. */
#include "common/evidence/psa/psa.h"

enum { SOFTWARE_MEASUREMENT = 2, SOFTWARE_SIGNER = 5 };
enum { CLIENT_ID = 2394, LEGACY_CLIENT_ID = -75001, LEGACY_BOOT_SEED = -75004, LEGACY_NO_SOFTWARE = -75007 };
enum { SECURED = 0x30, DEBUG_OUTSIDE_ROOT = 0x40, DEBUG_OF_ROOT = 0x50 }; /* a lifecycle's upper byte */

const struct psa_labels psa_labels = {265, 10, 256, 2396, 2395, 2399};
static const struct psa_labels legacy_labels = {-75000, -75008, -75009, -75003, -75002, -75006};

bool psa_is_hash(struct bytes data)
{
    return data.len == 32 || data.len == 48 || data.len == 64;
}

static int read_software(struct verification *q, const struct item *all)
{
    if (all->kind == ITEM_NONE)
        return 0;
    TRY(REQUIRE(q, FORMAT, all->kind == ITEM_ARRAY && all->count > 0, "its software components are not a list"));

    json_t *measurements = field_set(q, q->claims.fields, "software", json_array());
    json_t *signers = field_set(q, q->claims.fields, "software_signers", json_array());
    for (size_t i = 0; i < all->count; i++) {
        struct bytes measurement = item_bytes(item_get(&all->at[i], SOFTWARE_MEASUREMENT));
        TRY(REQUIRE(q, FORMAT, psa_is_hash(measurement), "a software component has no measurement"));
        field_hex(q, measurements, NULL, measurement);
        field_hex(q, signers, NULL, item_bytes(item_get(&all->at[i], SOFTWARE_SIGNER)));
    }
    return 0;
}

int psa_read(struct verification *q, const struct item *token, const struct psa_labels *labels)
{
    struct bytes instance = item_bytes(item_get(token, labels->instance));
    struct bytes implementation = item_bytes(item_get(token, labels->implementation));
    const struct item *lifecycle = item_get(token, labels->lifecycle);

    TRY(REQUIRE(q, FORMAT, psa_is_hash(item_bytes(item_get(token, labels->nonce))),
                "it must have one nonce of 32, 48 or 64 bytes"));
    TRY(REQUIRE(q, FORMAT, instance.len == 33 && instance.p[0] == 1 && implementation.len == 32,
                "its instance or implementation id is missing or malformed"));
    TRY(REQUIRE(q, FORMAT, lifecycle->kind == ITEM_NUMBER, "it has no lifecycle claim"));

    field_hex(q, q->claims.fields, "instance_id", instance);
    field_hex(q, q->claims.fields, "implementation_id", implementation);
    item_describe(q, q->claims.fields, "lifecycle", lifecycle);
    return read_software(q, item_get(token, labels->software));
}

int psa_authenticate(struct verification *q, const struct cose *c)
{
    json_int_t state = json_integer_value(claims_at(&q->claims, "lifecycle")) / 256;
    bool is_debug = state == DEBUG_OUTSIDE_ROOT || state == DEBUG_OF_ROOT;
    verification_caveat(q, is_debug, &caveat_debug);

    TRY(key_verify_anchored(q, c->alg, c->signed_bytes, c->signature));
    return REQUIRE(q, STATUS, state == SECURED || is_debug, "its lifecycle is not secured");
}

static int find_labels(struct verification *q, const struct item *token, const struct psa_labels **ret)
{
    const struct item *profile = item_get(token, psa_labels.profile);
    bool is_known;
    if (profile->kind != ITEM_NONE) {
        *ret = &psa_labels;
        is_known = bytes_is(item_text(profile), "tag:psacertified.org,2023:psa#tfm") ||
                   bytes_is(item_text(profile), "http://arm.com/psa/2.0.0");
    } else {
        const struct item *legacy = item_get(token, legacy_labels.profile); /* optional in that profile */
        *ret = &legacy_labels;
        is_known = legacy->kind == ITEM_NONE || bytes_is(item_text(legacy), "PSA_IOT_PROFILE_1");
    }
    return REQUIRE(q, FORMAT, is_known, "its profile is unknown");
}

static int check_mandatory(struct verification *q, const struct item *token, bool is_legacy)
{
    bool has_none = item_get(token, LEGACY_NO_SOFTWARE)->kind != ITEM_NONE;
    bool has_some = claims_at(&q->claims, "software") != NULL;
    TRY(REQUIRE(q, FORMAT, has_some ? !has_none : has_none && is_legacy,
                "it must either list software components or declare that it has none"));

    TRY(REQUIRE(q, FORMAT, item_get(token, is_legacy ? psa_labels.nonce : legacy_labels.nonce)->kind == ITEM_NONE,
                "it has two nonces"));
    TRY(REQUIRE(q, FORMAT, !is_legacy || item_bytes(item_get(token, LEGACY_BOOT_SEED)).len >= 32,
                "it has no boot seed"));
    return REQUIRE(q, FORMAT, item_get(token, is_legacy ? LEGACY_CLIENT_ID : CLIENT_ID)->kind == ITEM_NUMBER,
                   "it has no client id");
}

static int verify(struct verification *q)
{
    const struct psa_labels *labels;
    struct cose c;
    struct item token;
    TRY(cose_parse(q, piece_part(q->piece, "token.cbor"), &c));
    TRY(item_parse(q, c.payload, &token));
    TRY(find_labels(q, &token, &labels));
    TRY(psa_read(q, &token, labels));

    item_describe_pairs(q, q->claims.fields, &token);
    verification_set_report_data(q, item_get(&token, labels->nonce)->bytes);
    q->claims.is_read = true;

    TRY(check_mandatory(q, &token, labels == &legacy_labels));
    return psa_authenticate(q, &c);
}

static const struct claim_rule rules[] = {PSA_RULES(RULE_IDENTIFIES), RULES_END};

const struct evidence_format psa_format = {
    .name = "psa",
    .title = "PSA attestation token",
    .parts = LIST_OF("token.cbor"),
    .rules = rules,
    .chips = LIST_OF("instance_id"),
    .allowable = CAVEATS_OF(&caveat_debug),
};
const struct evidence_verifier psa_verifier = {.verify = verify};
