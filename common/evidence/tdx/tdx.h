/* tdx: parses the DCAP quote of an Intel TDX VM, for the formats that contain one. */
#ifndef ENFILADE_EVIDENCE_TDX_H
#define ENFILADE_EVIDENCE_TDX_H

#include "common/evidence/dcap/dcap.h"

#define TDX_AT_MRTD 136 /* in the quote's body */
#define TDX_AT_REPORT_DATA 520

/* Writes the quote's fields into `to` and adds its caveats. The caller must then call dcap_authenticate. */
MUST_CHECK int tdx_read(struct verification *q, struct bytes data, json_t *to, struct dcap_quote *ret);

extern const struct caveat tdx_sept_ve, tdx_perfmon;
#define TDX_CAVEATS DCAP_CAVEATS, &caveat_migration, &tdx_sept_ve, &tdx_perfmon
#define TDX_CHECKS_RULE                                                                                                \
    RULE("checks", EACH, "passed_checks", RULE_IF_PRESENT, .or_claim = "failed_checks",                                \
         .words = LIST_OF("current-tcb", "td-attributes"), .check = CHECK_TCB)

#endif
