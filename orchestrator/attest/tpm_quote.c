/* tpm_quote: produces a quote together with the values of the PCRs that it covers. */
#include "common/base/cleanup.h"
#include "orchestrator/attest/tpm_inside.h"
#include <string.h>

#define BANK_SHA1 BANK_COUNT /* it is never quoted */
#define TRIES 4              /* a PCR may be extended between reading and quoting */

static const struct {
    TPM2_ALG_ID hash;
    size_t len;
} banks[] = {[BANK_SHA1] = {TPM2_ALG_SHA1, 20},
             [BANK_SHA256] = {TPM2_ALG_SHA256, 32},
             [BANK_SHA384] = {TPM2_ALG_SHA384, 48},
             [BANK_SHA512] = {TPM2_ALG_SHA512, 64}};

struct quoting {
    TPM2B_DATA extra;
    struct registers wanted;
    struct tpm_quote *out;
    TPM2_ALG_ID hash; /* of the quote's signature */
};

static void select_in(TPML_PCR_SELECTION *all, size_t bank, uint32_t mask)
{
    TPMS_PCR_SELECTION one = {banks[bank].hash, 3, {(BYTE)mask, (BYTE)(mask >> 8), (BYTE)(mask >> 16)}};
    if (mask != 0)
        all->pcrSelections[all->count++] = one;
}

/* A TPM returns at most 8 values per call, lowest first. *ret_got is the mask of those it returned, or 0 if it has
 * none. */
static int read_some(struct tpm *t, size_t bank, uint32_t mask, struct buf *out, uint32_t *ret_got, struct err *err)
{
    TPML_PCR_SELECTION asked = {0}, given = {0};
    TPML_DIGEST values = {0};
    select_in(&asked, bank, mask);

    TSS2_RC rc;
    TPM_SEND(rc, Tss2_Sys_PCR_Read(t->sys, NULL, &asked, NULL, &given, &values, NULL));
    *ret_got = 0;
    if (tpm_has_refused(rc)) /* it does not know the hash */
        return 0;
    TRY(tpm_check(rc, "reading PCRs", err));

    size_t before = out->len;
    uint32_t got = 0;
    if (given.count == 1)
        for (unsigned i = 0; i < 3; i++)
            got |= (uint32_t)given.pcrSelections[0].pcrSelect[i] << (8 * i);
    for (UINT32 i = 0; i < values.count; i++)
        buf_put(out, BYTES(values.digests[i].buffer, values.digests[i].size));

    if ((got & ~mask) != 0 || out->len - before != (size_t)__builtin_popcount(got) * banks[bank].len)
        return err_set(err, ERR_EVIDENCE, "TPM: it returned other PCRs than the requested ones");
    *ret_got = got;
    return 0;
}

static int read_pcrs(struct tpm *t, const struct quoting *q, struct err *err)
{
    q->out->pcrs.len = 0;
    for (size_t bank = 0; bank < BANK_COUNT; bank++) {
        uint32_t left = q->wanted.bank[bank];
        for (uint32_t got = left; left != 0 && got != 0; left &= ~got)
            TRY(read_some(t, bank, left, &q->out->pcrs, &got, err));
        q->out->registers.bank[bank] = q->wanted.bank[bank] & ~left;
    }

    if (bytes_is_zero(BYTES_OF(q->out->registers.bank)))
        return err_set(err, ERR_EVIDENCE,
                       "TPM: none of the requested PCR banks is active: `tpm2_getcap pcrs` shows which are. Activate "
                       "the bank that the policy reads, usually SHA-256, in the firmware's setup, and restart");
    return 0;
}

/* The quoted digest has the hash of the signature, whatever the bank. */
static int compare(const struct quoting *quoting, bool *ret_same, struct err *err)
{
    const struct tpm_quote *q = quoting->out;
    const EVP_MD *md = tpm_key_digest(quoting->hash);
    TPMS_ATTEST attest = {0};
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned len = 0;

    if (md == NULL)
        return err_set(err, ERR_CONFIG, "TPM: the attestation key must sign with SHA-2");
    if (Tss2_MU_TPMS_ATTEST_Unmarshal(q->attest.p, q->attest.len, NULL, &attest) != 0 ||
        attest.type != TPM2_ST_ATTEST_QUOTE || EVP_Digest(q->pcrs.p, q->pcrs.len, digest, &len, md, NULL) != 1)
        return err_set(err, ERR_EVIDENCE, "TPM: its own quote cannot be read");

    const TPM2B_DIGEST *quoted = &attest.attested.quote.pcrDigest;
    *ret_same = bytes_equal(BYTES(digest, len), BYTES(quoted->buffer, quoted->size));
    return 0;
}

/* Quotes the registers in q->out. *ret_same is true if the quote matches the values in q->out. */
static int quote_once(struct tpm *t, struct quoting *q, bool *ret_same, struct err *err)
{
    TPMT_SIG_SCHEME scheme = {.scheme = TPM2_ALG_NULL}; /* the key's own */
    TPML_PCR_SELECTION selection = {0};
    TPM2B_ATTEST attest = {0};
    TPMT_SIGNATURE signature = {0};
    uint8_t encoded[sizeof(TPMT_SIGNATURE)];
    size_t len = 0;

    q->out->attest.len = q->out->signature.len = 0;
    for (size_t bank = 0; bank < BANK_COUNT; bank++)
        select_in(&selection, bank, q->out->registers.bank[bank]);

    TSS2_RC got;
    TPM_SEND(got, Tss2_Sys_Quote(t->sys, t->ak.handle, EMPTY_PASSWORD, &q->extra, &scheme, &selection, &attest,
                                 &signature, NULL));
    TRY(tpm_check(got, "quoting", err));

    int rc = tpm_check(Tss2_MU_TPMT_SIGNATURE_Marshal(&signature, encoded, sizeof(encoded), &len),
                       "encoding the signature", err);
    buf_put(&q->out->attest, BYTES(attest.attestationData, attest.size));
    buf_put(&q->out->signature, BYTES(encoded, len));
    if (rc == 0 && (!buf_ok(&q->out->attest) || !buf_ok(&q->out->signature)))
        rc = err_set(err, ERR_NOMEM, "TPM: out of memory for the quote");
    q->hash = signature.signature.any.hashAlg;
    return rc == 0 ? compare(q, ret_same, err) : rc;
}

/* PCRs seldom change between two visits, and each command takes a hardware TPM milliseconds. So we quote first, and
 * the quote's digest shows whether the cached values are still right. If not, we read them afterwards. */
static int quote_as_last(struct tpm *t, struct quoting *q, bool *ret_same, struct err *err)
{
    size_t len = t->last.len;
    t->last.len = 0; /* after a failure, the cache is not used again */
    if (len == 0 || !bytes_equal(BYTES_OF(t->last.wanted.bank), BYTES_OF(q->wanted.bank)))
        return 0;

    q->out->registers = t->last.quoted;
    q->out->pcrs.len = 0;
    buf_put(&q->out->pcrs, BYTES(t->last.bytes, len));
    TRY(quote_once(t, q, ret_same, err));
    if (*ret_same)
        return 0;

    TRY(read_pcrs(t, q, err));
    return compare(q, ret_same, err);
}

static void remember(struct tpm_values *last, const struct quoting *q)
{
    last->wanted = q->wanted;
    last->quoted = q->out->registers;
    last->len = q->out->pcrs.len;
    memcpy(last->bytes, q->out->pcrs.p, last->len);
}

/* This needs the endorsement hierarchy to have an empty password. Otherwise the quote is sent without the time. */
static int sign_time(struct tpm *t, const struct quoting *q, struct err *err)
{
    TPMT_SIG_SCHEME scheme = {.scheme = TPM2_ALG_NULL};
    TPM2B_ATTEST attest = {0};
    TPMT_SIGNATURE signature = {0};
    uint8_t encoded[sizeof(TPMT_SIGNATURE)];
    size_t len = 0;

    q->out->time.len = q->out->time_signature.len = 0;
    TSS2_RC got;
    TPM_SEND(got, Tss2_Sys_GetTime(t->sys, TPM2_RH_ENDORSEMENT, t->ak.handle, EMPTY_PASSWORDS, &q->extra, &scheme,
                                   &attest, &signature, NULL));
    if (tpm_has_refused(got))
        return 0;
    TRY(tpm_check(got, "signing the time", err));

    int rc = tpm_check(Tss2_MU_TPMT_SIGNATURE_Marshal(&signature, encoded, sizeof(encoded), &len),
                       "encoding the signature", err);
    buf_put(&q->out->time, BYTES(attest.attestationData, attest.size));
    buf_put(&q->out->time_signature, BYTES(encoded, len));
    return rc;
}

static int op_quote(struct tpm *t, void *arg, struct err *err)
{
    struct quoting *q = arg;
    bool same = false;
    TRY(tpm_ak_load(t, err));
    if (q->wanted.boot_age)
        TRY(sign_time(t, q, err));

    TRY(quote_as_last(t, q, &same, err));
    for (unsigned i = 0; i < TRIES && !same; i++) {
        TRY(read_pcrs(t, q, err));
        TRY(quote_once(t, q, &same, err));
    }
    if (!same)
        return err_set(err, ERR_EVIDENCE, "TPM: PCRs changed during each of %d quotes", TRIES);

    remember(&t->last, q);
    return tpm_key_write(&t->ak.public, &q->out->ak, err);
}

int tpm_quote(struct tpm *t, const uint8_t bind[64], struct registers wanted, struct tpm_quote *ret, struct err *err)
{
    struct quoting q = {.extra = {.size = HASH_LEN}, .wanted = wanted, .out = ret};
    if (bytes_is_zero(BYTES_OF(wanted.bank)))
        q.wanted.bank[BANK_SHA256] = 1;
    sha256(BYTES(bind, 64), q.extra.buffer);

    buf_init(&ret->attest, TPM_AREA_MAX);
    buf_init(&ret->signature, TPM_AREA_MAX);
    buf_init(&ret->ak, TPM_AREA_MAX);
    buf_init(&ret->pcrs, TPM_VALUES_MAX);
    buf_init(&ret->time, TPM_AREA_MAX);
    buf_init(&ret->time_signature, TPM_AREA_MAX);

    return tpm_run(t, op_quote, &q, err);
}

void tpm_quote_done(struct tpm_quote *q)
{
    buf_done(&q->attest);
    buf_done(&q->signature);
    buf_done(&q->ak);
    buf_done(&q->pcrs);
    buf_done(&q->time);
    buf_done(&q->time_signature);
}

/* ---- the banks that the firmware uses */

enum bank_use { BANK_INACTIVE, BANK_EMPTY, BANK_CONSTANT, BANK_MEASURED };

/* Firmware that does not use a bank leaves it empty, or extends all its PCRs with the same separator. */
static int read_use(struct tpm *t, size_t bank, enum bank_use *ret, struct err *err)
{
    const uint32_t boot_pcrs = 1u << 4 | 1u << 7;
    uint32_t got = 0;
    CLEANUP(buf_done) struct buf values = {.max = TPM_VALUES_MAX};
    TRY(read_some(t, bank, boot_pcrs, &values, &got, err));

    if (got != boot_pcrs)
        *ret = BANK_INACTIVE;
    else if (bytes_is_zero(buf_view(&values)))
        *ret = BANK_EMPTY;
    else
        *ret = memcmp(values.p, values.p + banks[bank].len, banks[bank].len) == 0 ? BANK_CONSTANT : BANK_MEASURED;
    return 0;
}

static int op_check_banks(struct tpm *t, void *, struct err *err)
{
    enum bank_use usual = BANK_INACTIVE, other = BANK_INACTIVE;
    TRY(read_use(t, BANK_SHA256, &usual, err));
    if (usual == BANK_INACTIVE)
        return err_set(err, ERR_EVIDENCE,
                       "TPM: its SHA-256 bank of PCRs is not active. Activate that bank in the firmware's setup, and "
                       "restart. A disk whose key is sealed to the present PCRs then needs its recovery key");

    for (size_t bank = BANK_SHA384; bank <= BANK_SHA1; bank++) {
        TRY(read_use(t, bank, &other, err));
        if (other > usual)
            return err_set(
                err, ERR_EVIDENCE,
                "TPM: the firmware measures the boot into another bank of PCRs, but not into SHA-256, so a "
                "policy with these PCRs would admit any system. Select SHA-256 in the firmware's setup, or "
                "update the firmware, and restart. If your policy reads SHA-384 or SHA-512, enrol with --pcrs");
    }
    return 0;
}

int tpm_check_banks(struct tpm *t, struct err *err)
{
    return tpm_run(t, op_check_banks, NULL, err);
}
