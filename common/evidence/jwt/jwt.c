/* jwt: verifies a token in which a platform, such as Kubernetes, names the workload that asked for it.
 *
 * A stage may have several factors of this format that trust different keys, so the claims record every anchor under
 * which the signature is valid. The headers jwk, jku and x5u are ignored. Sources: RFC 7519, RFC 8725. */
#include "common/evidence/jwt/jwt.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/base/word_list.h"
#include "common/evidence/format.h"
#include "common/evidence/issuer_keys.h"
#include "common/evidence/issuer_signers.h"
#include "common/evidence/kit/jws.h"
#include "common/evidence/kit/x509.h"
#include "common/evidence/token_rules.h"
#include <string.h>

#define TOKEN_MAX ((size_t)32 * 1024)
#define BINDING_PREFIX JWT_AUDIENCE ":"
#define ISSUER_RULE 0 /* its place in `rules` */

/* ---- the binding */

void jwt_binding(const uint8_t bind[JWT_BIND_LEN], char ret[JWT_BINDING_MAX])
{
    uint8_t hash[HASH_LEN], text[48];
    sha256(BYTES(bind, JWT_BIND_LEN), hash);
    (void)EVP_EncodeBlock(text, hash, HASH_LEN);

    char *to = stpcpy(ret, BINDING_PREFIX);
    for (const uint8_t *c = text; *c != '='; c++)
        *to++ = (char)(*c == '+' ? '-' : *c == '/' ? '_' : *c);
    *to = '\0';
}

/* Returns a string, or the string in an array of one element, or "". */
static const char *only_text(const json_t *claim)
{
    const bool is_array = json_array_size(claim) == 1 || (json_is_array(claim) && mutant("JWT_ONE_AUDIENCE"));
    const char *text = json_string_value(is_array ? json_array_get(claim, 0) : claim);
    return text != NULL ? text : "";
}

/* A token with a second audience could be used there by the node that receives it. A nonce counts only with our
 * audience, because any other verifier that the workload contacts chooses the nonce of its tokens. Azure Attestation
 * sets no audience, and checks the runtime data against the hardware's report; its claim `nonce` is merely echoed. */
static const char *find_binding(const json_t *payload)
{
    const json_t *audience = json_object_get(payload, "aud");
    if (audience == NULL)
        return jose_text(json_object_get(payload, "x-ms-runtime"), JWT_AUDIENCE);
    if (str_equal(only_text(audience), JWT_AUDIENCE))
        return only_text(json_object_get(payload, "eat_nonce"));
    return only_text(audience);
}

static void read_binding(struct verification *q, const json_t *payload)
{
    const char *binding = find_binding(payload);
    if (str_starts_with(binding, BINDING_PREFIX))
        verification_set_report_data(q, jose_base64url(q, bytes_str(binding + strlen(BINDING_PREFIX))));
}

/* ---- the signature */

static int verify_by_key(struct verification *q, const struct jws *t)
{
    for (size_t i = 0; i < q->anchors->key_count; i++) {
        EVP_PKEY *key = key_own(q, key_read(q->anchors->keys[i]));
        if (!jws_is_signed_by(t, key) && !mutant("JWT_SIGNATURE"))
            continue;

        struct buf text;
        buf_init(&text, 2 * q->anchors->keys[i].len);
        buf_base64(&text, q->anchors->keys[i]);
        field_text(q, q->claims.fields, "signer", verification_take_buf(q, &text));
        verification_caveat(q, key_is_published(key), &caveat_test_key);
        return 0;
    }
    return REFUSE(q, SIGNATURE, "none of the listed keys has signed it");
}

static int read_x5c(struct verification *q, const json_t *x5c, struct x509_given *ret)
{
    TRY(REQUIRE(q, CHAIN, json_array_size(x5c) > 0 && json_array_size(x5c) <= X509_GIVEN_MAX,
                "its header x5c must have 1 to %d certificates", X509_GIVEN_MAX));

    for (size_t i = 0; i < json_array_size(x5c); i++) {
        struct bytes text = bytes_str(json_string_value(json_array_get(x5c, i)));
        uint8_t *der = verification_alloc(q, text.len);
        size_t len = 0;
        if (der == NULL || base64_decode(text, der, text.len, &len) != 0)
            return REFUSE(q, CHAIN, "a certificate in x5c is not base64");
        ret->texts[i] = BYTES(der, len);
    }
    return 0;
}

static int verify_by_root(struct verification *q, const struct jws *t)
{
    struct x509_given given = {.pins = (const char *const[]){NULL}};
    struct x509_chain chain;
    TRY(read_x5c(q, json_object_get(t->header, "x5c"), &given));
    TRY(x509_chain(q, &given, &chain));
    TRY(x509_in_date(q, &chain));

    TRY(REQUIRE(q, KEY, x509_may_sign(chain.at[0]), "its first certificate may not sign"));
    if (!jws_is_signed_by(t, X509_get0_pubkey(chain.at[0])))
        return REFUSE(q, SIGNATURE, "the key of its first certificate has not signed it");

    field_hex(q, q->claims.fields, "root", BYTES_OF(chain.root));
    return 0;
}

/* Returns ERR_EXPIRED if only the date of the keys is wrong. */
static int verify_by_signer(struct verification *q, const struct jws *t, const struct issuer_signers *s, size_t signer)
{
    const char *who = s->signers[signer].name;
    name_text item_name;
    issuer_keys_item_name(s->name, &s->signers[signer], item_name);
    struct piece item = verification_collateral(q, item_name);

    struct issuer_keys k;
    bool is_published = issuer_keys_open(piece_part(&item, ISSUER_KEYS_PART), &k, NULL) == 0 &&
                        str_equal(k.name, s->name) &&
                        memcmp(k.signer.public, s->signers[signer].public, ED25519_PUBLIC_LEN) == 0;
    if (!is_published)
        return REFUSE(q, COLLATERAL, "%.64s has not published the issuer keys %s: run `enfilade issuer publish`", who,
                      s->name);

    /* A key that was published for one issuer must not sign tokens in the name of another. */
    if (!bytes_is(k.issuer, jose_text(t->payload, "iss")))
        return REFUSE(q, TRUST, "the issuer keys %s of %.64s are not for its issuer %.100s", s->name, who,
                      jose_text(t->payload, "iss"));

    if (!jws_is_signed_by_issuer(q, t, &k))
        return REFUSE(
            q, SIGNATURE,
            "none of the issuer keys %s of %.64s has signed it: publish them again if the issuer has a new key",
            s->name, who);

    if (q->now_ms >= k.expires_ms) {
        verification_fail(q, CHECK_COLLATERAL, "the issuer keys %s of %.64s have expired: publish them again", s->name,
                          who);
        return ERR_EXPIRED;
    }
    q->is_out_of_memory |= issuer_signers_record(s, signer, &q->claims) != 0;
    return 0;
}

/* Returns whether a factor with the issuer keys of this name accepts the token's issuer. The name "" stands for the
 * factors with `keys` or `roots`. */
static bool is_for_issuer(const struct anchors *a, const char *name, const struct jws *t)
{
    for (size_t i = 0; i < a->token_count; i++) {
        const struct reference *want = a->tokens[i];
        if (!str_equal(want->issuer != NULL ? want->issuer->name : "", name))
            continue;

        const struct value_list *issuers = want->terms[ISSUER_RULE].lists;
        if (word_list_has(issuers->texts, issuers->count, jose_text(t->payload, "iss")))
            return true;
    }
    return false;
}

struct attempts { /* with the issuer keys that are meant for the token's issuer */
    bool is_signed;
    const struct issuer_signers *expired; /* NULL, or keys that have signed the token */
    size_t expired_signer;
};

static struct attempts verify_by_issuer_keys(struct verification *q, const struct jws *t)
{
    struct attempts all = {.is_signed = false};
    for (size_t i = 0; i < q->anchors->issuer_count; i++) {
        const struct issuer_signers *s = q->anchors->issuers[i];
        if (!is_for_issuer(q->anchors, s->name, t))
            continue;

        for (size_t signer = 0; signer < s->count; signer++) {
            const int rc = verify_by_signer(q, t, s, signer);
            all.is_signed |= rc == 0;
            if (rc == ERR_EXPIRED) {
                all.expired = s;
                all.expired_signer = signer;
            }
        }
    }
    return all;
}

/* Clusters often share an issuer. Unless expired keys have signed the token, it may come from any of them. */
static int refuse_signature(struct verification *q, const struct jws *t, const struct attempts *tried)
{
    const struct anchors *a = q->anchors;
    json_t *suspects = field_set(q, q->claims.fields, ISSUER_SIGNERS_SUSPECTS, json_object());
    if (tried->expired != NULL) {
        field_set(q, suspects, tried->expired->name, json_true());
        (void)verify_by_signer(q, t, tried->expired, tried->expired_signer); /* for its reason */
        return ERR_EVIDENCE;
    }

    struct explanation names = {"", ""};
    for (size_t i = 0; i < a->issuer_count; i++) {
        const char *name = a->issuers[i]->name;
        if (!is_for_issuer(a, name, t) || json_object_get(suspects, name) != NULL)
            continue;
        explanation_actual(&names, "%s%s", names.actual[0] != '\0' ? " or " : "", name);
        field_set(q, suspects, name, json_true());
    }

    const bool has_fixed_keys = is_for_issuer(a, "", t);
    const size_t count = json_object_size(suspects) + has_fixed_keys;
    if (count == 0 && a->issuer_count > 0)
        return REFUSE(q, TRUST, "the policy does not list its issuer %.150s", jose_text(t->payload, "iss"));
    if (count > 1)
        return REFUSE(q, SIGNATURE, "no key for its issuer has signed it: %spublish the issuer keys %s again",
                      has_fixed_keys ? "update those in the policy, or " : "", names.actual);
    return ERR_EVIDENCE; /* the last attempt has given the reason */
}

static int verify_signature(struct verification *q, const struct jws *t)
{
    const struct anchors *a = q->anchors;
    TRY(REQUIRE(q, TRUST, a->key_count + a->root_count + a->issuer_count > 0,
                "no trusted key is configured to verify it"));

    bool is_signed = false;
    if (a->key_count > 0)
        is_signed |= verify_by_key(q, t) == 0;
    if (a->root_count > 0)
        is_signed |= verify_by_root(q, t) == 0;

    const struct attempts tried = verify_by_issuer_keys(q, t);
    if (!is_signed && !tried.is_signed)
        return refuse_signature(q, t, &tried);

    q->claims.failed = CHECK_NONE;
    verification_pass(q, CHECK_SIGNATURE);
    return 0;
}

/* ---- the claims */

/* `policy reference` suggests a rule for each of these that a token has. They identify the software or its owner. */
static const char *const suggested_paths[][4] = {
    {"swname"},
    {"dbgstat"},
    {"hwmodel"},
    {"submods", "container", "image_digest"},
    {"repository_id"},
    {"job_workflow_ref"},
    {"x-ms-attestation-type"},
    {"x-ms-compliance-status"},
    {"x-ms-sevsnpvm-is-debuggable"},
};

static void suggest_rule(struct verification *q, const json_t *payload, const char *const *names, json_t *to)
{
    const json_t *at = payload;
    for (size_t i = 0; names[i] != NULL; i++)
        at = json_object_get(at, names[i]);

    const char *text = json_string_value(at);
    if (json_is_boolean(at))
        text = json_is_true(at) ? "true" : "false";
    if (text == NULL || strchr(text, '*') != NULL)
        return;

    json_t *rule = field_set(q, to, NULL, json_object()), *path = field_set(q, rule, "path", json_array());
    for (size_t i = 0; names[i] != NULL; i++)
        field_text(q, path, NULL, bytes_str(names[i]));
    field_text(q, field_set(q, rule, "values", json_array()), NULL, bytes_str(text));
}

static void describe(struct verification *q, const struct jws *t)
{
    json_t *to = q->claims.fields, *suggested = field_set(q, to, "suggested_claims", json_array());
    for (size_t i = 0; i < COUNT_OF(suggested_paths); i++)
        suggest_rule(q, t->payload, suggested_paths[i], suggested);
    if (json_array_size(suggested) == 0)
        (void)json_object_del(to, "suggested_claims");

    field_set(q, to, "header", json_incref(t->header));
    field_set(q, to, TOKEN_CLAIMS, json_incref(t->payload));
    read_binding(q, t->payload);
    q->claims.is_read = true;
}

static int verify(struct verification *q)
{
    struct bytes text = piece_part(q->piece, "token.jwt");
    struct jws t;
    TRY(REQUIRE(q, FORMAT, text.len <= TOKEN_MAX, "it is longer than %zu bytes", TOKEN_MAX));
    TRY(jws_read(q, text, &t));

    TRY(REQUIRE(q, FORMAT, json_object_get(t.payload, "ear.verifier-id") == NULL,
                "it is an attestation result, which has the format ear"));
    TRY(REQUIRE(q, FORMAT, jose_text(t.payload, "iss")[0] != '\0', "it names no issuer"));
    describe(q, &t);

    TRY(REQUIRE(q, ALGORITHM, jws_has_known_algorithm(&t), "alg '%.16s' is not one of " JWS_ALGORITHMS,
                jose_text(t.header, "alg")));
    TRY(REQUIRE(q, FORMAT, json_object_get(t.header, "crit") == NULL, "it has critical headers"));
    TRY(REQUIRE(q, FORMAT, json_object_get(t.payload, "exp") != NULL, "it has no exp"));

    TRY(verify_signature(q, &t));
    return jws_check_dates(q, t.payload);
}

/* This says nothing about whether a policy trusts the signer. */
static int endorse(struct verification *q, struct collateral_label *label)
{
    struct issuer_keys k;
    TRY(issuer_keys_open(piece_part(q->piece, ISSUER_KEYS_PART), &k, q->err));
    TRY(REQUIRE(q, FORMAT, q->piece->count == 1, "the item has parts besides the issuer keys"));

    issuer_keys_item_name(k.name, &k.signer, label->name);
    label->issued_ms = k.issued_ms;
    label->expires_ms = k.expires_ms;
    return 0;
}

static const struct claim_rule rules[] = {
    RULE("issuer", TEXT, TOKEN_CLAIMS ".iss", RULE_REQUIRED | RULE_IDENTIFIES | RULE_SUGGESTED, .check = CHECK_TRUST),
    RULE("issuer_keys", TOKEN, "", RULE_ANCHOR, .schema = &issuer_signers_schema),
    RULE("keys", KEYS, "signer", RULE_ANCHOR | RULE_SUGGESTED, .check = CHECK_TRUST),
    RULE("roots", ROOTS, "root", RULE_ANCHOR | RULE_SUGGESTED, .len = HASH_LEN, .check = CHECK_TRUST),
    RULE("subject", TOKEN, TOKEN_CLAIMS ".sub", RULE_REQUIRED | RULE_SUGGESTED, .schema = &token_patterns_schema),
    RULE("subject_claim", TOKEN, "", 0, .schema = &token_path_schema),
    RULE("claims", TOKEN, "suggested_claims", RULE_SUGGESTED, .schema = &token_claims_schema),
    RULE("max_age_s", MOST, "age_s", RULE_DEFAULT, .number = 300, .check = CHECK_TIME),
    RULES_END,
};

const struct evidence_format jwt_format = {
    .name = "jwt",
    .title = "signed token",
    .subject = OF_CALLER,
    .binding = BY_SHA256,
    .parts = LIST_OF("token.jwt"),
    .rules = rules,
    .items = LIST_OF(ISSUER_KEYS_PREFIX),
    .item_parts = LIST_OF(ISSUER_KEYS_PART),
};
const struct evidence_verifier jwt_verifier = {.verify = verify, .endorse = endorse};
