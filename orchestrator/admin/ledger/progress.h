/* progress: prints one line per second on stderr while a long log is processed. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_PROGRESS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_PROGRESS_H

#include <stdint.h>

void progress_begin(void); /* enables the output; the first line comes a second later */
/* Prints a line like "reading n1: entry 4096 of 9000" if one is due. It is cheap enough to call for every entry. */
void progress_report(const char *doing, const char *name, uint64_t done, uint64_t all);
/* The same for slow steps. It reads the clock on every call. */
void progress_report_slow(const char *doing, const char *name, uint64_t done, uint64_t all);

#endif
