/* backup_damage: finds the files that are missing or damaged in all backups of a directory. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LOADER_BACKUP_DAMAGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LOADER_BACKUP_DAMAGE_H

#include "orchestrator/admin/loader/backup_list.h"

struct backup_damage {
    struct buf lost;     /* a struct backup_entry for each such file, sorted by path */
    struct buf faults;   /* a line for each of them, and for each backup whose losses cannot be determined */
    struct buf notices;  /* lines about problems that do not affect a restore */
    struct buf left_out; /* a line for each set-aside version that an earlier release has named, but not saved */
    bool may_go_back;    /* a fault concerns more than large values and collateral, so an older value may return */
    uint64_t saved_ms;   /* of the newest complete backup, or 0 */
    struct buf intact;   /* private */
};

/* Reads every file of the directory and of the backups in it. Unless `links` is NULL, that directory gets a symbolic
 * link to each intact envelope and record, also if it is set aside. Call backup_damage_done also after a failure. */
MUST_CHECK int backup_damage_find(const char *directory, const char *links, struct backup_damage *ret, struct err *err);
/* Does any of the backups have an intact file with this hash? */
bool backup_damage_has_intact(const struct backup_damage *d, const uint8_t hash[HASH_LEN]);
void backup_damage_done(struct backup_damage *d);

#endif
