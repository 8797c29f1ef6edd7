/* progress: a line a second on stderr while a long log is worked through. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_PROGRESS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_PROGRESS_H

#include <stdint.h>

void progress_begin(void); /* until then nothing is said; the first line comes a second later */
/* "reading n1: entry 4096 of 9000". Cheap enough for every entry. */
void progress_report(const char *doing, const char *name, uint64_t done, uint64_t all);
/* The same for steps that are slow by themselves. */
void progress_report_slow(const char *doing, const char *name, uint64_t done, uint64_t all);

#endif
