/* chain_selection: selects the chain for a walk, using the documents that are available locally. */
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
    struct node_hints *health;             /* what is known about nodes, or NULL; required for a latency budget */
    uint64_t spread;                       /* random, for chain_request; 0: equal members stay in order */
    struct buf *explanation;               /* if not NULL, it gets lines that explain the choice */
    bool needs_answer;    /* if no configuration server answers, a node is asked even if no document is missing */
    bool asks_any_server; /* `spread` chooses the configuration server that is asked first */
};

struct gather_result { /* references are the caller's */
    struct document *chain, *policy, *envelope;
    struct err fetch_error; /* which servers failed to supply documents, and why; code 0 if none */
    bool is_generated;      /* the chain was generated here */
    bool is_spread;         /* the order of members is not binding: each walk picks its own */
    bool is_confirmed;      /* a configuration server has answered */
    bool is_absent;         /* set on failure: the secret does not exist, or was removed */
    bool was_busy;          /* set on failure too: a server has answered Busy */
};

/* Uses the chain in the file `path`. Without one, it uses the configuration server's chain if that is admissible and
 * meets the needs, and otherwise generates one. Sets chain, policy and envelope. Returns the errors of chain_choose. */
MUST_CHECK int chain_selection_make(const struct gather_request *s, const char *operation, const char *path,
                                    struct document *envelope, struct gather_result *ret, struct err *err);
/* After a walk failed for lack of members, this looks for a chain that avoids the nodes that are down and that p's
 * alternates did not already cover. If there is one, it replaces p's chain and the result is true. Only generated
 * chains are replaced. */
bool chain_selection_retry(const struct gather_request *s, struct gather_result *p);

#endif
