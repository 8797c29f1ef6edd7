/* chain_selection: the chain that a walk takes, among documents that are here. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_CHAIN_SELECTION_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_CHAIN_SELECTION_H

#include "orchestrator/base/notices.h"
#include "orchestrator/documents/depot.h"
#include "orchestrator/documents/node_hints.h"

struct gather_request { /* borrowed */
    const struct client_config *config;
    struct depot *depot;
    uv_loop_t *loop;
    struct notices *notices;
    uint64_t until_ms;                     /* loop.h */
    const struct client_operation *wanted; /* one of several secrets of the operation; NULL: config_operation's */
    const struct needs *needs;             /* NULL: none */
    struct node_hints *health;             /* NULL, or what is known of nodes; a latency budget needs it */
    uint64_t spread;                       /* random, for chain_wish; 0: equal members stay in order */
    struct buf *explanation;               /* NULL, or where lines are appended that say why this chain */
};
struct gather_result { /* references are the caller's */
    struct document *chain, *policy, *envelope;
    struct err fetch_error; /* who was asked for documents in vain, and why; code 0: nobody */
    bool is_generated;      /* the chain */
    bool is_spread;         /* its order says nothing: each walk has its own */
    bool is_confirmed;      /* a configuration server has answered */
};

/* That from the file at `path`; without one the configuration server's if it is admissible and meets the needs, else a
 * generated one. Sets chain, policy and envelope. Errors: chain_choose's. */
MUST_CHECK int chain_selection_make(const struct gather_request *s, const char *operation, const char *path,
                                    struct document *envelope, struct gather_result *ret, struct err *err);
/* After a walk that lacked members: is there a chain without those that are down, which p's could not have become by
 * its own alternates? Then p has that now. Chains that somebody wrote are never replaced. */
bool chain_selection_retry(const struct gather_request *s, struct gather_result *p);

#endif
