/* store_crash: when a damaged page crashes LMDB, the program ends with the remedy and exit code 5.
 *
 * LMDB trusts its file. Some damage it reports; on the rest it fails an assertion or follows a wild
 * offset. Nothing can go on after that, but the operator should not be left with a bare signal and
 * a service that starts again and again. */
#ifndef ENFILADE_NODE_STORE_STORE_CRASH_H
#define ENFILADE_NODE_STORE_STORE_CRASH_H

/* printf's format: the folder, then how it showed. */
#define STORE_DAMAGED                                                                                                  \
    "%s: what is stored is damaged (%s). Move this folder away and start again: the ledgers come back from the nodes " \
    "that mirror them; grants, salts and explanations of denials do not"

/* Once, by the program that owns the signals. A crash counts when it happens inside GUARDED, or
 * reads past the end of a mapped file; any other takes its usual course. */
void store_crash_install(const char *dir);

void store_crash_enter(void);
int store_crash_leave(int rc); /* returns rc */
#define GUARDED(call) (store_crash_enter(), store_crash_leave(call))

#endif
