/* versions_query: says which stored versions a caller wants. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_QUERY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_QUERY_H

#include "orchestrator/admin/loader/envelope_index.h"
#include "orchestrator/admin/remote/remote_envelopes.h"

enum versions_scope {
    VERSIONS_ALL,
    VERSIONS_NOT_SET_ASIDE, /* a thief may have put those, so they must hold nothing back */
    VERSIONS_OF_OWNERS,     /* of those, the ones that an owner can open or restore without the administrators */
    VERSIONS_CURRENT,
};

struct versions_query { /* all borrowed; unused members are zero */
    struct remote *remote;
    const struct loader *files;    /* without a remote, the envelopes on this machine are visited */
    envelope_index_visit verify;   /* checks such a file's signature; NULL: it is not checked */
    const struct document *status; /* for its withdrawals; NULL: the nodes' statuses */

    enum versions_scope scope;
    const uint8_t *owner;
    const char *prefix;
    const uint8_t *set_aside_id; /* of the versions that are set aside, only those of this secret */

    /* These two save downloads, so the caller may still get other versions. The first is asked about one version of
     * each layout of `policies`, or of all policies if there are none. The second may remove entries from the nodes'
     * list, which nobody has signed. */
    bool (*wants_layout)(void *arg, struct document *sample);
    void (*shorten)(void *arg, struct remote_envelopes *list);
    const char *const *policies;
    size_t policy_count;

    bool is_repeated;    /* the envelopes are cached, and verified again when they are used */
    bool is_best_effort; /* it visits what a minority lists too, before it fails, and reads no more than it was asked */
    bool shows_progress;
    void *arg;
};

#endif
