/* signing: adds signatures to a text, with keys in files. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_SIGNING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_SIGNING_H

#include "orchestrator/admin/document/next_version.h"
#include "orchestrator/cli/cli.h"

/* note: a text or a note; it gets one signature more. name NULL: as the key is called among `who`; ERR_USAGE when it is
 * none of them. */
MUST_CHECK int signing_add(struct buf *note, const char *key_path, const char *name, const struct required_signers *who,
                           struct err *err);
/* The same with each key of a list. names: one for each, in their order, or none at all: ERR_USAGE. */
MUST_CHECK int signing_add_all(struct buf *note, const struct cli_list *keys, const struct cli_list *names,
                               const struct required_signers *who, struct err *err);

#endif
