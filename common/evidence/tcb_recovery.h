/* tcb_recovery: tells from Intel's early collateral whether a coming TCB recovery affects a machine.
 *
 * An early item is an ordinary one with two more parts. Its name has a prefix that no verifier looks up, so it decides
 * no release. dcap/ implements this. */
#ifndef ENFILADE_EVIDENCE_TCB_RECOVERY_H
#define ENFILADE_EVIDENCE_TCB_RECOVERY_H

#include "common/evidence/verification.h"

#define TCB_EARLY_PREFIX "early-"
#define TCB_EARLY_INFO "early_tcb_info.json"
#define TCB_EARLY_IDENTITY "early_qe_identity.json"
#define TCB_OPTIONAL_SERVICE "intel-optional" /* the service `intel`, for requests whose failure is no outage */

struct tcb_platform { /* the versions of one machine, from a verified quote */
    name_text item;   /* the name of its ordinary collateral; empty for none */
    char ppid[33];
    uint64_t sgx_svn[17], qe_svn;
    uint8_t td_svn[16];
    bool is_tdx;
    uint64_t seen_ms;
};

/* Leaves *ret alone unless the claims have a TCB status from Intel's collateral. */
void tcb_recovery_read_platform(const struct claims *c, struct tcb_platform *ret);
/* Returns whether the verified early item gives a worse status or more advisories to one of the machines that use the
 * item `name` and were seen after since_ms. */
bool tcb_recovery_affects(const struct piece *early, const char *name, const struct tcb_platform *platforms,
                          size_t count, uint64_t since_ms);

#endif
