/* expiry_monitor: what ends by the calendar is said before it ends: documents in use, the certificates of devices that
 * call, the root's device CAs, the node's own identity, collateral.
 *
 * Once for each step of common/documents/expiry.h, and again after a restart. */
#ifndef ENFILADE_NODE_DOCUMENTS_EXPIRY_MONITOR_H
#define ENFILADE_NODE_DOCUMENTS_EXPIRY_MONITOR_H

#include "common/documents/expiry.h"
#include "common/net/tls.h"
#include "node/base/node.h"
#include "node/documents/log_once.h"

#define EXPIRY_MONITOR_DEVICES_MAX 256u

struct expiry_monitor_device {
    uint8_t key_hash[HASH_LEN];
    uint64_t from_ms, expires_ms;
};

struct expiry_monitor { /* all zero at the start */
    struct log_once logged;
    struct expiry_monitor_device
        devices[EXPIRY_MONITOR_DEVICES_MAX]; /* whose certificate ends soon; the oldest leaves first */
    size_t next_device;
    uint64_t next_ms; /* monotonic: of the next look at everything */
    uint64_t status_version;
    enum expiry_step status_step; /* at the last look */
};

void expiry_monitor_tick(struct expiry_monitor *c, const struct node *n); /* once a second */
/* A peer with a verified certificate has called. Those that the inventory does not know are not remembered. */
void expiry_monitor_add_peer(struct expiry_monitor *c, const struct node *n, const struct tls_peer *peer);
/* All that ends within its steps; items are borrowed for the call. */
void expiry_monitor_each(const struct expiry_monitor *c, const struct node *n,
                         void (*ending)(void *arg, const struct expiry_item *i, enum expiry_step step), void *arg);

#endif
