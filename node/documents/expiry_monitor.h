/* expiry_monitor: logs a warning before something expires.
 *
 * It watches the documents in use, the certificates of devices that connect, the root's device CAs, and collateral. It
 * warns once for each step in common/documents/expiry.h, and again after a restart. */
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

struct expiry_monitor { /* zero it at the start */
    struct log_once logged;
    /* Devices whose certificate expires soon. When the array is full, the oldest entry is replaced. */
    struct expiry_monitor_device devices[EXPIRY_MONITOR_DEVICES_MAX];
    size_t next_device;
    uint64_t next_ms; /* monotonic time of the next full check */
    uint64_t status_version;
    enum expiry_step status_step; /* at the last check */
};

void expiry_monitor_tick(struct expiry_monitor *c, const struct node *n); /* once a second */
/* Call this when a peer with a verified certificate has connected. Peers that are not in the inventory are ignored. */
void expiry_monitor_add_peer(struct expiry_monitor *c, const struct node *n, const struct tls_peer *peer);
/* Reports everything that expires soon or has expired. Each item is valid only during the callback. */
void expiry_monitor_each(const struct expiry_monitor *c, const struct node *n,
                         void (*expiring)(void *arg, const struct expiry_item *i, enum expiry_step step), void *arg);

#endif
