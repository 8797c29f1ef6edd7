/* tpm2: the attesters of format tpm2: any TPM, and Google's with the key that Google certifies. */
#include "common/base/cleanup.h"
#include "orchestrator/attest/attest.h"
#include "orchestrator/attest/cert_bundle.h"
#include "orchestrator/attest/google_chain.h"
#include "orchestrator/attest/tpm.h"
#include "orchestrator/attest/tpm_key.h"
#include <stdlib.h>
#include <string.h>

#define PCR_COUNT 24
#define OPTIONAL_MS 2000 /* for a chain that the policy may not need */
#define PAUSE_MS 60000   /* before such a chain is requested again */

struct download { /* of Google's chain */
    bool is_due;
    bool is_optional;       /* with `auto`, the policy may ask only for the enrolled key */
    struct metadata mirror; /* if its name is NULL, Google is asked */
    uint64_t timeout_ms;
    struct time_limit pause;
};

struct tpm2 {
    struct tpm *tpm;
    struct buf certificate, chain; /* of the attestation key: DER, PEM; may be empty */
    struct download download;
};

/* Source of the NV indexes: google/go-tpm-tools, client/handles.go. */
static const struct google_key {
    const char *type, *template;
    uint32_t certificate;
} google_keys[] = {{"p256", "0x01c10003", 0x01c10002}, {"rsa2048", "0x01c10001", 0x01c10000}};

static void tpm2_close(void *attester)
{
    struct tpm2 *a = attester;
    tpm_close(a->tpm);
    buf_done(&a->certificate);
    buf_done(&a->chain);
    free(a);
}

/* The first is the key's, the others are its issuers'. */
static int keep_certificates(struct tpm2 *a, const struct cert_bundle *b, struct err *err)
{
    TPMT_PUBLIC key;
    CLEANUP(buf_done) struct buf area = {.max = TPM_AREA_MAX};
    TRY(tpm_ak(a->tpm, &area, err));
    TRY(tpm_key_read(buf_view(&area), &key, err));

    if (cert_bundle_at(b, 0) == NULL)
        return 0;
    if (!tpm_key_is_certified(&key, cert_bundle_at(b, 0)))
        return err_set(err, ERR_CONFIG, "the certificate does not belong to the attestation key");
    cert_bundle_put_der(cert_bundle_at(b, 0), &a->certificate);
    for (int i = 1; cert_bundle_at(b, i) != NULL; i++)
        cert_bundle_put_pem(cert_bundle_at(b, i), &a->chain);
    if (!buf_ok(&a->certificate) || !buf_ok(&a->chain))
        return err_set(err, ERR_CONFIG, "chain: too long: name only the issuers of this key");
    return 0;
}

static int read_certificate(struct tpm *tpm, uint32_t index, struct cert_bundle *b, struct err *err)
{
    CLEANUP(buf_done) struct buf data = {.max = TPM_NV_MAX};
    TRY(tpm_nv_read(tpm, index, &data, err));
    return cert_bundle_add(b, buf_view(&data), err);
}

/* index: where the key's certificate stands in NV, or 0. */
static int open_key(const char *const *settings, const char *key, uint32_t index, void **ret, struct err *err)
{
    const char *file = settings_at(settings, "certificate", 0);
    const char *chain = settings_at(settings, "chain", 0);
    CLEANUP(cert_bundle_done) struct cert_bundle b = {0};
    struct tpm2 *a = calloc(1, sizeof(*a));
    if (a == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    buf_init(&a->certificate, TPM_NV_MAX);
    buf_init(&a->chain, EVIDENCE_MAX / 2);
    int rc = tpm_open(settings_text(settings, "device", TPM_DEVICE_DEFAULT), key, &a->tpm, err);
    if (rc == 0 && index != 0)
        rc = read_certificate(a->tpm, index, &b, err);
    else if (rc == 0 && file != NULL)
        rc = cert_bundle_load(&b, file, err);
    if (rc == 0 && b.count > 0 && chain != NULL)
        rc = cert_bundle_load(&b, chain, err);
    if (rc == 0)
        rc = keep_certificates(a, &b, err);
    if (rc == 0)
        *ret = a;
    else
        tpm2_close(a);
    return rc;
}

static int tpm2_open(const char *const *settings, void **ret, struct err *err)
{
    struct err why = {0}; /* a key that is missing is a mistake, not another sort of machine */
    int rc = open_key(settings, settings_at(settings, "key", 0), 0, ret, &why);
    return rc != 0 ? err_set(err, rc == ERR_NOT_FOUND ? ERR_CONFIG : rc, "%s", why.text) : 0;
}

static int plan_download(const char *const *settings, struct download *d, struct err *err)
{
    const char *service = settings_at(settings, "chain_service", 0);
    d->is_due = settings_at(settings, "chain", 0) == NULL && (service == NULL || strcmp(service, "none") != 0);
    d->is_optional = strcmp(settings_text(settings, "kind", ""), "auto") == 0;
    d->timeout_ms = TIME_LIMIT_MS_DEFAULT;
    TRY(settings_number(settings, "timeout_ms", 1, TIME_LIMIT_MS_MAX, &d->timeout_ms, err));
    if (d->is_optional && d->timeout_ms > OPTIONAL_MS)
        d->timeout_ms = OPTIONAL_MS;
    if (d->is_due && service != NULL && metadata_init(&d->mirror, service, NULL) != 0)
        return err_set(err, ERR_CONFIG, "chain_service: '%s' must be IPV4, IPV4:PORT or none", service);
    return 0;
}

static int download_chain(struct tpm2 *a, const atomic_bool *stop, struct err *err)
{
    struct download *d = &a->download;
    struct err why = {0};
    if (!d->is_due || (d->pause.span_ms != 0 && time_limit_check(&d->pause, NULL) == 0))
        return 0;
    const struct time_limit limit = time_limit_start(d->timeout_ms, stop);
    int rc = google_chain_fetch(buf_view(&a->certificate), d->mirror.name != NULL ? &d->mirror : NULL, &limit,
                                &a->chain, &why);
    d->is_due = rc != 0;
    if (d->is_optional)
        d->pause = time_limit_start(PAUSE_MS, NULL);
    if (rc == 0 || d->is_optional)
        return 0;
    return err_set(err, rc, "cannot download Google's certificates: %s. Allow HTTP to Google, or set `chain`",
                   why.text);
}

static int gcp_open(const char *const *settings, void **ret, struct err *err)
{
    struct download download = {.is_due = false};
    TRY(plan_download(settings, &download, err));
    for (size_t i = 0; i < sizeof(google_keys) / sizeof(google_keys[0]); i++) {
        const struct google_key *k = &google_keys[i];
        struct err why = {0};
        if (strcmp(settings_text(settings, "key", k->type), k->type) != 0)
            continue;
        int rc = open_key(settings, k->template, k->certificate, ret, &why);
        if (rc == 0)
            ((struct tpm2 *)*ret)->download = download;
        if (rc != ERR_NOT_FOUND)
            return rc != 0 ? err_set(err, rc, "%s", why.text) : 0;
    }
    return err_set(err, ERR_NOT_FOUND, "the TPM has no %s key that Google certifies: use kind tpm2",
                   settings_text(settings, "key", "attestation"));
}

/* As every node reads it, also one that knows no Pieces. */
static int pack_plain(const struct tpm_quote *q, struct buf *out, struct err *err)
{
    struct msg_tpm_pcr pcrs[PCR_COUNT];
    size_t count = 0;
    for (unsigned i = 0; i < PCR_COUNT; i++) {
        if ((q->registers.bank[BANK_SHA256] >> i & 1) == 0)
            continue;
        pcrs[count] = (struct msg_tpm_pcr){i, BYTES(q->pcrs.p + count * HASH_LEN, HASH_LEN)};
        count++;
    }
    struct message m = {.type = MESSAGE_TPM_EVIDENCE,
                        .tpm_evidence = {.attest = buf_view(&q->attest),
                                         .signature = buf_view(&q->signature),
                                         .ak = buf_view(&q->ak),
                                         .pcrs = {pcrs, count}}};
    return message_pack(&m, out, err);
}

static int pack(const struct tpm2 *a, const struct attest_job *job, const struct tpm_quote *q, struct buf *out,
                struct err *err)
{
    struct piece p = {.format = bytes_str("tpm2")};
    uint32_t other_banks = q->registers.bank[BANK_SHA384] | q->registers.bank[BANK_SHA512];
    if (!job->as_pieces && other_banks == 0 && q->time.len == 0 && a->certificate.len == 0)
        return pack_plain(q, out, err);
    piece_add(&p, "quote.bin", buf_view(&q->attest));
    piece_add(&p, "sig.bin", buf_view(&q->signature));
    piece_add(&p, "ak_tpmt_public.bin", buf_view(&q->ak));
    piece_add(&p, "pcrs.bin", buf_view(&q->pcrs));
    piece_add(&p, "time.bin", buf_view(&q->time));
    piece_add(&p, "time_sig.bin", buf_view(&q->time_signature));
    piece_add(&p, "ak_cert.der", buf_view(&a->certificate));
    piece_add(&p, "intermediate.pem", buf_view(&a->chain));
    return piece_pack(&p, out, err);
}

static int tpm2_make(void *attester, const struct attest_job *job, struct buf *out, struct err *err)
{
    struct tpm2 *a = attester;
    TRY(download_chain(a, job->stop, err));

    CLEANUP(tpm_quote_done) struct tpm_quote q;
    TRY(tpm_quote(a->tpm, job->bind, job->registers, &q, err));
    return pack(a, job, &q, out, err);
}

const struct attester_kind tpm2_attester = {
    .name = "tpm2",
    .source = "the TPM",
    .keys = "device, key, certificate",
    .formats = "tpm2",
    .open = tpm2_open,
    .make = tpm2_make,
    .close = tpm2_close,
};

const struct attester_kind gcp_attester = {
    .name = "gcp",
    .source = "the TPM",
    .keys = "device, key, chain, chain_service, timeout_ms",
    .formats = "tpm2",
    .open = gcp_open,
    .make = tpm2_make,
    .close = tpm2_close,
};
