/* watchdog: raises SIGALRM when one call into a PKCS#11 module takes too long.
 *
 * The limit applies to each call and not to a whole request or startup, so the time that these may take grows with
 * the latency of the device. */
#ifndef ENFILADE_NODE_TOKEND_WATCHDOG_H
#define ENFILADE_NODE_TOKEND_WATCHDOG_H

void watchdog_start(unsigned limit_s);
unsigned watchdog_stop(void); /* returns the limit that was running, or 0 */
/* Reports that a call has returned. Does nothing while the watchdog is stopped. */
void watchdog_reset(void);

#endif
