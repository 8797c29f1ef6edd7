/* remote_collateral: turns each node's outcome for the item into that node's error. */
#include "orchestrator/admin/remote/remote_collateral.h"
#include "common/base/cleanup.h"
#include <stdio.h>

static void take_outcome(struct remote_node *node)
{
    const struct msg_collateral_taken *taken = &node->answer->collateral_taken;
    if (taken->outcomes.count != 1) {
        (void)err_set(&node->err, ERR_FORMAT, "its answer is malformed");
        return;
    }
    if (taken->outcomes.at->code == 0)
        return;

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, 4 * sizeof(node->err.text));
    buf_printable(&text, taken->outcomes.at->text);
    const char *said = buf_cstr(&text);
    (void)err_set(&node->err, remote_code(taken->outcomes.at->code), "%s", said != NULL ? said : "refused");
}

int remote_collateral_publish(struct remote *r, struct msg_piece *item, const char *what, size_t *ret_stored,
                              struct err *err)
{
    const struct message question = {.type = MESSAGE_COLLATERAL, .collateral = {{item, 1}}};
    char failure[128];
    (void)remote_ask_all(r, &question, MESSAGE_COLLATERAL_TAKEN, REMOTE_WAIT_ALL);

    *ret_stored = 0;
    for (size_t i = 0; i < r->count; i++) {
        if (r->nodes[i]->answer == NULL)
            continue;
        take_outcome(r->nodes[i]);
        *ret_stored += r->nodes[i]->err.code == 0;
    }
    if (*ret_stored == r->voter_count)
        return 0;

    (void)snprintf(failure, sizeof(failure),
                   *ret_stored > 0 ? "some nodes lack %s, so run this command again" : "no node has taken %s", what);
    return remote_explain(r, failure, err);
}
