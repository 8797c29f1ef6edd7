/* tpm2_pcrs: checks PCR values against a quote's digest. */
#include "common/base/mutant.h"
#include "common/evidence/tpm2/tpm2.h"
#include <string.h>

#define VALUES_MAX (TPM_PCR_COUNT * (32 + 48 + 64)) /* bytes */
#define GUESSES_MAX 4096

struct selected {
    const struct tpm2_hash *bank;
    unsigned index;
};

static size_t list_selected(const struct tpm2_attest *a, struct selected ret[TPM_BANKS_MAX * TPM_PCR_COUNT])
{
    size_t count = 0;
    for (size_t b = 0; b < a->bank_count; b++)
        for (unsigned i = 0; i < TPM_PCR_COUNT; i++)
            if ((a->banks[b].mask >> i & 1) != 0)
                ret[count++] = (struct selected){a->banks[b].hash, i};
    return count;
}

static const struct value_list *wanted_for(const struct reference *want, struct selected pcr)
{
    for (size_t r = 0; want->known->rules[r].key != NULL; r++) {
        const struct claim_rule *rule = &want->known->rules[r];
        if (rule->kind != RULE_REGISTERS)
            continue;
        for (size_t i = 0; i < want->terms[r].count; i++)
            if (rule->len == pcr.bank->len && want->terms[r].lists[i].index == pcr.index)
                return &want->terms[r].lists[i];
    }
    return NULL;
}

/* Tries the combinations of the policy's values. Returns the one that hashes to the digest, or an empty view. */
static struct bytes guess(struct verification *q, const struct tpm2_attest *a, const EVP_MD *md)
{
    struct selected pcrs[TPM_BANKS_MAX * TPM_PCR_COUNT];
    size_t count = list_selected(a, pcrs);
    uint8_t *values = verification_alloc(q, VALUES_MAX);
    if (values == NULL)
        return BYTES_NONE;

    /* The digits of n, with each list's length as their base, choose a value from each list. A remainder means that all
     * combinations have been tried. */
    for (size_t n = 0, digits = 0; digits == 0 && n < GUESSES_MAX; n++) {
        size_t len = 0;
        digits = n;
        for (size_t i = 0; i < count; i++) {
            const struct value_list *l = wanted_for(q->wanted, pcrs[i]);
            if (l == NULL)
                return BYTES_NONE;
            memcpy(values + len, l->decoded[digits % l->count].p, pcrs[i].bank->len);
            len += pcrs[i].bank->len;
            digits /= l->count;
        }

        if (bytes_equal(key_digest(q, md, BYTES(values, len)), a->digest))
            return BYTES(values, len);
    }
    return BYTES_NONE;
}

int tpm2_pcrs_check(struct verification *q, const struct tpm2_attest *a, const EVP_MD *md, struct bytes values)
{
    TRY(REQUIRE(q, FORMAT, a->digest.len == (size_t)EVP_MD_get_size(md),
                "the PCR digest does not use the signature's hash"));

    if (values.len == 0 && q->wanted != NULL)
        values = guess(q, a, md);
    if (values.len == 0)
        return 0;

    /* The quote signs only the digest, so the values become claims only if they hash to it. */
    struct selected pcrs[TPM_BANKS_MAX * TPM_PCR_COUNT];
    size_t count = list_selected(a, pcrs), len = 0;
    for (size_t i = 0; i < count; i++)
        len += pcrs[i].bank->len;
    TRY(REQUIRE(q, PCRS, values.len == len, "PCR values: %zu bytes, the quote selects %zu", values.len, len));
    TRY(REQUIRE(q, PCRS, bytes_equal(key_digest(q, md, values), a->digest) || mutant("PCR_DIGEST"),
                "PCR values: they do not hash to the quoted digest"));

    json_t *banks = field_set(q, q->claims.fields, "pcrs", json_object()), *bank = NULL;
    for (size_t i = 0, at = 0; i < count; i++) {
        if (i == 0 || pcrs[i].bank != pcrs[i - 1].bank)
            bank = field_set(q, banks, pcrs[i].bank->name, json_object());
        field_indexed(q, bank, pcrs[i].index, field_at(values, at, pcrs[i].bank->len));
        at += pcrs[i].bank->len;
    }
    return 0;
}

int tpm2_pcrs_of_message(struct verification *q, const struct tpm2_attest *a, const struct msg_tpm_evidence *m,
                         struct bytes *ret)
{
    struct selected pcrs[TPM_BANKS_MAX * TPM_PCR_COUNT];
    size_t count = list_selected(a, pcrs);
    for (size_t i = 0; i < count; i++) {
        if (i == m->pcrs.count || m->pcrs.at[i].index != pcrs[i].index)
            return REFUSE(q, PCRS, "PCR values: expected the value of PCR %u, which the quote selects", pcrs[i].index);
        if (m->pcrs.at[i].value.len != pcrs[i].bank->len)
            return verification_record(q, CHECK_PCRS,
                                       err_set(q->err, ERR_FORMAT, "PCR values: PCR %u has %zu bytes, not %zu",
                                               pcrs[i].index, m->pcrs.at[i].value.len, pcrs[i].bank->len));
    }
    if (count != m->pcrs.count)
        return REFUSE(q, PCRS, "PCR values: %zu more than the quote selects", m->pcrs.count - count);

    struct buf all;
    buf_init(&all, VALUES_MAX);
    for (size_t i = 0; i < count; i++)
        buf_put(&all, m->pcrs.at[i].value);
    *ret = verification_take_buf(q, &all);
    return 0;
}

/* The file is a memory dump of tpm2-tss structs: a selection, a count, and lists of eight digests. */
int tpm2_pcrs_of_tools(struct verification *q, struct bytes file, struct bytes *ret)
{
    enum { HEAD_LEN = 136, DIGEST_LEN = 2 + 64, LIST_LEN = 4 + 8 * DIGEST_LEN };
    struct buf all;
    bool ok = file.len > HEAD_LEN && (file.len - HEAD_LEN) % LIST_LEN == 0;
    buf_init(&all, file.len);

    for (size_t at = HEAD_LEN; ok && at < file.len; at += LIST_LEN) {
        for (size_t i = 0; ok && i < 8 && i < field_le(file, at, 4); i++) {
            struct cursor digest = {field_at(file, at + 4 + i * DIGEST_LEN, DIGEST_LEN)};
            struct bytes value = BYTES_NONE;
            ok = field_take_sized(&digest, 2, &value) == 0;
            buf_put(&all, value);
        }
    }

    *ret = verification_take_buf(q, &all);
    return REQUIRE(q, FORMAT, ok && ret->len > 0, "PCR values: not a file written by tpm2_quote");
}
