/* tpm_proof: decides which TPM may be enrolled; orchestrator/attest does the work. */
#include "orchestrator/client/join/tpm_proof.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "orchestrator/attest/credential.h"
#include "orchestrator/attest/ek_certificate.h"
#include "orchestrator/attest/enrol.h"
#include <string.h>

/* "swtpm:path=...", also as "libtss2-tcti-swtpm.so.0:..." */
static bool is_software_named(const struct tpm_proof_options *o)
{
    static const char *const names[] = {"swtpm", "mssim", "libtpms"};
    if (o->tcti == NULL)
        return o->software;

    for (size_t i = 0; i < COUNT_OF(names); i++)
        if (memmem(o->tcti, strcspn(o->tcti, ":"), names[i], strlen(names[i])) != NULL)
            return true;
    return o->software;
}

static int take_tpm(const struct tpm_proof_options *o, struct tpm **ret, struct err *err)
{
    *ret = o->kept;
    return o->kept != NULL ? 0 : tpm_open(o->tcti, o->ak, ret, err);
}

static void leave_tpm(const struct tpm_proof_options *o, struct tpm *tpm)
{
    if (tpm == o->kept)
        tpm_suspend(tpm);
    else
        tpm_close(tpm);
}

static int read_keys(struct tpm *tpm, const struct tpm_proof_options *o, struct enroll_file *request, struct err *err)
{
    struct err unusable = {0};
    struct enrol_choice choice = {o->ek, o->ek_cert, o->unusable != NULL ? o->unusable : &unusable};
    bool software = false;
    TRY(tpm_is_software(tpm, &software, err));
    if (software && !is_software_named(o))
        return err_set(err, ERR_EVIDENCE,
                       "%s is a software TPM, whose keys its host can copy: add --software-tpm to enrol it anyway",
                       o->tcti);

    TRY(enrol_request(tpm, choice, &request->ek, &request->ek_certificates, err));
    if (unusable.code != 0)
        (void)fprintf(stderr, "enfilade: warning: " TPM_PROOF_UNUSABLE "%s. " TPM_PROOF_GET_CERTIFICATE "\n",
                      unusable.text);
    return tpm_ak(tpm, &request->ak, err);
}

int tpm_proof_request(const struct tpm_proof_options *o, struct enroll_file *request, struct err *err)
{
    struct tpm *tpm = NULL;
    TRY(take_tpm(o, &tpm, err));
    int rc = read_keys(tpm, o, request, err);
    leave_tpm(o, tpm);
    return rc;
}

static int verify_ek(const struct cli_list *roots, const struct enroll_file *request, struct cert_bundle *trusted,
                     struct err *err)
{
    char root[EK_CERTIFICATE_NAME_MAX];
    for (size_t i = 0; i < roots->count; i++)
        TRY(cert_bundle_load(trusted, roots->at[i], err));

    if (request->ek_certificates.len == 0)
        return err_set(err, ERR_EVIDENCE,
                       "the workload has sent no certificate of its endorsement key, and `enfilade device check` there "
                       "says why. " TPM_PROOF_GET_CERTIFICATE);

    TRY(ek_certificate_verify(trusted, buf_view(&request->ek), buf_view(&request->ek_certificates), cli_now_s_ms(),
                              root, err));
    (void)fprintf(stderr, "enfilade: the endorsement key is certified under %s\n", root);
    return 0;
}

/* Reports the root of the EK's certificate on stderr. Without roots it only prints a warning. */
static int check_vendor(const struct tpm_proof_options *o, const struct enroll_file *request, struct err *err)
{
    if (o->roots.count == 0) {
        if (!o->is_quiet && !is_software_named(o))
            (void)fputs("enfilade: warning: nothing proves that this TPM is genuine: name its vendor's certificates "
                        "with --ek-roots\n",
                        stderr);
        return 0;
    }

    CLEANUP(cert_bundle_done) struct cert_bundle trusted = {0};
    int rc = verify_ek(&o->roots, request, &trusted, err);
    if (rc != 0)
        return err_wrap(err, rc, "--ek-roots");
    return 0;
}

int tpm_proof_challenge(const struct tpm_proof_options *o, const struct enroll_file *request,
                        struct enroll_file *challenge, struct secret **ret_secret, struct err *err)
{
    TRY(check_vendor(o, request, err));
    return credential_make(buf_view(&request->ek), buf_view(&request->ak), ret_secret, &challenge->blob, err);
}

int tpm_proof_answer(const struct tpm_proof_options *o, const struct enroll_file *challenge, struct secret **ret_secret,
                     struct err *err)
{
    struct tpm *tpm = NULL;
    TRY(take_tpm(o, &tpm, err));
    int rc = enrol_answer(tpm, buf_view(&challenge->ek), buf_view(&challenge->blob), ret_secret, err);
    leave_tpm(o, tpm);
    return rc;
}

int tpm_proof_all_steps(struct tpm *tpm, const struct tpm_proof_options *o, struct enroll_file *request,
                        struct err *err)
{
    CLEANUP(enroll_file_done) struct enroll_file challenge;
    struct secret *asked = NULL, *answered = NULL;
    enroll_file_init(&challenge);

    int rc = read_keys(tpm, o, request, err);
    if (rc == 0)
        rc = tpm_proof_challenge(o, request, &challenge, &asked, err);
    if (rc == 0)
        rc = enrol_answer(tpm, buf_view(&request->ek), buf_view(&challenge.blob), &answered, err);
    if (rc == 0 && !secret_equal(asked, answered))
        rc = err_set(err, ERR_EVIDENCE, "the TPM did not prove that it holds this attestation key");

    secret_free(asked);
    secret_free(answered);
    return rc;
}

static int prove_keys(struct tpm *tpm, struct tpm_proof_options o, struct device *d, struct err *err)
{
    CLEANUP(enroll_file_done) struct enroll_file request;
    enroll_file_init(&request);
    if (o.roots.count == 0 && o.ek == NULL && o.ek_cert == NULL)
        o.ek = ENROL_UNCERTIFIED; /* the one that older inventories name */

    TRY(tpm_proof_all_steps(tpm, &o, &request, err));
    sha256(buf_view(&request.ak), d->ak_hash);
    sha256(buf_view(&request.ek), d->ek_hash);
    return 0;
}

int tpm_proof_local(const struct tpm_proof_options *o, struct device *d, struct err *err)
{
    struct tpm *tpm = NULL;
    bool asked = o->ak != NULL || o->ek != NULL || o->ek_cert != NULL || o->roots.count > 0 || o->software;
    if (o->tcti == NULL)
        return asked ? err_set(err, ERR_USAGE, "the TPM options require --tcti") : 0;

    TRY(secret_setup(err));
    int rc = tpm_open(o->tcti, o->ak, &tpm, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", o->tcti);
    rc = prove_keys(tpm, *o, d, err);
    tpm_close(tpm);
    return rc;
}
