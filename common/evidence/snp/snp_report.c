/* snp_report: parses a report and checks its reserved fields. */
#include "common/evidence/snp/snp.h"
#include <string.h>

/* Offsets in the ATTESTATION_REPORT structure of AMD's SEV-SNP firmware ABI. */
enum {
    AT_VERSION = 0x00,
    AT_POLICY = 0x08,
    AT_VMPL = 0x30,
    AT_ALGORITHM = 0x34,
    AT_CURRENT_TCB = 0x38,
    AT_PLATFORM = 0x40,
    AT_FLAGS = 0x48,
    AT_DATA = 0x50,
    AT_MEASUREMENT = 0x90,
    AT_REPORTED_TCB = 0x180,
    AT_CPUID = 0x188,
    AT_CHIP_ID = 0x1a0,
    AT_COMMITTED_TCB = 0x1e0,
    AT_FIRMWARE = 0x1e8,
    AT_LAUNCH_TCB = 0x1f0,
    AT_MITIGATIONS = 0x1f8,
    AT_R = 0x2a0,
    AT_S = 0x2e8,
};
enum { SCALAR_LEN = 48, SCALAR_PADDING_LEN = 24 }; /* r and s are little-endian, and padded with zeros */
enum { VERSION_NEWEST = 6, VERSION_MAX = 32 /* a file with a higher one is not a report */ };
enum { FAMILY_MILAN = 0x19, FAMILY_TURIN = 0x1a, POLICY_BITS = 26 };

/* The floors are what Azure's hosts reported after the updates against EntrySign (AMD-SB-3019). */
const struct snp_product snp_products[SNP_PRODUCTS] = {
    [SNP_MILAN] = {"Milan",
                   "milan",
                   "69d063b45344d26a2e94e1f4210de49ef555308287d4c174445c95639a540bcd",
                   64,
                   {-1, 0, 1, 6, 7},
                   {[SNP_SNP] = 24, [SNP_UCODE] = 219}},
    [SNP_GENOA] = {"Genoa",
                   "genoa",
                   "4c6598d19c18719c5dfd4a7d335f674e5bfe1d8f800cea2cf270c10d103db2f1",
                   64,
                   {-1, 0, 1, 6, 7},
                   {[SNP_SNP] = 23, [SNP_UCODE] = 84}},
    [SNP_TURIN] = {"Turin",
                   "turin",
                   "1f084161a44bb6d93778a904877d4819cafa5d05ef4193b2ded9dd9c73dd3f6a",
                   8,
                   {0, 1, 2, 3, 7},
                   {[SNP_SNP] = 4, [SNP_UCODE] = 81}},
};
const struct snp_product snp_new_product = {"", "unknown", "", 8, {0, 1, 2, 3, 7}, {0}};
static const char *const components[SNP_COMPONENTS] = {
    [SNP_FMC] = "fmc", [SNP_BL] = "bl", [SNP_TEE] = "tee", [SNP_SNP] = "snp", [SNP_UCODE] = "ucode",
};

static const struct field fields[] = {
    {"version", AS_NUMBER, AT_VERSION, 4},
    {"measurement", AS_HEX, AT_MEASUREMENT, 48},
    {"report_data", AS_HEX, AT_DATA, 64},
    {"guest_svn", AS_NUMBER, 4, 4},
    {"family_id", AS_HEX, 0x10, 16},
    {"image_id", AS_HEX, 0x20, 16},
    {"vmpl", AS_NUMBER, AT_VMPL, 4},
    {"sig_algo", AS_NUMBER, AT_ALGORITHM, 4},
    {"platform_info", AS_MASK, AT_PLATFORM, 8},
    {"author_key_en", AS_BIT, AT_FLAGS, 0},
    {"mask_chip_key", AS_BIT, AT_FLAGS, 1},
    {"host_data", AS_HEX, 0xc0, 32},
    {"id_key_digest", AS_HEX, 0xe0, 48},
    {"author_key_digest", AS_HEX, 0x110, 48},
    {"report_id", AS_HEX, 0x140, 32},
    {"report_id_ma", AS_HEX, 0x160, 32},
    {"chip_id", AS_HEX, AT_CHIP_ID, 64},
    {"policy", AS_MASK, AT_POLICY, 8},
    {0},
};
static const struct field policy_fields[] = {
    {"abi_minor", AS_NUMBER, AT_POLICY, 1},
    {"abi_major", AS_NUMBER, AT_POLICY + 1, 1},
    {"smt", AS_BIT, AT_POLICY, 16},
    {"rsvd1_must_be_1", AS_BIT, AT_POLICY, 17},
    {"migrate_ma", AS_BIT, AT_POLICY, 18},
    {"debug", AS_BIT, AT_POLICY, 19},
    {"single_socket", AS_BIT, AT_POLICY, 20},
    {"cxl_allow", AS_BIT, AT_POLICY, 21},
    {"mem_aes_256_xts", AS_BIT, AT_POLICY, 22},
    {"rapl_dis", AS_BIT, AT_POLICY, 23},
    {"ciphertext_hiding", AS_BIT, AT_POLICY, 24},
    {"page_swap_disable", AS_BIT, AT_POLICY, 25},
    {0},
};
static const struct field v3_fields[] = {
    {"cpuid_fam_id", AS_NUMBER, AT_CPUID, 1},
    {"cpuid_mod_id", AS_NUMBER, AT_CPUID + 1, 1},
    {"cpuid_step", AS_NUMBER, AT_CPUID + 2, 1},
    {0},
};
static const struct field v5_fields[] = {
    {"launch_mit_vector", AS_MASK, AT_MITIGATIONS, 8},
    {"current_mit_vector", AS_MASK, AT_MITIGATIONS + 8, 8},
    {0},
};

static const struct snp_product *product_of(uint8_t family, uint8_t model)
{
    if (family == FAMILY_MILAN && model <= 0x0f)
        return &snp_products[SNP_MILAN];
    if (family == FAMILY_MILAN && (model <= 0x1f || (model >= 0xa0 && model <= 0xaf)))
        return &snp_products[SNP_GENOA];
    return family == FAMILY_TURIN && model <= 0x1f ? &snp_products[SNP_TURIN] : NULL;
}

/* Venice's TCB has neither a boot loader nor microcode. Source of the models: the library virtee/sev. */
static bool is_venice(uint8_t family, uint8_t model)
{
    return family == FAMILY_TURIN && ((model >= 0x50 && model <= 0x5f) || (model >= 0xc0 && model <= 0xcf));
}

static void read_tcbs(struct verification *q, struct bytes data, json_t *to, struct snp_report *r)
{
    static const struct field tcbs[] = {
        {"current_tcb", AS_HEX, AT_CURRENT_TCB, 8},
        {"reported_tcb", AS_HEX, AT_REPORTED_TCB, 8},
        {"committed_tcb", AS_HEX, AT_COMMITTED_TCB, 8},
        {"launch_tcb", AS_HEX, AT_LAUNCH_TCB, 8},
        {0},
    };
    const int *at = snp_products[r->has_fmc ? SNP_TURIN : SNP_MILAN].tcb_at;
    size_t first = at[SNP_FMC] < 0 ? (size_t)SNP_BL : (size_t)SNP_FMC;

    for (size_t i = first; i < SNP_COMPONENTS; i++) {
        r->reported[i] = data.p[AT_REPORTED_TCB + at[i]];
        r->least[i] = r->reported[i];
    }

    /* `least` becomes the minimum of the reported, committed and launch TCB, so that an update after the launch does
     * not hide the older firmware that the VM has run under. */
    for (const struct field *t = tcbs; t->name != NULL; t++) {
        json_t *tcb = field_set(q, to, t->name, json_object());
        struct bytes raw = field_at(data, t->at, t->len);
        for (size_t i = first; i < SNP_COMPONENTS; i++) {
            field_number(q, tcb, components[i], raw.p[at[i]]);
            if (t->at != AT_CURRENT_TCB && raw.p[at[i]] < r->least[i])
                r->least[i] = raw.p[at[i]];
        }
        field_hex(q, tcb, "raw", raw);
    }

    json_t *least = field_set(q, to, "least_tcb", json_object());
    for (size_t i = first; i < SNP_COMPONENTS; i++)
        field_number(q, least, components[i], r->least[i]);
    field_set(q, to, "turin_tcb_layout", json_boolean(first == SNP_FMC));
}

static void describe(struct verification *q, struct bytes data, json_t *to, const struct snp_report *r)
{
    const uint8_t *firmware = data.p + AT_FIRMWARE;
    field_table(q, to, data, fields);
    field_table(q, field_set(q, to, "policy_decoded", json_object()), data, policy_fields);
    if (r->version >= 3) {
        const uint8_t *cpuid = data.p + AT_CPUID;
        field_table(q, to, data, v3_fields);
        field_printf(q, q->claims.fields, "cpu", "%02x-%02x-%02x", cpuid[0], cpuid[1], cpuid[2]);
    }
    if (r->version >= 5)
        field_table(q, to, data, v5_fields);

    field_set(q, to, "signing_key", json_string(r->is_vlek ? "VLEK" : "VCEK"));
    field_printf(q, to, "current_fw", "%u.%u.%u", firmware[2], firmware[1], firmware[0]);
    field_printf(q, to, "committed_fw", "%u.%u.%u", firmware[6], firmware[5], firmware[4]);
}

/* PLATFORM_INFO is not checked, because real reports set undocumented bits in it. From version 6 on, signed
 * bytes that were reserved may have a meaning, so a policy can accept them. */
static bool has_reserved(struct verification *q, struct bytes data, json_t *to, uint64_t version)
{
    static const struct field ranges[] = {
        {"0x4c", AS_HEX, 0x4c, 4},
        {"0x18b", AS_HEX, 0x18b, 21},
        {"0x1f8..0x208", AS_HEX, AT_MITIGATIONS, 16},
        {"0x208..0x2a0", AS_HEX, 0x208, 152},
        {"sig_tail", AS_HEX, AT_S + 72, 368},
        {0},
    };

    json_t *zeros = field_set(q, to, "mbz", json_object());
    bool has_any = false;
    for (const struct field *f = ranges; f->name != NULL; f++) {
        bool is_zero = bytes_is_zero(field_at(data, f->at, f->len));
        field_set(q, zeros, f->name, json_boolean(is_zero));

        if (is_zero || (f->at == AT_MITIGATIONS && version >= 5))
            continue;
        if (version >= VERSION_NEWEST && f->at < AT_R)
            field_unknown(q, "bytes-0x%x", f->at);
        else
            has_any = true;
    }
    return has_any;
}

static int check_cpu(struct verification *q, uint8_t family, uint8_t model)
{
    TRY(REQUIRE(q, FORMAT, family >= FAMILY_MILAN, "CPU family 0x%x has no SEV-SNP", family));
    TRY(REQUIRE(q, FORMAT, !is_venice(family, model),
                "the CPU is Venice (family 0x%x, model 0x%x), whose TCB layout this release cannot read", family,
                model));
    field_unknown(q, "cpu-%02x-%02x", family, model);
    return 0;
}

static int check(struct verification *q, struct bytes data, json_t *to, const struct snp_report *r)
{
    TRY(REQUIRE(q, FORMAT, !has_reserved(q, data, to, r->version), "reserved bytes are not zero"));
    TRY(REQUIRE(q, FORMAT, (r->policy >> 17 & 1) == 1, "reserved bits of the guest policy are wrong"));

    for (unsigned bit = POLICY_BITS; bit < 64; bit++)
        if ((r->policy >> bit & 1) != 0)
            field_unknown(q, "policy-bit-%u", bit);
    if (r->version > 2 && r->product == NULL)
        TRY(check_cpu(q, data.p[AT_CPUID], data.p[AT_CPUID + 1]));

    uint64_t flags = field_le(data, AT_FLAGS, 4);
    TRY(REQUIRE(q, ALGORITHM, field_le(data, AT_ALGORITHM, 4) == 1, "not ECDSA P-384 with SHA-384"));
    TRY(REQUIRE(q, KEY, (flags & 2) == 0 && flags >> 2 <= 1, "signed by neither a VCEK nor a VLEK"));
    if (!bytes_is_zero(field_at(data, AT_R + SCALAR_LEN, SCALAR_PADDING_LEN)) ||
        !bytes_is_zero(field_at(data, AT_S + SCALAR_LEN, SCALAR_PADDING_LEN)))
        return REFUSE(q, SIGNATURE, "r or s of the signature is too large");

    if (r->vmpl > 3)
        return REFUSE(q, VMPL, "this report was requested by the host, not by the VM");
    return 0;
}

int snp_report_read(struct verification *q, struct bytes data, json_t *to, struct snp_report *ret)
{
    TRY(REQUIRE(q, FORMAT, data.len == SNP_REPORT_LEN, "the report has %zu bytes, must be %u", data.len,
                SNP_REPORT_LEN));
    struct snp_report r = {
        .signed_bytes = field_at(data, 0, AT_R),
        .report_data = field_at(data, AT_DATA, 64),
        .measurement = field_at(data, AT_MEASUREMENT, 48),
        .chip_id = field_at(data, AT_CHIP_ID, 64),
        .version = field_le(data, AT_VERSION, 4),
        .policy = field_le(data, AT_POLICY, 8),
        .platform_info = field_le(data, AT_PLATFORM, 8),
        .vmpl = field_le(data, AT_VMPL, 4),
        .is_vlek = (data.p[AT_FLAGS] >> 2 & 7) == 1,
    };

    TRY(REQUIRE(q, FORMAT, r.version >= 2 && r.version <= VERSION_MAX, "the report has the unsupported version %u",
                (unsigned)r.version));
    if (r.version > VERSION_NEWEST)
        field_unknown(q, "version-%u", (unsigned)r.version);

    r.has_fmc = r.version >= 3 && data.p[AT_CPUID] >= FAMILY_TURIN;
    r.product = r.version >= 3 ? product_of(data.p[AT_CPUID], data.p[AT_CPUID + 1]) : NULL;

    /* The report has r and s in little-endian order. */
    for (size_t i = 0; i < 48; i++) {
        r.signature[i] = data.p[AT_R + 47 - i];
        r.signature[48 + i] = data.p[AT_S + 47 - i];
    }

    describe(q, data, to, &r);
    read_tcbs(q, data, to, &r);

    q->claims.is_read = true;
    TRY(check(q, data, to, &r));
    *ret = r;
    return 0;
}
