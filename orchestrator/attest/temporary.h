/* temporary: tells which errors of the kernel's attestation drivers are worth another attempt. */
#ifndef ENFILADE_ORCHESTRATOR_ATTEST_TEMPORARY_H
#define ENFILADE_ORCHESTRATOR_ATTEST_TEMPORARY_H

#include <errno.h>

static inline bool temporary_errno(int error)
{
    return error == EAGAIN || error == EBUSY || error == EINTR || error == ETIMEDOUT;
}

#endif
