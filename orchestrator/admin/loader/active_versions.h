/* active_versions: keeps the roster and policies that a status names available after their files are overwritten.
 *
 * The signer of a status saves copies in DIRECTORY/.in-force/HASH, so that the next version can be compared with the
 * active one. A copy is used only if it verifies and has the hash that the status names. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LOADER_ACTIVE_VERSIONS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LOADER_ACTIVE_VERSIONS_H

#include "orchestrator/admin/loader/loader.h"

/* Returns the status's entry of this type and name ("" except for a policy), or NULL. */
struct status_entry *active_versions_entry(const struct status *s, enum document_type type, const char *name);
/* Finds the document of an entry on the shelf, among the copies, or in the loader's directories. Returns a new
 * reference, or NULL if it is not found or e is NULL. */
struct document *active_versions_find(const struct loader *l, const struct status_entry *e);

/* Updates the copies for `status`. Failures are ignored: without a copy, the next outage check is only stricter. */
void active_versions_save(const struct loader *l, const struct document *status);
/* While a newer version of a policy is waiting, `directory` also needs the active one. This writes it as
 * policy-NAME.in-force.note, and removes that file once the last status names the newest version. Failures are ignored,
 * because running nodes have the active version in their stores. */
void active_versions_serve(const struct loader *l, const char *directory);

#endif
