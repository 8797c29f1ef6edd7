/* dcap: verifies what Intel's SGX and TDX quotes have in common: their layout, keys and collateral.
 *
 *   Intel's root ─ PCK CA ─ PCK ─ report of the quoting enclave (QE) ─ attestation key ─ quote
 *
 * Sources: Intel's SGX and TDX DCAP quoting library references, and version 4 of its PCS API. */
#ifndef ENFILADE_EVIDENCE_DCAP_H
#define ENFILADE_EVIDENCE_DCAP_H

#include "common/evidence/format.h"
#include "common/evidence/kit/jose.h"
#include "common/evidence/kit/x509.h"
#include "common/evidence/tcb_recovery.h"

#define DCAP_ENCLAVE_LEN 384 /* an enclave's report */
#define DCAP_TD_LEN 584
#define DCAP_TD_15_LEN 648
#define DCAP_TD_15_EX_LEN 885
#define DCAP_SVNS 16

struct dcap_quote {
    bool is_tdx;
    struct bytes signed_bytes, body, signature, key;
    struct bytes qe_report, qe_signature, qe_auth, certificates, trailing;
    uint64_t certificate_type;
    json_t *fields;
};

struct dcap_pck {
    struct x509_chain chain;
    uint64_t svn[DCAP_SVNS + 1]; /* the last is the PCE's */
    struct bytes fmspc, pce_id;
    const char *ca; /* "platform" or "processor" */
};

struct dcap_documents {
    const json_t *tcb_info, *qe_identity;
};

/* dcap_quote.c: parses a quote, and writes all its fields except those of the body into `to`. */
MUST_CHECK int dcap_quote_read(struct verification *q, struct bytes data, bool is_tdx, json_t *to,
                               struct dcap_quote *ret);
extern const struct field dcap_enclave_fields[];

/* dcap_pck.c: verifies the PCK chain, except for its dates, and reads the platform's description. */
MUST_CHECK int dcap_pck_read(struct verification *q, const struct dcap_quote *quote, struct dcap_pck *ret);
const char *dcap_pck_ca(const X509 *x); /* "platform", "processor" or NULL */
extern const char *const dcap_pins[];

/* dcap_tcb.c: computes the claims that DCAP_RULES read, from authenticated TCB info and QE identity. */
MUST_CHECK int dcap_tcb_evaluate(struct verification *q, const struct dcap_quote *quote, const struct dcap_pck *pck,
                                 const json_t *tcb_info, const json_t *qe_identity);
/* Returns a number that rises with the machine's status, and then with the number of its advisories. */
size_t dcap_tcb_severity(const struct dcap_documents *d, const struct tcb_platform *p);
/* Records the result of a check that only the policy key `checks` enforces. `fault` is NULL if the quote passes. */
void dcap_note_check(struct verification *q, const char *name, const char *fault);
extern const char *const dcap_statuses[]; /* the statuses that a policy may allow */

/* dcap_collateral.c */
MUST_CHECK int dcap_collateral_verify(struct verification *q, const struct dcap_quote *quote,
                                      const struct dcap_pck *pck);
MUST_CHECK int dcap_collateral_endorse(struct verification *q, struct collateral_label *label);
MUST_CHECK int dcap_collateral_fetch(struct verification *q, const struct dcap_quote *quote, const struct fetcher *f);
#define DCAP_ITEM_PARTS "tcb_info.json", "qe_identity.json", "tcb_signing_chain.pem", "root_ca_crl.der", "pck_crl.der"

/* dcap.c: verifies a parsed quote with all of the above. */
MUST_CHECK int dcap_authenticate(struct verification *q, const struct dcap_quote *quote);

#define DCAP_CAVEATS &caveat_debug, &caveat_no_collateral, &caveat_stale_collateral
/* The rules about the platform, for a quote whose claims are under the path `at`. */
/* clang-format off */
#define DCAP_RULES(at) \
    RULE("tcb_status", TEXT, "tcb_status", RULE_ALWAYS | RULE_IF_PRESENT | RULE_GRACED, .check = CHECK_TCB, \
         .text = "UpToDate", .words = dcap_statuses, .or_claim = "tcb_launch_status"), \
    RULE("advisories", TEXT, "advisories", RULE_DEFAULT | RULE_IF_PRESENT | RULE_GRACED, .check = CHECK_TCB), \
    RULE("tcb_grace_days", MOST, TCB_GRACE_CLAIMS ".age_days", RULE_GRACE), \
    RULE("max_tcb_age_days", MOST, "tcb_age_days", 0, .check = CHECK_TCB), \
    RULE("min_tcb_evaluation", LEAST, "tcb_eval_number", RULE_SUGGESTED, .check = CHECK_TCB), \
    RULE("fmspc", HEX, at "pck.fmspc", 0, .len = 6), \
    RULE("ppid", HEX, at "pck.ppid", 0, .len = 16), \
    RULE("platform_instance", HEX, at "pck.platform_instance", 0, .len = 16)
/* clang-format on */

#endif
