/* remote_secret: fetches everything that the nodes hold of one secret. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_SECRET_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_SECRET_H

#include "orchestrator/admin/remote/remote_envelopes.h"

struct remote_secret {           /* all documents are verified, and belong to this struct */
    struct document **envelopes; /* also removed ones and renewals; highest generation and latest renewal first */
    size_t count;
    struct document *record;  /* the newest, or NULL */
    struct document *current; /* one of the envelopes, or NULL */
    struct document *latest;  /* the one that is current, or would be if nothing were removed or withdrawn; or NULL */
    struct remote_envelopes list;
    struct secret_state state;
    uint64_t highest; /* the highest number that these documents and the statuses show to be used */
};

/* Succeeds with a count of 0 if there is no such secret. ret_complete is as for remote_pages_read, and may be NULL.
 * Call remote_secret_done in any case. Errors: those of remote_envelopes_list_all and remote_batches_fetch. */
MUST_CHECK int remote_secret_get(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN],
                                 const uint8_t id[ENVELOPE_ID_LEN], struct remote_secret *ret, bool *ret_complete,
                                 struct err *err);
/* The same, but of the envelopes it fetches only `latest` and the newest value, which differ after a rollback. */
MUST_CHECK int remote_secret_get_latest(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN],
                                        const uint8_t id[ENVELOPE_ID_LEN], struct remote_secret *ret,
                                        bool *ret_complete, struct err *err);
/* Replaces *io by what one owner of this name has stored. Begin with shelf_roots_count in *io_root, and call again
 * until that is 0 to get each former owner's. */
MUST_CHECK int remote_secret_get_by_name(struct remote *r, const char *name, size_t *io_root, struct remote_secret *io,
                                         struct err *err);
/* Sends the reads of remote_secret_get_latest ahead (remote_early.h). */
void remote_secret_ask_early(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN],
                             const uint8_t id[ENVELOPE_ID_LEN]);
/* Returns the entry of the list from which this envelope was fetched, or NULL. */
const struct remote_envelope *remote_secret_entry(const struct remote_envelopes *list, const struct document *envelope);
void remote_secret_done(struct remote_secret *s);

#endif
