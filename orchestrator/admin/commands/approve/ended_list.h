/* ended_list: reads what each node reports about the requests that have ended.
 *
 * It needs no documents, because a request may have ended when those were replaced. The session id is computed from the
 * chain, so a node cannot attach other secrets to it. The ending itself is only that node's claim. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_ENDED_LIST_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_ENDED_LIST_H

#include "common/documents/approval_check.h"
#include "orchestrator/admin/commands/approve/board_client.h"
#include "orchestrator/admin/ledger/walk_end.h"

#define ENDED_LIST_MAX (64u * BOARD_ENDED_MAX)

struct ended_report { /* of one node about one request */
    const char *node;
    struct board_node *source;
    const struct msg_request *request; /* in the source's Board, until that is updated */
    char id[APPROVAL_SHORT_ID_LEN + 1];
    uint8_t session[HASH_LEN];
    enum request_ending ending;
    uint8_t secrets[CHAIN_ENVELOPES_MAX][ENVELOPE_ID_LEN]; /* those whose envelopes are on the shelf */
    size_t secret_count;
};

struct ended_list { /* zeroed: empty */
    struct ended_report *at[ENDED_LIST_MAX];
    size_t count;
};

void ended_list_add(struct ended_list *list, struct board_node *s); /* It skips malformed reports. */
void ended_list_done(struct ended_list *list);
/* Returns a report about a request whose id has this prefix, and prefers one of a grant. NULL if there is none. */
const struct ended_report *ended_list_find(const struct ended_list *list, const char *id);

#endif
