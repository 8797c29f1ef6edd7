/* impact_state: the documents of a network together with which of its nodes serve. It does no I/O. */
#ifndef ENFILADE_ADMISSION_IMPACT_STATE_H
#define ENFILADE_ADMISSION_IMPACT_STATE_H

#include "common/documents/document.h"

struct impact_node {
    bool serves;                       /* set by the caller */
    unsigned have, mirror_count;       /* set by impact_count_mirrors: its mirrors that serve, and all of them */
    uint32_t cosigners[COMMITTEE_MAX]; /* the former, as indices in the roster */
};

struct impact_state {                /* the network before or after a change; all borrowed */
    const struct document *roster;   /* NULL: not known, and assumed to list every member of an envelope */
    const struct document *status;   /* for its revoked nodes; usually the next one, in both states */
    const struct impact_node *nodes; /* as the roster lists them; NULL: all serve */
};

/* Fills in the mirrors of each HSM node, as if all links worked. */
void impact_count_mirrors(const struct document *roster, struct impact_node *nodes);
/* How many of its mirrors the node needs for a stage of this level: 0 for AUDIT_LOCAL, otherwise at least 1. */
unsigned impact_need(const struct impact_node *node, enum audit_level level);

#endif
