/* store_crash: turns a crash inside LMDB into an error message and exit code 5.
 *
 * LMDB trusts its file. It reports some kinds of damage, but others make it fail an assertion or follow an invalid
 * offset. The program cannot continue after that. Without this module, the operator would see only a signal and a
 * service that restarts in a loop. */
#ifndef ENFILADE_NODE_STORE_STORE_CRASH_H
#define ENFILADE_NODE_STORE_STORE_CRASH_H

/* A printf format. Its arguments are the directory and the symptom. */
#define STORE_DAMAGED                                                                                                  \
    "%s: the store is damaged (%s). Move this directory away and start again. The logs are restored from the nodes "   \
    "that mirror them, but grants, salts and explanations of denials are lost"

/* Installs the signal handlers. Call it once, from the main program. A crash is attributed to the store if it happens
 * inside GUARDED or reads past the end of a mapped file. Any other crash goes to the previous handler. */
void store_crash_install(const char *dir);

void store_crash_enter(void);
int store_crash_leave(int rc); /* returns rc */
#define GUARDED(call) (store_crash_enter(), store_crash_leave(call))

#endif
