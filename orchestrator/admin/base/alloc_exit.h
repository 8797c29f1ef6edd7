/* alloc_exit: lets a command finish its output when alloc.h ends the process. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_ALLOC_EXIT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_ALLOC_EXIT_H

#include "common/base/err.h"

/* `report` may use malloc, but not alloc.h. */
void alloc_report_on_exit(void (*report)(int code, const char *text));

#endif
