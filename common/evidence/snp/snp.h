/* snp: declares the parts of the verifier for AMD SEV-SNP attestation reports, versions 2 to 6.
 *
 * Sources: AMD 56860 (the report) and AMD 57230 (certificates and the key distribution service). */
#ifndef ENFILADE_EVIDENCE_SNP_H
#define ENFILADE_EVIDENCE_SNP_H

#include "common/evidence/format.h"
#include "common/evidence/kit/field.h"
#include "common/evidence/kit/x509.h"

#define SNP_REPORT_LEN 0x4a0u

enum { SNP_FMC, SNP_BL, SNP_TEE, SNP_SNP, SNP_UCODE, SNP_COMPONENTS };

struct snp_product {
    const char *name, *lower_name;
    const char *root; /* the fingerprint of its ARK */
    size_t chip_id_len;
    int tcb_at[SNP_COMPONENTS];    /* each component's byte in a TCB_VERSION, or -1 */
    uint8_t floor[SNP_COMPONENTS]; /* a lower TCB gets the caveat old-tcb */
};
enum { SNP_MILAN, SNP_GENOA, SNP_TURIN, SNP_PRODUCTS };
extern const struct snp_product snp_products[SNP_PRODUCTS];
extern const struct snp_product snp_new_product; /* any later product with Turin's layout; a policy names its root */

struct snp_report {
    struct bytes signed_bytes, report_data, measurement, chip_id;
    uint8_t signature[96]; /* r ‖ s, big-endian */
    uint64_t version, policy, platform_info, vmpl;
    bool is_vlek;
    const struct snp_product *product; /* NULL for version 2 or an unknown CPU, until the certificates name it */
    bool has_fmc;                      /* its TCB has Turin's layout */
    uint8_t reported[SNP_COMPONENTS];
    uint8_t least[SNP_COMPONENTS]; /* the minimum of the reported, committed and launch TCB */
};

/* snp_report.c: parses a report and writes its fields into `to`. */
MUST_CHECK int snp_report_read(struct verification *q, struct bytes data, json_t *to, struct snp_report *ret);

/* snp_chain.c: tells which product AMD's certificates are for. */
bool snp_may_be(const struct snp_report *r, const struct snp_product *p);
/* Returns the product that an ASK or ASVK names, or NULL if `ask` is not such a certificate. */
const struct snp_product *snp_signs_for(const X509 *ask, const X509 *root, bool is_vlek);
struct snp_new_chain {
    char name[17];               /* as in AMD's URLs */
    char root[2 * HASH_LEN + 1]; /* its fingerprint */
};
/* Returns whether the piece's upper certificates claim to be those of a new product. Verifies nothing. */
bool snp_read_new_chain(struct verification *q, const struct piece *p, struct snp_new_chain *ret);

/* snp_keys.c: returns whether the report needs the VCEK of another chip or TCB than `leaf`. `why` gets the difference,
 * and may be NULL. */
bool snp_keys_need_other(const struct snp_report *r, const X509 *leaf, struct err *why);
/* Finds the certified, unrevoked key of this chip at this TCB, in `leaf` or otherwise in the collateral. A genuine VCEK
 * of another chip or TCB counts as absent. Sets r->product. */
MUST_CHECK int snp_keys_find(struct verification *q, struct snp_report *r, struct bytes leaf, EVP_PKEY **ret);
MUST_CHECK int snp_keys_endorse(struct verification *q, struct collateral_label *label);

/* snp_fetch.c */
MUST_CHECK int snp_keys_fetch(struct verification *q, const struct snp_report *r, struct bytes leaf,
                              const struct fetcher *f);

/* snp.c: verifies a parsed report, and adds its caveats and the claims that SNP_RULES read. */
MUST_CHECK int snp_authenticate(struct verification *q, struct snp_report *r, struct bytes leaf);

extern const struct caveat snp_milan, snp_report_v2, snp_old_tcb, snp_no_alias_check;
#define SNP_CAVEATS &snp_milan, &snp_report_v2, &snp_old_tcb, &snp_no_alias_check, &caveat_no_revocation
/* The rules about the platform, for a report whose claims are under the path `at`. */
/* clang-format off */
#define SNP_RULES(at, flags_) \
    RULE("product", TEXT, "product", 0, .words = LIST_OF("milan", "genoa", "turin")), \
    RULE("cpu", TEXT, "cpu", 0), \
    RULE("ark", ROOTS, "ark", RULE_ALWAYS | RULE_IF_PRESENT, .len = HASH_LEN, .check = CHECK_TRUST), \
    UNKNOWN_RULE, \
    RULE("chip_id", HEX, at "chip_id", 0, .len = 64), \
    RULE("provider", TEXT, "provider", 0), \
    RULE("max_vmpl", MOST, at "vmpl", RULE_ALWAYS | (flags_), .check = CHECK_VMPL), \
    RULE("min_guest_svn", LEAST, at "guest_svn", 0, .with = "id_key_digest"), \
    RULE("min_fmc", LEAST, at "least_tcb.fmc", 0, .check = CHECK_TCB), \
    RULE("min_bl", LEAST, at "least_tcb.bl", 0, .check = CHECK_TCB), \
    RULE("min_tee", LEAST, at "least_tcb.tee", 0, .check = CHECK_TCB), \
    RULE("min_snp", LEAST, at "least_tcb.snp", RULE_SUGGESTED, .check = CHECK_TCB), \
    RULE("min_ucode", LEAST, at "least_tcb.ucode", RULE_SUGGESTED, .check = CHECK_TCB), \
    RULE("mitigations", BITS, at "launch_mit_vector", 0, .check = CHECK_TCB)
/* clang-format on */

#endif
