/* change_record: collects the policy role's signatures for an owner's record that needs them (secret_state.h).
 *
 * The signatures are pending items under the topic record/OWNER/ID. Each item is the record with the owner's signature,
 * and perhaps with some signatures of the policy role. ID is the beginning of the text's hash, as for a change.
 *
 * Whoever adds the last signature publishes the record, so the signer service is not involved. Any later record of the
 * secret makes a waiting one outdated. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_RECORD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_RECORD_H

#include "orchestrator/admin/change/change_progress.h"
#include "orchestrator/admin/remote/remote_secret.h"

#define CHANGE_RECORD_TOPIC_SIZE (sizeof("record//") + (size_t)2 * ED25519_PUBLIC_LEN + CHANGE_ID_LEN)

struct change_record {
    char id[CHANGE_ID_LEN + 1], topic[CHANGE_RECORD_TOPIC_SIZE];
    struct document *record;   /* with the signatures of all items */
    struct remote_secret held; /* the secret as it is now */
    struct secret_state after; /* as the record would leave it */
    enum change_state state;   /* CHANGE_WAITING, CHANGE_APPLIED or CHANGE_OUTDATED */
    struct err reason;         /* why it needs the policy role */

    const struct role_keys *role;
    bool *has_signed; /* for each key of the role */
    unsigned lacking; /* the number of signatures that it still needs */
};

/* A result other than 0 stops the iteration. The remote must not be synced meanwhile. */
typedef int (*change_record_visit)(void *arg, struct change_record *c, struct err *err);

/* Visits the pending records of this owner and with this id. Either may be NULL. Items that do not verify are skipped.
 * Errors: those of the remote library. */
MUST_CHECK int change_record_each(struct remote *r, const uint8_t *owner, const char *id, change_record_visit visit,
                                  void *arg, struct err *err);

/* Posts a record that the owner has signed, in place of the owner's earlier pending records of that secret. If the
 * remote's key has the policy role, it signs for that role too. Returns 0 if the record is then published, and
 * otherwise ERR_APPROVALS with a message that says who must sign. */
MUST_CHECK int change_record_propose(struct remote *r, struct bytes note, char ret_id[CHANGE_ID_LEN + 1],
                                     struct err *err);

/* Call this before change_record_sign. Returns ERR_USAGE if the record is outdated, if the remote's key lacks the
 * policy role, or if the record would destroy a key that the bridge may still need (bridge_keys_check_destroy). */
MUST_CHECK int change_record_check(struct remote *r, struct change_record *c, struct err *err);

/* Adds the signature of the remote's key, and publishes the record if it is then complete. It updates *c. ERR_STALE:
 * the owner has changed the secret since. */
MUST_CHECK int change_record_sign(struct remote *r, struct change_record *c, struct err *err);

/* Appends who has yet to sign, as in "1 of grace, heidi (policy role)". */
void change_record_write_missing(const struct change_record *c, struct buf *out);

#endif
