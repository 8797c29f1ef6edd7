/* tpm2_wire: parses and checks the three TPM structures of a quote: the key, the signature and the attested data.
 *
 * The structures are big-endian, and trailing bytes are refused. Only RSA, NIST P-256 and P-384, and SHA-2 are
 * accepted. Any other algorithm is refused with a message that names it. Nodes use these functions on evidence, and
 * operators' commands use them on enrolment requests. Views in the results borrow from the input.
 *
 * Errors: ERR_FORMAT (malformed, truncated, or trailing bytes), ERR_EVIDENCE (well formed but not acceptable; the
 * message says why), ERR_SIGNATURE.
 *
 * Source: TCG TPM 2.0 Library, Part 2: TPMS_ATTEST §10.12, TPMT_SIGNATURE §11.3, TPMT_PUBLIC §12.2; Part 1 §16
 * (names). */
#ifndef ENFILADE_EVIDENCE_TPM2_WIRE_H
#define ENFILADE_EVIDENCE_TPM2_WIRE_H

#include "common/crypto/ec.h"
#include "common/crypto/hash.h"
#include "common/evidence/kit/raw_key.h"

#define TPM_GENERATED 0xff544347u /* "\xffTCG": the TPM itself made this structure */
#define TPM_ST_ATTEST_QUOTE 0x8018
#define TPM_ST_ATTEST_TIME 0x8019
#define TPM_RSA 0x0001
#define TPM_SHA256 0x000b
#define TPM_SHA384 0x000c
#define TPM_SHA512 0x000d
#define TPM_NULL 0x0010
#define TPM_RSASSA 0x0014
#define TPM_RSAPSS 0x0016
#define TPM_ECDSA 0x0018
#define TPM_ECC 0x0023
#define TPM_P256 0x0003
#define TPM_P384 0x0004
#define TPM_BANKS_MAX 3
#define TPM_PCR_COUNT 24
#define TPM_NAME_LEN (2 + HASH_LEN)

/* objectAttributes (Part 2 §8.3) */
#define TPM_FIXED_TPM (1u << 1)
#define TPM_FIXED_PARENT (1u << 4)
#define TPM_SENSITIVE_ORIGIN (1u << 5)
#define TPM_USER_WITH_AUTH (1u << 6)
#define TPM_NO_DA (1u << 10)
#define TPM_RESTRICTED (1u << 16)
#define TPM_DECRYPT (1u << 17)
#define TPM_SIGN (1u << 18)

/* The attributes of the attestation keys (AKs) that Enfilade creates. */
#define TPM_AK_ATTRIBUTES                                                                                              \
    (TPM_FIXED_TPM | TPM_FIXED_PARENT | TPM_SENSITIVE_ORIGIN | TPM_USER_WITH_AUTH | TPM_NO_DA | TPM_RESTRICTED |       \
     TPM_SIGN)

struct tpm2_hash {
    uint16_t id;
    const char *name;
    size_t len;
    const EVP_MD *(*md)(void);
};

struct tpm2_public {         /* a TPMT_PUBLIC */
    uint16_t type, name_alg; /* TPM_ECC or TPM_RSA */
    uint32_t attributes;
    struct bytes policy;            /* authPolicy: empty, or as long as a hash of name_alg */
    uint16_t symmetric, bits, mode; /* bits and mode 0 when symmetric is TPM_NULL */
    uint16_t scheme, scheme_hash;   /* hash 0 when scheme is TPM_NULL */
    uint16_t curve;                 /* 0 for RSA */
    union {                         /* uncompressed; the parser checks that it is on the curve */
        uint8_t point[EC_POINT_LEN];
        uint8_t point_384[1 + 2 * 48];
    };
    struct bytes modulus, exponent; /* RSA: 2048 to 4096 bits; zero stands for 65537 */
};
MUST_CHECK int tpm2_public_parse(struct bytes tpmt_public, struct tpm2_public *ret, struct err *err);
EVP_PKEY *tpm2_public_key(const struct tpm2_public *p); /* for EVP_PKEY_free; or NULL */

/* Checks that this is a restricted signing key that cannot leave its TPM. Any other key could sign a forged quote. It
 * must have fixedTPM, fixedParent, sensitiveDataOrigin, restricted and sign, and must have neither decrypt nor a
 * symmetric algorithm. Its scheme must be ECDSA, RSASSA or RSAPSS with SHA-2. The message of ERR_EVIDENCE names the
 * first difference. */
MUST_CHECK int tpm2_public_check_ak(const struct tpm2_public *p, struct err *err);

struct tpm2_signature {
    uint16_t scheme;
    const struct tpm2_hash *hash;
    struct bytes r, s; /* ECDSA: 1..48 bytes; TPMs may strip leading zeros */
    struct bytes rsa;
};
MUST_CHECK int tpm2_signature_parse(struct bytes tpmt_signature, struct tpm2_signature *ret, struct err *err);

/* Errors: ERR_SIGNATURE, and ERR_FORMAT if r or s is too long for the key's curve. */
MUST_CHECK int tpm2_signature_verify(EVP_PKEY *key, struct bytes attest, const struct tpm2_signature *sig,
                                     struct err *err);

struct tpm2_attest { /* a TPMS_ATTEST of type quote over at least one PCR */
    bool has_head;   /* the members from `magic` to `safe` were read */
    uint32_t magic;
    uint16_t type;
    struct bytes signer;     /* qualifiedSigner, informative, 0..66 bytes */
    struct bytes extra_data; /* qualifyingData, 0..66 bytes; the caller checks its length */
    uint64_t clock, firmware;
    uint32_t reset_count, restart_count;
    bool safe;
    struct tpm2_bank {
        const struct tpm2_hash *hash;
        struct bytes bits;
        uint32_t mask;      /* bit i: PCR i */
    } banks[TPM_BANKS_MAX]; /* in the quote's order, each once */
    size_t bank_count;
    struct bytes digest; /* of the selected values, by the signature's hash */
};

/* `data` is what the TPM signed, without the length field of a TPM2B_ATTEST. After an error, *ret holds the fields that
 * were read until then, for display only. */
MUST_CHECK int tpm2_attest_parse(struct bytes data, struct tpm2_attest *ret, struct err *err);

struct tpm2_time {           /* a TPMS_ATTEST of type time: what TPM2_GetTime signs */
    struct tpm2_attest head; /* without banks and digest; its counts may be obfuscated */
    uint64_t time_ms;        /* since the TPM last got power */
    uint32_t restart_count;  /* how often it has been resumed since the boot */
};
MUST_CHECK int tpm2_time_parse(struct bytes data, struct tpm2_time *ret, struct err *err);

#endif
