/* boot_pcrs: do the PCRs that a factor names tell which system was booted? For signers' tools. */
#ifndef ENFILADE_EVIDENCE_BOOT_PCRS_H
#define ENFILADE_EVIDENCE_BOOT_PCRS_H

#include "common/evidence/format.h"

/* code: a word for programs that never changes. subject: a PCR's index, or the format. */
typedef void (*boot_pcrs_warn)(void *arg, const char *code, const char *subject, const char *text);
/* Calls warn for each weakness; never for a format without a TPM. */
void boot_pcrs_check(const struct reference *want, boot_pcrs_warn warn, void *arg);

#endif
