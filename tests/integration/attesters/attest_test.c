/* attest: a real (software) TPM makes evidence that verifies, and answers exactly the credentials made for it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/evidence/evidence.h"
#include "orchestrator/attest/attest.h"
#include "orchestrator/attest/credential.h"
#include "orchestrator/attest/enrol.h"
#include "tests/lib/tpm_claims.h"
#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <tss2/tss2_esys.h>
#include <tss2/tss2_sys.h>
#include <tss2/tss2_tctildr.h>
#include <unistd.h>

/* Set by attest.sh: TCTI strings of two TPMs; a command that resets the first. */
static const char *tcti, *other_tcti, *reset_command;
static uint8_t bind_[64];
static uint32_t wanted = 0xffffff;

static _Atomic unsigned reads, quotes; /* commands of the attesters */

TSS2_RC Tss2_Sys_PCR_Read(TSS2_SYS_CONTEXT *sys, const TSS2L_SYS_AUTH_COMMAND *auth, const TPML_PCR_SELECTION *asked,
                          UINT32 *updates, TPML_PCR_SELECTION *given, TPML_DIGEST *values,
                          TSS2L_SYS_AUTH_RESPONSE *said)
{
    __typeof__(Tss2_Sys_PCR_Read) *real;
    *(void **)&real = dlsym(RTLD_NEXT, __func__);
    reads++;
    return real(sys, auth, asked, updates, given, values, said);
}

TSS2_RC Tss2_Sys_Quote(TSS2_SYS_CONTEXT *sys, TPMI_DH_OBJECT key, const TSS2L_SYS_AUTH_COMMAND *auth,
                       const TPM2B_DATA *extra, const TPMT_SIG_SCHEME *scheme, const TPML_PCR_SELECTION *selection,
                       TPM2B_ATTEST *attest, TPMT_SIGNATURE *signature, TSS2L_SYS_AUTH_RESPONSE *said)
{
    __typeof__(Tss2_Sys_Quote) *real;
    *(void **)&real = dlsym(RTLD_NEXT, __func__);
    quotes++;
    return real(sys, key, auth, extra, scheme, selection, attest, signature, said);
}

static int setup(void **state)
{
    (void)state;
    struct err err;
    tcti = getenv("ENFILADE_TCTI");
    other_tcti = getenv("ENFILADE_TCTI_OTHER");
    reset_command = getenv("ENFILADE_TCTI_RESET");
    for (size_t i = 0; i < sizeof(bind_); i++)
        bind_[i] = (uint8_t)(i * 7 + 1);
    return tcti != NULL && other_tcti != NULL && reset_command != NULL ? secret_setup(&err) : -1;
}

/* One TPM, as a walk has it open and as enrolment has. */
struct attester {
    void *walk;
    struct tpm *enrol;
};

static struct attester *open_tpm(const char *device)
{
    struct err err = {0};
    struct attester *a = calloc(1, sizeof(*a));
    if (attester_find("tpm2")->open(SETTINGS("device", device), &a->walk, &err) != 0 ||
        tpm_open(device, NULL, &a->enrol, &err) != 0)
        fail_msg("%s", err.text);
    return a;
}

static void close_tpm(struct attester *a)
{
    attester_find("tpm2")->close(a->walk);
    tpm_close(a->enrol);
    free(a);
}

static void evidence(struct attester *a, struct buf *ret)
{
    struct err err;
    buf_init(ret, EVIDENCE_MAX);
    if (attester_find("tpm2")->make(a->walk, &(struct attest_job){.bind = bind_, .registers = {.bank = {wanted}}}, ret,
                                    &err) != 0)
        fail_msg("%s", err.text);
}

static void claims_of(struct attester *a, struct quoted *c)
{
    struct buf data;
    struct err err;
    evidence(a, &data);
    const struct evidence_format *f = evidence_find(bytes_str("tpm2"));
    if (quoted_verify(buf_view(&data), c, &err) != 0)
        fail_msg("%s", err.text);
    assert_int_equal(evidence_check_bind(f, &c->claims, bind_), 0);
    buf_done(&data);
}

static void extend(const char *device, unsigned pcr)
{
    TSS2_TCTI_CONTEXT *t = NULL;
    ESYS_CONTEXT *e = NULL;
    TPML_DIGEST_VALUES v = {.count = 1, .digests = {{.hashAlg = TPM2_ALG_SHA256}}};
    memset(v.digests[0].digest.sha256, 0x11, 32);
    assert_int_equal(Tss2_TctiLdr_Initialize(device, &t), 0);
    assert_int_equal(Esys_Initialize(&e, t, NULL), 0);
    assert_int_equal(Esys_PCR_Extend(e, ESYS_TR_PCR0 + pcr, ESYS_TR_PASSWORD, ESYS_TR_NONE, ESYS_TR_NONE, &v), 0);
    Esys_Finalize(&e);
    Tss2_TctiLdr_Finalize(&t);
}

static unsigned transient_count(const char *device)
{
    TSS2_TCTI_CONTEXT *t = NULL;
    ESYS_CONTEXT *e = NULL;
    TPMS_CAPABILITY_DATA *data = NULL;
    TPMI_YES_NO more;
    unsigned count = 0;
    /* TPM2_TRANSIENT_FIRST and its like shift a signed number too far */
    const UINT32 first[] = {(UINT32)TPM2_HT_TRANSIENT << 24, (UINT32)TPM2_HT_LOADED_SESSION << 24,
                            (UINT32)TPM2_HT_SAVED_SESSION << 24};
    assert_int_equal(Tss2_TctiLdr_Initialize(device, &t), 0);
    assert_int_equal(Esys_Initialize(&e, t, NULL), 0);
    for (size_t i = 0; i < sizeof(first) / sizeof(first[0]); i++) {
        assert_int_equal(Esys_GetCapability(e, ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE, TPM2_CAP_HANDLES, first[i], 16,
                                            &more, &data),
                         0);
        count += data->data.handles.count;
        Esys_Free(data);
    }
    Esys_Finalize(&e);
    Tss2_TctiLdr_Finalize(&t);
    return count;
}

/* ---- evidence */

static void test_evidence(void **state)
{
    (void)state;
    struct attester *a = open_tpm(tcti);
    struct quoted c, d, o;
    claims_of(a, &c);
    assert_int_equal(c.pcr_mask, 0xffffff);
    close_tpm(a);
    extend(tcti, 7);
    a = open_tpm(tcti);
    claims_of(a, &d);
    close_tpm(a);
    assert_memory_equal(d.claims.key_hash, c.claims.key_hash, HASH_LEN); /* the same key, made anew */
    for (unsigned i = 0; i < TPM_PCR_COUNT; i++)
        assert_int_equal(memcmp(c.pcr[i], d.pcr[i], HASH_LEN) != 0, i == 7);
    uint8_t joined[64], want[HASH_LEN];
    memcpy(joined, c.pcr[7], 32);
    memset(joined + 32, 0x11, 32);
    sha256(BYTES_OF(joined), want);
    assert_memory_equal(d.pcr[7], want, HASH_LEN);
    a = open_tpm(other_tcti);
    claims_of(a, &o);
    close_tpm(a);
    assert_memory_not_equal(o.claims.key_hash, c.claims.key_hash, HASH_LEN);
    uint8_t other_bind[64] = {1};
    assert_int_equal(evidence_check_bind(evidence_find(bytes_str("tpm2")), &d.claims, other_bind), ERR_BIND);
}

/* More than the TPM gives in one call, and with gaps. */
static void test_some_pcrs(void **state)
{
    (void)state;
    struct quoted all, some;
    extend(tcti, 14);
    struct attester *a = open_tpm(tcti);
    claims_of(a, &all);
    wanted = 0x8652d3;
    claims_of(a, &some);
    close_tpm(a);
    assert_int_equal(some.pcr_mask, wanted);
    for (unsigned i = 0; i < TPM_PCR_COUNT; i++)
        if ((wanted >> i & 1) != 0)
            assert_memory_equal(some.pcr[i], all.pcr[i], HASH_LEN);
    wanted = 0xffffff;
}

static void count_claims_of(struct attester *a, struct quoted *c, unsigned expected_reads)
{
    reads = quotes = 0;
    claims_of(a, c);
    assert_int_equal(reads, expected_reads);
    assert_int_equal(quotes, 1);
}

/* Eight values a command. A change costs no second quote, and other PCRs are not taken for the last ones. */
static void test_pcrs_are_read_when_they_have_changed(void **state)
{
    (void)state;
    struct quoted before, after;
    struct attester *a = open_tpm(tcti);
    claims_of(a, &before);
    count_claims_of(a, &before, 0);
    extend(tcti, 9);
    count_claims_of(a, &after, 3);
    assert_memory_not_equal(after.pcr[9], before.pcr[9], HASH_LEN);
    count_claims_of(a, &after, 0);
    wanted = 1u << 9;
    count_claims_of(a, &before, 1);
    wanted = 0xffffff;
    assert_int_equal(before.pcr_mask, 1u << 9);
    close_tpm(a);
}

/* The TPM is reset below an open attester: one reopen, the same key, and the reset shows. */
static void test_reset(void **state)
{
    (void)state;
    struct attester *a = open_tpm(tcti);
    struct quoted c, d;
    claims_of(a, &c);
    assert_int_equal(system(reset_command), 0);
    claims_of(a, &d);
    assert_memory_equal(d.claims.key_hash, c.claims.key_hash, HASH_LEN);
    assert_true(d.reset_count > c.reset_count);
    close_tpm(a);
}

static void *many_quotes(void *arg)
{
    struct quoted c;
    for (unsigned i = 0; i < 20; i++)
        claims_of(arg, &c);
    return NULL;
}

/* One attester, several threads. */
static void test_threads(void **state)
{
    (void)state;
    struct attester *a = open_tpm(tcti);
    pthread_t threads[4];
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, many_quotes, a), 0);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    close_tpm(a);
}

static void test_errors(void **state)
{
    (void)state;
    struct tpm *a = NULL;
    struct err err;
    assert_null(attester_find("snp"));
    assert_null(attester_find(NULL));
    assert_int_equal(tpm_open("", NULL, &a, &err), ERR_CONFIG);
    assert_int_equal(tpm_open(NULL, NULL, &a, &err), ERR_CONFIG);
    const char *coming[] = {"swtpm:path=/nonexistent/tpm", "device:/dev/tpm-nonexistent", "/dev/tpm-nonexistent"};
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(tpm_open(coming[i], NULL, &a, &err), ERR_UNAVAILABLE);
        assert_non_null(strstr(err.text, "nonexistent"));
    }
    assert_int_equal(tpm_open("device:/dve/tpmrm0", NULL, &a, &err), ERR_CONFIG);
    assert_int_equal(tpm_open("nosuchtcti:x", NULL, &a, &err), ERR_CONFIG);
    assert_null(a);
    tpm_close(NULL);
}

/* ---- enrolment */

struct enrolment {
    struct buf ek, ak, blob;
    struct secret *secret;
};

static void request(struct attester *a, struct enrolment *e)
{
    struct err err;
    memset(e, 0, sizeof(*e));
    buf_init(&e->ek, 512);
    buf_init(&e->ak, 512);
    buf_init(&e->blob, 512);
    if (enrol_request(a->enrol, (struct enrol_choice){0}, &e->ek, &(struct buf){0}, &err) != 0 ||
        tpm_ak(a->enrol, &e->ak, &err) != 0)
        fail_msg("%s", err.text);
}

static void done(struct enrolment *e)
{
    buf_done(&e->ek);
    buf_done(&e->ak);
    buf_done(&e->blob);
    secret_free(e->secret);
}

static int answer(struct attester *a, struct bytes blob, const struct secret *want, struct err *err)
{
    struct secret *got = NULL;
    int rc = enrol_answer(a->enrol, BYTES_NONE, blob, &got, err);
    if (rc == 0)
        assert_true(secret_equal(got, want));
    else
        assert_null(got);
    secret_free(got);
    return rc;
}

static void test_enrol(void **state)
{
    (void)state;
    struct attester *a = open_tpm(tcti);
    struct enrolment e;
    struct err err;
    request(a, &e);
    for (unsigned i = 0; i < 20; i++) { /* more often than a TPM has slots for objects or sessions */
        secret_free(e.secret);
        e.secret = NULL;
        e.blob.len = 0;
        assert_int_equal(credential_make(buf_view(&e.ek), buf_view(&e.ak), &e.secret, &e.blob, &err), 0);
        assert_int_equal(secret_len(e.secret), 32);
        if (answer(a, buf_view(&e.blob), e.secret, &err) != 0)
            fail_msg("%s", err.text);
    }
    struct quoted c;
    uint8_t hash[HASH_LEN];
    claims_of(a, &c); /* the enrolled AK is the key of the evidence */
    sha256(buf_view(&e.ak), hash);
    assert_memory_equal(hash, c.claims.key_hash, HASH_LEN);
    done(&e);
    close_tpm(a);
    assert_int_equal(transient_count(tcti), 0);
}

static void test_enrol_altered(void **state)
{
    (void)state;
    struct attester *a = open_tpm(tcti);
    struct enrolment e;
    struct err err;
    request(a, &e);
    assert_int_equal(credential_make(buf_view(&e.ek), buf_view(&e.ak), &e.secret, &e.blob, &err), 0);
    for (size_t i = 0; i < e.blob.len; i++) {
        e.blob.p[i] ^= 0x40;
        int rc = answer(a, buf_view(&e.blob), e.secret, &err);
        if (rc != ERR_EVIDENCE && rc != ERR_FORMAT)
            fail_msg("byte %zu altered: %s: %s", i, err_name(rc), err.text);
        e.blob.p[i] ^= 0x40;
    }
    for (size_t n = 0; n < e.blob.len; n++)
        assert_int_equal(answer(a, BYTES(e.blob.p, n), e.secret, &err), ERR_FORMAT);
    buf_u8(&e.blob, 0);
    assert_int_equal(answer(a, buf_view(&e.blob), e.secret, &err), ERR_FORMAT);
    e.blob.len--;
    assert_int_equal(answer(a, buf_view(&e.blob), e.secret, &err), 0);
    done(&e);
    close_tpm(a);
    assert_int_equal(transient_count(tcti), 0);
}

/* An EK of one TPM with an AK of another: whichever opens the blob, neither can answer it. */
static void test_enrol_mixed(void **state)
{
    (void)state;
    struct attester *a = open_tpm(tcti), *b = open_tpm(other_tcti);
    struct enrolment x, y, mixed;
    struct err err;
    request(a, &x);
    request(b, &y);
    request(a, &mixed);
    assert_int_equal(credential_make(buf_view(&x.ek), buf_view(&y.ak), &mixed.secret, &mixed.blob, &err), 0);
    assert_int_equal(answer(a, buf_view(&mixed.blob), mixed.secret, &err), ERR_EVIDENCE);
    assert_int_equal(answer(b, buf_view(&mixed.blob), mixed.secret, &err), ERR_EVIDENCE);
    /* A key that is not what it should be gets no credential at all. */
    struct secret *s = NULL;
    mixed.blob.len = 0;
    assert_int_equal(credential_make(buf_view(&x.ak), buf_view(&x.ak), &s, &mixed.blob, &err), ERR_EVIDENCE);
    assert_int_equal(credential_make(buf_view(&x.ek), buf_view(&x.ek), &s, &mixed.blob, &err), ERR_EVIDENCE);
    for (size_t bit = 0; bit < 8 * x.ek.len; bit++) { /* another template, or not on the curve */
        x.ek.p[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_int_not_equal(credential_make(buf_view(&x.ek), buf_view(&x.ak), &s, &mixed.blob, &err), 0);
        x.ek.p[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    x.ak.p[5] &= (uint8_t)~1u; /* not restricted */
    assert_int_equal(credential_make(buf_view(&x.ek), buf_view(&x.ak), &s, &mixed.blob, &err), ERR_EVIDENCE);
    assert_int_equal(credential_make(BYTES_NONE, buf_view(&x.ak), &s, &mixed.blob, &err), ERR_FORMAT);
    assert_null(s);
    assert_int_equal(mixed.blob.len, 0);
    done(&x);
    done(&y);
    done(&mixed);
    close_tpm(a);
    close_tpm(b);
}

/* ---- a TPM that is full */

/* A key of somebody else's, loaded and left in the TPM; returns its handle there. */
static TPM2_HANDLE park_key(const char *device)
{
    TSS2_TCTI_CONTEXT *t = NULL;
    ESYS_CONTEXT *e = NULL;
    ESYS_TR key;
    TPM2_HANDLE handle;
    const TPM2B_SENSITIVE_CREATE no_auth = {0};
    const TPM2B_DATA no_data = {0};
    const TPML_PCR_SELECTION no_pcrs = {0};
    TPM2B_PUBLIC p = {.publicArea = {.type = TPM2_ALG_ECC,
                                     .nameAlg = TPM2_ALG_SHA256,
                                     .objectAttributes = TPMA_OBJECT_SIGN_ENCRYPT | TPMA_OBJECT_SENSITIVEDATAORIGIN |
                                                         TPMA_OBJECT_USERWITHAUTH}};
    p.publicArea.parameters.eccDetail = (TPMS_ECC_PARMS){.symmetric.algorithm = TPM2_ALG_NULL,
                                                         .scheme.scheme = TPM2_ALG_NULL,
                                                         .curveID = TPM2_ECC_NIST_P256,
                                                         .kdf.scheme = TPM2_ALG_NULL};
    assert_int_equal(Tss2_TctiLdr_Initialize(device, &t), 0);
    assert_int_equal(Esys_Initialize(&e, t, NULL), 0);
    assert_int_equal(Esys_CreatePrimary(e, ESYS_TR_RH_OWNER, ESYS_TR_PASSWORD, ESYS_TR_NONE, ESYS_TR_NONE, &no_auth, &p,
                                        &no_data, &no_pcrs, &key, NULL, NULL, NULL, NULL),
                     0);
    assert_int_equal(Esys_TR_GetTpmHandle(e, key, &handle), 0);
    Esys_Finalize(&e);
    Tss2_TctiLdr_Finalize(&t);
    return handle;
}

static bool is_parked(const char *device, TPM2_HANDLE handle)
{
    TSS2_TCTI_CONTEXT *t = NULL;
    ESYS_CONTEXT *e = NULL;
    ESYS_TR key = ESYS_TR_NONE;
    TPM2B_PUBLIC *p = NULL;
    assert_int_equal(Tss2_TctiLdr_Initialize(device, &t), 0);
    assert_int_equal(Esys_Initialize(&e, t, NULL), 0);
    bool there = Esys_TR_FromTPMPublic(e, handle, ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE, &key) == 0 &&
                 Esys_ReadPublic(e, key, ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE, &p, NULL, NULL) == 0 &&
                 p->publicArea.objectAttributes ==
                     (TPMA_OBJECT_SIGN_ENCRYPT | TPMA_OBJECT_SENSITIVEDATAORIGIN | TPMA_OBJECT_USERWITHAUTH);
    Esys_Free(p);
    Esys_Finalize(&e);
    Tss2_TctiLdr_Finalize(&t);
    return there;
}

/* Whoever is killed leaves keys behind, in a TPM without a resource manager: more of them than it has room for. */
static void test_killed_before_close(void **state)
{
    (void)state;
    struct enrolment e;
    TPM2_HANDLE parked = park_key(tcti);
    for (unsigned i = 0; i < 6; i++) {
        int status = -1;
        pid_t child = fork();
        if (child == 0) {
            struct tpm *a = NULL;
            _exit(tpm_open(tcti, NULL, &a, NULL) == 0 && tpm_ak(a, NULL, NULL) == 0 ? 0 : 1);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(status, 0);
    }
    struct attester *a = open_tpm(tcti);
    request(a, &e); /* both keys */
    done(&e);
    close_tpm(a);
    assert_true(is_parked(tcti, parked));
    assert_int_equal(system(reset_command), 0);
}

/* ---- recording, for tests/vectors/own/tpm */

static void save(const char *folder, const char *name, struct bytes data)
{
    char path[512];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    FILE *f = fopen(path, "wb");
    assert_non_null(f);
    assert_int_equal(fwrite(data.p, 1, data.len, f), data.len);
    assert_int_equal(fclose(f), 0);
}

static void record(void **state)
{
    (void)state;
    const char *folder = getenv("ENFILADE_RECORD");
    struct enrolment e;
    struct buf data;
    extend(tcti, 7);
    extend(tcti, 14);
    struct attester *a = open_tpm(tcti);
    request(a, &e);
    evidence(a, &data);
    save(folder, "ek.bin", buf_view(&e.ek));
    save(folder, "evidence.bin", buf_view(&data));
    save(folder, "bind.bin", BYTES_OF(bind_));
    buf_done(&data);
    done(&e);
    close_tpm(a);
}

int main(void)
{
    const struct CMUnitTest recording[] = {cmocka_unit_test(record)};
    if (getenv("ENFILADE_RECORD") != NULL)
        return cmocka_run_group_tests(recording, setup, NULL);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_evidence),    cmocka_unit_test(test_reset),
        cmocka_unit_test(test_threads),     cmocka_unit_test(test_errors),
        cmocka_unit_test(test_enrol),       cmocka_unit_test(test_enrol_altered),
        cmocka_unit_test(test_enrol_mixed), cmocka_unit_test(test_killed_before_close),
        cmocka_unit_test(test_some_pcrs),   cmocka_unit_test(test_pcrs_are_read_when_they_have_changed),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
