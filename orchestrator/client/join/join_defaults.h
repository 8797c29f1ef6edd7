/* join_defaults: what a machine that asks to join finds out about itself, where the command line does not say it. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_JOIN_JOIN_DEFAULTS_H
#define ENFILADE_ORCHESTRATOR_CLIENT_JOIN_JOIN_DEFAULTS_H

#include "common/documents/document.h"
#include "orchestrator/attest/tpm.h"
#include "orchestrator/base/config.h"
#include "orchestrator/client/join/join_workload.h"

/* Returns the host name up to its first dot, in lower case. If that cannot name a node or workload, the error is
 * ERR_USAGE, and asks for `argument`. */
MUST_CHECK int join_defaults_name(const char *argument, name_text ret, struct err *err);
/* Returns $ENFILADE_TCTI, or else the TCTI of the kernel's TPM 2.0, or NULL if it has none. */
const char *join_defaults_tcti(void);
/* Returns the file with the TPM's certificate if `c` is of a fleet's machine, which has no key. Otherwise NULL. */
const char *join_defaults_fleet_certificate(const struct client_config *c);

struct join_pcrs {
    uint32_t chosen; /* a bit for each PCR that the request lists */
    uint8_t values[JOIN_WORKLOAD_PCR_COUNT][HASH_LEN];
    bool has_added_pcr2;      /* because PCR 4 does not hold the boot program */
    bool covers_boot_program; /* a chosen PCR holds its measurement */
};
#define JOIN_PCRS_SECURE_BOOT (UINT32_C(1) << 7) /* the default if Secure Boot is on, and only then */
/* Reads the PCRs for a workload's request. `required` is 0 for the default. Errors: those of tpm_quote. */
MUST_CHECK int join_defaults_pcrs(struct tpm *tpm, uint32_t required, struct join_pcrs *ret, struct err *err);

#endif
