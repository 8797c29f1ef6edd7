/* halted_prefix: finds the other policies of a prefix whose own policy is halted, because its halt means the prefix. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_HALTED_PREFIX_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_HALTED_PREFIX_H

#include "orchestrator/admin/analysis/prefix_list.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/publish/renew.h"

/* Call this first. It refreshes the loader if that lacks policies. */
MUST_CHECK int halted_prefix_load(struct loader *l, const struct renew_changes *halted, struct err *err);

/* It may add the policy to `halted`. The name is borrowed from the shelf. */
typedef void (*halted_prefix_visit)(void *arg, const struct prefix_list *l, const struct prefix_entry *e);
/* Visits the policies that would stay open although their prefix's own policy is halted. Without a remote, it finds
 * only those that the documents show. After an error of prefix_list_search, it still visits what it has found. */
MUST_CHECK int halted_prefix_each(const struct shelf *s, struct remote *r, const struct renew_changes *halted,
                                  halted_prefix_visit visit, void *arg, struct err *err);
/* ERR_USAGE if an old policy is halted, but its prefix's own is not. */
MUST_CHECK int halted_prefix_check_old(const struct shelf *s, const struct renew_changes *halted, struct err *err);

#endif
