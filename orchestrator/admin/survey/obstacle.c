/* obstacle: prefers the reason that the node itself gives. */
#include "orchestrator/admin/survey/obstacle.h"

struct obstacle obstacle_find(const struct msg_status *s, const struct msg_health *h)
{
    const struct obstacle none = {OBSTACLE_NONE, "", BYTES_NONE};
    if (s->refuses.len > 0)
        return (struct obstacle){OBSTACLE_ALL, "", s->refuses};
    if (bytes_is(s->role, "config"))
        return none;
    if (!bytes_is(s->token, "ok"))
        return (struct obstacle){OBSTACLE_ALL, "its token is not available: ", s->token};
    if (s->ledger.len > 0 && !bytes_is(s->ledger, "ready"))
        return (struct obstacle){OBSTACLE_ALL, "its ledger is ", s->ledger};
    if (h != NULL && h->unconfirmed.len > 0)
        return (struct obstacle){OBSTACLE_SOME, "", h->unconfirmed};
    return none;
}
