/* past_nodes: looks up what earlier rosters have said about a node.
 *
 * The current roster has only the name and the log key of a node that has left, and a roster that was edited by hand
 * may lack even those. Nodes keep and replicate their past rosters. */
#ifndef ENFILADE_DOCUMENTS_PAST_NODES_H
#define ENFILADE_DOCUMENTS_PAST_NODES_H

#include "common/documents/document.h"

#define PAST_NODES_CACHED 16u

typedef bool (*past_roster_visit)(void *arg, struct bytes note); /* returns false to stop */

struct past_node {
    name_text name, region, operator_, vendor; /* the last three are empty if no roster lists the node */
};

/* Set the first three members, and zero the rest. It caches its answers, so use one only for a request or a command. */
struct past_nodes {
    int (*each_roster)(void *source, past_roster_visit visit, void *arg); /* in any order */
    bool (*is_authentic)(void *source, struct bytes note);                /* NULL if all have been verified */
    void *source;

    struct past_node cache[PAST_NODES_CACHED];
    size_t lookup_count;
};

struct shelf;
struct past_nodes shelf_past_nodes(const struct shelf *s); /* from its archive; it finds nothing if there is none */

/* Returns the HSM node as the newest past roster lists it, or NULL if none does or `past` is NULL. The result is
 * valid until the next call. */
const struct past_node *past_nodes_find(struct past_nodes *past, const char *name);

/* Checks that no node's log key has changed, because receipts and repair records are verified with that key. It
 * compares each HSM node and each former node of `next` with `last`, which may be any earlier version, and with the
 * past rosters. `past` may be NULL. Errors: ERR_EQUIVOCATION, ERR_STORAGE. */
MUST_CHECK int past_nodes_check_log_keys(const struct roster *last, const struct roster *next,
                                         const struct past_nodes *past, struct err *err);

#endif
