/* snp: declares the parts of the verifier for AMD SEV-SNP attestation reports, versions 2 to 5.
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

struct snp_report {
    struct bytes signed_bytes, report_data, measurement, chip_id;
    uint8_t signature[96]; /* r ‖ s, big-endian */
    uint64_t version, policy, platform_info, vmpl;
    bool is_vlek;
    const struct snp_product *product; /* NULL for version 2, which may be Milan or Genoa */
    uint8_t reported[SNP_COMPONENTS];
    uint8_t least[SNP_COMPONENTS]; /* the minimum of the reported, committed and launch TCB */
};

/* snp_report.c: parses a report and writes its fields into `to`. */
MUST_CHECK int snp_report_read(struct verification *q, struct bytes data, json_t *to, struct snp_report *ret);

/* snp_keys.c: finds the certified, unrevoked key of this chip at this TCB, in `leaf` or otherwise in the collateral.
 * Sets r->product. */
MUST_CHECK int snp_keys_find(struct verification *q, struct snp_report *r, struct bytes leaf, EVP_PKEY **ret);
MUST_CHECK int snp_keys_endorse(struct verification *q, struct collateral_label *label);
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
