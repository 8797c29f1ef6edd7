/* signals: handles signals that arrive while a program is still starting. */
#ifndef ENFILADE_BASE_SIGNALS_H
#define ENFILADE_BASE_SIGNALS_H

/* Blocks SIGHUP, so that an early reload request stays pending and does not kill the program. Call it first in main.
 * Threads and children inherit the mask. */
void signals_hold_reload(void);
void signals_allow_reload(void); /* Unblocks SIGHUP. Call it on the same thread, once the handler is installed. */
/* Waits up to `ms` for SIGTERM or SIGINT, and returns whether one arrived. For use before the event loop runs. */
bool signals_wait_for_stop(unsigned ms);

#endif
