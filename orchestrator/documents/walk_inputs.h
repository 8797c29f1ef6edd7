/* walk_inputs: what a walk starts from: documents from everywhere, and a chain that they admit. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_WALK_INPUTS_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_WALK_INPUTS_H

#include "orchestrator/documents/chain_selection.h"

/* The chain is that from the file, else the configuration server's, else generated. Checked. While this host has no way
 * to anybody it waits for one. ERR_CLOCK when the clock is the cause; ERR_UNAVAILABLE, ERR_DEADLINE and the like when
 * documents are missing and nobody answered. */
MUST_CHECK int walk_inputs_gather(const struct walk_inputs_request *s, const char *operation, const char *chain_path,
                                  struct papers *ret, struct err *err);
void walk_inputs_done(struct papers *p);

#endif
