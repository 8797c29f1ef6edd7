/* backup_check: says which secrets would come back from a directory of backups.
 *
 * It contacts no node, writes only to a temporary directory, and assumes that all nodes get their own keys back.
 * An older, withdrawn, removed or set-aside version that would not open gets a line in damage.notices. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_BACKUP_CHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_BACKUP_CHECK_H

#include "orchestrator/admin/change/change_words.h"
#include "orchestrator/admin/loader/backup_damage.h"

#define BACKUP_CHECK_OPTION "allow-incomplete"

struct backup_check {
    struct backup_damage damage;
    size_t secret_count; /* that would come back with their current value */
    size_t lost_count;   /* that would be lost, have an older value, or return after their removal */
    struct buf lost;     /* a line with the name of each of those */
};

struct backup_token_keys { /* decides whether an envelope's token key, if it has one, would come back */
    bool (*is_lost)(void *arg, const struct document *envelope, bool is_current);
    void *arg;
};

/* Call backup_check_done also after a failure. Damage is a result, and not an error. `keys` may be NULL. */
MUST_CHECK int backup_check(const char *directory, const struct backup_token_keys *keys, struct backup_check *ret,
                            struct err *err);
void backup_check_print(const struct backup_check *c); /* on stderr */
void backup_check_done(struct backup_check *c);

enum backup_use {
    BACKUP_FOR_IMPORT, /* accepts lost large values and collateral, because their loss brings no older value back */
    BACKUP_FOR_PLAN,   /* records in the directory which faults the user has accepted */
    BACKUP_FOR_HOST,   /* accepts the faults that BACKUP_FOR_PLAN has recorded */
};

/* Prints what the backups lack, and which secrets that affects. Returns ERR_INTEGRITY for a fault that `use` does not
 * accept, unless is_allowed is set. */
MUST_CHECK int backup_check_require(const char *directory, enum backup_use use, bool is_allowed, struct err *err);
/* Tells those who sign a restore what its plan has accepted. */
void backup_check_describe(const char *change_file, struct change_words *w);

#endif
