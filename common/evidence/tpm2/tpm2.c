/* tpm2: verifies a TPM 2.0 quote, and defines the format's claims and policy keys. */
#include "common/evidence/tpm2/tpm2.h"
#include "common/evidence/kit/x509.h"
#include "common/evidence/machine_name.h"
#include <inttypes.h>
#include <string.h>

#define GOOGLE_INSTANCE_OID "1.3.6.1.4.1.11129.2.1.21"
/* TCG OID registry: tcg-kp-AIKCertificate, tcg-cap-verifiedTPMRestricted. */
#define AK_USAGE_OID "2.23.133.8.3"
#define RESTRICTED_POLICY_OID "2.23.133.11.1.3"

struct quote {
    struct bytes attest, signature, public, certificate;
    const struct msg_tpm_evidence *message; /* NULL if the evidence came as named parts */
};

static void describe_selection(struct verification *q, json_t *to, const struct tpm2_attest *a)
{
    json_t *banks = field_set(q, to, "pcr_select", json_array());
    for (size_t b = 0; b < a->bank_count; b++) {
        json_t *bank = field_set(q, banks, NULL, json_object());
        field_set(q, bank, "hash", json_string(a->banks[b].hash->name));
        field_hex(q, bank, "mask", a->banks[b].bits);
        json_t *indexes = field_set(q, bank, "pcrs", json_array());
        for (unsigned i = 0; i < TPM_PCR_COUNT; i++)
            if ((a->banks[b].mask >> i & 1) != 0)
                field_number(q, indexes, NULL, i);
    }

    field_hex(q, to, "pcr_digest", a->digest);
}

int tpm2_read_quote(struct verification *q, struct bytes data, json_t *to, struct tpm2_attest *ret)
{
    int rc = tpm2_attest_parse(data, ret, q->err);
    if (ret->has_head) {
        field_printf(q, to, "magic", "0x%x", ret->magic);
        field_printf(q, to, "type", "0x%x", ret->type);
        field_hex(q, to, "qualified_signer", ret->signer);
        field_hex(q, to, "extra_data", ret->extra_data);
        field_number(q, to, "clock", ret->clock);
        field_number(q, to, "reset_count", ret->reset_count);
        field_number(q, to, "restart_count", ret->restart_count);
        field_number(q, to, "safe", ret->safe);
        field_printf(q, to, "firmware_version", "0x%" PRIx64, ret->firmware);
        describe_selection(q, to, ret);
        verification_set_report_data(q, ret->extra_data);
        q->claims.is_read = true;
    }

    /* After the head, a quote has only its selection of PCRs and their digest. */
    bool is_about_pcrs = rc != 0 && ret->has_head && ret->type == TPM_ST_ATTEST_QUOTE;
    return verification_record(q, is_about_pcrs ? CHECK_PCRS : CHECK_FORMAT, rc);
}

static void release(void *message)
{
    message_free(message);
}

/* Returns the content of a TPM2B, or the data itself if it does not begin with its own length. */
static struct bytes unwrap(struct bytes data)
{
    struct cursor c = {data};
    uint16_t len;
    return cursor_u16be(&c, &len) == 0 && len == c.left.len ? c.left : data;
}

static struct bytes either(struct bytes a, struct bytes b)
{
    return a.len > 0 ? a : b;
}

static struct quote from_parts(const struct piece *p)
{
    return (struct quote){
        .attest = unwrap(piece_part(p, "quote.bin")),
        .signature = piece_part(p, "sig.bin"),
        .public = either(piece_part(p, "ak_tpmt_public.bin"), unwrap(piece_part(p, "ak_tpm2b_public.bin"))),
        .certificate = either(piece_part(p, "ak_cert.der"), piece_part(p, "ak_cert.pem")),
    };
}

int tpm2_pack_evidence(const struct piece *p, struct buf *out)
{
    const struct bytes whole = piece_part(p, tpm2_format.bare_part);
    if (whole.len > 0) {
        buf_put(out, whole);
        return buf_ok(out) ? 0 : ERR_TOO_LONG;
    }

    const struct quote quote = from_parts(p);
    const struct message m = {
        .type = MESSAGE_TPM_EVIDENCE,
        .tpm_evidence = {.attest = quote.attest, .signature = quote.signature, .ak = quote.public}};
    return message_pack(&m, out, NULL);
}

static int gather(struct verification *q, struct quote *ret)
{
    const struct piece *p = q->piece;
    struct bytes whole = piece_part(p, tpm2_format.bare_part);
    if (whole.len == 0) {
        *ret = from_parts(p);
        return 0;
    }

    struct message *m;
    TRY(verification_record(q, CHECK_FORMAT, message_unpack(MESSAGE_TPM_EVIDENCE, whole, &m, q->err)));
    if (verification_own(q, m, release) == NULL)
        return ERR_NOMEM;

    const struct msg_tpm_evidence *e = &m->tpm_evidence;
    *ret = (struct quote){.attest = e->attest, .signature = e->signature, .public = e->ak, .message = e};
    return 0;
}

static int read_public(struct verification *q, struct bytes public, const struct tpm2_signature *sig, EVP_PKEY **ret)
{
    struct tpm2_public ak;
    TRY(verification_record(q, CHECK_KEY, tpm2_public_parse(public, &ak, q->err)));
    TRY(verification_record(q, CHECK_KEY, tpm2_public_check_ak(&ak, q->err)));
    TRY(REQUIRE(q, ALGORITHM, ak.scheme == sig->scheme && ak.scheme_hash == sig->hash->id,
                "the signature does not use the key's scheme and hash"));

    sha256(public, q->claims.key_hash);
    *ret = key_own(q, tpm2_public_key(&ak));
    return REQUIRE(q, KEY, *ret != NULL, "attestation key: it is not a valid key");
}

static void describe_google(struct verification *q, const X509 *x)
{
    struct cursor whole = {x509_extension(x, GOOGLE_INSTANCE_OID)}, c;
    struct bytes zone, project, instance, number;
    if (x509_take(&whole, V_ASN1_SEQUENCE, &c.left) != 0 || x509_take(&c, V_ASN1_UTF8STRING, &zone) != 0 ||
        x509_take(&c, V_ASN1_INTEGER, &number) != 0 || x509_take(&c, V_ASN1_UTF8STRING, &project) != 0 ||
        x509_take(&c, V_ASN1_INTEGER, &number) != 0 || x509_take(&c, V_ASN1_UTF8STRING, &instance) != 0)
        return;

    field_text(q, q->claims.fields, "gce_zone", zone);
    field_text(q, q->claims.fields, "gce_project", project);
    field_text(q, q->claims.fields, "gce_instance", instance);
}

static bool is_oid(const ASN1_OBJECT *object, const char *oid)
{
    char text[64];
    return OBJ_obj2txt(text, sizeof(text), object, 1) > 0 && str_equal(text, oid);
}

/* An unrestricted key can sign an invented quote, and only the issuer of a certificate can say that the key is
 * restricted. Google's certificates have the usage of an endorsement key or none, so they are recognised by the
 * extension that names the VM. */
static bool is_marked_as_ak(const X509 *x)
{
    EXTENDED_KEY_USAGE *usages = X509_get_ext_d2i(x, NID_ext_key_usage, NULL, NULL);
    CERTIFICATEPOLICIES *policies = X509_get_ext_d2i(x, NID_certificate_policies, NULL, NULL);
    bool is_marked = x509_extension(x, GOOGLE_INSTANCE_OID).len > 0;
    for (int i = 0; i < sk_ASN1_OBJECT_num(usages); i++)
        is_marked |= is_oid(sk_ASN1_OBJECT_value(usages, i), AK_USAGE_OID);
    for (int i = 0; i < sk_POLICYINFO_num(policies); i++)
        is_marked |= is_oid(sk_POLICYINFO_value(policies, i)->policyid, RESTRICTED_POLICY_OID);

    EXTENDED_KEY_USAGE_free(usages);
    CERTIFICATEPOLICIES_free(policies);
    return is_marked;
}

static int read_certificate(struct verification *q, struct bytes certificate, EVP_PKEY **key)
{
    struct x509_given given = {
        .texts = {certificate, piece_part(q->piece, "intermediate.pem"), piece_part(q->piece, "root.pem")},
        .pins = machine_name_cloud_roots};
    struct x509_chain chain;
    TRY(x509_chain(q, &given, &chain));
    TRY(x509_in_date(q, &chain));

    EVP_PKEY *certified = X509_get0_pubkey(chain.at[0]);
    TRY(REQUIRE(q, KEY, x509_may_sign(chain.at[0]), "its certificate is not for signing quotes"));
    TRY(REQUIRE(q, KEY, *key == NULL || EVP_PKEY_eq(*key, certified) == 1, "its certificate is for another key"));

    field_hex(q, q->claims.fields, "ak_root", BYTES_OF(chain.root));
    verification_caveat(q, !is_marked_as_ak(chain.at[0]), &caveat_unmarked_ak);

    uint8_t key_hash[HASH_LEN] = {0};
    q->is_out_of_memory |= X509_pubkey_digest(chain.at[0], EVP_sha256(), key_hash, NULL) != 1;
    field_hex(q, q->claims.fields, "machine_id", BYTES_OF(key_hash));
    describe_google(q, chain.at[0]);

    name_text name;
    machine_name_make(x509_name(chain.at[0]), key_hash, name);
    if (!machine_name_is_cloud_root(BYTES_OF(chain.root)))
        field_text(q, q->claims.fields, MACHINE_NAME_CLAIM, bytes_str(name));

    *key = certified;
    return 0;
}

static int find_key(struct verification *q, const struct quote *quote, const struct tpm2_signature *sig, EVP_PKEY **ret)
{
    *ret = NULL;

    /* Only evidence in named parts may omit the key. In a message, read_public refuses an empty one. */
    if (quote->public.len > 0 || quote->message != NULL)
        TRY(read_public(q, quote->public, sig, ret));
    if (quote->certificate.len > 0)
        return read_certificate(q, quote->certificate, ret);

    /* Without a certificate, anybody could have made the key. It gets a caveat unless it is one of the trusted keys. If
     * the evidence has no key, the first trusted one is used. */
    bool is_pinned = false;
    for (size_t i = 0; i < q->anchors->key_count; i++) {
        EVP_PKEY *pinned = key_own(q, key_read(q->anchors->keys[i]));
        if (*ret == NULL)
            *ret = pinned;
        is_pinned |= pinned != NULL && EVP_PKEY_eq(*ret, pinned) == 1;
    }
    verification_caveat(q, !is_pinned, &caveat_unknown_key);

    if (*ret == NULL)
        return REFUSE(q, TRUST, "no trusted key is configured to verify it");
    return 0;
}

/* The clock in a quote keeps running across boots, so the time since power-on comes from TPM2_GetTime. Waking from
 * sleep resets that time too, so a machine that has slept gets no claim and cannot appear freshly booted. */
static int read_boot_age(struct verification *q, EVP_PKEY *key, const struct tpm2_attest *quote)
{
    struct bytes data = unwrap(piece_part(q->piece, "time.bin"));
    if (data.len == 0)
        return 0;

    struct tpm2_signature sig;
    struct tpm2_time t;
    TRY(verification_record(q, CHECK_FORMAT, tpm2_time_parse(data, &t, q->err)));
    TRY(verification_record(q, CHECK_ALGORITHM,
                            tpm2_signature_parse(piece_part(q->piece, "time_sig.bin"), &sig, q->err)));
    TRY(verification_record(q, CHECK_SIGNATURE, tpm2_signature_verify(key, data, &sig, q->err)));

    /* Without this check, a time that was signed soon after a boot could be replayed with later quotes. */
    TRY(REQUIRE(q, BINDING,
                bytes_equal(t.head.extra_data, quote->extra_data) && t.head.reset_count == quote->reset_count &&
                    t.head.restart_count == quote->restart_count,
                "the signed time and the quote come from different challenges or boots"));

    if (t.restart_count == 0)
        field_number(q, q->claims.fields, "boot_age_s", t.time_ms / 1000);
    return 0;
}

static int verify(struct verification *q)
{
    struct quote quote;
    struct tpm2_attest a;
    TRY(gather(q, &quote));
    TRY(tpm2_read_quote(q, quote.attest, q->claims.fields, &a));

    struct tpm2_signature sig;
    EVP_PKEY *key;
    TRY(verification_record(q, CHECK_ALGORITHM, tpm2_signature_parse(quote.signature, &sig, q->err)));
    TRY(find_key(q, &quote, &sig, &key));
    TRY(verification_record(q, CHECK_SIGNATURE, tpm2_signature_verify(key, quote.attest, &sig, q->err)));

    if (quote.message != NULL && a.extra_data.len != HASH_LEN)
        return verification_record(
            q, CHECK_NONCE, err_set(q->err, ERR_BIND, "quote: extraData has %zu bytes, must be 32", a.extra_data.len));
    TRY(read_boot_age(q, key, &a));

    struct bytes values = piece_part(q->piece, "pcrs.bin");
    struct bytes of_tools = piece_part(q->piece, "pcrs_keylime.bin");
    if (quote.message != NULL)
        TRY(tpm2_pcrs_of_message(q, &a, quote.message, &values));
    else if (of_tools.len > 0)
        TRY(tpm2_pcrs_of_tools(q, of_tools, &values));
    return tpm2_pcrs_check(q, &a, sig.hash->md(), values);
}

static const struct claim_rule rules[] = {
    RULE("ak_roots", ROOTS, "ak_root", RULE_SUGGESTED, .len = HASH_LEN, .check = CHECK_TRUST),
    RULE("gce_project", TEXT, "gce_project", RULE_SUGGESTED, .with = "ak_roots"),
    RULE("gce_zone", TEXT, "gce_zone", 0, .with = "gce_project"),
    RULE("gce_instance", TEXT, "gce_instance", 0, .with = "gce_project"),
    TPM2_RULE("pcrs", "sha256", 32, RULE_IDENTIFIES | RULE_ANY_FORMAT),
    TPM2_RULE("pcrs_sha384", "sha384", 48, RULE_IDENTIFIES),
    TPM2_RULE("pcrs_sha512", "sha512", 64, RULE_IDENTIFIES),
    RULE("max_boot_age_s", MOST, "boot_age_s", 0, .check = CHECK_TIME),
    RULES_END,
};

const struct evidence_format tpm2_format = {
    .name = "tpm2",
    .title = "TPM 2.0 quote",
    .binding = BY_SHA256, /* a TPM without SHA-512 takes no longer nonce */
    .parts =
        LIST_OF("quote.bin", "sig.bin", "pcrs.bin", "pcrs_keylime.bin", "ak_tpmt_public.bin", "ak_tpm2b_public.bin",
                "ak_cert.der", "ak_cert.pem", "intermediate.pem", "root.pem", "time.bin", "time_sig.bin"),
    .bare_part = "evidence.bin", /* a message TpmEvidence */
    .rules = rules,
    .chips = LIST_OF("machine_id"),
    .allowable = CAVEATS_OF(&caveat_unmarked_ak),
    .is_enrolled = true,
};
const struct evidence_verifier tpm2_verifier = {.verify = verify};
