/* payload_holders: decides which nodes store a payload that is too long for its envelope.
 *
 * The holders are all configuration servers and PAYLOAD_OTHER_HOLDERS other nodes, which the payload's hash selects.
 * Owners, nodes and workloads compute the same list, so nobody has to record where a payload is. */
#ifndef ENFILADE_DOCUMENTS_PAYLOAD_HOLDERS_H
#define ENFILADE_DOCUMENTS_PAYLOAD_HOLDERS_H

#include "common/documents/types.h"

#define PAYLOAD_OTHER_HOLDERS 2u
#define PAYLOAD_CANDIDATES_MAX 32u
#define PAYLOAD_TRANSFER_LEN ((size_t)512u * 1024u) /* bytes in one PayloadPut or Payload */

#define PAYLOAD_LISTED_LEN 12u /* bytes of an envelope's hash that stand for it in Payloads */

struct payload_holders {
    /* Unrevoked nodes, borrowed from the roster. The holders come first. The others follow in the order in which they
     * replace a holder that is down or removed, so they may have a copy too. */
    const struct roster_node *at[PAYLOAD_CANDIDATES_MAX];
    size_t count, holder_count;
};

/* status may be NULL. */
void payload_holders_find(const struct document *roster, const struct document *status, const uint8_t hash[HASH_LEN],
                          struct payload_holders *ret);
/* Returns true if the nodes store this envelope's payload. Other detached payloads are files that the owner copies. */
bool payload_is_on_nodes(const struct envelope *e);

#endif
