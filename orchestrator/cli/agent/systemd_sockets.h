/* systemd_sockets: the sockets that systemd reads like files: credentials/NAME for LoadCredential=, disks/NAME for
 * crypttab.
 *
 * systemd reads to the end, and takes whatever came for the credential: after a close without data, or a crash of the
 * server, the service starts with an empty one. But a connection that was never accepted is reset when its listener
 * closes, and then the service fails. So the path names the secret, and the walk comes before accept(2):
 *
 *     idle ──somebody is queued──► walking ──secret──► accept ──may have it──► one send, close
 *                                     │                   └──may not──► more than a credential may hold
 *                                     └──error, or the agent ends──► the listener closes, and is made anew
 *
 * systemd-cryptsetup is the other way round: a reset ends it, and after an empty key it asks for the passphrase. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_AGENT_SYSTEMD_SOCKETS_H
#define ENFILADE_ORCHESTRATOR_CLI_AGENT_SYSTEMD_SOCKETS_H

#include "orchestrator/cli/agent/agent_io.h"

struct systemd_sockets;

/* e and a are borrowed. ERR_CONFIG, ERR_IO, ERR_NOMEM. */
MUST_CHECK int systemd_sockets_open(struct enf *e, const struct access *a, struct systemd_sockets **ret,
                                    struct err *err);
void systemd_sockets_close(struct systemd_sockets *all); /* refuses whoever waits; NULL is fine */
/* An error: a door could not be made anew, so the agent must end. */
MUST_CHECK int systemd_sockets_poll(struct systemd_sockets *all, struct agent_io_round *r, struct err *err);

#endif
