/* remote_policies: limits a remote to the policies that a command needs.
 *
 * A selective remote (remote_source.is_selective) reads, fetches and verifies only the policies that the nodes' Views
 * list: the caller's own, those whose newest version is not active, and those that are selected here. So for any other
 * policy, the entry in the status is the newest version. A new selection takes effect at the next remote_sync. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_POLICIES_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_POLICIES_H

#include "orchestrator/client/remote/remote.h"

/* Any remote also gets a removed policy in this way. Too many names select all that are not removed. */
void remote_policies_select(struct remote *r, const char *name);
void remote_policies_select_all(struct remote *r);
void remote_policies_select_none(struct remote *r);
/* Calls remote_sync if the selection has changed. */
MUST_CHECK int remote_policies_sync(struct remote *r, struct err *err);
/* Returns whether this is the shelf of a selective remote, or of its loader. */
bool remote_policies_are_partial(const struct shelf *s);

/* These return whether the remote leaves out this policy, or this file of its cache. */
bool remote_policies_omit(const struct remote *r, struct bytes name);
bool remote_policies_omit_file(void *remote, const char *file_name);

/* The next two are private to this directory. */
struct message remote_policies_view_get(struct remote *r);
/* Loads from the cache what the new Views list. */
void remote_policies_follow_views(struct remote *r);

/* Asks a majority for the newest version of a policy, and verifies it. *ret is a new reference, or NULL if there is
 * none. The shelf does not change, but the nodes' answers do. */
MUST_CHECK int remote_policies_fetch(struct remote *r, const char *name, struct document **ret, struct err *err);

#endif
