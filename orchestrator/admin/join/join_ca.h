/* join_ca: makes a device CA on its holder's machine, and posts its certificate for the next root. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_JOIN_CA_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_JOIN_CA_H

#include "orchestrator/client/join/join_request.h"

/* These files are in the directory of the holder's client.yaml. */
#define JOIN_CA_CERTIFICATE "device-ca.pem"
#define JOIN_CA_KEY "device-ca.key"

/* Creates the two files in `directory` unless they exist, posts the certificate unless the root lists it, and returns
 * its fingerprint. `r` needs no login. Errors: ERR_CONFIG, ERR_IO, and those of the remote library. */
MUST_CHECK int join_ca_post(struct remote *r, const char *network, const char *directory,
                            char ret_fingerprint[JOIN_FINGERPRINT_LEN + 1], struct err *err);
bool join_ca_is_listed(const struct document *root, struct bytes der);

#endif
