/* import_keys: finds the keys of enfilade-bridge among the entries of an import. It does no I/O.
 *
 * common/documents/secret_kind.h describes the two secrets of a key. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_IMPORT_KEYS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_IMPORT_KEYS_H

#include "orchestrator/admin/commands/secret/import/entries.h"

/* If the entry `e` of `all` is the NAME of a key, and the file has its NAME/ID too, *ret_copy is that entry. Otherwise
 * it is NULL. Errors: ERR_USAGE if the key comes from another prefix than `prefix`, or its two entries differ;
 * ERR_NOMEM. */
MUST_CHECK int import_keys_examine(const struct entries *all, const char *prefix, const struct entry *e,
                                   const struct entry **ret_copy, struct err *err);

#endif
