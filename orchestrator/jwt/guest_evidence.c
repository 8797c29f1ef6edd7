/* guest_evidence: restores the bytes that the hardware signed. README.md names the sources of the JSON. */
#include "orchestrator/jwt/guest_evidence.h"
#include "common/base/macros.h"
#include "common/evidence/kit/jose.h"
#include "common/evidence/snp/snp.h"

/* Each put_ function writes a JSON value into `len` zeroed bytes, and returns false if it does not fit. */

static bool put_number(const json_t *value, uint8_t *to, size_t len)
{
    json_int_t number = json_integer_value(value);
    if (!json_is_integer(value) || number < 0)
        return false;

    for (size_t i = 0; i < len; i++) {
        to[i] = (uint8_t)(number % 256);
        number /= 256;
    }
    return number == 0;
}

/* Older versions of the report have zeros in place of these numbers. */
static bool put_optional(const json_t *value, uint8_t *to, size_t len)
{
    return value == NULL || json_is_null(value) || put_number(value, to, len);
}

static bool put_array(const json_t *value, uint8_t *to, size_t len)
{
    bool ok = json_array_size(value) == len;
    for (size_t i = 0; ok && i < len; i++)
        ok = put_number(json_array_get(value, i), to + i, 1);
    return ok;
}

/* Only Turin's layout has an FMC. */
static bool put_tcb(const json_t *value, uint8_t *to, [[maybe_unused]] size_t len)
{
    static const char *const names[SNP_COMPONENTS] = {"fmc", "bootloader", "tee", "snp", "microcode"};
    const bool has_fmc = json_is_integer(json_object_get(value, "fmc"));
    const int *at = snp_products[has_fmc ? SNP_TURIN : SNP_MILAN].tcb_at;

    bool ok = true;
    for (size_t i = 0; ok && i < SNP_COMPONENTS; i++)
        if (at[i] >= 0)
            ok = put_number(json_object_get(value, names[i]), to + at[i], 1);
    return ok;
}

static bool put_firmware(const json_t *value, uint8_t *to, [[maybe_unused]] size_t len)
{
    return put_number(json_object_get(value, "build"), to, 1) &&
           put_number(json_object_get(value, "minor"), to + 1, 1) &&
           put_number(json_object_get(value, "major"), to + 2, 1);
}

static bool put_signature(const json_t *value, uint8_t *to, size_t len)
{
    return put_array(json_object_get(value, "r"), to, len / 2) &&
           put_array(json_object_get(value, "s"), to + len / 2, len / 2);
}

/* The offsets are those of ATTESTATION_REPORT in AMD's SEV-SNP firmware ABI. */
static const struct member {
    const char *name;
    bool (*put)(const json_t *value, uint8_t *to, size_t len);
    size_t at, len;
} members[] = {
    {"version", put_number, 0x00, 4},
    {"guest_svn", put_number, 0x04, 4},
    {"policy", put_number, 0x08, 8},
    {"family_id", put_array, 0x10, 16},
    {"image_id", put_array, 0x20, 16},
    {"vmpl", put_number, 0x30, 4},
    {"sig_algo", put_number, 0x34, 4},
    {"current_tcb", put_tcb, 0x38, 8},
    {"plat_info", put_number, 0x40, 8},
    {"key_info", put_number, 0x48, 4},
    {"report_data", put_array, 0x50, 64},
    {"measurement", put_array, 0x90, 48},
    {"host_data", put_array, 0xc0, 32},
    {"id_key_digest", put_array, 0xe0, 48},
    {"author_key_digest", put_array, 0x110, 48},
    {"report_id", put_array, 0x140, 32},
    {"report_id_ma", put_array, 0x160, 32},
    {"reported_tcb", put_tcb, 0x180, 8},
    {"cpuid_fam_id", put_optional, 0x188, 1},
    {"cpuid_mod_id", put_optional, 0x189, 1},
    {"cpuid_step", put_optional, 0x18a, 1},
    {"chip_id", put_array, 0x1a0, 64},
    {"committed_tcb", put_tcb, 0x1e0, 8},
    {"current", put_firmware, 0x1e8, 3},
    {"committed", put_firmware, 0x1ec, 3},
    {"launch_tcb", put_tcb, 0x1f0, 8},
    {"launch_mit_vector", put_optional, 0x1f8, 8},
    {"current_mit_vector", put_optional, 0x200, 8},
    {"signature", put_signature, 0x2a0, 144},
};

/* The host supplies the certificates. If one is missing or damaged, the node takes it from its collateral. */
static struct bytes find_certificate(struct verification *q, const json_t *chain, const char *type)
{
    for (size_t i = 0; i < json_array_size(chain); i++) {
        const json_t *entry = json_array_get(chain, i), *data = json_object_get(entry, "data");
        const size_t len = json_array_size(data);
        if (!str_equal(jose_text(entry, "cert_type"), type) || len == 0 || len > PIECE_PART_MAX)
            continue;

        uint8_t *certificate = verification_alloc(q, len);
        if (certificate != NULL && put_array(data, certificate, len))
            return BYTES(certificate, len);
    }
    return BYTES_NONE;
}

static int read_snp(struct verification *q, const json_t *fields, const json_t *chain, struct piece *ret)
{
    uint8_t *report = verification_alloc(q, SNP_REPORT_LEN);
    if (report == NULL)
        return err_nomem(q->err);

    for (const struct member *m = members; m < members + COUNT_OF(members); m++)
        if (!m->put(json_object_get(fields, m->name), report + m->at, m->len))
            return err_set(q->err, ERR_FORMAT, "the report's `%s` is missing or malformed", m->name);

    const bool is_vlek = (json_integer_value(json_object_get(fields, "key_info")) >> 2 & 7) == 1;
    *ret = (struct piece){.format = bytes_str("snp")};
    piece_add(ret, "report.bin", BYTES(report, SNP_REPORT_LEN));
    piece_add(ret, "leaf.der", find_certificate(q, chain, is_vlek ? "VLEK" : "VCEK"));
    piece_add(ret, "intermediate.pem", find_certificate(q, chain, "ASK"));
    piece_add(ret, "root_ark.pem", find_certificate(q, chain, "ARK"));
    return 0;
}

static int read_tdx(struct verification *q, struct bytes base64, struct piece *ret)
{
    size_t len = 0;
    uint8_t *quote = verification_alloc(q, PIECE_PART_MAX);
    if (quote == NULL)
        return err_nomem(q->err);
    if (base64_decode(base64, quote, PIECE_PART_MAX, &len) != 0)
        return err_set(q->err, ERR_FORMAT, "the `quote` is too long or not base64");

    *ret = (struct piece){.format = bytes_str("tdx")};
    piece_add(ret, "quote.bin", BYTES(quote, len));
    return 0;
}

int guest_evidence_read(struct verification *q, struct bytes text, struct piece *ret)
{
    const json_t *top = jose_parse(q, text);
    const json_t *report = json_object_get(top, "attestation_report");
    const struct bytes quote = bytes_str(jose_text(top, "quote"));

    if (report != NULL)
        return read_snp(q, report, json_object_get(top, "cert_chain"), ret);
    if (quote.len > 0)
        return read_tdx(q, quote, ret);
    return err_set(q->err, ERR_FORMAT, "it has no TDX quote or SEV-SNP report; check the pod's runtimeClassName");
}
