/* dcap_quote: parses quotes of versions 3, 4 and 5. */
#include "common/evidence/dcap/dcap.h"

#define HEADER_LEN 48
#define TEE_TDX 0x81
#define KEY_ECDSA_P256 2
#define CERTIFIED_BY_QE 6
enum { BODY_ENCLAVE = 1, BODY_TD = 2, BODY_NEWEST = 4 };
enum { KEY_TYPE_AT = 2, TEE_TYPE_AT = 4, VENDOR_AT = 12 }; /* in the Quote Header of Intel's DCAP quote format */

static const uint8_t intel[] = {0x93, 0x9a, 0x72, 0x33, 0xf7, 0x9c, 0x4c, 0xa9,
                                0x94, 0x0a, 0x0d, 0xb3, 0x95, 0x7f, 0x06, 0x07};

static const struct field header_fields[] = {
    {"version", AS_NUMBER, 0, 2},          {"att_key_type", AS_NUMBER, KEY_TYPE_AT, 2},
    {"tee_type", AS_MASK, TEE_TYPE_AT, 4}, {"qe_vendor_id", AS_HEX, VENDOR_AT, 16},
    {"user_data", AS_HEX, 28, 20},         {0},
};
static const struct field v3_fields[] = {{"qe_svn", AS_NUMBER, 8, 2}, {"pce_svn", AS_NUMBER, 10, 2}, {0}};

const struct field dcap_enclave_fields[] = {
    {"cpusvn", AS_HEX, 0, 16},
    {"miscselect", AS_MASK, 16, 4},
    {"isv_ext_prod_id", AS_HEX, 32, 16},
    {"attributes_flags", AS_MASK, 48, 8},
    {"attributes_xfrm", AS_MASK, 56, 8},
    {"init", AS_BIT, 48, 0},
    {"debug", AS_BIT, 48, 1},
    {"mode64", AS_BIT, 48, 2},
    {"provision_key", AS_BIT, 48, 4},
    {"einittoken_key", AS_BIT, 48, 5},
    {"kss", AS_BIT, 48, 7},
    {"mrenclave", AS_HEX, 64, 32},
    {"mrsigner", AS_HEX, 128, 32},
    {"config_id", AS_HEX, 192, 64},
    {"isv_prod_id", AS_NUMBER, 256, 2},
    {"isv_svn", AS_NUMBER, 258, 2},
    {"config_svn", AS_NUMBER, 260, 2},
    {"isv_family_id", AS_HEX, 304, 16},
    {"report_data", AS_HEX, 320, 64},
    {0},
};

/* Each TDX body so far has only added fields to the previous one. A later type is read in the same way, and a policy
 * must accept it by name. */
static int take_body(struct verification *q, struct cursor *c, uint64_t version, struct dcap_quote *d)
{
    static const size_t lens[] = {0, DCAP_ENCLAVE_LEN, DCAP_TD_LEN, DCAP_TD_15_LEN, DCAP_TD_15_EX_LEN};
    uint64_t type = d->is_tdx ? BODY_TD : BODY_ENCLAVE;
    if (version < 5)
        return REQUIRE(q, FORMAT, cursor_take(c, lens[type], &d->body) == 0, "the quote's body is truncated");

    /* From version 5 on, the body has a type and a length. */
    TRY(REQUIRE(q, FORMAT, field_take_le(c, 2, &type) == 0 && field_take_sized(c, 4, &d->body) == 0,
                "the quote's body is truncated"));
    field_number(q, d->fields, "body_type", type);
    field_number(q, d->fields, "body_size", d->body.len);

    TRY(REQUIRE(q, FORMAT, d->is_tdx ? type >= BODY_TD : type == BODY_ENCLAVE,
                "the quote's body has the wrong type, %u, for this kind of TEE", (unsigned)type));
    if (type > BODY_NEWEST)
        field_unknown(q, "body-type-%u", (unsigned)type);
    return REQUIRE(q, FORMAT, type > BODY_NEWEST ? d->body.len >= lens[BODY_NEWEST] : d->body.len == lens[type],
                   "a body of type %u cannot have %zu bytes", (unsigned)type, d->body.len);
}

static int take_signatures(struct verification *q, struct cursor *outer, uint64_t version, struct dcap_quote *d)
{
    struct cursor c;
    TRY(field_take_sized(outer, 4, &c.left));
    field_number(q, d->fields, "sig_len", c.left.len);
    TRY(cursor_take(&c, 64, &d->signature));
    TRY(cursor_take(&c, 64, &d->key));

    if (version > 3) {
        uint64_t type, len;
        TRY(field_take_le(&c, 2, &type));
        TRY(field_take_le(&c, 4, &len));
        field_number(q, d->fields, "outer_cert_type", type);
        field_number(q, d->fields, "outer_cert_len", len);
        if (type != CERTIFIED_BY_QE || len != c.left.len)
            return ERR_FORMAT;
    }

    TRY(cursor_take(&c, DCAP_ENCLAVE_LEN, &d->qe_report));
    TRY(cursor_take(&c, 64, &d->qe_signature));
    TRY(field_take_sized(&c, 2, &d->qe_auth));
    TRY(field_take_le(&c, 2, &d->certificate_type));
    TRY(field_take_sized(&c, 4, &d->certificates));

    field_number(q, d->fields, "auth_len", d->qe_auth.len);
    field_number(q, d->fields, "cert_type", d->certificate_type);
    field_number(q, d->fields, "cert_len", d->certificates.len);
    field_number(q, d->fields, "sig_slack", c.left.len);
    return c.left.len == 0 ? 0 : ERR_FORMAT;
}

int dcap_quote_read(struct verification *q, struct bytes data, bool is_tdx, json_t *to, struct dcap_quote *ret)
{
    struct dcap_quote d = {.is_tdx = is_tdx, .fields = to};
    struct cursor c = {data};
    struct bytes header;
    TRY(REQUIRE(q, FORMAT, cursor_take(&c, HEADER_LEN, &header) == 0, "the quote is truncated"));
    uint64_t version = field_le(header, 0, 2);
    TRY(REQUIRE(q, FORMAT, field_le(header, TEE_TYPE_AT, 4) == (is_tdx ? TEE_TDX : 0),
                "the quote is from another kind of TEE"));
    TRY(REQUIRE(q, FORMAT, version >= (is_tdx ? 4 : 3) && version <= 5,
                "the quote has the unsupported version %u; this release reads versions up to 5", (unsigned)version));

    field_table(q, to, header, header_fields);
    if (version == 3)
        field_table(q, to, header, v3_fields);

    TRY(REQUIRE(q, ALGORITHM, field_le(header, KEY_TYPE_AT, 2) == KEY_ECDSA_P256, "its key is not ECDSA P-256"));
    TRY(REQUIRE(q, FORMAT, bytes_equal(field_at(header, VENDOR_AT, 16), BYTES_OF(intel)),
                "the vendor of its quoting enclave is not Intel"));

    TRY(take_body(q, &c, version, &d));
    d.signed_bytes = field_at(data, 0, data.len - c.left.len);
    TRY(REQUIRE(q, FORMAT, take_signatures(q, &c, version, &d) == 0,
                "the lengths in the quote's signature data do not add up"));
    d.trailing = c.left;

    field_number(q, to, "total_len", data.len);
    field_number(q, to, "trailing", d.trailing.len);
    field_set(q, to, "signed_range", json_pack("[ii]", 0, (int)d.signed_bytes.len));
    field_table(q, field_set(q, to, "qe_report", json_object()), d.qe_report, dcap_enclave_fields);

    q->claims.is_read = true;
    *ret = d;
    return 0;
}
