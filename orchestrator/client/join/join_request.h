/* join_request: what a node, a workload or a device CA posts in order to be added to a network.
 *
 * Anybody who has an invitation can post a request, so a request proves nothing. Its fingerprint is the first 128 bits
 * of the SHA-256 of its body. The sender passes the fingerprint to the author of the network file, and a reader accepts
 * only the body that has it. The body is stored as a pending item under request/FINGERPRINT. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_JOIN_JOIN_REQUEST_H
#define ENFILADE_ORCHESTRATOR_CLIENT_JOIN_JOIN_REQUEST_H

#include "common/documents/document.h"

#define JOIN_FINGERPRINT_LEN 32u /* lower-case hex digits */

struct remote;

enum join_kind { JOIN_NODE, JOIN_WORKLOAD, JOIN_DEVICE_CA };

struct join_request { /* a zeroed one is empty */
    enum join_kind kind;
    struct buf body;

    const struct roster_node *node; /* JOIN_NODE: its entry for the roster; points into `entry` */
    struct document *entry;

    struct device device; /* JOIN_WORKLOAD: its row for the inventory; ak_hash is zero without a TPM */
    struct buf evidence;  /* its boot measurements as `policy reference` prints them; empty without a TPM */

    struct certificate ca; /* JOIN_DEVICE_CA: points into `body` */
};

/* Fetches and parses the request with this fingerprint. The caller compares the name in it with the expected one, and
 * calls join_request_done also after a failure. Requests expire, so look in the current documents first.
 *
 * ERR_USAGE: the fingerprint is malformed. ERR_NOT_FOUND: no node has the request. ERR_CONFIG: it is of another kind
 * or network, or is malformed. Other errors are those of the remote library. */
MUST_CHECK int join_request_fetch(struct remote *r, const char *network, enum join_kind kind, const char *fingerprint,
                                  struct join_request *ret, struct err *err);
/* The same for a body that the caller already has. ERR_CONFIG. */
MUST_CHECK int join_request_parse(struct bytes body, const char *network, enum join_kind kind, struct join_request *ret,
                                  struct err *err);
void join_request_done(struct join_request *q);

/* The fingerprint of a body. The body of a device CA is its certificate in DER. */
void join_request_fingerprint(struct bytes body, char ret[JOIN_FINGERPRINT_LEN + 1]);
/* Initialises ret_body with the body of a node's request, which is also the text of its entry file. Use it to
 * recognise a node of the current roster by its fingerprint. Errors: those of document_write. */
MUST_CHECK int join_request_of_node(const struct roster_node *node, const char *network, struct buf *ret_body,
                                    struct err *err);
/* The fingerprint of that body, with the same errors. */
MUST_CHECK int join_request_node_fingerprint(const struct roster_node *node, const char *network,
                                             char ret[JOIN_FINGERPRINT_LEN + 1], struct err *err);

#endif
