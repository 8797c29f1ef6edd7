/* confine: takes from this process everything that it does not need in order to turn its input into its output. */
#ifndef ENFILADE_NODE_TPM_LIST_CONFINE_H
#define ENFILADE_NODE_TPM_LIST_CONFINE_H

#include "common/base/err.h"

#define CONFINE_SECONDS 300u

/* Afterwards the process can read its standard input, write its standard output and error, and allocate memory. Every
 * other system call fails, and the process is killed after CONFINE_SECONDS. Returns ERR_UNAVAILABLE if the kernel
 * refuses, or if a file can still be opened. */
MUST_CHECK int confine(struct err *err);

#endif
