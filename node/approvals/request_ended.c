/* request_ended: remembers the requests that have ended, so that approvers learn how, and late answers find them. */
#include "node/approvals/approval_internal.h"
#include <stdlib.h>

void request_free(struct request *r)
{
    document_unref(r->policy);
    document_unref(r->chain);
    for (size_t i = 0; i < CHAIN_ENVELOPES_MAX; i++)
        document_unref(r->envelopes[i]);
    message_free(r->record);
    free(r);
}

static void forget(struct request **at)
{
    struct request *r = *at;
    *at = r->next;
    request_free(r);
}

/* Only an approver can refuse, so the separate limit keeps a workload from displacing a refusal. */
void request_ended_trim(struct approval_state *b, uint64_t now_ms)
{
    size_t refused_count = 0, other_count = 0;
    for (struct request **at = &b->ended; *at != NULL;) {
        const struct request *r = *at;
        bool is_kept = false;
        if (r->refused_until_ms > now_ms)
            is_kept = refused_count++ < APPROVAL_STATE_REFUSED_MAX;
        else if (r->ended_ms + APPROVAL_STATE_ENDED_MS > now_ms)
            is_kept = other_count++ < APPROVAL_STATE_ENDED_MAX;

        if (is_kept)
            at = &(*at)->next;
        else
            forget(at);
    }
}

void request_ended_add(struct approval_state *b, struct request *r, uint64_t now_ms)
{
    r->next = b->ended;
    b->ended = r;
    request_ended_trim(b, now_ms);
}

void request_ended_forget(struct approval_state *b, const struct request *r)
{
    struct request **at = &b->ended;
    while (*at != NULL && !request_is_about(*at, &r->c))
        at = &(*at)->next;
    if (*at != NULL)
        forget(at);
}
