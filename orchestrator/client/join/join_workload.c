/* join_workload: writes and parses the body by one table of fields. */
#include "orchestrator/client/join/join_workload.h"
#include "common/crypto/ec.h"
#include "common/crypto/kdf.h"
#include "orchestrator/attest/enrol.h"
#include <stddef.h>
#include <string.h>

#define TYPE "join-workload/v1"
#define FINGERPRINT_BYTES 16u /* of the body's SHA-256; see join_request.h */
#define PCR_LEN ((size_t)1 + HASH_LEN)
#define PCRS_MAX (JOIN_WORKLOAD_PCR_COUNT * PCR_LEN)

struct raw {
    char *enfilade, *network, *name, *spki, *ek, *ek_certificates, *ak, *pcrs;
};

#define TEXT(key, flags)                                                                                               \
    CYAML_FIELD_STRING_PTR(#key, CYAML_FLAG_POINTER | (flags), struct raw, key, 1, JOIN_WORKLOAD_MAX)
static const cyaml_schema_field_t raw_fields[] = {TEXT(enfilade, 0),
                                                  TEXT(network, 0),
                                                  TEXT(name, 0),
                                                  TEXT(spki, 0),
                                                  TEXT(ek, CYAML_FLAG_OPTIONAL),
                                                  TEXT(ek_certificates, CYAML_FLAG_OPTIONAL),
                                                  TEXT(ak, CYAML_FLAG_OPTIONAL),
                                                  TEXT(pcrs, CYAML_FLAG_OPTIONAL),
                                                  CYAML_FIELD_END};
static const cyaml_schema_value_t schema = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw, raw_fields)};

void join_workload_init(struct join_workload *w)
{
    enroll_file_init(&w->keys);
    buf_init(&w->pcrs, PCRS_MAX);
}

void join_workload_done(struct join_workload *w)
{
    enroll_file_done(&w->keys);
    buf_done(&w->pcrs);
}

static void write_field(const char *key, const struct buf *value, struct buf *out)
{
    if (value->len == 0)
        return;
    buf_printf(out, "%s: ", key);
    buf_base64(out, buf_view(value));
    buf_str(out, "\n");
}

int join_workload_write(const struct join_workload *w, const char *network, struct buf *ret_body, struct err *err)
{
    buf_init(ret_body, JOIN_WORKLOAD_MAX);
    buf_printf(ret_body, "enfilade: " TYPE "\nnetwork: %s\nname: %s\n", network, w->keys.id);
    write_field("spki", &w->keys.spki, ret_body);
    write_field("ek", &w->keys.ek, ret_body);
    write_field("ek_certificates", &w->keys.ek_certificates, ret_body);
    write_field("ak", &w->keys.ak, ret_body);
    write_field("pcrs", &w->pcrs, ret_body);
    if (!buf_ok(ret_body))
        return err_set(err, ERR_TOO_LONG, "the request is longer than %u bytes", JOIN_WORKLOAD_MAX);
    return 0;
}

static bool has_check(const struct device *d, const uint8_t fingerprint[FINGERPRINT_BYTES])
{
    uint8_t input[2 * HASH_LEN + FINGERPRINT_BYTES], hash[HASH_LEN];
    memcpy(input, d->key_hash, HASH_LEN);
    memcpy(input + HASH_LEN, d->ak_hash, HASH_LEN);
    memcpy(input + (size_t)2 * HASH_LEN, fingerprint, FINGERPRINT_BYTES);

    sha256(BYTES_OF(input), hash);
    return hash[0] == 0 && hash[1] < 0x10;
}

bool join_workload_has_check(const struct device *d, const char *fingerprint)
{
    uint8_t value[FINGERPRINT_BYTES];
    return hex_decode(bytes_str(fingerprint), value, sizeof(value)) == 0 && has_check(d, value);
}

int join_workload_add_check(const struct device *d, struct buf *body, struct err *err)
{
    const size_t len = body->len;
    uint8_t hash[HASH_LEN];
    for (unsigned number = 0;; number++) { /* it takes 4,096 attempts on average */
        body->len = len;
        buf_printf(body, "# check: %u\n", number);
        if (!buf_ok(body))
            return err_set(err, ERR_TOO_LONG, "the request is longer than %u bytes", JOIN_WORKLOAD_MAX);

        sha256(buf_view(body), hash);
        if (has_check(d, hash))
            return 0;
    }
}

static int read_field(const char *text, const char *key, size_t max, struct buf *ret, struct err *err)
{
    if (text == NULL)
        return 0;
    buf_done(ret);
    return text_base64(text, key, max, ret, err);
}

static int check_pcrs(struct bytes pcrs, struct err *err)
{
    bool is_valid = pcrs.len % PCR_LEN == 0;
    for (size_t at = 0; is_valid && at < pcrs.len; at += PCR_LEN)
        is_valid = pcrs.p[at] < JOIN_WORKLOAD_PCR_COUNT && (at == 0 || pcrs.p[at] > pcrs.p[at - PCR_LEN]);
    if (!is_valid)
        return err_set(err, ERR_FORMAT, "pcrs: not a sorted list of indexes and values");
    return 0;
}

static int convert(const struct raw *raw, const char *network, struct join_workload *w, struct err *err)
{
    bool has_tpm = raw->ak != NULL;
    if (!str_equal(raw->enfilade, TYPE))
        return err_set(err, ERR_FORMAT, "it is not the request of a workload");
    TRY(text_name(raw->network, "network", err));
    if (!str_equal(raw->network, network))
        return err_set(err, ERR_CONFIG, "it is for network %s, not %s", raw->network, network);

    TRY(text_name(raw->name, "name", err));
    WORDS_COPY(w->keys.id, raw->name);

    bool is_consistent = (raw->ek != NULL) == has_tpm && (raw->pcrs != NULL) == has_tpm;
    if (!is_consistent || (raw->ek_certificates != NULL && !has_tpm))
        return err_set(err, ERR_FORMAT, "a request with a TPM needs all of ek, ak and pcrs");

    TRY(read_field(raw->spki, "spki", EC_SPKI_LEN, &w->keys.spki, err));
    TRY(read_field(raw->ek, "ek", TPM_AREA_MAX, &w->keys.ek, err));
    TRY(read_field(raw->ek_certificates, "ek_certificates", ENROL_CERTIFICATES_MAX, &w->keys.ek_certificates, err));
    TRY(read_field(raw->ak, "ak", TPM_AREA_MAX, &w->keys.ak, err));
    TRY(read_field(raw->pcrs, "pcrs", PCRS_MAX, &w->pcrs, err));

    if (w->keys.spki.len != EC_SPKI_LEN)
        return err_set(err, ERR_FORMAT, "spki: not a P-256 key");
    return check_pcrs(buf_view(&w->pcrs), err);
}

int join_workload_parse(struct bytes body, const char *network, struct join_workload *ret, struct err *err)
{
    void *raw = NULL;
    if (body.len > JOIN_WORKLOAD_MAX)
        return err_set(err, ERR_TOO_LONG, "it is longer than %u bytes", JOIN_WORKLOAD_MAX);

    TRY(yaml_load_signed(body, "its text", &schema, &raw, err));
    int rc = convert(raw, network, ret, err);
    yaml_release(&schema, raw);
    return rc;
}

void join_workload_row(const struct join_workload *w, struct device *ret)
{
    *ret = (struct device){.chip_id_len = 0};
    memcpy(ret->id, w->keys.id, sizeof(ret->id));
    sha256(buf_view(&w->keys.spki), ret->key_hash);
    if (w->keys.ak.len == 0)
        return;

    sha256(buf_view(&w->keys.ak), ret->ak_hash);
    sha256(buf_view(&w->keys.ek), ret->ek_hash);
}

void join_workload_factor(const struct join_workload *w, struct buf *out)
{
    if (w->pcrs.len > 0)
        buf_str(out, "evidence:\n  format: tpm2\n  pcrs:\n");
    for (size_t at = 0; at + PCR_LEN <= w->pcrs.len; at += PCR_LEN) {
        buf_printf(out, "    - {index: %u, values: [\"", (unsigned)w->pcrs.p[at]);
        buf_hex(out, BYTES(w->pcrs.p + at + 1, HASH_LEN));
        buf_str(out, "\"]}\n");
    }
}

int join_workload_answer(const struct secret *secret, const char *network, const struct device *d,
                         uint8_t ret[HASH_LEN], struct err *err)
{
    uint8_t info[HASH_LEN];
    struct secret *answer = NULL;
    struct th *t = th_begin("enroll-answer");
    th_add_str(t, network);
    th_add_str(t, d->id);
    th_add(t, BYTES_OF(d->key_hash));
    th_finish(t, info);

    int rc = kdf_hkdf_expand(secret, BYTES_OF(info), HASH_LEN, &answer);
    if (rc != 0)
        return err_plain(err, rc);
    memcpy(ret, secret_borrow(answer).p, HASH_LEN);
    secret_free(answer);
    return 0;
}
