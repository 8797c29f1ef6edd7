/* quoted_request: writes the TPM's structures and the list by hand, without the product's writers. */
#include "tests/lib/quoted_request.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/evidence/tpm2/tpm2_wire.h"
#include "tests/lib/fixed_keys.h"
#include <assert.h>
#include <string.h>

const struct request_self quoted_self = {.network = {(const uint8_t *)"example.test", 12},
                                         .node = {(const uint8_t *)"n1", 2}};

static const uint8_t fields[8][HASH_LEN] = {{1}, {2}, {3}, {4}, {5}, {6}, {7}, {8}}, session_key[EC_POINT_LEN] = {4};

/* ---- the TPM */

static EVP_PKEY *key_of(uint8_t tpm)
{
    EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    BIGNUM *scalar = BN_bin2bn((uint8_t[]){1, tpm}, 2, NULL);
    EVP_PKEY *key = fixed_pkey(group, scalar);
    assert(key != NULL);

    BN_free(scalar);
    EC_GROUP_free(group);
    return key;
}

static void put_sized(struct bytes data, struct buf *out)
{
    buf_u16be(out, (uint16_t)data.len);
    buf_put(out, data);
}

static void write_public(uint8_t tpm, struct buf *ret)
{
    uint8_t point[EC_POINT_LEN];
    EVP_PKEY *key = key_of(tpm);
    const int rc = EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof(point), NULL);
    assert(rc == 1);
    EVP_PKEY_free(key);

    buf_init(ret, 1024);
    buf_u16be(ret, TPM_ECC);
    buf_u16be(ret, TPM_SHA256);
    buf_u32be(ret, TPM_AK_ATTRIBUTES);
    put_sized(BYTES_NONE, ret);

    static const uint16_t parameters[] = {TPM_NULL, TPM_ECDSA, TPM_SHA256, TPM_P256, TPM_NULL};
    for (size_t i = 0; i < COUNT_OF(parameters); i++)
        buf_u16be(ret, parameters[i]);
    put_sized(BYTES(point + 1, 32), ret);
    put_sized(BYTES(point + 33, 32), ret);
}

static void put_clock(struct buf *out)
{
    buf_u64be(out, 1000);
    buf_u32be(out, 1); /* resets */
    buf_u32be(out, 0); /* restarts */
    buf_u8(out, 1);    /* safe */
    buf_u64be(out, 1); /* firmware */
}

static void write_attest(const uint8_t report_data[BIND_LEN], bool is_time, struct buf *ret)
{
    uint8_t hash[HASH_LEN];
    sha256(BYTES(report_data, BIND_LEN), hash);

    buf_init(ret, 1024);
    buf_u32be(ret, TPM_GENERATED);
    buf_u16be(ret, is_time ? TPM_ST_ATTEST_TIME : TPM_ST_ATTEST_QUOTE);
    put_sized(BYTES_NONE, ret);
    put_sized(BYTES_OF(hash), ret);
    put_clock(ret);
    if (is_time) {
        buf_u64be(ret, 1000);
        put_clock(ret);
        return;
    }

    buf_u32be(ret, 1);
    buf_u16be(ret, TPM_SHA256);
    buf_put(ret, BYTES("\x03\x80\x00\x00", 4)); /* PCR 7 */
    put_sized(BYTES_OF(fields[0]), ret);
}

static void write_signature(uint8_t tpm, struct bytes attest, struct buf *ret)
{
    uint8_t hash[HASH_LEN], der[EC_SIGNATURE_DER_MAX], r[32], s[32];
    size_t len = sizeof(der);
    EVP_PKEY *key = key_of(tpm);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(key, NULL);
    sha256(attest, hash);
    const bool is_signed = EVP_PKEY_sign_init(context) == 1 && EVP_PKEY_sign(context, der, &len, hash, HASH_LEN) == 1;
    assert(is_signed);
    EVP_PKEY_CTX_free(context);
    EVP_PKEY_free(key);

    ECDSA_SIG *signature = d2i_ECDSA_SIG(NULL, &(const uint8_t *){der}, (long)len);
    (void)BN_bn2binpad(ECDSA_SIG_get0_r(signature), r, sizeof(r));
    (void)BN_bn2binpad(ECDSA_SIG_get0_s(signature), s, sizeof(s));
    ECDSA_SIG_free(signature);

    buf_init(ret, 1024);
    buf_u16be(ret, TPM_ECDSA);
    buf_u16be(ret, TPM_SHA256);
    put_sized(BYTES_OF(r), ret);
    put_sized(BYTES_OF(s), ret);
}

static void write_evidence(struct quoted_how how, const uint8_t report_data[BIND_LEN], struct buf *ret)
{
    CLEANUP(buf_done) struct buf ak = {0}, attest = {0}, signature = {0};
    write_public(how.tpm, &ak);
    write_attest(report_data, how.is_time, &attest);
    write_signature(how.is_forged ? 99 : how.tpm, buf_view(&attest), &signature);

    const struct message m = {
        .type = MESSAGE_TPM_EVIDENCE,
        .tpm_evidence = {.ak = buf_view(&ak), .attest = buf_view(&attest), .signature = buf_view(&signature)}};
    buf_init(ret, 4096);
    const int rc = message_pack(&m, ret, NULL);
    assert(rc == 0);
}

/* ---- the request */

static struct bind_fields fields_of(const struct msg_token_release *m)
{
    struct sid_fields sid = {.network = quoted_self.network};
    ec_point_spki_hash(session_key, sid.eid);
    memcpy(sid.client_key_hash, m->client_key_hash.p, HASH_LEN);
    memcpy(sid.client_nonce, m->client_nonce.p, NONCE_LEN);
    sha256(m->chain, sid.chain_hash);

    struct bind_fields f = {.node = quoted_self.node, .stage = m->stage, .slot = m->slot};
    context_sid(&sid, f.sid);
    memcpy(f.kem_hash, m->quote.kem_hash.p, HASH_LEN);
    memcpy(f.nonce, m->quote.nonce.p, NONCE_LEN);
    memcpy(f.exporter, m->quote.exporter.p, sizeof(f.exporter));
    memcpy(f.client_leaf_hash, m->quote.client_leaf_hash.p, HASH_LEN);
    memcpy(f.server_key_hash, m->quote.server_key_hash.p, HASH_LEN);
    memcpy(f.prevhash, m->prevhash.p, HASH_LEN);
    return f;
}

void quoted_request_init(struct quoted_request *r, struct quoted_how how)
{
    *r = (struct quoted_request){.message.type = MESSAGE_TOKEN_RELEASE};
    struct msg_token_release *m = &r->message.token_release;
    *m = (struct msg_token_release){.policy_name = bytes_str("checked"),
                                    .stage = 1,
                                    .slot = 2,
                                    .session_key = BYTES_OF(session_key),
                                    .client_key_hash = BYTES_OF(fields[0]),
                                    .client_nonce = BYTES_OF(fields[1]),
                                    .prevhash = BYTES_OF(fields[2]),
                                    .chain = bytes_str("a chain"),
                                    .quote = {.kem_hash = BYTES_OF(fields[3]),
                                              .nonce = BYTES_OF(fields[4]),
                                              .exporter = BYTES_OF(fields[5]),
                                              .client_leaf_hash = BYTES_OF(fields[6]),
                                              .server_key_hash = BYTES_OF(fields[7])}};

    const struct bind_fields f = fields_of(m);
    uint8_t report_data[BIND_LEN];
    (how.form == QUOTED_WALK ? context_walk_bind : context_bind)(&f, report_data);
    if (how.form != QUOTED_ALONE) {
        memcpy(r->bindings + BIND_LEN, report_data, BIND_LEN);
        m->quote.bindings = BYTES_OF(r->bindings);
        context_bindings(m->quote.bindings, report_data);
    }

    write_evidence(how, report_data, &r->evidence);
    m->quote.evidence = buf_view(&r->evidence);
}

void quoted_request_done(struct quoted_request *r)
{
    buf_done(&r->evidence);
}

/* ---- the list */

static void put_name(const char *name, struct buf *out)
{
    buf_str(out, name);
    for (size_t i = strlen(name); i < TPM_LIST_NAME_LEN; i++)
        buf_u8(out, 0);
}

static void put_policy(const char *name, enum tpm_list_kind kind, uint8_t bits, struct buf *out)
{
    put_name(name, out);
    buf_u8(out, (uint8_t)kind);
    buf_u8(out, bits);
}

void quoted_list_write(struct buf *out)
{
    uint8_t hashes[2][HASH_LEN];
    for (uint8_t tpm = 0; tpm < 2; tpm++) {
        CLEANUP(buf_done) struct buf ak = {0};
        write_public(tpm, &ak);
        sha256(buf_view(&ak), hashes[tpm]);
    }

    CLEANUP(buf_done) struct buf list;
    buf_init(&list, 4096);
    buf_u64be(&list, 1234);
    buf_u64be(&list, 56);
    buf_u32be(&list, 4);
    buf_str(&list, "root");
    buf_u32be(&list, 2);
    buf_u32be(&list, 3);

    const unsigned place_of_admitted = memcmp(hashes[0], hashes[1], HASH_LEN) > 0;
    for (unsigned place = 0; place < 2; place++) {
        buf_put(&list, BYTES_OF(hashes[place != place_of_admitted]));
        put_name(place == place_of_admitted ? "web-0" : "web-1", &list);
    }
    put_policy("checked", TPM_LIST_CHECKED, (uint8_t)(1U << place_of_admitted), &list);
    put_policy("unchecked", TPM_LIST_UNCHECKED, 0, &list);
    put_policy("missing", TPM_LIST_MISSING, 0, &list);
    quoted_list_wrap(buf_view(&list), bytes_str("documents"), out);
}

void quoted_list_wrap(struct bytes list, struct bytes documents, struct buf *out)
{
    const struct bytes sections[] = {list, documents};
    buf_str(out, TPM_LIST_MAGIC);
    for (size_t i = 0; i < COUNT_OF(sections); i++) {
        uint8_t hash[HASH_LEN];
        sha256(sections[i], hash);
        buf_u64be(out, sections[i].len);
        buf_put(out, sections[i]);
        buf_put(out, BYTES_OF(hash));
    }
}
