/* ear: verifies an attestation result, which a remote verifier has signed as a JWT.
 *
 * Only configured keys are used, and the algorithm must match the key. The headers jwk, jku and x5c are ignored.
 * Sources: draft-ietf-rats-ear, draft-ietf-rats-ar4si, and transform_claims in Trustee's EAR broker. */
#include "common/base/word_list.h"
#include "common/evidence/format.h"
#include "common/evidence/kit/jws.h"
#include <string.h>

/* Both the status and every entry of the trustworthiness vector must agree. Entries from -32 to 31 are affirming or
 * make no claim. */
static bool is_affirming(const json_t *submod)
{
    const json_t *status = json_object_get(submod, "ear.status");
    if (!str_equal(jose_text(submod, "ear.status"), "affirming") && json_integer_value(status) != 2)
        return false;

    json_t *vector = json_object_get(submod, "ear.trustworthiness-vector");
    for (void *at = json_object_iter(vector); at != NULL; at = json_object_iter_next(vector, at)) {
        const json_t *v = json_object_iter_value(at);
        if (!json_is_integer(v) || json_integer_value(v) < -32 || json_integer_value(v) > 31)
            return false;
    }
    return vector == NULL || json_is_object(vector);
}

static int check_result(struct verification *q, const json_t *payload)
{
    const char *const *profiles =
        LIST_OF("tag:github.com,2023:veraison/ear", "tag:github.com,2024:confidential-containers/Trustee");
    const json_t *verifier = json_object_get(payload, "ear.verifier-id");
    json_t *submods = json_object_get(payload, "submods");

    TRY(REQUIRE(q, FORMAT, word_list_includes(profiles, jose_text(payload, "eat_profile")),
                "its eat_profile is missing or unknown"));
    TRY(REQUIRE(q, FORMAT,
                json_is_string(json_object_get(verifier, "developer")) &&
                    json_is_string(json_object_get(verifier, "build")),
                "it does not name its verifier"));

    TRY(REQUIRE(q, FORMAT, json_object_size(submods) > 0, "it has no submods"));
    for (void *at = json_object_iter(submods); at != NULL; at = json_object_iter_next(submods, at))
        TRY(REQUIRE(q, STATUS, is_affirming(json_object_iter_value(at)), "submod %.64s is not affirming",
                    json_object_iter_key(at)));

    return jws_check_dates(q, payload);
}

/* Verifiers write the nonce in either alphabet of base64, with or without padding. */
static struct bytes read_nonce(struct verification *q, const char *text)
{
    size_t len = strcspn(text, "=");
    uint8_t *url = verification_alloc(q, len);
    if (url == NULL || text[len + strspn(text + len, "=")] != '\0')
        return BYTES_NONE;

    for (size_t i = 0; i < len; i++) {
        url[i] = (uint8_t)text[i];
        if (url[i] == '+')
            url[i] = '-';
        if (url[i] == '/')
            url[i] = '_';
    }
    return jose_base64url(q, BYTES(url, len));
}

/* Trustee writes no eat_nonce. It copies the runtime data into each submod whose hardware report it has checked against
 * that data. All submods must agree, because one request can combine fresh evidence with old. The member is not called
 * "nonce", because any key broker that the workload contacts chooses that one. */
static const char *runtime_binding(json_t *submods)
{
    const char *binding = NULL;
    for (void *at = json_object_iter(submods); at != NULL; at = json_object_iter_next(submods, at)) {
        const json_t *evidence = json_object_get(json_object_iter_value(at), "ear.veraison.annotated-evidence");
        const char *own = jose_text(json_object_get(evidence, "runtime_data_claims"), "enfilade");
        if (binding != NULL && !str_equal(binding, own))
            return "";
        binding = own;
    }
    return binding != NULL ? binding : "";
}

/* Copies the token's claims first, so that the token cannot set a claim that the verifier writes, such as `signer`. */
static void describe(struct verification *q, const struct jws *t)
{
    json_t *to = q->claims.fields, *submods = json_object_get(t->payload, "submods");
    q->is_out_of_memory |= json_object_update(to, t->payload) != 0;
    (void)json_object_del(to, "signer");
    field_set(q, to, "header", json_incref(t->header));

    json_t *ids = field_set(q, to, "policy_ids", json_array());
    for (void *at = json_object_iter(submods); at != NULL; at = json_object_iter_next(submods, at))
        field_text(q, ids, NULL, bytes_str(jose_text(json_object_iter_value(at), "ear.appraisal-policy-id")));

    const char *nonce = jose_text(t->payload, "eat_nonce");
    verification_set_report_data(q, read_nonce(q, nonce[0] != '\0' ? nonce : runtime_binding(submods)));
    q->claims.is_read = true;
}

static int verify(struct verification *q)
{
    struct jws t;
    TRY(jws_read(q, piece_part(q->piece, "token.jwt"), &t));
    describe(q, &t);

    const char *alg = jose_text(t.header, "alg");
    TRY(REQUIRE(q, ALGORITHM, word_list_includes(LIST_OF("ES256", "ES384", "ES512", "EdDSA"), alg),
                "alg '%.16s' is not one of ES256, ES384, ES512, EdDSA", alg));
    TRY(REQUIRE(q, FORMAT, json_object_get(t.header, "crit") == NULL, "it has critical headers"));

    TRY(key_verify_anchored(q, alg, t.signed_bytes, t.signature));
    return check_result(q, t.payload);
}

static const struct claim_rule rules[] = {
    RULE("keys", KEYS, "signer", RULE_REQUIRED | RULE_SUGGESTED, .check = CHECK_TRUST),
    RULE("policy_ids", TEXT, "policy_ids", RULE_IDENTIFIES | RULE_SUGGESTED),
    RULE("submods", EACH, "submods", RULE_SUGGESTED),
    RULE("max_age_s", MOST, "age_s", RULE_DEFAULT, .number = 300, .check = CHECK_TIME),
    RULES_END,
};

const struct evidence_format ear_format = {
    .name = "ear",
    .title = "EAT attestation result",
    .subject = OF_TEE,
    .parts = LIST_OF("token.jwt"),
    .rules = rules,
};
const struct evidence_verifier ear_verifier = {.verify = verify};
