/* old_policies: finds the other policies of a halted policy's prefix, which `add --fit` has left or made. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_OLD_POLICIES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_OLD_POLICIES_H

#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/publish/renew.h"

/* Call these before the halt is published. The first may refresh the loader. */
MUST_CHECK int old_policies_load(struct loader *l, const struct renew_changes *halted, struct err *err);
/* Visits the old policies that would stay open although their prefix's own policy is halted. The names are borrowed
 * from the shelf. `visit` may add them to `halted`. */
void old_policies_each(const struct shelf *s, const struct renew_changes *halted,
                       void (*visit)(void *arg, const char *own, const char *old), void *arg);
/* ERR_USAGE if an old policy is halted, but its prefix's own is not. */
MUST_CHECK int old_policies_check(const struct shelf *s, const struct renew_changes *halted, struct err *err);

#endif
