/* process: the library's effects on the whole process, and the host program's choices about them. */
#ifndef ENFILADE_API_PROCESS_H
#define ENFILADE_API_PROCESS_H

#include "orchestrator/base/config.h"
#include <pthread.h>

MUST_CHECK int process_setup(unsigned allow, size_t locked_bytes, struct err *err); /* implements enf_setup */
/* Sets up locked memory. Call it before a handle's files are read. Returns ERR_USAGE in a child that was forked
 * during a walk. */
MUST_CHECK int process_prepare(struct err *err);
/* Makes the irreversible changes, such as disabling core dumps. Call it only after the configuration has loaded. */
MUST_CHECK int process_commit(const struct client_config *config, struct err *err);

/* Starts a thread that blocks all signals. */
MUST_CHECK bool process_start_thread(void *(*run)(void *arg), void *arg, pthread_t *ret_thread);

/* How many walks of one handle the locked heap has room for. */
size_t process_walks_max(void);

/* Call these around work on our threads. A child that is forked in between may inherit OpenSSL's locks in a locked
 * state. */
void process_work_begin(void);
void process_work_end(void);

#endif
