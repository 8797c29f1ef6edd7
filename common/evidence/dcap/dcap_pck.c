/* dcap_pck: reads a platform's PCK certificate, whose extension describes the platform. */
#include "common/evidence/dcap/dcap.h"
#include <string.h>

#define CERTIFIED_BY_CHAIN 5
#define OID "1.2.840.113741.1.13.1"
#define OID_DER "\x2a\x86\x48\x86\xf8\x4d\x01\x0d\x01"

const char *const dcap_pins[] = {"44a0196b2b99f889b8e149e95b807a350e7424964399e885a7cbb8ccfab674d3", NULL};

/* Searches a SEQUENCE of {OID, value} for OID.arc or OID.arc.sub. Returns the value if it occurs exactly once, and
 * otherwise an empty cursor. */
static struct cursor member(struct cursor sequence, uint8_t arc, uint8_t sub)
{
    uint8_t wanted[11] = OID_DER;
    struct cursor all, pair, found = {BYTES_NONE};
    struct bytes oid;
    unsigned count = 0;
    wanted[9] = arc;
    wanted[10] = sub;

    if (x509_take(&sequence, V_ASN1_SEQUENCE, &all.left) != 0)
        return found;
    while (x509_take(&all, V_ASN1_SEQUENCE, &pair.left) == 0) {
        if (x509_take(&pair, V_ASN1_OBJECT, &oid) != 0 || !bytes_equal(oid, BYTES(wanted, sub != 0 ? 11 : 10)))
            continue;
        found.left = count == 0 ? pair.left : BYTES_NONE;
        count++;
    }
    return found;
}

/* Writes an OCTET STRING as a claim, and returns its content. */
static struct bytes octets(struct verification *q, json_t *to, const char *key, struct cursor value)
{
    struct bytes data;
    if (x509_take(&value, V_ASN1_OCTET_STRING, &data) != 0)
        return BYTES_NONE;
    field_hex(q, to, key, data);
    return data;
}

static void describe_platform(struct verification *q, json_t *to, struct cursor all)
{
    static const char *const settings[] = {"cfg1", "cfg2", "cfg3"}; /* dynamic, cached keys, SMT */
    struct cursor value = member(all, 5, 0);
    struct bytes one;

    octets(q, to, "ppid", member(all, 1, 0));
    octets(q, to, "platform_instance", member(all, 6, 0));
    if (x509_take(&value, V_ASN1_ENUMERATED, &one) == 0 && one.len == 1)
        field_number(q, to, "sgxtype", one.p[0]);

    for (uint8_t i = 1; i <= 3; i++) {
        value = member(member(all, 7, 0), 7, i);
        if (x509_take(&value, V_ASN1_BOOLEAN, &one) == 0)
            field_set(q, to, settings[i - 1], json_boolean(!bytes_is_zero(one)));
    }
}

static int read_extension(struct verification *q, json_t *to, struct dcap_pck *p)
{
    struct cursor all = {x509_extension(p->chain.at[0], OID)}, tcb = member(all, 2, 0);
    json_t *components = field_set(q, to, "comp", json_array());
    for (size_t i = 0; i <= DCAP_SVNS; i++) {
        struct cursor value = member(tcb, 2, (uint8_t)(i + 1));
        TRY(x509_take_number(&value, &p->svn[i]));
        if (i < DCAP_SVNS)
            field_number(q, components, NULL, p->svn[i]);
    }

    field_number(q, to, "pcesvn", p->svn[DCAP_SVNS]);
    octets(q, to, "cpusvn", member(tcb, 2, 18));
    p->pce_id = octets(q, to, "pceid", member(all, 3, 0));
    p->fmspc = octets(q, to, "fmspc", member(all, 4, 0));
    describe_platform(q, to, all);
    return p->pce_id.len == 2 && p->fmspc.len == 6 ? 0 : ERR_FORMAT;
}

const char *dcap_pck_ca(const X509 *x)
{
    if (bytes_is(x509_name(x), "Intel SGX PCK Platform CA"))
        return "platform";
    return bytes_is(x509_name(x), "Intel SGX PCK Processor CA") ? "processor" : NULL;
}

int dcap_pck_read(struct verification *q, const struct dcap_quote *quote, struct dcap_pck *ret)
{
    if (quote->certificate_type != CERTIFIED_BY_CHAIN)
        return REFUSE(q, CHAIN, "the quote has no PCK certificates: its host needs a quote provider that adds them");
    TRY(x509_chain(q, &(struct x509_given){.texts = {quote->certificates}, .pins = dcap_pins, .is_exact = true},
                   &ret->chain));

    ret->ca = dcap_pck_ca(ret->chain.at[1]);
    TRY(REQUIRE(q, KEY,
                ret->chain.count == 3 && ret->ca != NULL &&
                    bytes_is(x509_name(ret->chain.at[0]), "Intel SGX PCK Certificate"),
                "its certificate is not a PCK certificate"));

    json_t *to = field_set(q, quote->fields, "pck", json_object());
    return REQUIRE(q, KEY, read_extension(q, to, ret) == 0, "the PCK certificate does not describe its platform");
}
