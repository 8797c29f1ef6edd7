/* cca: verifies the token of an Arm CCA realm, and the platform token that certifies its key.
 *
 * Source: draft-ffm-rats-cca-token. */
#include "common/evidence/psa/psa.h"
#include <stdio.h>

enum { TAG_COLLECTION = 399, TAG_CMW = 907, CMW_EAT_CWT = 263, PLATFORM_TOKEN = 44234, REALM_TOKEN = 44241 };
enum { CHALLENGE = 10, PROFILE = 265, PLATFORM_CONFIG = 2401, PLATFORM_HASH = 2402 };
enum { RPV = 44235, REALM_HASH, RAK, RIM, REMS, RAK_HASH };

struct token {
    struct cose cose;
    struct item claims;
};

static bool is_one_of(const struct item *i, const char *const *texts)
{
    while (*texts != NULL && !bytes_is(item_text(i), *texts))
        texts++;
    return *texts != NULL;
}

static int read_token(struct verification *q, const struct item *top, int64_t label, const char *name,
                      struct token *ret)
{
    const struct item *entry = item_get(top, label);
    if (top->tag == TAG_CMW) {
        TRY(REQUIRE(q, FORMAT,
                    entry->kind == ITEM_ARRAY && entry->count == 2 && entry->at[0].kind == ITEM_NUMBER &&
                        entry->at[0].number == CMW_EAT_CWT,
                    "its %s token is missing or has the wrong media type", name));
        entry = &entry->at[1];
    }

    TRY(REQUIRE(q, FORMAT, entry->kind == ITEM_BYTES, "it has no %s token", name));
    TRY(cose_parse(q, entry->bytes, &ret->cose));
    TRY(item_parse(q, ret->cose.payload, &ret->claims));

    char key[32];
    item_describe(q, q->claims.fields, name, &ret->claims);
    (void)snprintf(key, sizeof(key), "%s_alg", name);
    field_set(q, q->claims.fields, key, json_string(ret->cose.alg));
    return 0;
}

static int read_platform(struct verification *q, const struct item *p)
{
    const char *const *profiles = LIST_OF("http://arm.com/CCA-SSD/1.0.0", "tag:arm.com,2023:cca_platform#1.0.0",
                                          "tag:arm.com,2024:cca_platform#2.0.0");
    TRY(REQUIRE(q, FORMAT, is_one_of(item_get(p, PROFILE), profiles), "the platform's profile is unknown"));
    TRY(psa_read(q, p, &psa_labels));
    return REQUIRE(q, FORMAT,
                   item_get(p, psa_labels.software)->count > 0 && item_get(p, PLATFORM_CONFIG)->kind == ITEM_BYTES &&
                       item_get(p, PLATFORM_HASH)->kind == ITEM_TEXT,
                   "the platform token lacks a mandatory claim");
}

static int read_realm(struct verification *q, const struct item *r)
{
    const char *const *profiles = LIST_OF("tag:arm.com,2023:realm#1.0.0", "tag:arm.com,2024:realm#2.0.0");
    const struct item *profile = item_get(r, PROFILE), *rems = item_get(r, REMS);
    TRY(REQUIRE(q, FORMAT, profile->kind == ITEM_NONE || is_one_of(profile, profiles),
                "the realm's profile is unknown"));

    bool ok = item_bytes(item_get(r, CHALLENGE)).len == 64 && item_bytes(item_get(r, RPV)).len == 64 &&
              psa_is_hash(item_bytes(item_get(r, RIM))) && item_get(r, REALM_HASH)->kind == ITEM_TEXT &&
              rems->kind == ITEM_ARRAY && rems->count == 4;

    json_t *to = field_set(q, q->claims.fields, "rems", json_object());
    for (unsigned i = 0; ok && i < rems->count; i++) {
        ok = psa_is_hash(item_bytes(&rems->at[i]));
        field_indexed(q, to, i, rems->at[i].bytes);
    }

    verification_set_report_data(q, item_get(r, CHALLENGE)->bytes); /* the platform's challenge is not a nonce */
    return REQUIRE(q, FORMAT, ok, "the realm token lacks a mandatory claim");
}

/* The realm attestation key (RAK) is a raw P-384 point or a COSE_Key. */
static int read_rak(struct verification *q, struct bytes rak, EVP_PKEY **ret)
{
    enum { KEY_TYPE = 1, TYPE_EC2 = 2, KEY_X = -2, KEY_Y = -3 };
    enum { X_AT = 1, Y_AT = 49, COORDINATE_LEN = 48 }; /* an uncompressed point on P-384: SEC 1, section 2.3.3 */
    bool is_raw = rak.len == 97 && rak.p[0] == 0x04;
    struct item key;
    field_set(q, q->claims.fields, "rak_encoding", json_string(is_raw ? "raw" : "cose_key"));

    if (is_raw) {
        *ret = key_own(q, key_ec(field_at(rak, X_AT, COORDINATE_LEN), field_at(rak, Y_AT, COORDINATE_LEN)));
    } else {
        TRY(item_parse(q, rak, &key));
        TRY(REQUIRE(q, KEY, item_get(&key, KEY_TYPE)->number == TYPE_EC2, "the realm's key is not an EC key"));
        *ret = key_own(q, key_ec(item_bytes(item_get(&key, KEY_X)), item_bytes(item_get(&key, KEY_Y))));
    }
    return REQUIRE(q, KEY, *ret != NULL, "the realm's key is not on the curve");
}

static const EVP_MD *hash_named(struct bytes name)
{
    if (bytes_is(name, "sha-256"))
        return EVP_sha256();
    if (bytes_is(name, "sha-384"))
        return EVP_sha384();
    return bytes_is(name, "sha-512") ? EVP_sha512() : NULL;
}

/* The last check binds the two tokens. Without it, any genuine platform token would certify any realm. */
static int authenticate(struct verification *q, const struct token *platform, const struct token *realm)
{
    struct bytes rak = item_bytes(item_get(&realm->claims, RAK));
    const EVP_MD *md = hash_named(item_text(item_get(&realm->claims, RAK_HASH)));
    EVP_PKEY *key;
    TRY(read_rak(q, rak, &key));
    TRY(REQUIRE(q, ALGORITHM, md != NULL, "the realm's key is hashed with an unknown algorithm"));

    TRY(psa_authenticate(q, &platform->cose));
    TRY(REQUIRE(q, SIGNATURE, key_verify(key, realm->cose.alg, realm->cose.signed_bytes, realm->cose.signature),
                "the realm token's signature does not verify"));
    return REQUIRE(q, BINDING, bytes_equal(key_digest(q, md, rak), item_get(&platform->claims, CHALLENGE)->bytes),
                   "the platform token is not bound to the realm's key");
}

static int verify(struct verification *q)
{
    struct item top;
    struct token platform, realm;
    TRY(item_parse(q, piece_part(q->piece, "token.cbor"), &top));
    TRY(REQUIRE(q, FORMAT, (top.tag == TAG_COLLECTION || top.tag == TAG_CMW) && top.count == 2,
                "expected two tokens under tag 399 or 907"));

    field_number(q, q->claims.fields, "outer_tag", (uint64_t)top.tag);
    TRY(read_token(q, &top, REALM_TOKEN, "realm", &realm));
    TRY(read_token(q, &top, PLATFORM_TOKEN, "platform", &platform));
    q->claims.is_read = true;

    TRY(read_realm(q, &realm.claims));
    TRY(read_platform(q, &platform.claims));
    return authenticate(q, &platform, &realm);
}

static const struct claim_rule rules[] = {
    RULE("rim", HEX, "realm.44238", RULE_IDENTIFIES | RULE_SUGGESTED),
    RULE("rems", REGISTERS, "rems", RULE_SUGGESTED, .number = 3, .text = "REM"),
    RULE("rpv", HEX, "realm.44235", RULE_SUGGESTED, .len = 64),
    RULE("platform_config", HEX, "platform.2401", 0),
    PSA_RULES(0),
    RULES_END,
};

const struct evidence_format cca_format = {
    .name = "cca",
    .title = "Arm CCA token",
    .subject = OF_TEE,
    .parts = LIST_OF("token.cbor"),
    .rules = rules,
    .chips = LIST_OF("instance_id"),
    .allowable = CAVEATS_OF(&caveat_debug),
};
const struct evidence_verifier cca_verifier = {.verify = verify};
