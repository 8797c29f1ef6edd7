/* gather: what a walk starts from: documents from everywhere, and a chain that they admit. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_GATHER_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_GATHER_H

#include "orchestrator/documents/chain_selection.h"

/* The chain is that from the file, else the configuration server's, else generated. Checked. While this host has no way
 * to anybody it waits for one. ERR_CLOCK when the clock is the cause; ERR_UNAVAILABLE, ERR_DEADLINE and the like when
 * documents are missing and nobody answered. */
MUST_CHECK int gather_documents(const struct gather_request *s, const char *operation, const char *chain_path,
                                struct gather_result *ret, struct err *err);
void gather_result_done(struct gather_result *p);

#endif
