/* history: the network's current and past documents, from the local directories and from the configured nodes.
 *
 * The documents directory on a node's host is often as old as the node, while the node's store has newer documents
 * and all past rosters. Everything that a node returns is verified, starting from the root that client.yaml pins,
 * and is ignored if that fails. Expiry is not checked. Nothing is written to the state directory. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_HISTORY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_HISTORY_H

#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/loader/loader.h"
#include "proto/message.h"

#define HISTORY_INVENTORIES_MAX 16u
#define HISTORY_PAST_POLICIES_MAX 512u

struct history_node {       /* One node of client.yaml. A member is NULL if the node did not answer that request. */
    struct message *status; /* Status */
    struct message *held;   /* History */
};

struct rosters {
    struct document **at; /* without duplicates */
    size_t count;
};

struct past_policy {
    uint8_t hash[HASH_LEN];
    struct document *document; /* NULL if no node has sent a copy that a known root verifies */
};

struct history {
    struct loader *shelf;
    struct shelf *first_roots; /* the chain from the root that client.yaml pinned first, if it pins a newer one now */
    struct shelf *filling;     /* the chain that is being fetched */
    const struct document *roster; /* the current one */
    struct rosters rosters;        /* all, oldest first */
    struct document *status;       /* the newest, or NULL */
    struct document *inventories[HISTORY_INVENTORIES_MAX];
    size_t inventory_count;
    struct past_policy past_policies[HISTORY_PAST_POLICIES_MAX];
    size_t past_policy_count;
    struct history_node *nodes;
    bool is_lazy;
    bool is_asked[2 * SHELF_POLICIES_MAX];    /* for each document that `status` names */
    struct err newer_roster, newer_inventory; /* set if a node has a newer one that could not be fetched or verified */
};

/* Also puts newer roots and the newest roster on the shelf. Call history_done afterwards, also after an error.
 * Returns ERR_DOCUMENTS if no roster is found. A local roster that no root verifies is an error too. */
MUST_CHECK int history_load(struct loader *shelf, struct history *ret, struct err *err);
/* The same, and also loads what a report needs to identify devices and secrets: the inventories, and the nodes'
 * policies and envelopes. With is_lazy, a connected configuration leaves the last two to history_fetch_policy and
 * candidates_envelope. */
MUST_CHECK int history_load_with_names(struct loader *shelf, bool is_lazy, struct history *ret, struct err *err);
/* If a lazy history lacks the active policy with this name or this hash, it asks the nodes once for it. */
void history_fetch_policy(struct history *h, const char *name, struct bytes hash);
/* Returns the policy with this hash although it was replaced, or NULL. It asks the nodes once for each. */
const struct document *history_past_policy(struct history *h, const uint8_t hash[HASH_LEN]);
/* Returns the oldest root that this machine knows if the network had earlier ones with people's keys, or else NULL. */
const struct document *history_late_first_root(const struct history *h);
/* Returns the first note with this hash that a node sends, or nothing. Its signatures are not verified. `only` is the
 * one node to ask, or NULL for all. The caller frees *ret_answer, which holds the note. */
struct bytes history_fetch_note(const struct history *h, const struct client_node *only, enum document_type type,
                                const uint8_t hash[HASH_LEN], struct message **ret_answer);
/* Like loader_verify, and also with the roots before the pinned one. */
MUST_CHECK int history_verify(const struct history *h, struct bytes note, const char *source, struct document **ret,
                              struct err *err);
/* Returns true if the chain of signed roots leads from the root with this hash to the current one. */
bool history_continues_root(struct history *h, const uint8_t hash[HASH_LEN]);
/* Returns the newest roster in which this node has a log, or NULL. */
const struct document *history_roster_of(const struct history *h, const char *node);
/* Visits the shelf, the roots before the pinned one, and all rosters. Some documents occur twice. */
void history_each_document(const struct history *h, void (*visit)(void *arg, struct document *d), void *arg);
void history_done(struct history *h);

#endif
