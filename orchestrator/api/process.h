/* process: what the library does to the program that it is part of, and what that program may decide. */
#ifndef ENFILADE_API_PROCESS_H
#define ENFILADE_API_PROCESS_H

#include "orchestrator/base/config.h"

MUST_CHECK int process_setup(unsigned allow, size_t locked_bytes, struct err *err); /* enf_setup */
/* Before a handle's files are read: memory for its keys. ERR_USAGE in a child that was forked during a walk. */
MUST_CHECK int process_prepare(struct err *err);
/* Once it is sure that the handle will be: what cannot be taken back. */
MUST_CHECK int process_commit(const struct client_config *config, struct err *err);

/* Around work on a thread of ours: a child that is forked meanwhile may inherit OpenSSL's locks closed. */
void process_work_begin(void);
void process_work_end(void);

#endif
