/* azure: the attester for Azure's confidential VMs, whose paravisor runs a vTPM.
 *
 * The hardware's report is stored in the vTPM's NV memory and certifies a persistent key. That key's quote carries
 * the value that binds the evidence to a visit. The report, and what the metadata service adds to it, can therefore
 * be cached across visits. Source: kinvolk/azure-cvm-tooling. */
#include "common/base/base64url.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "orchestrator/attest/attest.h"
#include "orchestrator/attest/cert_bundle.h"
#include "orchestrator/attest/metadata.h"
#include "orchestrator/attest/tpm.h"
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#define SERVICE_DEFAULT "169.254.169.254"
#define AK_HANDLE "0x81000003"
#define REPORT_INDEX 0x01400001
#define HARDWARE_AT 32
#define TD_REPORT_LEN 1024
#define TYPE_AT 0x4c8
#define TYPE_SNP 2
#define TYPE_TDX 4
#define SIGNATURE_HEAD 6 /* of a TPMT_SIGNATURE by RSA: scheme, hash, length */
#define CACHE_MS 60000   /* the host's firmware may be updated while the VM runs */
#define OPTIONAL_MS 2000 /* timeout for certificates, which a node may already have */

enum { REPORT, TD_QUOTE, VCEK, ASK, ARK, CACHED_COUNT };
static const char *const cached_names[CACHED_COUNT] = {"hcl_report.bin", "td_quote.bin", "vcek.der", "intermediate.pem",
                                                       "root_ark.pem"};

struct azure {
    struct tpm *tpm;
    struct metadata service; /* if its name is NULL, it is never asked */
    uint64_t timeout_ms;
    struct buf cached[CACHED_COUNT];
    struct time_limit fresh; /* the lifetime of the cache */
};

static void clear_cache(struct azure *a)
{
    for (size_t i = 0; i < CACHED_COUNT; i++) {
        buf_done(&a->cached[i]);
        buf_init(&a->cached[i], EVIDENCE_MAX / 2);
    }
}

static void azure_close(void *attester)
{
    struct azure *a = attester;
    tpm_close(a->tpm);
    clear_cache(a);
    free(a);
}

static int read_report(struct azure *a, struct err *err)
{
    struct buf *r = &a->cached[REPORT];
    clear_cache(a);
    int rc = tpm_nv_read(a->tpm, REPORT_INDEX, r, err);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return rc;

    bool has_header = r->len > TYPE_AT && memcmp(r->p, "HCLA", 4) == 0;
    if (!has_header || (r->p[TYPE_AT] != TYPE_SNP && r->p[TYPE_AT] != TYPE_TDX))
        return err_set(err, ERR_NOT_FOUND,
                       "the TPM holds no report of SEV-SNP or TDX: is this a confidential VM on Azure?");
    return 0;
}

static int prepare(struct azure *a, const char *const *settings, struct err *err)
{
    const char *service = settings_text(settings, "service", SERVICE_DEFAULT);
    a->timeout_ms = TIME_LIMIT_MS_DEFAULT;
    TRY(settings_number(settings, "timeout_ms", 1, TIME_LIMIT_MS_MAX, &a->timeout_ms, err));
    if (!str_equal(service, "none"))
        TRY(metadata_init(&a->service, service, err));

    TRY(tpm_open(settings_text(settings, "device", TPM_DEVICE_DEFAULT), AK_HANDLE, &a->tpm, err));
    TRY(read_report(a, err));
    return tpm_ak(a->tpm, NULL, err);
}

static int azure_open(const char *const *settings, void **ret, struct err *err)
{
    struct azure *a = calloc(1, sizeof(*a));
    if (a == NULL)
        return err_nomem(err);

    int rc = prepare(a, settings, err);
    if (rc == 0)
        *ret = a;
    else
        azure_close(a);
    return rc;
}

/* ---- the metadata service */

/* *ret is NULL for an answer that is not JSON. */
static int ask(const struct azure *a, const char *path, const char *question, struct time_limit limit, json_t **ret,
               struct err *err)
{
    if (a->service.name == NULL)
        return err_set(err, ERR_CONFIG, "service: TDX needs the metadata service to sign its report");

    CLEANUP(buf_done) struct buf body = {.max = METADATA_ANSWER_MAX};
    TRY(metadata_request(&a->service, path, question, &limit, &body, err));
    *ret = json_loadb((const char *)body.p, body.len, 0, NULL);
    return 0;
}

static struct bytes text_of(const json_t *object, const char *key)
{
    return bytes_str(json_string_value(json_object_get(object, key)));
}

/* Unlike base64url_decode, this also accepts padding and plain base64. */
static bool decode(struct bytes base64url, struct buf *out)
{
    CLEANUP(buf_done) struct buf text = {.max = METADATA_ANSWER_MAX};
    buf_put(&text, base64url);
    buf_put(&text, BYTES("===", (4 - text.len % 4) % 4));
    for (size_t i = 0; i < text.len; i++) {
        if (text.p[i] == '-')
            text.p[i] = '+';
        else if (text.p[i] == '_')
            text.p[i] = '/';
    }

    uint8_t data[EVIDENCE_MAX / 2];
    size_t len = 0;
    if (base64_decode(buf_view(&text), data, sizeof(data), &len) == 0)
        buf_put(out, BYTES(data, len));
    return out->len > 0;
}

static int fetch_td_quote(struct azure *a, const atomic_bool *stop, struct err *err)
{
    CLEANUP(buf_done) struct buf question = {.max = (size_t)2 * TD_REPORT_LEN};
    buf_str(&question, "{\"report\":\"");
    base64url_encode(BYTES(a->cached[REPORT].p + HARDWARE_AT, TD_REPORT_LEN), &question);
    buf_str(&question, "\"}");
    const char *text = buf_cstr(&question);
    if (text == NULL)
        return ERR_NOMEM;

    json_auto_t *answer = NULL;
    TRY(ask(a, "/acc/tdquote", text, time_limit_start(a->timeout_ms, stop), &answer, err));
    if (!decode(text_of(answer, "quote"), &a->cached[TD_QUOTE]))
        return err_set(err, ERR_UNAVAILABLE, "service %s: its answer holds no quote", a->service.name);
    return 0;
}

/* Evidence is sent without these certificates after a failure, because the node may have them in its collateral. */
static int fetch_certificates(struct azure *a, const atomic_bool *stop)
{
    struct time_limit limit = time_limit_start(min_u64(a->timeout_ms, OPTIONAL_MS), stop);
    json_auto_t *answer = NULL;
    TRY(ask(a, "/metadata/THIM/amd/certification", NULL, limit, &answer, NULL));

    CLEANUP(cert_bundle_done) struct cert_bundle b = {0};
    TRY(cert_bundle_add(&b, text_of(answer, "vcekCert"), NULL));
    TRY(cert_bundle_add(&b, text_of(answer, "certificateChain"), NULL));

    cert_bundle_put_der(cert_bundle_at(&b, 0), &a->cached[VCEK]);
    cert_bundle_put_pem(cert_bundle_at(&b, 1), &a->cached[ASK]);
    cert_bundle_put_pem(cert_bundle_at(&b, 2), &a->cached[ARK]);
    return 0;
}

static int refresh(struct azure *a, const atomic_bool *stop, struct err *err)
{
    TRY(read_report(a, err));

    int rc = 0;
    if (a->cached[REPORT].p[TYPE_AT] == TYPE_TDX)
        TRY(fetch_td_quote(a, stop, err));
    else if (a->service.name != NULL)
        rc = fetch_certificates(a, stop);

    /* The next visit asks again after a failure. A service that hangs must not delay every stage of a walk. */
    if (rc == 0 || rc == ERR_DEADLINE)
        a->fresh = time_limit_start(rc == 0 ? CACHE_MS : OPTIONAL_MS, NULL);
    return 0;
}

/* ---- evidence */

static int pack(const struct azure *a, const struct tpm_quote *q, struct buf *out, struct err *err)
{
    struct piece p = {.format = bytes_str("azure")};
    struct cursor signature = {buf_view(&q->signature)};
    struct bytes head;
    TRY(cursor_take(&signature, SIGNATURE_HEAD, &head));

    for (size_t i = 0; i < CACHED_COUNT; i++)
        piece_add(&p, cached_names[i], buf_view(&a->cached[i]));
    piece_add(&p, "tpm_quote.msg", buf_view(&q->attest));
    piece_add(&p, "tpm_quote.sig", signature.left);
    piece_add(&p, "pcrs.bin", buf_view(&q->pcrs));
    return piece_pack(&p, out, err);
}

static int azure_make(void *attester, const struct attest_job *job, struct buf *out, struct err *err)
{
    struct azure *a = attester;
    if (time_limit_check(&a->fresh, NULL) != 0)
        TRY(refresh(a, job->stop, err));

    CLEANUP(tpm_quote_done) struct tpm_quote q;
    TRY(tpm_quote(a->tpm, job->bind, job->registers, &q, err));
    return pack(a, &q, out, err);
}

const struct attester_kind azure_attester = {
    .name = "azure",
    .source = "the TPM",
    .keys = "device, service, timeout_ms",
    .formats = "azure",
    .open = azure_open,
    .make = azure_make,
    .close = azure_close,
};
