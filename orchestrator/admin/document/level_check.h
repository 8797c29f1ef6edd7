/* level_check: may the network's level be raised? Every node of the roster is asked what it reads. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_LEVEL_CHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_LEVEL_CHECK_H

#include "orchestrator/admin/document/renew.h"

/* Before the status with these changes is signed. Blocks for seconds at most, and needs no device
 * certificate. If the level rises, all but revoked and halted nodes are asked. Those are asked when
 * that is lifted in a network above the first level, since an older one would not see what the parts
 * of a status revoke; if they do not answer, that is only said on stderr. ERR_VERSION names the older
 * nodes, ERR_UNAVAILABLE those that did not answer; ERR_USAGE: below the level in force. */
MUST_CHECK int level_check_nodes(const struct shelf *s, const struct renew_changes *changes, struct err *err);

#endif
