/* systemd_sockets: the sockets that systemd reads like files: credentials/NAME for LoadCredential=, and disks/NAME
 * for crypttab.
 *
 * systemd reads until end of file and uses whatever it received as the credential. If the server closes the
 * connection without data, or crashes, the service starts with an empty credential. But if a connection was never
 * accepted, closing the listener resets it, and the service fails. The socket's path therefore names the secret, and
 * the walk happens before accept(2):
 *
 *     idle ──a reader is queued──► walking ──secret──► accept ──allowed──► one send, close
 *                                     │                   └──denied──► send more than a credential may hold
 *                                     └──error, or the agent stops──► close the listener and create it again
 *
 * systemd-cryptsetup behaves the opposite way: a reset makes it fail, and after an empty key it asks for the
 * passphrase. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_AGENT_SYSTEMD_SOCKETS_H
#define ENFILADE_ORCHESTRATOR_CLI_AGENT_SYSTEMD_SOCKETS_H

#include "orchestrator/cli/agent/agent_io.h"

struct systemd_sockets;

/* e and a are borrowed. ERR_CONFIG, ERR_IO, ERR_NOMEM. */
MUST_CHECK int systemd_sockets_open(struct enf *e, const struct access *a, struct systemd_sockets **ret,
                                    struct err *err);
void systemd_sockets_close(struct systemd_sockets *all); /* refuses waiting readers; NULL is fine */
/* Adds the descriptors to a round. An error means that a socket could not be recreated, so the agent must exit. */
MUST_CHECK int systemd_sockets_poll(struct systemd_sockets *all, struct agent_io_round *r, struct err *err);

#endif
