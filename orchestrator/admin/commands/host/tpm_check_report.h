/* tpm_check_report: prints the state of this host's TPM check, from tokend's files. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_TPM_CHECK_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_TPM_CHECK_REPORT_H

#include "orchestrator/admin/host/host_tpm_check.h"

/* Prints text or JSON on stdout. The host's documents must be loaded. `change` is for the key `changed`. ERR_IO. */
MUST_CHECK int tpm_check_report_print(const struct host_tpm_check *c, enum node_change change, struct err *err);

#endif
