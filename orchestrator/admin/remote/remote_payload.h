/* remote_payload: uploads a payload that is too long for its envelope to the nodes that are to hold it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_PAYLOAD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_PAYLOAD_H

#include "orchestrator/client/remote/remote.h"
#include <stdio.h>

/* Call it before the envelope is published, logged in as its owner. `file` contains the payload. Another node replaces
 * each holder (common/documents/payload_holders.h) that fails. The call fails unless two nodes have verified and stored
 * the payload; if there is only one node, that one is enough. progress may be NULL. Errors: ERR_QUOTA, ERR_UNAVAILABLE,
 * ERR_IO, ERR_NOMEM. */
MUST_CHECK int remote_payload_upload(struct remote *r, const struct document *envelope, FILE *file,
                                     void (*progress)(uint64_t done_len, uint64_t len), size_t *ret_copy_count,
                                     struct err *err);

#endif
