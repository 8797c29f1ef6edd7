/* change_signatures: works out who must sign a change, and collects and verifies their signatures.
 *
 *   enfilade: change-signature/v1
 *   change: HASH
 *   key: HEX
 *   approval: HEX              of the text "enfilade: change-approval/v1\nnetwork: NAME\nchange: HASH\n"
 *   document: HEX              of the text of each document that this key must sign, in their order
 *   grant: HEX                 of each grant (common/documents/team.h) that this key gives as a holder, in their order
 *   end: signature
 *
 * A record counts only as a whole, so a signature on a document cannot be moved into a change that its signer did not
 * approve. Nothing here does I/O. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_SIGNATURES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_SIGNATURES_H

#include "orchestrator/admin/change/change.h"

#define CHANGE_SIGNERS_MAX 256u /* different keys that may sign one change */

struct change_need { /* `threshold` of these keys must sign; borrowed from the change */
    char what[32];   /* "root role", "new root role", "owner", "holder" */
    const struct note_key *keys;
    size_t count;
    unsigned threshold;               /* 0 if their signature is optional */
    bool signs[CHANGE_DOCUMENTS_MAX]; /* the documents that they sign; with none, they only approve the change */
};

struct change_signer {
    const struct note_key *key;
    struct buf record;            /* empty until this key has signed */
    struct signature *signatures; /* for each document of the change, and then for each new line of `root` */
};

struct change_signatures {       /* a zeroed one is empty */
    const struct change *change; /* borrowed */
    struct change_need *needs;
    size_t need_count;
    struct change_signer *signers; /* each key of the needs, once */
    size_t signer_count;
    const struct change_document *root; /* the one with new grants, or NULL */
    struct arena memory;
};

bool change_keys_include(const struct note_key *keys, size_t count, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Does a holder of the role have this name, as change_key_name gives it? */
bool change_role_has_name(const struct document *root, enum role role, const char *name);
const char *change_key_name(const char *network, const struct note_key *key); /* without "NETWORK/"; borrowed */

/* Starts without signatures. Call change_signatures_done also after a failure. Errors: ERR_FORMAT if nodes would refuse
 * a document whoever signs it, ERR_FULL, ERR_NOMEM. */
MUST_CHECK int change_signatures_init(struct change_signatures *s, const struct change *c, struct err *err);
void change_signatures_done(struct change_signatures *s);

/* Verifies and adds one or more records. A key that has signed already changes nothing. Errors: ERR_FORMAT,
 * ERR_SIGNATURE (also for a record of another change, or of a key that is not needed), ERR_NOMEM. */
MUST_CHECK int change_signatures_add(struct change_signatures *s, struct bytes records, struct err *err);
/* Signs the change and adds the record. ERR_USAGE: the change does not need this key. Also the signer's errors. */
MUST_CHECK int change_signatures_sign(struct change_signatures *s, const struct ed25519_signer *key, struct err *err);

/* Returns NULL if the change does not need this key. */
struct change_signer *change_signatures_find(const struct change_signatures *s, const uint8_t key[ED25519_PUBLIC_LEN]);
bool change_signatures_has(const struct change_signatures *s, const uint8_t key[ED25519_PUBLIC_LEN]);
unsigned change_signatures_lacking(const struct change_signatures *s, const struct change_need *need);
bool change_signatures_are_complete(const struct change_signatures *s);
/* Appends who has yet to sign, as in "1 of alice, bob (root role); dave (roster role)". */
void change_signatures_write_missing(const struct change_signatures *s, struct buf *out);
/* The same without the roles, and without what follows from the rest, as in "1 of alice, bob; and dave". */
void change_signatures_write_missing_names(const struct change_signatures *s, struct buf *out);
/* Returns a policy of the change without the owners' signatures that were optional and are missing. `root` is that of
 * its phase. The result borrows from the change and from `memory`. */
const struct document *change_signatures_policy(const struct change_signatures *s, const struct root *root,
                                                const struct change_document *d, struct arena *memory);

/* Appends a signed cancellation to `out`. A role holder or one of the change's signers may sign it, unless the change
 * takes a role from that key. Without that exception, a stolen key could prevent its own replacement. ERR_USAGE: this
 * key may not cancel it. */
MUST_CHECK int change_signatures_cancel(const struct change_signatures *s, const struct ed25519_signer *key,
                                        struct buf *out, struct err *err);
bool change_signatures_is_cancellation(const struct change_signatures *s, struct bytes body);

/* Initialises ret_note with a document of the change and its signatures, ready to publish. The status of a phase that
 * lifts halts still lacks the status role's signature. The caller calls buf_done, also after a failure. */
MUST_CHECK int change_signatures_note(const struct change_signatures *s, const struct change_document *d,
                                      struct buf *ret_note, struct err *err);
/* A new prefix does not wait for its sole owner if its policy admits nobody. That owner can sign it later. */
bool change_can_sign_later(const struct change *c, const struct change_document *policy,
                           const struct root_owner *claimed);

#endif
