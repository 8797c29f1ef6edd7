/* evidence_fuzz: can a stranger's bytes hurt a verifier, even where all signatures seem to hold?
 *
 * $FUZZ_CASES/0, 1, … are folders of good evidence. An input is a case's number, a part's name, a
 * line end, and what takes the place of that part. Intel's collateral is also fetched, endorsed and rated. */
#include "common/evidence/kit/field.h"
#include "common/evidence/kit/x509.h"
#include "common/evidence/match.h"
#include "common/evidence/suggest.h"
#include "common/evidence/tcb_recovery.h"
#include "orchestrator/evidence/evidence_file.h"
#include <assert.h>
#include <string.h>

#define CASES_MAX 16

/* The first row that occurs in a request's path names the part that answers it. */
static const struct {
    const char *path, *part;
} routes[] = {{"&update=early", TCB_EARLY_INFO},
              {"?update=early", TCB_EARLY_IDENTITY},
              {"/tcb?", "tcb_info.json"},
              {"/identity", "qe_identity.json"},
              {"/pckcrl", "pck_crl.der"},
              {"/rootcacrl", "root_ca_crl.hex"},
              {"", "root_ca_crl.der"}};

static struct tcb_platform platform; /* of the current input */
static struct evidence_file cases[CASES_MAX];
static uint64_t times_ms[CASES_MAX];
static size_t case_count;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int __wrap_EVP_DigestVerify(EVP_MD_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len);
int __wrap_EVP_PKEY_verify(EVP_PKEY_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len);
int __wrap_X509_verify_cert(X509_STORE_CTX *ctx);
int __real_X509_verify_cert(X509_STORE_CTX *ctx);

int __wrap_EVP_DigestVerify(EVP_MD_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len)
{
    (void)ctx;
    (void)bytes_is_zero(BYTES(sig, sig_len)); /* so that ASan sees them read */
    (void)bytes_is_zero(BYTES(data, len));
    return 1;
}

int __wrap_EVP_PKEY_verify(EVP_PKEY_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len)
{
    (void)ctx;
    return __wrap_EVP_DigestVerify(NULL, sig, sig_len, data, len);
}

static int believe(X509_STORE_CTX *ctx)
{
    (void)ctx;
    return 1;
}

int __wrap_X509_verify_cert(X509_STORE_CTX *ctx)
{
    X509_STORE_CTX_set_verify(ctx, believe);
    return __real_X509_verify_cert(ctx);
}

static void load(void)
{
    static char paths[CASES_MAX][4096];
    const char *folder = getenv("FUZZ_CASES");
    char *times = getenv("FUZZ_TIMES");
    assert(folder != NULL && times != NULL);
    for (size_t i = 0; i < CASES_MAX && *times != '\0'; case_count = ++i) {
        (void)snprintf(paths[i], sizeof(paths[i]), "%s/%zu", folder, i);
        times_ms[i] = 1000 * strtoull(times, &times, 10);
        if (evidence_file_open(&cases[i], paths[i], NULL, NULL) != 0 || evidence_file_trust(&cases[i], NULL) != 0)
            abort();

        /* A verifier does not use these parts, so evidence_file_open has not read them. */
        for (const char *const *part =
                 LIST_OF(TCB_EARLY_INFO, TCB_EARLY_IDENTITY, "pck_crl_chain.pem", "root_ca_crl.hex");
             *part != NULL; part++) {
            const char **found = NULL;
            struct bytes data;
            if (evidence_file_list(&cases[i], *part, &found, NULL) == 0 && *found != NULL &&
                evidence_file_read(&cases[i], *found, &data, NULL) == 0)
                piece_add(&cases[i].item, *part, data);
        }
    }
}

static int ask(void *file, struct verification *q, const struct fetch_request *r, struct bytes *ret_body,
               struct bytes *ret_header)
{
    const struct evidence_file *x = file;
    size_t i = 0;
    (void)q;
    while (strstr(r->path, routes[i].path) == NULL)
        i++;

    *ret_body = piece_part(&x->item, routes[i].part);
    if (r->header != NULL)
        *ret_header = piece_part(&x->item, "tcb_signing_chain.pem");
    return 0;
}

/* Does what a node does with an item. evidence_endorse would accept only Intel's own root. */
static int keep(void *file, struct verification *q, const struct piece *item)
{
    const struct evidence_file *x = file;
    struct collateral_label label = {.expires_ms = UINT64_MAX};
    struct verification e = {.piece = item, .now_ms = q->now_ms, .anchors = &x->anchors, .err = q->err};
    verification_begin(&e);
    const int rc = verification_end(&e, evidence_verifier_of(x->format)->endorse(&e, &label));
    claims_done(&e.claims);
    assert(rc != ERR_NOMEM);

    if (rc == 0 && piece_part(item, TCB_EARLY_INFO).len > 0)
        (void)tcb_recovery_affects(item, label.name + strlen(TCB_EARLY_PREFIX), &platform, 1, 0);
    return rc;
}

/* The item arrives once from another node, and once in parts from Intel's service. */
static void check_intel_collateral(struct evidence_file *x, const struct verification *verified)
{
    struct verification q = evidence_file_inquiry(x, verified->now_ms, verified->err);
    platform = (struct tcb_platform){.is_tdx = false};
    if (verified->claims.failed == CHECK_NONE)
        tcb_recovery_read_platform(&verified->claims, &platform);
    platform.seen_ms = q.now_ms;
    (void)keep(x, &q, &x->item);

    verification_begin(&q);
    const int rc = verification_end(&q, evidence_verifier_of(x->format)->fetch(&q, &(struct fetcher){ask, keep, x}));
    claims_done(&q.claims);
    assert(rc != ERR_NOMEM);
}

static bool replace(struct piece *p, struct bytes name, struct bytes data)
{
    for (size_t i = 0; i < p->count; i++) {
        if (bytes_equal(p->parts[i].name, name)) {
            p->parts[i].data = data;
            return true;
        }
    }
    return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cursor c = {BYTES(data, size)};
    struct bytes name;
    uint8_t number;
    if (case_count == 0)
        load();
    if (cursor_u8(&c, &number) != 0 || number >= case_count || cursor_line(&c, &name) != 0)
        return 0;
    struct evidence_file x = cases[number];
    struct err err = {.code = 0};
    struct verification q = evidence_file_inquiry(&x, times_ms[number], &err);
    if (!replace(&x.piece, name, c.left) && !replace(&x.item, name, c.left))
        return 0;
    int rc = evidence_verify(x.format, &q);
    assert(rc != ERR_NOMEM && (rc == 0) == (q.claims.failed == CHECK_NONE));
    assert(rc != 0 || (q.claims.is_read && (q.claims.passed >> CHECK_SIGNATURE & 1) != 0));
    (void)match_claims(x.format, NULL, &q.claims, &(struct match_overrides){0}, &(struct explanation){"", ""});
    json_decref(suggest_of_claims(x.format, &q.claims));
    if (str_equal(x.format->name, "tdx") || str_equal(x.format->name, "sgx"))
        check_intel_collateral(&x, &q);
    claims_done(&q.claims);
    return 0;
}
