/* remote_pages: reads a list that comes in pages from all voters in parallel. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_PAGES_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_PAGES_H

#include "orchestrator/client/remote/remote.h"

struct remote_pages {
    struct message question; /* an ItemsGet or a SecretsGet, without `after` */
    const char *what;        /* begins the message of an error */
    /* Takes a page from the node with this index. If it returns an error, which it writes to *err, that node is not
     * asked again. */
    int (*take)(void *arg, size_t node, const struct message *page, struct err *err);
    /* May be NULL. Completes the question for this node's next page. */
    void (*prepare)(void *arg, size_t node, struct message *question);
    void *arg;
};

/* Fails unless a majority has sent its last page. ret_complete may be NULL. Otherwise it has one element for each node,
 * which is set to whether that node has sent its last page. */
MUST_CHECK int remote_pages_read(struct remote *r, const struct remote_pages *pages, bool *ret_complete,
                                 struct err *err);

#endif
