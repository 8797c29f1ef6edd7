/* remote_ask: the requests of remote.h, and the message that explains why too few nodes granted one. */
#include "common/base/cleanup.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/client/remote/remote_connection.h"
#include <stdlib.h>
#include <string.h>

#define SLOW_ROUND_MS 1000u

struct remote_node *remote_find(const struct remote *r, const char *name)
{
    for (size_t i = 0; i < r->count; i++)
        if (str_equal(r->nodes[i]->name, name))
            return r->nodes[i];
    return NULL;
}

size_t remote_ask_all(struct remote *r, const struct message *question, enum message_type expected,
                      enum remote_wait wait)
{
    const bool waits_for_all = wait == REMOTE_WAIT_ALL;
    const struct remote_round round = {.question = question,
                                       .expected = expected,
                                       .need = waits_for_all ? r->voter_count : r->majority,
                                       .waits_for_all = waits_for_all};
    return remote_round_run(r, &round);
}

size_t remote_ask_each(struct remote *r, const struct message *const *questions, enum message_type expected,
                       enum remote_wait wait)
{
    struct remote_round round = {
        .questions = questions, .expected = expected, .waits_for_all = wait == REMOTE_WAIT_ALL};

    for (size_t i = 0; i < r->count; i++)
        round.need += questions[i] != NULL;
    if (!round.waits_for_all && round.need > r->majority)
        round.need = r->majority;
    return remote_round_run(r, &round);
}

size_t remote_ask_within(struct remote *r, const struct message *const *questions, enum message_type expected,
                         unsigned limit_ms)
{
    const struct remote_round round = {
        .questions = questions, .expected = expected, .need = SIZE_MAX, .waits_for_all = true, .limit_ms = limit_ms};
    const bool was_quiet = r->private->is_quiet;

    r->private->is_quiet = true;
    size_t count = remote_round_run(r, &round);
    r->private->is_quiet = was_quiet;
    return count;
}

/* A host that is off fails only after seconds, even where the network reports that before the limit. */
size_t remote_ask_reachable(struct remote *r, const struct message **questions, enum message_type expected,
                            unsigned limit_ms)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->view == NULL && r->nodes[i]->connection->silent_until_ms > loop_now_ms(r->private->loop))
            questions[i] = NULL;

    const uint64_t start_ms = loop_now_ms(r->private->loop);
    const struct remote_round round = {
        .questions = questions, .expected = expected, .need = SIZE_MAX, .waits_for_all = true, .limit_ms = limit_ms};
    const size_t count = remote_round_run(r, &round);

    const uint64_t end_ms = loop_now_ms(r->private->loop);
    for (size_t i = 0; i < r->count && end_ms > start_ms + SLOW_ROUND_MS; i++)
        if (questions[i] != NULL && !r->nodes[i]->connection->is_ready)
            r->nodes[i]->connection->silent_until_ms = end_ms + limit_ms;
    return count;
}

int remote_ask(struct remote *r, struct remote_node *node, const struct message *question, enum message_type expected,
               struct message **ret_answer, struct err *err)
{
    const struct remote_round round = {
        .question = question, .only = node, .expected = expected, .need = 1, .waits_for_all = true};
    if (node->connection->silent_until_ms > loop_now_ms(r->private->loop))
        return err_set(err, ERR_DEADLINE, "%s: it did not answer in time", node->name);
    if (remote_round_run(r, &round) == 0)
        return err_set(err, node->err.code, "%s: %s", node->name, node->err.text);

    *ret_answer = node->answer;
    node->answer = NULL;
    return 0;
}

/* ---- explaining */

static bool has_failed(const struct remote_node *n)
{
    return n->is_voter && n->err.code != 0;
}

static bool has_same_reason(const struct remote_node *a, const struct remote_node *b)
{
    return has_failed(b) && str_equal(a->err.text, b->err.text);
}

static void list_reason(const struct remote *r, size_t first, struct buf *out)
{
    const struct remote_node *n = r->nodes[first];
    for (size_t i = 0; i < first; i++)
        if (has_same_reason(n, r->nodes[i]))
            return;

    buf_printf(out, "%s%s", out->len > 0 ? "; " : "", n->name);
    for (size_t i = first + 1; i < r->count; i++)
        if (has_same_reason(n, r->nodes[i]))
            buf_printf(out, ", %s", r->nodes[i]->name);
    buf_printf(out, ": %.300s", n->err.text);
}

/* One node alone does not decide the exit code, unless the network is so small that it is needed for a majority. */
static int decisive_code(const struct remote *r)
{
    for (size_t i = 0; i < r->count; i++) {
        int code = has_failed(r->nodes[i]) ? r->nodes[i]->err.code : 0;
        size_t count = 0;
        if (code == 0 || code == ERR_CLOSED || code == ERR_DEADLINE)
            continue;

        for (size_t k = 0; k < r->count; k++)
            count += has_failed(r->nodes[k]) && r->nodes[k]->err.code == code;
        if (count + r->majority > r->voter_count)
            return code;
    }
    return ERR_UNAVAILABLE;
}

int remote_explain(const struct remote *r, const char *what, struct err *err)
{
    CLEANUP(buf_done) struct buf reasons = {.max = 4 * ERR_TEXT_MAX};
    for (size_t i = 0; i < r->count && buf_ok(&reasons); i++)
        if (has_failed(r->nodes[i]))
            list_reason(r, i, &reasons);

    return err_set(err, decisive_code(r), "%s%s%.*s", what, reasons.len > 0 ? ": " : "", (int)reasons.len,
                   reasons.len > 0 ? (const char *)reasons.p : "");
}
