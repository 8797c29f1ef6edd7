/* remote_rosters: fetches the network's past rosters from the nodes, when a lookup first needs them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_ROSTERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_ROSTERS_H

#include "common/documents/past_nodes.h"
#include "orchestrator/client/remote/remote.h"

struct remote_rosters { /* a zeroed one is empty */
    struct past_nodes past;
    struct remote *remote;
    bool is_fetched;
    bool has_failed; /* no node sent its rosters */
    struct remote_roster *first;
    struct arena memory;
};

/* Returns the lookup for this remote, or NULL if r is NULL. A lookup may ask nodes, so do not use it while you read
 * their answers to another request. Rosters that no root verifies are ignored. */
struct past_nodes *remote_rosters_past(struct remote_rosters *rosters, struct remote *r);
/* Asks the nodes now, unless that was done, so that no later lookup does. Call remote_rosters_past first. */
void remote_rosters_fetch(struct remote_rosters *rosters);
void remote_rosters_done(struct remote_rosters *rosters);

/* Applies past_nodes_check_log_keys to the next roster before it is signed. Without a remote, it compares only with
 * `last`. */
MUST_CHECK int remote_rosters_check_log_keys(struct remote *r, const struct document *last, const struct document *next,
                                             struct err *err);

#endif
