/* history: the signed documents of the network's past and present, from the local folders and the configured nodes.
 *
 * The documents folder on a node's host is usually as old as the node. The node's store has newer documents, and old
 * rosters. Whatever a node hands out is verified, starting from the root that client.yaml pins; what fails is ignored.
 * Expiry does not matter here. Nothing is written to the state folder. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_HISTORY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_HISTORY_H

#include "orchestrator/admin/admin.h"
#include "orchestrator/admin/loader/loader.h"
#include "proto/message.h"

#define HISTORY_INVENTORIES_MAX 16u

struct history_node {       /* one node of client.yaml; NULL: it did not answer that question */
    struct message *status; /* Status */
    struct message *held;   /* History; nodes of 0.1 and 0.2 do not know it */
};

struct rosters {
    struct document **at; /* no text twice */
    size_t count;
};

struct history {
    struct loader *shelf;
    const struct document *roster; /* the one in force */
    struct rosters rosters;        /* all, oldest first */
    struct document *status;       /* the newest, or NULL */
    struct document *inventories[HISTORY_INVENTORIES_MAX];
    size_t inventory_count;
    struct history_node *nodes;
    struct err newer_roster, newer_inventory; /* a node has one that could not be had; code 0: none has */
};

/* Puts newer roots and the newest roster on the shelf. history_done, also after an error. ERR_DOCUMENTS: there is no
 * roster anywhere. A stored roster that no root verifies is an error. */
MUST_CHECK int history_load(struct loader *shelf, struct history *ret, struct err *err);
/* For names in a report: fills `inventories`, and puts the nodes' policies and envelopes on the shelf. */
void history_load_names(struct history *h);
/* The roster in force if this node has a log in it, else the last one in which it has. NULL: none. */
const struct document *history_roster_of(const struct history *h, const char *node);
void history_done(struct history *h);

#endif
