/* remote_cache: keeps a remote's documents, its list of nodes and the cache directory in step. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_CACHE_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_CACHE_H

#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote_state.h"

/* Reads the cache when the remote is opened. */
MUST_CHECK int remote_cache_load(struct remote *r, struct err *err);
/* Adds the cache's documents to `candidates`, and makes the resulting state the remote's and the cache's. Of `rules`,
 * the caller sets only root_version_max, complete and arg. After an error the remote is unchanged. */
MUST_CHECK int remote_cache_update(struct remote *r, struct remote_candidates *candidates,
                                   struct remote_state_rules rules, struct err *err);
/* The same with the roots and rosters in the nodes' answers to Introduce. Nothing else is taken, because honest nodes
 * send nothing else, and the status of a lying node would then decide who the voters are. */
MUST_CHECK int remote_cache_take_introductions(struct remote *r, struct err *err);
/* For rules.complete: saves parts in the cache, or, if the remote works without one, lends them to the next shelf. */
MUST_CHECK int remote_cache_save_parts(const struct remote *r, const struct shelf *next, struct parts *p);
/* Writes the cache if remote.cache_error is set. Returns the error that remains. */
MUST_CHECK int remote_cache_retry(struct remote *r, struct err *err);
/* Visits the documents that a reader of the cache would find, if the cache could be written. */
void remote_cache_each(const struct remote *r, void (*visit)(void *arg, struct document *d), void *arg);
/* Makes the directory hold exactly this state, apart from envelopes and chains. */
MUST_CHECK int remote_cache_write(const char *directory, const struct remote_state *state, struct err *err);

/* Returns where the cache has this document of the remote's shelf. Without a cache, it is only the file's name. */
struct path remote_cache_path(const struct remote *r, const struct document *d);
struct remote_state remote_cache_state(const struct remote *r); /* borrowed */
bool remote_view_lists(const struct remote_node *n, const uint8_t hash[HASH_LEN]);
/* Returns the first entry of this type in the node's View, or for roots the newest. NULL if there is none. */
const struct msg_document_version *remote_view_entry(const struct remote_node *n, enum document_type type);

#endif
