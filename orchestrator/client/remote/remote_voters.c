/* remote_voters: reads the revocations from the last status. */
#include "orchestrator/client/remote/remote_voters.h"
#include "orchestrator/client/remote/remote_private.h"

bool remote_voters_is_revoked(const struct remote *r, const struct remote_node *n)
{
    const struct document *status = shelf_last_status(r->shelf);
    return status != NULL && status_revokes(status, REVOKED_NODE, bytes_str(n->name));
}

void remote_voters_count(struct remote *r)
{
    r->voter_count = 0;
    for (size_t i = 0; i < r->count; i++) {
        struct remote_node *n = r->nodes[i];
        n->is_voter = r->private->includes_revoked || !remote_voters_is_revoked(r, n);
        r->voter_count += n->is_voter;
    }

    r->majority = r->count / 2 + 1;
}

void remote_voters_include_revoked(struct remote *r, bool are_included)
{
    r->private->includes_revoked = are_included;
    remote_voters_count(r);
}
