/* sessions: keeps the list of this process's PKCS#11 sessions, so that they are closed however the process ends.
 *
 * An HSM may have few sessions (a YubiHSM 2 has 16), and C_Finalize does not return them to every device. While a
 * session is open, SIGTERM and SIGINT are therefore delayed until no call into the module is running. The process then
 * closes its sessions and dies of the signal. A second signal of the same kind ends it at once. */
#ifndef ENFILADE_NODE_TOKEND_SESSIONS_H
#define ENFILADE_NODE_TOKEND_SESSIONS_H

#include <p11-kit/pkcs11.h>

/* Calls C_OpenSession. *ret is written only on success. */
CK_RV sessions_open(CK_FUNCTION_LIST *call, CK_SLOT_ID slot, bool is_writable, CK_SESSION_HANDLE *ret);
/* Logs out of all tokens and closes all sessions. */
void sessions_close_all(void);

/* Acts on a delayed signal. Call it between two calls into the module. */
void sessions_check_signal(void);
/* While the process is idle a signal takes effect at once, so it may only wait in a system call during that time. */
void sessions_set_idle(bool is_idle);

#endif
