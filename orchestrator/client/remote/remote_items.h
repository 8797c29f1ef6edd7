/* remote_items: stores, lists and deletes pending items, which are bodies that the nodes keep under a topic.
 *
 * Nodes do not copy items, so a writer sends them to all nodes and a reader takes the union. Any single node can invent
 * an item or its author. Readers must verify everything in a body themselves. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_ITEMS_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_ITEMS_H

#include "orchestrator/client/remote/remote.h"

#define REMOTE_ITEMS_PER_NODE_MAX 65536u /* one listing reads no more from a node */
#define REMOTE_ITEMS_BYTES_PER_NODE_MAX (64u * 1024u * 1024u)

struct remote_item {
    const char *topic; /* printable ASCII */
    uint8_t hash[HASH_LEN];
    struct bytes body;      /* matches the hash; empty in a listing without bodies */
    struct msg_item stored; /* as one node sent it, with readers, expiry and author; remote_items_put takes it again */
    size_t holder_count;    /* the nodes that listed it */
    const bool *holders;    /* for each of remote.nodes, until the next sync: did it list the item? */
};

struct remote_items {
    struct remote_item *at; /* sorted by topic, then by hash */
    size_t count;
    size_t node_count;        /* the nodes that sent a complete list */
    const bool *has_answered; /* for each of remote.nodes: is it one of those? */

    struct arena memory;
};

/* The caller sets topic, body and expires_ms, and optionally readers. It fails unless a majority stores the item. The
 * errors of all these functions are remote_explain's. */
MUST_CHECK int remote_items_put(struct remote *r, const struct msg_item *item, struct err *err);
/* Lists the items whose topic starts with `prefix`. It fails unless a majority answers, but *ret then still has what
 * the others sent. Call remote_items_done in any case. */
MUST_CHECK int remote_items_list(struct remote *r, const char *prefix, bool with_bodies, struct remote_items *ret,
                                 struct err *err);
/* The same for any request. */
MUST_CHECK int remote_items_get(struct remote *r, struct msg_items_get request, struct remote_items *ret,
                                struct err *err);
void remote_items_done(struct remote_items *items);
/* It fails unless the item is gone from a majority. An item that does not exist is no error. */
MUST_CHECK int remote_items_delete(struct remote *r, const char *topic, const uint8_t hash[HASH_LEN], struct err *err);

#endif
