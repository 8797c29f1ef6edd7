/* calendar: what ends by the calendar is said before it ends: documents in use, the certificates of devices that call,
 * the root's device CAs, the node's own identity, collateral.
 *
 * Once for each step of common/documents/expiry.h, and again after a restart. */
#ifndef ENFILADE_NODE_CALENDAR_H
#define ENFILADE_NODE_CALENDAR_H

#include "common/documents/expiry.h"
#include "common/net/tls.h"
#include "node/base/node.h"
#include "node/documents/said.h"

#define CALENDAR_DEVICES_MAX 256u

struct calendar_device {
    uint8_t key_hash[HASH_LEN];
    uint64_t from_ms, expires_ms;
};

struct calendar { /* all zero at the start */
    struct said said;
    struct calendar_device devices[CALENDAR_DEVICES_MAX]; /* whose certificate ends soon; the oldest leaves first */
    size_t next_device;
    uint64_t next_ms; /* monotonic: of the next look at everything */
    uint64_t status_version;
    enum expiry_step status_step; /* at the last look */
};

void calendar_tick(struct calendar *c, const struct node *n); /* once a second */
/* A peer with a verified certificate has called. Those that the inventory does not know are not remembered. */
void calendar_saw(struct calendar *c, const struct node *n, const struct tls_peer *peer);
/* All that ends within its steps; items are borrowed for the call. */
void calendar_each(const struct calendar *c, const struct node *n,
                   void (*ending)(void *arg, const struct expiry_item *i, enum expiry_step step), void *arg);

#endif
