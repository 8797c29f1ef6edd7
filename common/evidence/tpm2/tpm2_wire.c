/* tpm2_wire: parses the TPM's structures, and checks attestation keys and signatures. */
#include "common/evidence/tpm2/tpm2_wire.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include <string.h>

#define ATTRIBUTES_DEFINED 0x000f0cf6u /* the others are reserved: zero */
#define TPM2B_MAX 66                   /* TPM2B_DATA and TPM2B_NAME: a TPMT_HA with SHA-512 */

static int take_2b(struct cursor *c, size_t max, struct bytes *ret)
{
    uint16_t len;
    TRY(cursor_u16be(c, &len));
    if (len > max)
        return ERR_FORMAT;
    return cursor_take(c, len, ret);
}

static int short_or_long(struct err *err, const char *what)
{
    return err_set(err, ERR_FORMAT, "%s: truncated, or a field is longer than its limit", what);
}

static int end_of(const struct cursor *c, struct err *err, const char *what)
{
    if (c->left.len != 0)
        return err_set(err, ERR_FORMAT, "%s: %zu bytes after its end", what, c->left.len);
    return 0;
}

static const struct tpm2_hash *tpm2_hash_find(uint16_t id)
{
    static const struct tpm2_hash hashes[] = {
        {TPM_SHA256, "sha256", 32, EVP_sha256},
        {TPM_SHA384, "sha384", 48, EVP_sha384},
        {TPM_SHA512, "sha512", 64, EVP_sha512},
    };
    return id >= TPM_SHA256 && id <= TPM_SHA512 ? &hashes[id - TPM_SHA256] : NULL;
}

/* ---- TPMT_PUBLIC */

#define PUBLIC "public area (TPMT_PUBLIC)"

/* `ret` has `len` bytes and must be zeroed, because a TPM may strip leading zeros. */
static int take_coordinate(struct cursor *c, size_t len, uint8_t *ret)
{
    struct bytes v;
    TRY(take_2b(c, len, &v));
    if (v.len == 0)
        return ERR_FORMAT;
    memcpy(ret + len - v.len, v.p, v.len);
    return 0;
}

static int take_schemes(struct cursor *c, struct tpm2_public *p)
{
    TRY(cursor_u16be(c, &p->symmetric));
    if (p->symmetric != TPM_NULL) {
        TRY(cursor_u16be(c, &p->bits));
        TRY(cursor_u16be(c, &p->mode));
    }

    TRY(cursor_u16be(c, &p->scheme));
    if (p->scheme != TPM_NULL)
        TRY(cursor_u16be(c, &p->scheme_hash));
    return 0;
}

EVP_PKEY *tpm2_public_key(const struct tpm2_public *p)
{
    size_t len = p->curve == TPM_P256 ? 32 : 48;
    if (p->type == TPM_RSA)
        return key_rsa(p->modulus, bytes_is_zero(p->exponent) ? BYTES("\x01\x00\x01", 3) : p->exponent);
    return key_ec(BYTES(p->point_384 + 1, len), BYTES(p->point_384 + 1 + len, len));
}

static int take_ecc(struct cursor *c, struct tpm2_public *p, struct err *err)
{
    uint16_t kdf;
    if (cursor_u16be(c, &p->curve) != 0 || cursor_u16be(c, &kdf) != 0)
        return short_or_long(err, PUBLIC);
    if (p->curve != TPM_P256 && p->curve != TPM_P384)
        return err_set(err, ERR_EVIDENCE, PUBLIC ": curve 0x%04x is not NIST P-256 or P-384", p->curve);
    if (kdf != TPM_NULL)
        return err_set(err, ERR_EVIDENCE, PUBLIC ": a KDF (0x%04x) is set", kdf);

    size_t len = p->curve == TPM_P256 ? 32 : 48;
    memset(p->point_384, 0, sizeof(p->point_384));
    p->point_384[0] = 0x04;
    if (take_coordinate(c, len, p->point_384 + 1) != 0 || take_coordinate(c, len, p->point_384 + 1 + len) != 0)
        return short_or_long(err, PUBLIC);

    EVP_PKEY *key = tpm2_public_key(p);
    if (key == NULL)
        return err_set(err, ERR_FORMAT, PUBLIC ": the point is not on the curve");
    EVP_PKEY_free(key);
    return 0;
}

static int take_rsa(struct cursor *c, struct tpm2_public *p, struct err *err)
{
    uint16_t bits;
    if (cursor_u16be(c, &bits) != 0 || cursor_take(c, 4, &p->exponent) != 0 || take_2b(c, 512, &p->modulus) != 0)
        return short_or_long(err, PUBLIC);
    if (bits < 2048 || bits != 8 * p->modulus.len)
        return err_set(err, ERR_EVIDENCE, PUBLIC ": not an RSA key of 2048 to 4096 bits");
    return 0;
}

int tpm2_public_parse(struct bytes tpmt_public, struct tpm2_public *ret, struct err *err)
{
    struct cursor c = {tpmt_public};
    struct tpm2_public p = {0};
    if (cursor_u16be(&c, &p.type) != 0 || cursor_u16be(&c, &p.name_alg) != 0 || cursor_u32be(&c, &p.attributes) != 0 ||
        take_2b(&c, HASH512_LEN, &p.policy) != 0)
        return short_or_long(err, PUBLIC);

    const struct tpm2_hash *name = tpm2_hash_find(p.name_alg);
    if (p.type != TPM_ECC && p.type != TPM_RSA)
        return err_set(err, ERR_EVIDENCE, PUBLIC ": key type 0x%04x is neither ECC nor RSA", p.type);
    if (name == NULL)
        return err_set(err, ERR_EVIDENCE, PUBLIC ": nameAlg 0x%04x is not SHA-256, -384 or -512", p.name_alg);
    if ((p.attributes & ~ATTRIBUTES_DEFINED) != 0)
        return err_set(err, ERR_FORMAT, PUBLIC ": reserved attributes are set (0x%08x)", p.attributes);
    if (p.policy.len != 0 && p.policy.len != name->len)
        return err_set(err, ERR_FORMAT, PUBLIC ": authPolicy of %zu bytes", p.policy.len);

    if (take_schemes(&c, &p) != 0)
        return short_or_long(err, PUBLIC);
    if (p.type == TPM_ECC)
        TRY(take_ecc(&c, &p, err));
    else
        TRY(take_rsa(&c, &p, err));
    TRY(end_of(&c, err, PUBLIC));

    *ret = p;
    return 0;
}

static const struct {
    uint32_t bit;
    const char *name;
} ak_attributes[] = {
    {TPM_FIXED_TPM, "fixedTPM"},
    {TPM_FIXED_PARENT, "fixedParent"},
    {TPM_SENSITIVE_ORIGIN, "sensitiveDataOrigin"},
    {TPM_RESTRICTED, "restricted"},
    {TPM_SIGN, "sign"},
};

int tpm2_public_check_ak(const struct tpm2_public *p, struct err *err)
{
    /* A key that was made outside the TPM, can leave it or is not restricted could sign any data that looks like a
     * quote. */
    for (size_t i = 0; i < COUNT_OF(ak_attributes); i++)
        if ((p->attributes & ak_attributes[i].bit) == 0 && !mutant("ATTRIBUTES"))
            return err_set(err, ERR_EVIDENCE, "attestation key: attribute %s is not set (0x%08x)",
                           ak_attributes[i].name, p->attributes);

    if ((p->attributes & TPM_DECRYPT) != 0)
        return err_set(err, ERR_EVIDENCE, "attestation key: it may decrypt (0x%08x)", p->attributes);
    if (p->symmetric != TPM_NULL)
        return err_set(err, ERR_EVIDENCE, "attestation key: a symmetric algorithm (0x%04x) is set", p->symmetric);

    bool signs = p->type == TPM_ECC ? p->scheme == TPM_ECDSA : p->scheme == TPM_RSASSA || p->scheme == TPM_RSAPSS;
    if (!signs || tpm2_hash_find(p->scheme_hash) == NULL)
        return err_set(err, ERR_EVIDENCE,
                       "attestation key: scheme 0x%04x with hash 0x%04x is not ECDSA or RSA with SHA-2", p->scheme,
                       p->scheme_hash);
    return 0;
}

/* ---- TPMT_SIGNATURE */

int tpm2_signature_parse(struct bytes tpmt_signature, struct tpm2_signature *ret, struct err *err)
{
    static const char what[] = "signature (TPMT_SIGNATURE)";
    struct cursor c = {tpmt_signature};
    struct tpm2_signature s = {0};
    uint16_t hash;
    if (cursor_u16be(&c, &s.scheme) != 0 || cursor_u16be(&c, &hash) != 0)
        return short_or_long(err, what);

    bool is_rsa = s.scheme == TPM_RSASSA || s.scheme == TPM_RSAPSS;
    s.hash = tpm2_hash_find(hash);
    if (!is_rsa && s.scheme != TPM_ECDSA)
        return err_set(err, ERR_EVIDENCE, "%s: algorithm 0x%04x is not ECDSA, RSASSA or RSAPSS", what, s.scheme);
    if (s.hash == NULL)
        return err_set(err, ERR_EVIDENCE, "%s: hash 0x%04x is not SHA-256, -384 or -512", what, hash);

    bool is_complete;
    if (is_rsa)
        is_complete = take_2b(&c, 512, &s.rsa) == 0;
    else
        is_complete = take_2b(&c, 48, &s.r) == 0 && take_2b(&c, 48, &s.s) == 0;
    if (!is_complete)
        return short_or_long(err, what);
    TRY(end_of(&c, err, what));
    if (!is_rsa && (bytes_is_zero(s.r) || bytes_is_zero(s.s))) /* empty is zero too */
        return err_set(err, ERR_FORMAT, "%s: r or s is zero", what);

    *ret = s;
    return 0;
}

int tpm2_signature_verify(EVP_PKEY *key, struct bytes attest, const struct tpm2_signature *sig, struct err *err)
{
    size_t len = key_ec_len(key);
    if (len > 0 && (sig->r.len > len || sig->s.len > len))
        return short_or_long(err, "signature (TPMT_SIGNATURE)");

    bool ok = sig->scheme == TPM_ECDSA
                  ? key_verify_ecdsa(key, sig->hash->md(), attest, sig->r, sig->s)
                  : key_verify_rsa(key, sig->hash->md(), sig->scheme == TPM_RSAPSS, attest, sig->rsa);
    if (!ok && !mutant("QUOTE_SIGNATURE"))
        return err_set(err, ERR_SIGNATURE, "quote: the signature does not verify");
    return 0;
}

/* ---- TPMS_ATTEST */

#define SELECTION "quote: PCR selection"

static int take_bank(struct cursor *c, struct tpm2_attest *a, struct err *err)
{
    struct tpm2_bank bank = {.mask = 0};
    uint16_t id;
    uint8_t len;
    if (cursor_u16be(c, &id) != 0 || cursor_u8(c, &len) != 0 || len < 1 || len > 4 ||
        cursor_take(c, len, &bank.bits) != 0)
        return short_or_long(err, SELECTION);

    bank.hash = tpm2_hash_find(id);
    if (bank.hash == NULL)
        return err_set(err, ERR_EVIDENCE, SELECTION ": bank 0x%04x is not SHA-256, -384 or -512", id);
    for (size_t i = 0; i < a->bank_count; i++)
        if (a->banks[i].hash == bank.hash)
            return err_set(err, ERR_EVIDENCE, SELECTION ": bank 0x%04x appears twice", id);

    for (size_t i = 0; i < len; i++)
        bank.mask |= (uint32_t)bank.bits.p[i] << (8 * i);
    if (bank.mask >> TPM_PCR_COUNT != 0)
        return err_set(err, ERR_EVIDENCE, SELECTION ": a PCR above 23 is selected");

    a->banks[a->bank_count++] = bank;
    return 0;
}

/* Reads a TPMS_QUOTE_INFO. */
static int take_quoted(struct cursor *c, struct tpm2_attest *a, struct err *err)
{
    uint32_t count, any = 0;
    if (cursor_u32be(c, &count) != 0)
        return short_or_long(err, SELECTION);
    if (count < 1 || count > TPM_BANKS_MAX)
        return err_set(err, ERR_EVIDENCE, SELECTION ": %u banks, must be one to three", count);

    for (size_t i = 0; i < count; i++) {
        TRY(take_bank(c, a, err));
        any |= a->banks[i].mask;
    }

    if (take_2b(c, HASH512_LEN, &a->digest) != 0 || a->digest.len < HASH_LEN)
        return err_set(err, ERR_FORMAT, "quote: the PCR digest is not 32 bytes or more");

    /* A quote of no PCRs is genuine but proves nothing about the system. */
    if (any == 0)
        return err_set(err, ERR_EVIDENCE, SELECTION ": no PCR is selected");
    return 0;
}

static int take_clock_info(struct cursor *c, struct tpm2_attest *a)
{
    uint8_t safe;
    TRY(cursor_u64be(c, &a->clock));
    TRY(cursor_u32be(c, &a->reset_count));
    TRY(cursor_u32be(c, &a->restart_count));
    TRY(cursor_u8(c, &safe));
    a->safe = safe == 1;
    if (safe > 1)
        return ERR_FORMAT;
    return cursor_u64be(c, &a->firmware);
}

static int take_head(struct cursor *c, const char *what, struct tpm2_attest *ret, struct err *err)
{
    *ret = (struct tpm2_attest){0};
    if (cursor_u32be(c, &ret->magic) != 0 || cursor_u16be(c, &ret->type) != 0)
        return short_or_long(err, what);

    /* A restricted key signs outside data too, but never data that begins with this number. */
    if (ret->magic != TPM_GENERATED && !mutant("MAGIC"))
        return err_set(err, ERR_EVIDENCE, "%s: magic 0x%08x, not generated by a TPM", what, ret->magic);

    if (take_2b(c, TPM2B_MAX, &ret->signer) != 0 || take_2b(c, TPM2B_MAX, &ret->extra_data) != 0)
        return short_or_long(err, what);
    if (take_clock_info(c, ret) != 0)
        return err_set(err, ERR_FORMAT, "%s: clock info truncated, or its flag is neither 0 nor 1", what);

    ret->has_head = true;
    return 0;
}

int tpm2_attest_parse(struct bytes data, struct tpm2_attest *ret, struct err *err)
{
    static const char what[] = "quote (TPMS_ATTEST)";
    struct cursor c = {data};
    TRY(take_head(&c, what, ret, err));

    /* The same key signs other kinds of attestation, whose content must not be read as PCRs. */
    if (ret->type != TPM_ST_ATTEST_QUOTE && !mutant("QUOTE_TYPE"))
        return err_set(err, ERR_EVIDENCE, "%s: type 0x%04x is not a quote", what, ret->type);

    TRY(take_quoted(&c, ret, err));
    return end_of(&c, err, what);
}

int tpm2_time_parse(struct bytes data, struct tpm2_time *ret, struct err *err)
{
    static const char what[] = "time (TPMS_ATTEST)";
    struct cursor c = {data};
    TRY(take_head(&c, what, &ret->head, err));
    if (ret->head.type != TPM_ST_ATTEST_TIME)
        return err_set(err, ERR_EVIDENCE, "%s: type 0x%04x is not a time", what, ret->head.type);

    struct tpm2_attest plain;
    if (cursor_u64be(&c, &ret->time_ms) != 0 || take_clock_info(&c, &plain) != 0)
        return short_or_long(err, what);
    ret->restart_count = plain.restart_count;
    return end_of(&c, err, what);
}
