/* signals: a reload that is asked for (SIGHUP) before anybody listens waits instead of ending the program. */
#ifndef ENFILADE_BASE_SIGNALS_H
#define ENFILADE_BASE_SIGNALS_H

#include <stdbool.h>

void signals_hold_reload(void);  /* the first thing that a program does; threads and children inherit it */
void signals_allow_reload(void); /* once its handler stands; on the thread that has called the first one */
/* True when SIGTERM or SIGINT came within ms. For a program that waits before it has a loop. */
bool signals_wait_for_stop(unsigned ms);

#endif
