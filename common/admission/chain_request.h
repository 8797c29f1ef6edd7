/* chain_request: the inputs to the choice of a chain, apart from the signed documents. */
#ifndef ENFILADE_COMMON_ADMISSION_CHAIN_REQUEST_H
#define ENFILADE_COMMON_ADMISSION_CHAIN_REQUEST_H

#include "common/admission/needs.h"

struct chain_hint { /* what the workload has observed about a node; hints are optional */
    name_text node;
    bool down;
    uint64_t latency_ms; /* the duration of a visit */
};

struct chain_request {
    const char *operation;
    uint64_t now_ms;
    /* How long the chain should be valid. The time that approvers may take is added. With 0, or more than the policy
     * allows, it is the policy's maximum minus a margin for clock skew (one minute, or a tenth if that is less). */
    uint64_t lifetime_ms;
    const struct needs *needs; /* NULL: none */
    const char *template;      /* NULL: choose the cheapest */
    const struct chain_hint *hints;
    size_t hint_count;
    uint64_t spread;         /* 0: order equal members by slot; otherwise a seed that shuffles them (preference.h) */
    bool only_up;            /* fail instead of using a node that is down */
    struct buf *explanation; /* if not NULL, receives the lines that explain the choice */
};

#endif
