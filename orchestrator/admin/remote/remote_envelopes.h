/* remote_envelopes: lists and fetches the envelopes that the nodes hold. remote_sync does not fetch them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_ENVELOPES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_ENVELOPES_H

#include "orchestrator/admin/remote/remote_batches.h"

#define REMOTE_ENVELOPES_PER_NODE_MAX 4000000u

struct remote_envelopes {
    struct remote_envelope *at; /* sorted by owner and id, and then by origin and generation, highest first */
    size_t count;
    struct document **records; /* verified; the newest of each secret, sorted by owner and id */
    size_t record_count;
    size_t record_holder_count; /* in a list of one secret: the nodes that listed its record */
    size_t silent_count;        /* in a list of claims: the voters that sent no complete list */
};

/* Returns the union of the nodes' lists of all stored versions of one secret, with its record. If id is NULL, that is
 * for each secret of the owner. ret_complete is as for remote_pages_read, and may be NULL.
 *
 * It fails unless a majority answers (remote_explain), but *ret then still has what the others sent. Call
 * remote_envelopes_done in any case. */
MUST_CHECK int remote_envelopes_list_all(struct remote *r, const uint8_t *owner, const uint8_t *id,
                                         struct remote_envelopes *ret, bool *ret_complete, struct err *err);

/* The same for the names that begin with the prefix, which may be "". `owner` may be NULL. Without wants_all, the list
 * has only each node's current versions, and the records about which the nodes disagree. */
MUST_CHECK int remote_envelopes_list_prefix(struct remote *r, const uint8_t *owner, const char *prefix, bool wants_all,
                                            struct remote_envelopes *ret, struct err *err);

/* These two functions do the work of remote_envelopes_list_all in two steps, for a caller that needs few of the
 * records. Nodes keep a record for every name that was ever removed.
 *
 * The first returns what the nodes claim to have, with an entry for each record, and without `access`. `prefix` may be
 * "". The second keeps only the secrets that have a selected entry, and fetches and applies their records. */
MUST_CHECK int remote_envelopes_list_claims(struct remote *r, const uint8_t *owner, const char *prefix,
                                            struct remote_envelopes *ret, struct err *err);
typedef bool (*remote_envelopes_filter)(const void *arg, const struct remote_envelope *e);
MUST_CHECK int remote_envelopes_select(struct remote *r, struct remote_envelopes *list,
                                       remote_envelopes_filter is_selected, const void *arg, struct err *err);

/* Lists the versions and records that the nodes have set aside, because their signer has left the team. */
MUST_CHECK int remote_envelopes_list_set_aside(struct remote *r, const uint8_t *owner, const uint8_t *id,
                                               struct remote_envelopes *ret, struct err *err);

/* Lists one stored envelope of each layout (PROTOCOL.md) of this policy, or with "" of all. It fails unless a majority
 * answers and all answers are equal. */
MUST_CHECK int remote_envelopes_list_layouts(struct remote *r, const char *policy, struct remote_envelopes *ret,
                                             struct err *err);

/* Returns the list's record of this secret, or NULL. */
struct document *remote_envelopes_record(const struct remote_envelopes *list, const uint8_t owner[ED25519_PUBLIC_LEN],
                                         const uint8_t id[ENVELOPE_ID_LEN]);

/* Combines that record with all statuses that the nodes have. Errors: secret_state_read's. */
MUST_CHECK int remote_envelopes_state(const struct remote *r, const struct remote_envelopes *list,
                                      const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                                      struct secret_state *ret, struct err *err);
void remote_envelopes_done(struct remote_envelopes *list);

/* Fetches the current version of a secret. *ret is a new reference. ERR_NOT_FOUND. */
MUST_CHECK int remote_envelopes_get(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN],
                                    const uint8_t id[ENVELOPE_ID_LEN], struct document **ret, struct err *err);

/* Makes the cache's directory `envelopes` hold the current envelope of every secret, and fetches only those that it
 * lacks. envelope_index_add calls this for a connected loader. */
MUST_CHECK int remote_envelopes_sync(struct remote *r, struct err *err);

#endif
