/* dcap: verifies the signatures from Intel's root down to a quote. */
#include "common/evidence/dcap/dcap.h"

#define PADDING_MAX 8192              /* the quoting service fills its buffer with zeros */
enum { REPORT_DATA_AT = 320 };        /* in the Enclave Report Body of Intel's DCAP quote format */
enum { KEY_X_AT = 0, KEY_Y_AT = 32 }; /* in its ECDSA Attestation Key */

static bool vouches_for_key(struct verification *q, const struct dcap_quote *quote)
{
    struct buf both;
    buf_init(&both, quote->key.len + quote->qe_auth.len);
    buf_put(&both, quote->key);
    buf_put(&both, quote->qe_auth);

    uint8_t report_data[64] = {0};
    sha256(verification_take_buf(q, &both), report_data);
    return bytes_equal(BYTES_OF(report_data), field_at(quote->qe_report, REPORT_DATA_AT, 64));
}

int dcap_authenticate(struct verification *q, const struct dcap_quote *quote)
{
    struct dcap_pck pck;
    TRY(dcap_pck_read(q, quote, &pck));
    TRY(x509_in_date(q, &pck.chain));

    /* The PCK signs the quoting enclave's report, which names the attestation key. Without that link, any key could
     * sign a quote beside a genuine report. */
    TRY(REQUIRE(q, SIGNATURE,
                key_verify(X509_get0_pubkey(pck.chain.at[0]), "ES256", quote->qe_report, quote->qe_signature),
                "the signature of the quoting enclave's report does not verify"));
    TRY(REQUIRE(q, BINDING, vouches_for_key(q, quote), "the quoting enclave's report is for another attestation key"));

    EVP_PKEY *key = key_own(q, key_ec(field_at(quote->key, KEY_X_AT, 32), field_at(quote->key, KEY_Y_AT, 32)));
    TRY(REQUIRE(q, KEY, key != NULL, "the attestation key is not on the curve"));
    TRY(REQUIRE(q, SIGNATURE, key_verify(key, "ES256", quote->signed_bytes, quote->signature),
                "the quote's signature does not verify"));

    TRY(dcap_collateral_verify(q, quote, &pck));
    return REQUIRE(q, FORMAT, quote->trailing.len <= PADDING_MAX && bytes_is_zero(quote->trailing),
                   "%zu bytes after its end are not padding", quote->trailing.len);
}
