/* chain_request: what the choice of a chain goes by, beside the documents. */
#ifndef ENFILADE_COMMON_ADMISSION_CHAIN_REQUEST_H
#define ENFILADE_COMMON_ADMISSION_CHAIN_REQUEST_H

#include "common/admission/needs.h"

struct chain_hint { /* what was observed of a node; no node needs one */
    name_text node;
    bool down;
    uint64_t latency_ms; /* of a visit */
};

struct chain_request {
    const char *operation;
    uint64_t now_ms;
    /* 0, or more than the policy allows: as long as it allows, less a minute (a tenth of short ones) for clocks that
     * read less than ours. The time that people may take is added. */
    uint64_t lifetime_ms;
    const struct needs *needs; /* NULL: none */
    const char *template;      /* NULL: whichever is the cheapest */
    const struct chain_hint *hints;
    size_t hint_count;
    uint64_t spread;         /* 0: equal members stand by slot; else by a hash of this (preference.h) */
    bool only_up;            /* fail rather than count on a node that is down */
    struct buf *explanation; /* NULL, or where lines are appended that say why this chain, or why none */
};

#endif
