/* restore_losses: names what a restore would not bring back: secrets in the backups, or the signer service. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_RESTORE_LOSSES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_RESTORE_LOSSES_H

#include "orchestrator/admin/change/change.h"
#include "orchestrator/admin/change/change_words.h"

/* Adds a line for each version that the restore `c` closes, or whose large value no backup has. The backups
 * are in the directory of `file`, which holds the change. `policies` has the policies that this machine knows. The
 * files are not verified, so this protects against accidents only. */
MUST_CHECK int restore_losses_describe(const struct change *c, const char *file, const struct shelf *policies,
                                       struct change_words *w, struct err *err);

/* Returns true if no status key is named after a restored host, so that none of them will run the signer service. */
bool restore_losses_include_signer(const struct change *c);

#endif
