/* build_terms: reads and compares the terms under which signers decide on measurements. */
#include "common/evidence/build_terms.h"
#include "common/crypto/note_keys.h"
#include "common/evidence/pcr_signature.h"
#include <string.h>

#define KEY_MAX 1024 /* bytes of DER */

const cyaml_schema_field_t build_terms_fields[] = {
    FIELD_TEXT("name", struct raw_builds, name),
    FIELD_TEXTS("signers", CYAML_FLAG_DEFAULT, struct raw_builds, signers, 1, BUILD_SIGNERS_MAX),
    FIELD_TEXT("threshold", struct raw_builds, threshold),
    FIELD_TEXT("least_version", struct raw_builds, least_version),
    FIELD_TEXTS("measures", CYAML_FLAG_DEFAULT, struct raw_builds, measures, 1, BUILD_MEASURES_MAX),
    CYAML_FIELD_END,
};

/* ---- reading */

static bool has_measure(const struct build_terms *t, const char *key)
{
    for (size_t i = 0; i < t->measure_count; i++)
        if (str_equal(t->measures[i].key, key))
            return true;
    return false;
}

static int read_measures(struct reader *r, const struct raw_builds *raw, const struct evidence_format *f,
                         struct build_terms *t)
{
    static const char path[] = "evidence.builds.measures";
    for (size_t i = 0; i < raw->measures_count; i++) {
        struct build_measure *m = &t->measures[i];
        struct err why = {.code = 0};
        if (build_measure_find(f, bytes_str(raw->measures[i]), m, &why) != 0)
            return read_fail(r, ERR_FORMAT, path, "%s", why.text);
        if (m->index >= 32)
            return read_fail(r, ERR_FORMAT, path, "%s: a build can list only the registers 0 to 31", m->key);
        if (has_measure(t, m->key))
            return read_fail(r, ERR_FORMAT, path, "lists %s twice", m->key);
        t->measure_count++;
    }
    return 0;
}

static int read_builds(struct reader *r, const struct raw_builds *raw, const struct evidence_format *f,
                       struct build_terms *t)
{
    if (f->subject == OF_ACCESSORY)
        return read_fail(r, ERR_FORMAT, "evidence.builds", "format %s has no such key", f->name);

    TRY(read_name(r, "evidence.builds.name", raw->name, t->name));
    TRY(read_vkeys(r, "evidence.builds.signers", raw->signers, raw->signers_count, &t->signers, &t->signer_count));
    TRY(read_unsigned(r, "evidence.builds.threshold", raw->threshold, 1, raw->signers_count, &t->threshold));
    TRY(read_u64(r, "evidence.builds.least_version", raw->least_version, 1, INT64_MAX, &t->least_version));
    return read_measures(r, raw, f, t);
}

static int read_pcr11_keys(struct reader *r, const struct raw_build_terms *raw, const struct evidence_format *f,
                           struct build_terms *t)
{
    static const char path[] = "evidence.pcr11_keys";
    for (const struct claim_rule *rule = f->rules; rule->key != NULL; rule++)
        if (rule->kind == RULE_REGISTERS && str_equal(rule->claim, "pcrs.sha256"))
            t->pcr_rule = rule;
    if (t->pcr_rule == NULL)
        return read_fail(r, ERR_FORMAT, path, "format %s has no SHA-256 PCRs; use `builds` instead", f->name);

    for (size_t i = 0; i < raw->pcr11_keys_count; i++) {
        TRY(read_base64(r, path, raw->pcr11_keys[i], KEY_MAX, &t->pcr11_keys[i]));
        if (!pcr_signature_is_key(t->pcr11_keys[i]))
            return read_fail(r, ERR_FORMAT, path,
                             "key %zu is not an RSA public key of 2048 to 4096 bits; give the output of `openssl pkey "
                             "-pubin -in KEY.pem -outform DER | base64 -w0`",
                             i + 1);
    }
    t->pcr11_key_count = raw->pcr11_keys_count;
    return 0;
}

int build_terms_read(struct reader *r, const struct raw_build_terms *raw, const struct evidence_format *f,
                     const struct build_terms **ret)
{
    struct build_terms *t = NULL;
    if (raw->builds != NULL || raw->pcr11_keys != NULL)
        TRY(read_array(r, 1, sizeof(*t), &t));

    if (t != NULL && raw->builds != NULL)
        TRY(read_builds(r, raw->builds, f, t));
    if (t != NULL && raw->pcr11_keys != NULL)
        TRY(read_pcr11_keys(r, raw, f, t));

    *ret = t;
    return 0;
}

/* Requires PCR 4 or 7 beside `pcr11_keys`. Without them, any system that the firmware boots could extend PCR 11 to a
 * signed value. */
int build_terms_check(struct reader *r, const struct evidence_format *f, const struct reference *want)
{
    const struct build_terms *t = want->builds;
    if (t == NULL || t->pcr_rule == NULL)
        return 0;

    const struct rule_value *pinned = &want->terms[t->pcr_rule - f->rules];
    uint32_t read = build_terms_registers(t, t->pcr_rule);
    for (size_t i = 0; i < pinned->count; i++)
        read |= UINT32_C(1) << pinned->lists[i].index;

    if ((read & (1u << 4 | 1u << 7)) != 0)
        return 0;
    return read_fail(r, ERR_FORMAT, "evidence.pcr11_keys",
                     "also requires PCR 7 or 4 in `pcrs`, because any system that boots can reproduce PCR 11");
}

/* ---- questions */

uint32_t build_terms_registers(const struct build_terms *t, const struct claim_rule *rule)
{
    if (t == NULL || rule->kind != RULE_REGISTERS)
        return 0;

    uint32_t bits = rule == t->pcr_rule ? UINT32_C(1) << PCR_SIGNATURE_INDEX : 0;
    for (size_t i = 0; i < t->measure_count; i++)
        if (t->measures[i].rule == rule)
            bits |= UINT32_C(1) << t->measures[i].index;
    return bits;
}

bool build_terms_cover(const struct build_terms *t, const struct claim_rule *rule)
{
    return t != NULL && (build_terms_registers(t, rule) != 0 || has_measure(t, rule->key));
}

bool build_terms_name_signer(const struct build_terms *t, const uint8_t key[ED25519_PUBLIC_LEN])
{
    if (t == NULL)
        return false;

    return note_keys_find(t->signers, t->signer_count, key) != NULL;
}

static bool names_pcr11_key(const struct build_terms *t, struct bytes key)
{

    for (size_t i = 0; i < t->pcr11_key_count; i++)
        if (bytes_equal(t->pcr11_keys[i], key))
            return true;
    return false;
}

/* ---- comparing */

static const char *builds_exceed(const struct build_terms *a, const struct build_terms *b)
{
    if (a == NULL || a->signer_count == 0)
        return "code without a build statement";
    if (!str_equal(a->name, b->name))
        return "a build with another name";

    /* Signers whom only `a` lists may all be among those who signed, and `b` does not count them. */
    size_t foreign = 0;
    for (size_t i = 0; i < a->signer_count; i++)
        foreign += !build_terms_name_signer(b, a->signers[i].public);
    if (a->threshold < b->threshold + foreign)
        return "a build that other or fewer signers have signed";

    if (a->least_version < b->least_version)
        return "a build with a lower version";
    for (size_t i = 0; i < b->measure_count; i++)
        if (!has_measure(a, b->measures[i].key))
            return "code that matches fewer of a build's measurements";
    return NULL;
}

const char *build_terms_exceed(const struct build_terms *a, const struct build_terms *b)
{
    if (b == NULL)
        return NULL;

    if (b->pcr11_key_count > 0) {
        if (a == NULL || a->pcr11_key_count == 0)
            return "a PCR 11 without a signature";
        for (size_t i = 0; i < a->pcr11_key_count; i++)
            if (!names_pcr11_key(b, a->pcr11_keys[i]))
                return "a kernel image whose PCR 11 another key has signed";
    }

    return b->signer_count > 0 ? builds_exceed(a, b) : NULL;
}
