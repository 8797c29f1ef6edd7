/* edit: decides what rm, withdraw, restore, rollback and destroy write into a secret's next record. It does no I/O. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_EDIT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_EDIT_H

#include "orchestrator/admin/commands/secret/named.h"

enum edit_kind { EDIT_REMOVE, EDIT_WITHDRAW, EDIT_RESTORE, EDIT_ROLLBACK, EDIT_DESTROY };

struct edit {
    enum edit_kind kind;
    const char *name;
    /* For withdraw and restore, the oldest version that is to be readable, or 0. For rollback, the version to make
     * current. */
    uint64_t version;
    bool restores; /* rollback: the version may be removed or withdrawn */
};

const char *edit_noun(const struct edit *e); /* for messages, such as "the removal" */
/* Returns ERR_NOT_FOUND, with advice, if the secret has nothing that a removal or restore would change. */
MUST_CHECK int edit_check_effect(const struct edit *e, const struct remote_secret *s, struct err *err);
/* Changes `next`, which comes from owner_record_begin. s must have all versions. Errors: ERR_NOT_FOUND (there is no
 * such version), ERR_USAGE (it would withdraw the current version), ERR_REVOKED or ERR_EXPIRED (the version to roll
 * back to does not open). */
MUST_CHECK int edit_apply(const struct edit *e, const struct remote_secret *s, struct document *next, struct err *err);
/* Returns the state that the secret has under `next`. */
struct secret_state edit_state(const struct remote_secret *s, const struct document *next);

#endif
