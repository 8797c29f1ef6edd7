/* nvidia: verifies the signed measurements of an NVIDIA GPU or switch.
 *
 * The report is a GET_MEASUREMENTS request followed by its response. Source: DMTF DSP0274 (SPDM) 1.1. */
#include "common/evidence/nvidia/nvidia.h"
#include "common/base/split.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define HEAD_LEN 42 /* the request, and the response up to its record's length */
#define SIGNATURE_LEN 96
#define FWID_LEN 48
#define NVDEC_OFF 0x55
#define NVDEC_BLOCK "36" /* NVIDIA's manifests and verifiers count from 0, and call it 35 */
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._"
enum { NONCE_AT = 4, SLOT_AT = 36, BLOCK_COUNT_AT = 41 }; /* in the head; the slot is the request's last byte */
enum {
    OPAQUE_DRIVER = 3,
    OPAQUE_VBIOS = 6,
    OPAQUE_NVDEC = 11,
    OPAQUE_CHIP_SKU = 15,
    OPAQUE_PROJECT = 17,
    OPAQUE_PROJECT_SKU = 18,
    OPAQUE_FWID = 20,
    OPAQUE_CHIP = 35,
    OPAQUE_KNOWN
};

static const struct caveat no_fwid = {"no-fwid", CHECK_POLICY,
                                      .words = "its driver does not tie the report to the certified firmware"};

struct report {
    struct bytes head, signed_bytes, signature, tail;
    struct bytes opaque[OPAQUE_KNOWN];
};

static int read_blocks(struct verification *q, struct cursor c, size_t count)
{
    json_t *set = field_set(q, q->claims.fields, "measurements", json_object());
    json_t *all = field_set(q, q->claims.fields, "blocks", json_object()); /* also the blocks that are zero */

    for (size_t i = 0; i < count; i++) {
        struct cursor block;
        struct bytes value;
        uint8_t index, specification, type;
        TRY(cursor_u8(&c, &index));
        TRY(cursor_u8(&c, &specification));
        TRY(field_take_sized(&c, 2, &block.left));
        TRY(cursor_u8(&block, &type));
        TRY(field_take_sized(&block, 2, &value));
        if (specification != 1 || block.left.len > 0)
            return ERR_FORMAT;

        field_indexed(q, all, index, value);
        if (!bytes_is_zero(value))
            field_indexed(q, set, index, value);
    }
    return c.left.len == 0 && json_object_size(all) == count ? 0 : ERR_FORMAT;
}

static int read_opaque(struct cursor c, struct report *r)
{
    while (c.left.len > 0) {
        uint64_t type;
        struct bytes value;
        TRY(field_take_le(&c, 2, &type));
        TRY(field_take_sized(&c, 2, &value));
        if (type >= OPAQUE_KNOWN)
            continue;

        bool must_be_unique =
            type == OPAQUE_DRIVER || type == OPAQUE_VBIOS || type == OPAQUE_NVDEC || type == OPAQUE_FWID;
        if (must_be_unique && r->opaque[type].p != NULL)
            return ERR_FORMAT;
        r->opaque[type] = value;
    }
    return 0;
}

static int read_report(struct verification *q, struct bytes data, struct report *r)
{
    struct cursor c = {data}, record, opaque;
    struct bytes own_nonce;
    TRY(cursor_take(&c, HEAD_LEN, &r->head));

    /* The request must ask for all measurements with a signature, and the response must be one of SPDM 1.1. */
    if (memcmp(r->head.p, "\x11\xe0\x01\xff", 4) != 0 || memcmp(r->head.p + SLOT_AT, "\x00\x11\x60", 3) != 0)
        return ERR_FORMAT;

    TRY(field_take_sized(&c, 3, &record.left));
    TRY(cursor_take(&c, 32, &own_nonce));
    TRY(field_take_sized(&c, 2, &opaque.left));

    r->signed_bytes = field_at(data, 0, data.len - c.left.len);
    TRY(cursor_take(&c, SIGNATURE_LEN, &r->signature));
    r->tail = c.left;

    TRY(read_blocks(q, record, r->head.p[BLOCK_COUNT_AT]));
    return read_opaque(opaque, r);
}

static struct bytes before(struct bytes text, char end)
{
    return bytes_take_until(&text, end);
}

static void describe(struct verification *q, const struct report *r)
{
    json_t *to = q->claims.fields;
    field_hex(q, to, "nonce", field_at(r->head, NONCE_AT, 32));
    field_text(q, to, "driver", before(r->opaque[OPAQUE_DRIVER], '\0'));
    field_hex(q, to, "vbios", r->opaque[OPAQUE_VBIOS]);
    if (r->opaque[OPAQUE_FWID].p != NULL)
        field_hex(q, to, "fwid", r->opaque[OPAQUE_FWID]);
    else
        field_set(q, to, "fwid", json_null());
    field_hex(q, to, "unauthenticated_tail", r->tail);

    verification_set_report_data(q, field_at(r->head, NONCE_AT, 32));
    verification_caveat(q, r->opaque[OPAQUE_FWID].p == NULL, &no_fwid);
    q->claims.is_read = true;
}

/* Also takes the claim `chip` from the leaf's name, such as "GH100 A01 GSP FMC LF". It does so even if the chain is
 * invalid, because the name helps with diagnosis. */
static int read_chain(struct verification *q, struct x509_chain *ret)
{
    STACK_OF(X509) *all = NULL;
    int rc = nvidia_chain(q, NVIDIA_DEVICE, piece_part(q->piece, "chain.pem"), ret);
    if (rc != 0)
        TRY(x509_read(q, piece_part(q->piece, "chain.pem"), &all));

    const X509 *leaf = rc == 0 ? ret->at[0] : sk_X509_value(all, 0);
    if (leaf != NULL)
        field_text(q, q->claims.fields, "chip", before(x509_name(leaf), ' '));
    return rc;
}

#define TEXT_OF(r, type) (int)before((r)->opaque[type], '\0').len, (const char *)(r)->opaque[type].p

static void add_manifest(struct verification *q, json_t *to, const char *id)
{
    if (id[strspn(id, NAME_CHARACTERS)] == '\0') /* it becomes part of a URL and of a file's name */
        field_set(q, to, NULL, json_string(id));
}

/* Writes the ids under which NVIDIA's service has the manifests of the driver and of the VBIOS. */
static void describe_manifests(struct verification *q, const struct report *r, const char *chip)
{
    json_t *to = field_set(q, q->claims.fields, "manifests", json_array());
    const uint8_t *v = r->opaque[OPAQUE_VBIOS].p;
    if (r->opaque[OPAQUE_DRIVER].len == 0 || r->opaque[OPAQUE_VBIOS].len < 5 || r->opaque[OPAQUE_PROJECT].len == 0 ||
        r->opaque[OPAQUE_PROJECT_SKU].len == 0 || r->opaque[OPAQUE_CHIP_SKU].len == 0)
        return;

    char id[96];
    if (str_equal(chip, "GH100"))
        (void)snprintf(id, sizeof(id), "NV_GPU_DRIVER_GH100_%.*s", TEXT_OF(r, OPAQUE_DRIVER));
    else if (r->opaque[OPAQUE_CHIP].len > 0)
        (void)snprintf(id, sizeof(id), "NV_GPU_CC_DRIVER_%.*s_%.*s", TEXT_OF(r, OPAQUE_CHIP),
                       TEXT_OF(r, OPAQUE_DRIVER));
    else
        (void)snprintf(id, sizeof(id), "NV_GPU_CC_DRIVER_%.16s_%.*s", chip, TEXT_OF(r, OPAQUE_DRIVER));
    add_manifest(q, to, id);

    (void)snprintf(id, sizeof(id), "NV_GPU_VBIOS_%.*s_%.*s_%.*s_%02X%02X%02X%02X%02X", TEXT_OF(r, OPAQUE_PROJECT),
                   TEXT_OF(r, OPAQUE_PROJECT_SKU), TEXT_OF(r, OPAQUE_CHIP_SKU), v[3], v[2], v[1], v[0], v[4]);
    for (char *c = id; *c != '\0'; c++)
        *c = (char)toupper((unsigned char)*c);
    add_manifest(q, to, id);
}

/* A switch numbers its opaque fields differently. */
static void describe_gpu(struct verification *q, const struct report *r)
{
    const char *chip = claims_text(&q->claims, "chip");
    if (chip == NULL || chip[0] != 'G')
        return;
    describe_manifests(q, r, chip);
    if (r->opaque[OPAQUE_NVDEC].len == 1 && r->opaque[OPAQUE_NVDEC].p[0] == NVDEC_OFF)
        field_set(q, q->claims.fields, "skipped", json_pack("{ss}", NVDEC_BLOCK, "the video decoder is off"));
}

/* Searches the DICE extension for the FWID as an OCTET STRING, because Blackwell and Hopper use different
 * structures. */
static bool certifies(const X509 *leaf, struct bytes fwid)
{
    uint8_t wanted[2 + FWID_LEN] = {V_ASN1_OCTET_STRING, FWID_LEN};
    struct bytes dice = x509_extension(leaf, "2.23.133.5.4.1.1");
    if (dice.len == 0)
        dice = x509_extension(leaf, "2.23.133.5.4.1");
    if (dice.len == 0 || fwid.len != FWID_LEN || bytes_is_zero(fwid))
        return false;

    memcpy(wanted + 2, fwid.p, FWID_LEN);
    return memmem(dice.p, dice.len, wanted, sizeof(wanted)) != NULL;
}

static int verify(struct verification *q)
{
    struct report r = {.head = BYTES_NONE};
    TRY(REQUIRE(q, FORMAT, read_report(q, piece_part(q->piece, "report.bin"), &r) == 0,
                "not a well-formed request for all measurements followed by its response"));
    describe(q, &r);
    TRY(REQUIRE(q, FORMAT, r.tail.len <= 1 && bytes_is_zero(r.tail), "%zu bytes after its end", r.tail.len));

    struct x509_chain chain;
    int rc = read_chain(q, &chain);
    describe_gpu(q, &r);
    TRY(rc);
    TRY(x509_in_date(q, &chain));
    TRY(REQUIRE(q, CHAIN, chain.count == 5, "a device must have five certificates, but this one has %zu", chain.count));

    TRY(REQUIRE(q, SIGNATURE, key_verify(X509_get0_pubkey(chain.at[0]), "ES384", r.signed_bytes, r.signature),
                "the report's signature does not verify"));
    if (r.opaque[OPAQUE_FWID].p != NULL)
        TRY(REQUIRE(q, BINDING, certifies(chain.at[0], r.opaque[OPAQUE_FWID]), "its certificate is for another FWID"));

    /* The boot ROM's key identifies the device, because it stays the same when the firmware changes. */
    q->is_out_of_memory |= X509_pubkey_digest(chain.at[1], EVP_sha256(), q->claims.key_hash, NULL) != 1;
    field_hex(q, q->claims.fields, "device_id", BYTES_OF(q->claims.key_hash));

    char fault[NVIDIA_FAULT_MAX];
    TRY(nvidia_ocsp_verify(q, NVIDIA_DEVICE, &chain, fault));
    TRY(REQUIRE(q, REVOCATION, fault[0] == '\0', "%s", fault));
    return nvidia_signers_verify(q);
}

/* The piece is a device's evidence, or has only a manifest. */
static int fetch(struct verification *q, const struct fetcher *f)
{
    struct bytes manifest = piece_part(q->piece, "manifest.xml");
    if (manifest.len > 0)
        return nvidia_ocsp_fetch(q, NVIDIA_SIGNER, nvidia_signer_pem(q, manifest), f);
    return nvidia_ocsp_fetch(q, NVIDIA_DEVICE, piece_part(q->piece, "chain.pem"), f);
}

static const struct claim_rule rules[] = {
    RULE("chip", TEXT, "chip", RULE_SUGGESTED),
    RULE("driver", TEXT, "driver", 0),
    RULE("vbios", HEX, "vbios", 0),
    RULE("device_id", HEX, "device_id", 0, .len = HASH_LEN),
    RULE("count", COUNT, NULL, 0),
    RULE("measurements", REGISTERS, "blocks", RULE_IDENTIFIES | RULE_SUGGESTED, .number = 255, .text = "measurement",
         .or_claim = "skipped"),
    RULE("manifest_signers", EACH, "manifest_signers", RULE_LOOKED_UP, .check = CHECK_REVOCATION,
         .or_claim = "revoked_signers"),
    RULES_END,
};

const struct evidence_format nvidia_format = {
    .name = "nvidia",
    .title = "NVIDIA GPU or switch report",
    .subject = OF_ACCESSORY,
    .binding = BY_SHA256,
    .parts = LIST_OF("report.bin", "chain.pem"),
    .rules = rules,
    .allowable = CAVEATS_OF(&no_fwid, &caveat_no_revocation, &caveat_stale_collateral),
    .items = LIST_OF("nvidia-"),
    .manifests = "rim_*.xml",
};
const struct evidence_verifier nvidia_verifier = {.verify = verify, .endorse = nvidia_ocsp_endorse, .fetch = fetch};
