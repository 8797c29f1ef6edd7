/* papers: what a walk starts from: documents from everywhere, and a chain that they admit. */
#ifndef ENFILADE_ORCHESTRATOR_PAPERS_H
#define ENFILADE_ORCHESTRATOR_PAPERS_H

#include "common/admission/needs.h"
#include "orchestrator/base/notices.h"
#include "orchestrator/documents/depot.h"

struct papers_search { /* borrowed */
    const struct client_config *config;
    struct depot *depot;
    uv_loop_t *loop;
    struct notices *notices;
    uint64_t until_ms;                     /* loop.h */
    const struct client_operation *wanted; /* one of several secrets of the operation; NULL: config_operation's */
    const struct needs *needs;             /* NULL: none */
    struct buf *explanation;               /* NULL, or where lines are appended that say why this chain */
};
struct papers { /* references are the caller's */
    struct document *chain, *policy, *envelope;
    struct err unheard; /* who was asked for documents in vain, and why; code 0: nobody */
    bool is_confirmed;  /* a configuration server has answered */
};

/* The chain is that from the file, else the configuration server's, else generated. Checked. While this host has no way
 * to anybody it waits for one. ERR_CLOCK when the clock is the cause; ERR_UNAVAILABLE, ERR_DEADLINE and the like when
 * documents are missing and nobody answered. */
MUST_CHECK int papers_gather(const struct papers_search *s, const char *operation, const char *chain_path,
                             struct papers *ret, struct err *err);
void papers_done(struct papers *p);

#endif
