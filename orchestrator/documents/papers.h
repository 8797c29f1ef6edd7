/* papers: what a walk starts from: documents from everywhere, and a chain that they admit. */
#ifndef ENFILADE_ORCHESTRATOR_PAPERS_H
#define ENFILADE_ORCHESTRATOR_PAPERS_H

#include "orchestrator/documents/choice.h"

/* The chain is that from the file, else the configuration server's, else generated. Checked. While this host has no way
 * to anybody it waits for one. ERR_CLOCK when the clock is the cause; ERR_UNAVAILABLE, ERR_DEADLINE and the like when
 * documents are missing and nobody answered. */
MUST_CHECK int papers_gather(const struct papers_search *s, const char *operation, const char *chain_path,
                             struct papers *ret, struct err *err);
void papers_done(struct papers *p);

#endif
