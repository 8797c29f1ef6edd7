/* nitro: verifies the attestation documents that AWS Nitro signs for an enclave or for the TPM of an instance.
 *
 * Both kinds have the same root. An instance can extend its own PCRs to an enclave's values, so neither format accepts
 * the other's documents. They differ in the key of their PCRs.
 *
 * Source: attestation_process.md in aws-nitro-enclaves-nsm-api. Real documents differ from that description: they have
 * no tag, use null for absent fields, and have up to 1024 bytes in a field. */
#include "common/base/prefix.h"
#include "common/evidence/chip.h"
#include "common/evidence/format.h"
#include "common/evidence/kit/cose.h"
#include "common/evidence/kit/x509.h"
#include <string.h>

#define FIELD_MAX 1024
#define PCR_LAST 31
#define TPM_PCR_LAST 23

static const char *const pins[] = {"641a0321a3e244efe456463195d606317ed7cdcc3c1756e09893f3c68f79bb5b", NULL};

/* Returns the instance's id if the module has this marker, and otherwise the whole id. An enclave's id is like
 * "i-0123456789abcdef0-enc0123456789abcdef", whose second half changes at each start. A TPM's has "-tpm". */
static struct bytes instance_of(struct bytes module_id, const char *marker)
{
    const uint8_t *end = bytes_find(module_id, marker);
    return end != NULL ? BYTES(module_id.p, (size_t)(end - module_id.p)) : module_id;
}

static int check_pcrs(struct verification *q, const struct item *pcrs, int last)
{
    bool ok = item_get(pcrs, 0)->kind == ITEM_BYTES;
    for (size_t i = 0; ok && i < pcrs->count; i++) {
        const struct item *index = &pcrs->at[2 * i];
        size_t len = item_bytes(index + 1).len;
        bool is_index = index->kind == ITEM_NUMBER && index->number >= 0 && index->number <= last;
        ok = is_index && (len == 32 || len == 48 || len == 64);
    }
    return REQUIRE(q, FORMAT, ok, "its PCRs are missing or malformed");
}

static int read_enclave(struct verification *q, const struct item *d, struct bytes id)
{
    const struct item *pcrs = item_named(d, "pcrs");
    TRY(REQUIRE(q, FORMAT, item_named(d, "nitrotpm_pcrs")->kind == ITEM_NONE && instance_of(id, "-tpm").len == id.len,
                "it comes from an instance's TPM, not from an enclave: its format is nitrotpm"));
    TRY(check_pcrs(q, pcrs, PCR_LAST));

    bool is_debug = bytes_is_zero(item_get(pcrs, 0)->bytes);
    chip_describe_text(q, instance_of(id, "-enc"));
    item_describe(q, q->claims.fields, "pcrs", pcrs);
    field_set(q, q->claims.fields, "debug_mode_all_zero_pcr0", json_boolean(is_debug));
    verification_caveat(q, is_debug, &caveat_debug);
    return 0;
}

/* The claims are named like those of tpm2, so that the checks of boot PCRs apply. */
static int read_tpm(struct verification *q, const struct item *d, struct bytes id)
{
    const struct item *pcrs = item_named(d, "nitrotpm_pcrs");
    TRY(REQUIRE(q, FORMAT, item_named(d, "pcrs")->kind == ITEM_NONE && instance_of(id, "-enc").len == id.len,
                "it comes from an enclave, not from an instance's TPM: its format is nitro"));
    TRY(check_pcrs(q, pcrs, TPM_PCR_LAST));

    chip_describe_text(q, instance_of(id, "-tpm"));
    item_describe(q, field_set(q, q->claims.fields, "pcrs", json_object()), "sha384", pcrs);
    return 0;
}

typedef int (*module_reader)(struct verification *q, const struct item *d, struct bytes id);

static int read_document(struct verification *q, const struct item *d, module_reader read_module)
{
    json_t *to = q->claims.fields;
    const struct item *timestamp = item_named(d, "timestamp"), *id = item_named(d, "module_id");
    TRY(REQUIRE(q, FORMAT, item_text(id).len > 0 && timestamp->kind == ITEM_NUMBER && timestamp->number > 0,
                "it lacks module_id or timestamp"));
    TRY(REQUIRE(q, ALGORITHM, bytes_is(item_text(item_named(d, "digest")), "SHA384"), "its digest is not SHA384"));

    item_describe(q, to, "module_id", id);
    item_describe(q, to, "digest", item_named(d, "digest"));
    item_describe(q, to, "timestamp_ms", timestamp);
    field_age(q, (uint64_t)timestamp->number);
    TRY(read_module(q, d, item_text(id)));

    for (const char *const *key = LIST_OF("public_key", "user_data", "nonce"); *key != NULL; key++) {
        const struct item *i = item_named(d, *key);
        bool is_absent = i->kind == ITEM_NONE || i->kind == ITEM_NULL;
        TRY(REQUIRE(q, FORMAT, is_absent || (i->kind == ITEM_BYTES && i->bytes.len <= FIELD_MAX),
                    "its %s is not a byte string of at most %d bytes", *key, FIELD_MAX));
        item_describe(q, to, *key, i);
    }

    json_t *keys = field_set(q, to, "keys", json_array());
    for (size_t i = 0; i < d->count; i++)
        item_describe(q, keys, NULL, &d->at[2 * i]);
    verification_set_report_data(q, item_named(d, "nonce")->bytes);
    return 0;
}

static void describe_envelope(struct verification *q, struct bytes data, const struct cose *c)
{
    json_t *to = q->claims.fields;
    field_number(q, to, "raw_len", data.len);
    field_hex(q, to, "sha256", key_digest(q, EVP_sha256(), data));
    field_set(q, to, "cbor_tag", c->is_tagged ? json_integer(COSE_SIGN1_TAG) : json_null());
    field_hex(q, to, "protected", c->protected);
    field_number(q, to, "sig_len", c->signature.len);
}

/* Checks the chain at the current time. At the document's own timestamp it would stay valid forever. */
static int find_key(struct verification *q, const struct item *d, EVP_PKEY **ret)
{
    const struct item *bundle = item_named(d, "cabundle");
    struct x509_given given = {.texts = {item_bytes(item_named(d, "certificate"))}, .pins = pins};
    struct x509_chain chain;
    TRY(REQUIRE(q, FORMAT, bundle->kind == ITEM_ARRAY && bundle->count < X509_GIVEN_MAX,
                "its cabundle is missing or too long"));

    for (size_t i = 0; i < bundle->count; i++)
        given.texts[i + 1] = item_bytes(&bundle->at[i]);
    TRY(x509_chain(q, &given, &chain));
    TRY(x509_in_date(q, &chain));

    *ret = X509_get0_pubkey(chain.at[0]);
    field_hex(q, q->claims.fields, "root", BYTES_OF(chain.root));
    return REQUIRE(q, KEY, x509_may_sign(chain.at[0]), "its certificate is not for signing documents");
}

static int verify(struct verification *q, module_reader read_module)
{
    struct bytes data = piece_part(q->piece, "attestation.cbor");
    struct cose c;
    struct item d;
    TRY(cose_parse(q, data, &c));
    TRY(item_parse_open(q, c.payload, &d));
    TRY(read_document(q, &d, read_module));
    describe_envelope(q, data, &c);
    q->claims.is_read = true;

    TRY(REQUIRE(q, ALGORITHM, bytes_is(c.protected, "\xa1\x01\x38\x22") && !c.has_unprotected,
                "its headers must specify only ES384"));

    EVP_PKEY *key;
    TRY(find_key(q, &d, &key));
    return REQUIRE(q, SIGNATURE, key_verify(key, c.alg, c.signed_bytes, c.signature),
                   "the document's signature does not verify");
}

static int verify_enclave(struct verification *q)
{
    return verify(q, read_enclave);
}

static int verify_tpm(struct verification *q)
{
    return verify(q, read_tpm);
}

static const struct claim_rule rules[] = {
    /* Suggested: image, kernel, application. */
    RULE("pcrs", REGISTERS, "pcrs", RULE_IDENTIFIES | RULE_SUGGESTED, .len = 48, .number = PCR_LAST, .text = "PCR",
         .words = LIST_OF("0", "1", "2")),
    RULE("max_age_s", MOST, "age_s", RULE_DEFAULT, .number = 300, .check = CHECK_TIME),
    RULES_END,
};

const struct evidence_format nitro_format = {
    .name = "nitro",
    .title = "AWS Nitro attestation document",
    .subject = OF_TEE,
    .parts = LIST_OF("attestation.cbor"),
    .rules = rules,
    .chips = LIST_OF("machine_id"),
};
const struct evidence_verifier nitro_verifier = {.verify = verify_enclave};

static const struct claim_rule tpm_rules[] = {
    /* Suggested: the boot binaries, Secure Boot, what GRUB loads, and what systemd-stub loads besides the image. */
    RULE("pcrs", REGISTERS, "pcrs.sha384", RULE_IDENTIFIES | RULE_SUGGESTED, .len = 48, .number = TPM_PCR_LAST,
         .text = "PCR", .words = LIST_OF("4", "7", "8", "9", "12", "13")),
    RULE("max_age_s", MOST, "age_s", RULE_DEFAULT, .number = 300, .check = CHECK_TIME),
    RULES_END,
};

const struct evidence_format nitrotpm_format = {
    .name = "nitrotpm",
    .title = "AWS NitroTPM attestation document",
    .subject = OF_DEVICE,
    .parts = LIST_OF("attestation.cbor"),
    .rules = tpm_rules,
    .chips = LIST_OF("machine_id"),
};
const struct evidence_verifier nitrotpm_verifier = {.verify = verify_tpm};
