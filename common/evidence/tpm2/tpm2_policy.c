/* tpm2_policy: the PCR values that a policy wants, and whether a quote has them. */
#include "common/base/mutant.h"
#include "common/evidence/tpm2/tpm2.h"
#include <stdio.h>
#include <string.h>

struct raw_pcr {
    char *index;
    char **values;
    unsigned values_count;
};
struct raw_tpm2 {
    struct raw_pcr *pcrs;
    unsigned pcrs_count;
};

static const cyaml_schema_field_t pcr_fields[] = {
    FIELD_TEXT("index", struct raw_pcr, index),
    FIELD_TEXTS("values", CYAML_FLAG_DEFAULT, struct raw_pcr, values, 1, TPM_PCR_VALUES_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t pcr_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_pcr, pcr_fields)};
static const cyaml_schema_field_t keys[] = {
    CYAML_FIELD_SEQUENCE("pcrs", CYAML_FLAG_POINTER, struct raw_tpm2, pcrs, &pcr_value, 1,
                         TPM_PCR_COUNT),
    CYAML_FIELD_END,
};

static int read_pcr(struct reader *r, size_t i, const struct raw_pcr *raw,
                    struct pcr_reference *pcr)
{
    char key[64];
    (void)snprintf(key, sizeof(key), "evidence.pcrs[%zu].index", i);
    TRY(read_unsigned(r, key, raw->index, 0, TPM_PCR_COUNT - 1, &pcr->index));
    TRY(read_array(r, raw->values_count, sizeof(*pcr->values), &pcr->values));
    for (size_t j = 0; j < raw->values_count; j++) {
        (void)snprintf(key, sizeof(key), "evidence.pcrs[%zu].values[%zu]", i, j);
        TRY(read_hex(r, key, raw->values[j], pcr->values[j], HASH_LEN));
    }
    pcr->count = raw->values_count;
    return 0;
}

static int read_pcrs(struct reader *r, const void *raw_, void *ret_reference)
{
    const struct raw_tpm2 *raw = raw_;
    struct tpm2_reference *want = ret_reference;
    TRY(read_array(r, raw->pcrs_count, sizeof(*want->pcrs), &want->pcrs));
    want->count = raw->pcrs_count;
    for (size_t i = 0; i < want->count; i++) {
        TRY(read_pcr(r, i, &raw->pcrs[i], &want->pcrs[i]));
        if (i > 0 && want->pcrs[i].index <= want->pcrs[i - 1].index)
            return read_fail(r, ERR_FORMAT, "evidence.pcrs", "indexes must ascend, each once");
    }
    return 0;
}

static int match_pcr(const struct pcr_reference *want, const struct tpm2_claims *c,
                     struct finding *ret)
{
    char is[2 * HASH_LEN + 1] = "not in the quote";
    char should[2 * HASH_LEN + 1];
    if (want->index < TPM_PCR_COUNT && (c->pcr_mask >> want->index & 1) != 0) {
        for (size_t i = 0; i < want->count; i++)
            if (memcmp(want->values[i], c->pcr[want->index], HASH_LEN) == 0)
                return 0;
        hex_encode(BYTES_OF(c->pcr[want->index]), is);
    }
    hex_encode(BYTES(want->values[0], HASH_LEN), should);
    finding_expected(ret, "PCR %u = %s", want->index, should);
    if (want->count > 1)
        finding_expected(ret, " or another listed value");
    finding_actual(ret, "PCR %u = %s", want->index, is);
    return ERR_EVIDENCE;
}

static bool is_enrolled_key(const struct claims *c, const struct device *d)
{
    if (d == NULL || bytes_is_zero(BYTES_OF(d->ak_hash)))
        return false;
    return memcmp(d->ak_hash, c->key_hash, HASH_LEN) == 0 || mutant("TUPLE");
}

static int match(const void *reference, const struct claims *c, const struct device *d,
                 struct finding *ret)
{
    const struct tpm2_reference *want = reference;
    if (!is_enrolled_key(c, d)) {
        finding_expected(ret, "the attestation key that the inventory lists for this device");
        finding_actual(ret, "another attestation key, or the device is not enrolled with one");
        return ERR_DEVICE;
    }
    for (size_t i = 0; i < want->count; i++)
        TRY(match_pcr(&want->pcrs[i], TPM2_CLAIMS(c), ret));
    finding_expected(ret, "%zu PCR values", want->count);
    finding_actual(ret, "the same, bound to this session");
    return 0;
}

static uint32_t registers(const void *reference)
{
    const struct tpm2_reference *want = reference;
    uint32_t mask = 0;
    for (size_t i = 0; i < want->count; i++)
        mask |= 1u << want->pcrs[i].index;
    return mask;
}

const struct evidence_format tpm2_format = {
    .name = "tpm2",
    .verify = tpm2_verify,
    .expected_report_data = tpm2_expected_report_data,
    .keys = keys,
    .raw_len = sizeof(struct raw_tpm2),
    .read = read_pcrs,
    .reference_len = sizeof(struct tpm2_reference),
    .match = match,
    .registers = registers,
};
