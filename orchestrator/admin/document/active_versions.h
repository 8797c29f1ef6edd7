/* active_versions: the versions of roster and policies that a status names, also after their files were overwritten.
 *
 * Whoever signs a status keeps copies in DOCUMENTS/.in-force/HASH, so that the next version can be compared with the
 * one in force. A copy is used only if it has the hash that the status names. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_ACTIVE_VERSIONS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_ACTIVE_VERSIONS_H

#include "common/documents/shelf.h"

/* The entry of this type and name ("" except for a policy), or NULL. */
struct status_entry *active_versions_entry(const struct status *s, enum document_type type, const char *name);
/* From the shelf, the copies or the folder itself (which may be NULL). A new reference; NULL if it is nowhere, or if e
 * is NULL. */
struct document *named_find(const struct shelf *s, const char *documents, const struct status_entry *e);

/* Updates the copies for `status`. Failures are ignored: without a copy the next check is only more cautious. */
void active_versions_save(const struct shelf *s, const char *documents, const struct document *status);
/* While a newer version of a policy waits, `folder` needs the one in force too: writes it as
 * policy-NAME.in-force.note, and removes that file once the newest version is in force. Failures are ignored: running
 * nodes have that version in their stores. */
void active_versions_serve(const struct shelf *s, const char *documents, const struct document *status,
                           const char *folder);

#endif
