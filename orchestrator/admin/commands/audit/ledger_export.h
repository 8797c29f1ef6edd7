/* ledger_export: a node's ledger as a folder of tiles: from its store by enfilade-node, or from the running node. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_LEDGER_EXPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_LEDGER_EXPORT_H

#include "orchestrator/base/config.h"

/* `enfilade-node export` reads tiles as they are stored, so that a check can say which one was altered: it is tried
 * first where node.yaml is known. Else, or when that fails, the entries are fetched over the control socket and the
 * tiles made from them. until: a word of checkpoint_set_kind, or NULL. ERR_UNAVAILABLE: neither way works. */
MUST_CHECK int ledger_export(const struct client_node *node, const char *folder, const char *until, struct err *err);

#endif
