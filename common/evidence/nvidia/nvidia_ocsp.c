/* nvidia_ocsp: fetches and verifies OCSP responses (RFC 6960). */
#include "common/base/macros.h"
#include "common/evidence/kit/signature_cache.h"
#include "common/evidence/nvidia/nvidia.h"
#include <openssl/ocsp.h>
#include <stdio.h>

static const char *const pins[][2] = {
    [NVIDIA_DEVICE] = {"102bf659d5419614c9d8e6aecebc80454eb26b1df6a769ac720b9a690b167b48"}, /* Device Identity CA */
    [NVIDIA_SIGNER] = {"12977b5115acb0381179279fffeb5a8c4d264971ebb32298023a465fa41df5d1"}, /* CoRIM signing Root CA */
};
static const char *const chain_parts[] = {[NVIDIA_DEVICE] = "chain.pem", [NVIDIA_SIGNER] = "signer.pem"};

int nvidia_chain(struct verification *q, enum nvidia_kind kind, struct bytes pem, struct x509_chain *ret)
{
    return x509_chain(q, &(struct x509_given){.texts = {pem}, .pins = pins[kind]}, ret);
}

static bool names_responder(const X509 *x)
{
    return X509_get_ext_by_NID(x, NID_info_access, -1) >= 0;
}

/* NVIDIA's verifiers check every certificate below the root, except the leaf that a device issues to itself. They also
 * check those that name no responder, such as an H100's own certificate. */
static bool is_checked(enum nvidia_kind kind, const struct x509_chain *chain, size_t i)
{
    return kind == NVIDIA_SIGNER || i > 0 || names_responder(chain->at[i]);
}

/* A signer is identified by its certificate, because one key could have a revoked and a valid one. */
void nvidia_id(struct verification *q, enum nvidia_kind kind, const X509 *x, char ret[NVIDIA_ID_LEN + 1])
{
    uint8_t hash[HASH_LEN] = {0};
    if (kind == NVIDIA_SIGNER)
        q->is_out_of_memory |= X509_digest(x, EVP_sha256(), hash, NULL) != 1;
    else
        q->is_out_of_memory |= X509_pubkey_digest(x, EVP_sha256(), hash, NULL) != 1;
    hex_encode(BYTES(hash, NVIDIA_ID_LEN / 2), ret);
}

static void name_item(struct verification *q, enum nvidia_kind kind, const X509 *x, name_text ret)
{
    char id[NVIDIA_ID_LEN + 1];
    nvidia_id(q, kind, x, id);
    (void)snprintf(ret, sizeof(name_text), "%s%s", kind == NVIDIA_SIGNER ? NVIDIA_SIGNER_ITEM : "nvidia-", id);
}

static void release(void *response)
{
    OCSP_BASICRESP_free(response);
}

/* The signer must be the issuer or a responder that it certified. Certificates are checked at the time of signing. */
static bool is_signed(OCSP_BASICRESP *response, const struct x509_chain *chain)
{
    X509_STORE *store = X509_STORE_new();
    STACK_OF(X509) *others = sk_X509_new_null();
    bool ok = store != NULL && others != NULL && X509_STORE_add_cert(store, chain->at[chain->count - 1]) == 1;
    for (size_t i = 0; ok && i < chain->count; i++)
        ok = sk_X509_push(others, chain->at[i]) > 0;

    if (ok) {
        uint64_t produced_ms = x509_time_ms(OCSP_resp_get0_produced_at(response));
        X509_VERIFY_PARAM_set_time(X509_STORE_get0_param(store), (time_t)(produced_ms / 1000));
        ok = OCSP_basic_verify(response, others, store, OCSP_NOEXPLICIT) == 1;
    }

    sk_X509_free(others);
    X509_STORE_free(store);
    return ok;
}

/* Eight GPUs need dozens of responses in each visit, and most of them are the same. */
static bool is_signed_cached(OCSP_BASICRESP *response, struct bytes der, const struct x509_chain *chain)
{
    uint8_t id[HASH_LEN];
    struct th *t = th_begin("memo/ocsp");
    th_add(t, der);
    th_add(t, BYTES_OF(chain->root));
    th_finish(t, id);
    if (signature_cache_get(id, NULL))
        return true;

    if (!is_signed(response, chain))
        return false;
    signature_cache_put(id, NULL);
    return true;
}

/* Verifies a response and returns the status that it gives chain->at[i]. */
static int read_response(struct verification *q, struct bytes der, const struct x509_chain *chain, size_t i,
                         struct collateral_label *label, int *ret_status)
{
    const uint8_t *next = der.p;
    OCSP_RESPONSE *whole = der.len > 0 ? d2i_OCSP_RESPONSE(NULL, &next, (long)der.len) : NULL;
    OCSP_BASICRESP *response = verification_own(q, whole != NULL ? OCSP_response_get1_basic(whole) : NULL, release);
    OCSP_RESPONSE_free(whole);
    TRY(REQUIRE(q, COLLATERAL, response != NULL && is_signed_cached(response, der, chain),
                "an OCSP response is malformed, or not signed by the issuer or its responder"));

    const EVP_MD *hashes[] = {EVP_sha384(), EVP_sha256(), EVP_sha1()}; /* only for the certificate's id */
    ASN1_GENERALIZEDTIME *from = NULL, *until = NULL;
    bool found = false;
    for (size_t h = 0; h < COUNT_OF(hashes) && !found; h++) {
        OCSP_CERTID *id = OCSP_cert_to_id(hashes[h], chain->at[i], chain->at[i + 1]);
        found = id != NULL && OCSP_resp_find_status(response, id, ret_status, NULL, NULL, &from, &until) == 1;
        OCSP_CERTID_free(id);
    }
    TRY(REQUIRE(q, COLLATERAL, found, "an OCSP response is about another certificate"));

    x509_collateral_dates(q, (struct validity){x509_time_ms(from), x509_time_ms(until)}, label);
    return 0;
}

int nvidia_ocsp_verify(struct verification *q, enum nvidia_kind kind, const struct x509_chain *chain,
                       char ret_fault[NVIDIA_FAULT_MAX])
{
    ret_fault[0] = '\0';
    for (size_t i = 0; i + 1 < chain->count && ret_fault[0] == '\0'; i++) {
        if (!is_checked(kind, chain, i))
            continue;

        name_text name;
        name_item(q, kind, chain->at[i], name);
        struct piece item = verification_collateral(q, name);
        if (item.count == 0) {
            verification_caveat(q, true, &caveat_no_revocation);
            continue;
        }

        int status;
        TRY(read_response(q, piece_part(&item, "ocsp.der"), chain, i, NULL, &status));
        if (status != V_OCSP_CERTSTATUS_GOOD)
            (void)snprintf(ret_fault, NVIDIA_FAULT_MAX, "a certificate is %s (%s)", OCSP_cert_status_str(status), name);
    }
    return 0;
}

int nvidia_ocsp_endorse(struct verification *q, struct collateral_label *label)
{
    enum nvidia_kind kind = piece_part(q->piece, chain_parts[NVIDIA_SIGNER]).len > 0 ? NVIDIA_SIGNER : NVIDIA_DEVICE;
    struct x509_chain chain;
    int status;
    TRY(nvidia_chain(q, kind, piece_part(q->piece, chain_parts[kind]), &chain));
    name_item(q, kind, chain.at[0], label->name);
    return read_response(q, piece_part(q->piece, "ocsp.der"), &chain, 0, label, &status);
}

static struct bytes build_request(struct verification *q, const X509 *x, const X509 *issuer)
{
    OCSP_REQUEST *request = OCSP_REQUEST_new();
    OCSP_CERTID *id = OCSP_cert_to_id(EVP_sha384(), x, issuer);
    uint8_t *der = NULL;
    int len = 0;
    if (request != NULL && id != NULL && OCSP_request_add0_id(request, id) != NULL)
        len = i2d_OCSP_REQUEST(request, &der);
    else
        OCSP_CERTID_free(id);

    struct buf copy;
    buf_init(&copy, PIECE_PART_MAX);
    copy.failed = len <= 0;
    if (len > 0)
        buf_put(&copy, BYTES(der, (size_t)len));

    OPENSSL_free(der);
    OCSP_REQUEST_free(request);
    return verification_take_buf(q, &copy);
}

int nvidia_ocsp_fetch(struct verification *q, enum nvidia_kind kind, struct bytes pem, const struct fetcher *f)
{
    struct fetch_request r = {.service = "nvidia",
                              .default_url = "https://ocsp.ndis.nvidia.com",
                              .path = "/",
                              .post_type = "application/ocsp-request"};
    struct x509_chain chain;
    TRY(nvidia_chain(q, kind, pem, &chain));

    for (size_t i = 0; i + 1 < chain.count; i++) {
        if (!is_checked(kind, &chain, i))
            continue;

        struct bytes response;
        r.post = build_request(q, chain.at[i], chain.at[i + 1]);
        TRY(f->ask(f->arg, q, &r, &response, NULL));

        struct piece item = {.format = bytes_str("nvidia")};
        piece_add(&item, "ocsp.der", response);
        piece_add(&item, chain_parts[kind], x509_pem(q, &chain.at[i], chain.count - i));
        TRY(f->keep(f->arg, q, &item));
    }
    return 0;
}
