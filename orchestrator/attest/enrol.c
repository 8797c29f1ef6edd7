/* enrol: everything that a TPM does with an endorsement key. */
#include "orchestrator/attest/enrol.h"
#include "common/base/cleanup.h"
#include "common/base/rng.h"
#include "orchestrator/attest/cert_bundle.h"
#include "orchestrator/attest/tpm_inside.h"
#include <string.h>
#include <tss2/tss2_rc.h>

/* Issuers of the EK's certificate: DER in a row, which may run on from one index to the next. */
#define CHAIN_FIRST 0x01c00100u
#define CHAIN_LAST 0x01c001ffu

/* The handles at which vendors and operating systems keep the EKs, by the TCG's provisioning guidance. */
#define PERSISTENT_RSA 0x81010001u
#define PERSISTENT_ECC 0x81010002u

/* ---- deriving it */

/* Deriving an RSA key can take a TPM a minute. The caller must check that the persistent key is the one it wants. */
static bool load_persistent(struct tpm *t, const struct tpm_ek_kind *kind)
{
    const TPM2_HANDLE handle = tpm_key_type(kind->type)->curve != 0 ? PERSISTENT_ECC : PERSISTENT_RSA;
    tpm_unload(t, &t->ek);
    return tpm_read_persistent(t, handle, &t->ek, NULL) == 0 && tpm_key_ek_kind(&t->ek.public) == kind;
}

/* It is padded with zeros to the length of the key. */
static int add_nonce(struct tpm *t, const struct tpm_ek_kind *kind, TPMT_PUBLIC *template, struct err *err)
{
    bool rsa = template->type == TPM2_ALG_RSA;
    TPMU_PUBLIC_ID unique = tpm_key_ek_template(kind).unique;
    CLEANUP(buf_done) struct buf nonce = {.max = rsa ? unique.rsa.size : unique.ecc.x.size};
    int rc = tpm_nv_get(t, kind->nonce, &nonce, err);
    if (rc == 0) {
        memcpy(rsa ? unique.rsa.buffer : unique.ecc.x.buffer, nonce.p, nonce.len);
        template->unique = unique;
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* The vendor may have left a template and a nonce of his own. */
static int derive_vendors(struct tpm *t, const struct tpm_ek_kind *kind, struct err *err)
{
    TPMT_PUBLIC template = tpm_key_ek_template(kind);
    int rc = tpm_nv_template(t, kind->template, &template, err);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return rc;
    if (tpm_key_ek_kind(&template) != kind)
        return err_set(err, ERR_EVIDENCE, "TPM: NV index 0x%08x does not hold a TCG template", kind->template);
    if (kind->nonce != 0)
        TRY(add_nonce(t, kind, &template, err));
    return tpm_derive(t, template, &t->ek, err);
}

static int derive_uncertified(struct tpm *t, const char *type, struct err *err)
{
    const struct tpm_ek_kind *kind = tpm_ek_kinds;
    if (type == NULL || tpm_key_type(type) == NULL)
        type = tpm_default_type(t)->name;
    while (strcmp(kind->type, type) != 0)
        kind++;
    return tpm_derive(t, tpm_key_ek_template(kind), &t->ek, err);
}

/* ---- the request */

struct request {
    struct enrol_choice choice;
    struct cert_bundle certificates;
    TPMT_PUBLIC ek;
};

static bool is_tpm_failure(int rc)
{
    return rc == ERR_IO || rc == ERR_UNAVAILABLE;
}

/* ERR_NOT_FOUND only if the TPM has nothing at `first`. */
static int read_certificates(struct tpm *t, uint32_t first, uint32_t last, struct cert_bundle *b, struct err *err)
{
    CLEANUP(buf_done) struct buf data = {.max = ENROL_CERTIFICATES_MAX / 2};
    TRY(tpm_nv_get(t, first, &data, err));

    int rc = 0;
    for (uint32_t index = first + 1; rc == 0 && index <= last; index++)
        rc = tpm_nv_get(t, index, &data, err);
    if (is_tpm_failure(rc))
        return rc;

    if (cert_bundle_add(b, buf_view(&data), NULL) != 0)
        return err_set(err, ERR_FORMAT, "NV index 0x%08x holds %zu bytes that are no certificate", first, data.len);
    return 0;
}

/* ERR_NOT_FOUND if there is no certificate for this kind of key. */
static int try_kind(struct tpm *t, const struct tpm_ek_kind *kind, struct request *r, struct err *err)
{
    if (r->choice.type != NULL && strcmp(r->choice.type, kind->type) != 0)
        return ERR_NOT_FOUND;
    if (r->choice.certificate == NULL) {
        cert_bundle_done(&r->certificates);
        TRY(read_certificates(t, kind->certificate, kind->certificate, &r->certificates, err));
    }

    const X509 *leaf = cert_bundle_at(&r->certificates, 0);
    const EVP_PKEY *key = X509_get0_pubkey(leaf);
    if (key != NULL && (EVP_PKEY_get_bits(key) + 7) / 8 == tpm_key_type(kind->type)->bits / 8) {
        if (load_persistent(t, kind) && tpm_key_is_certified(&t->ek.public, leaf))
            return 0;
        TRY(derive_vendors(t, kind, err));
        if (tpm_key_is_certified(&t->ek.public, leaf))
            return 0;
    }
    return err_set(err, ERR_EVIDENCE, "the one in NV index 0x%08x is for a key that this TPM does not have",
                   kind->certificate);
}

/* A TPM whose certificates are all unusable can still enrol, as one without any can. */
static int choose(struct tpm *t, struct request *r, struct err *err)
{
    struct err unusable = {0};
    for (const struct tpm_ek_kind *kind = tpm_ek_kinds; kind->type != NULL; kind++) {
        struct err why = {0};
        int rc = try_kind(t, kind, r, &why);
        if (rc == 0 && !is_tpm_failure(read_certificates(t, CHAIN_FIRST, CHAIN_LAST, &r->certificates, &why)))
            return 0;
        if (is_tpm_failure(why.code))
            return err_set(err, why.code, "%s", why.text);
        if (rc != ERR_NOT_FOUND && unusable.code == 0)
            unusable = why;
    }

    TRY(derive_uncertified(t, r->choice.type, err)); /* a TPM that derives no key at all says why */
    if (r->choice.certificate != NULL)
        return err_set(err, ERR_EVIDENCE, "%s certifies no endorsement key of this TPM", r->choice.certificate);

    cert_bundle_done(&r->certificates);
    if (r->choice.unusable != NULL)
        *r->choice.unusable = unusable;
    return 0;
}

static int op_request(struct tpm *t, void *arg, struct err *err)
{
    struct request *r = arg;
    TRY(choose(t, r, err));
    r->ek = t->ek.public;
    return 0;
}

int enrol_request(struct tpm *t, struct enrol_choice choice, struct buf *out_ek, struct buf *out_certificates,
                  struct err *err)
{
    struct request r = {.choice = choice};
    const char *type = choice.type;
    if (type != NULL && tpm_key_type(type) == NULL && strcmp(type, ENROL_UNCERTIFIED) != 0)
        return err_set(err, ERR_USAGE, "endorsement key '%s': must be one of %s, %s", type, TPM_KEY_TYPES,
                       ENROL_UNCERTIFIED);
    int rc = choice.certificate != NULL ? cert_bundle_load(&r.certificates, choice.certificate, err) : 0;
    if (rc == 0)
        rc = tpm_run(t, op_request, &r, err);
    if (rc == 0)
        rc = tpm_key_write(&r.ek, out_ek, err);
    for (int i = 0; rc == 0 && cert_bundle_at(&r.certificates, i) != NULL; i++)
        cert_bundle_put_der(cert_bundle_at(&r.certificates, i), out_certificates);
    cert_bundle_done(&r.certificates);
    if (rc == 0 && !buf_ok(out_certificates))
        return err_set(err, ERR_CONFIG, "too many certificates come with the endorsement key");
    return rc;
}

/* ---- the answer */

struct activation {
    TPMT_PUBLIC ek; /* type 0: the uncertified one */
    TPM2B_ID_OBJECT id_object;
    TPM2B_ENCRYPTED_SECRET seed;
    struct secret **ret_secret;
};

static bool is_loaded(const struct tpm *t, const TPMT_PUBLIC *ek)
{
    return t->ek.handle != NO_HANDLE && tpm_key_equal(&t->ek.public, ek);
}

static int load_ek(struct tpm *t, const TPMT_PUBLIC *ek, struct err *err)
{
    if (ek->type == 0)
        return derive_uncertified(t, NULL, err);
    const struct tpm_ek_kind *kind = tpm_key_ek_kind(ek);
    if (kind != NULL && !is_loaded(t, ek))
        (void)load_persistent(t, kind);
    if (kind != NULL && !is_loaded(t, ek))
        TRY(tpm_derive(t, tpm_key_ek_template(kind), &t->ek, err));
    if (kind != NULL && !is_loaded(t, ek))
        TRY(derive_vendors(t, kind, err));
    return is_loaded(t, ek) ? 0 : err_set(err, ERR_EVIDENCE, "the credential is for another TPM");
}

/* Fulfils the policy of an EK of the low range: PolicySecret(endorsement), with no password. */
static int start_session(struct tpm *t, TPMS_AUTH_COMMAND *ret, struct err *err)
{
    const struct rng rng = rng_system();
    TPMT_SYM_DEF symmetric = {.algorithm = TPM2_ALG_NULL};
    TPM2B_ENCRYPTED_SECRET no_salt = {0};
    TPM2B_DIGEST none = {0};
    TSS2_RC rc;
    /* Else the TPM ends the session by itself, but only when its use succeeds. */
    *ret = (TPMS_AUTH_COMMAND){.nonce.size = HASH_LEN, .sessionAttributes = TPMA_SESSION_CONTINUESESSION};
    if (rng.fill(rng.arg, ret->nonce.buffer, ret->nonce.size) != 0)
        return err_set(err, ERR_INTERNAL, "TPM: no random bytes for a session");
    TPM_SEND(rc,
             Tss2_Sys_StartAuthSession(t->sys, TPM2_RH_NULL, TPM2_RH_NULL, NULL, &ret->nonce, &no_salt, TPM2_SE_POLICY,
                                       &symmetric, TPM2_ALG_SHA256, &ret->sessionHandle, NULL, NULL));
    TRY(tpm_check(rc, "starting a session", err));
    TPM_SEND(rc, Tss2_Sys_PolicySecret(t->sys, TPM2_RH_ENDORSEMENT, ret->sessionHandle, EMPTY_PASSWORD, &none, &none,
                                       &none, 0, NULL, NULL, NULL));
    if (rc != TSS2_RC_SUCCESS)
        tpm_flush(t, ret->sessionHandle);
    return tpm_check(rc, "policy of the endorsement key", err);
}

static int op_activate(struct tpm *t, void *arg, struct err *err)
{
    struct activation *v = arg;
    TSS2L_SYS_AUTH_COMMAND both = *EMPTY_PASSWORDS;
    TPMS_AUTH_COMMAND *of_ek = &both.auths[1];
    TPM2B_DIGEST opened = {0};
    TSS2_RC rc;
    TRY(load_ek(t, &v->ek, err));
    TRY(tpm_ak_load(t, err));
    if ((t->ek.public.objectAttributes & TPMA_OBJECT_USERWITHAUTH) == 0)
        TRY(start_session(t, of_ek, err));
    TPM_SEND(rc, Tss2_Sys_ActivateCredential(t->sys, t->ak.handle, t->ek.handle, &both, &v->id_object, &v->seed,
                                             &opened, NULL));
    if (of_ek->sessionHandle != TPM2_RS_PW)
        tpm_flush(t, of_ek->sessionHandle);
    if (tpm_has_refused(rc))
        return err_set(err, ERR_EVIDENCE, "TPM: the credential is not for these keys, or was altered: %s (0x%08x)",
                       Tss2_RC_Decode(rc), rc);
    TRY(tpm_check(rc, "activating the credential", err));
    int copied = secret_copy(BYTES(opened.buffer, opened.size), v->ret_secret);
    wipe(&opened, sizeof(opened));
    return copied == 0 ? 0 : err_set(err, copied, "TPM: no locked memory for the secret");
}

int enrol_answer(struct tpm *t, struct bytes ek, struct bytes credential, struct secret **ret_secret, struct err *err)
{
    struct activation v = {.ret_secret = ret_secret};
    const struct bytes c = credential;
    size_t at = 0;
    if (ek.len > 0)
        TRY(tpm_key_read(ek, &v.ek, err));
    if (Tss2_MU_TPM2B_ID_OBJECT_Unmarshal(c.p, c.len, &at, &v.id_object) != 0 ||
        Tss2_MU_TPM2B_ENCRYPTED_SECRET_Unmarshal(c.p, c.len, &at, &v.seed) != 0 || at != c.len)
        return err_set(err, ERR_FORMAT, "credential: truncated, or bytes after its end");
    return tpm_run(t, op_activate, &v, err);
}
