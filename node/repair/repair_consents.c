/* repair_consents: passes tokend's list on unchanged. */
#include "node/repair/repair_consents.h"
#include "node/token/repair.h"
#include <stdlib.h>

#define TOKEN_DEADLINE_MS 3000u

struct query {
    caller_reply reply;
    void *arg;
};

static void on_token(void *arg, const struct message *answer, const struct err *err)
{
    struct query *q = arg;
    struct message m = {.type = MESSAGE_REPAIR_ANSWER};
    if (answer != NULL) {
        m.repair_answer.consents.at = answer->token_repaired.consents.at;
        m.repair_answer.consents.count = answer->token_repaired.consents.count;
        q->reply(q->arg, &m, NULL);
    } else {
        q->reply(q->arg, NULL, err);
    }
    free(q);
}

int repair_consents_start(const struct node *n, caller_reply reply, void *arg)
{
    if (n->token == NULL)
        return ERR_STAGE;

    struct query *q = malloc(sizeof(*q));
    if (q == NULL)
        return ERR_NOMEM;
    *q = (struct query){reply, arg};

    struct message m = {.type = MESSAGE_TOKEN_REPAIR, .token_repair.step = TOKEN_ACTION_CONSENTS};
    int rc = n->token->ask(n->token, &m, TOKEN_DEADLINE_MS, on_token, q);
    if (rc != 0)
        free(q);
    return rc;
}
