/* notify: reports the program's state to the service manager (sd_notify(3)) if $NOTIFY_SOCKET is set.
 *
 * Delivery is best effort: a call waits at most one second and never fails. Call these functions from one thread.
 * `status` is the text that `systemctl status` shows. Characters other than printable ASCII become '?'. */
#ifndef ENFILADE_BASE_NOTIFY_H
#define ENFILADE_BASE_NOTIFY_H

void notify_status(const char *status);
void notify_ready(const char *status); /* the program is serving; call it again after a reload */
void notify_reloading(void);
void notify_stopping(void);
void notify_alive(void); /* resets the watchdog, if there is one; call it about once a second */

#endif
