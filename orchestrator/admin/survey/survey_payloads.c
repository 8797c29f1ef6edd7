/* survey_payloads: searches the nodes' lists, and asks for one byte of a value where a list says nothing. */
#include "orchestrator/admin/survey/survey_payloads.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include <stdlib.h>
#include <string.h>

static bool can_deliver(const struct survey_node *n)
{
    return n->view != NULL && n->state < SURVEY_UNREACHABLE && !n->ignores_payload_requests;
}

/* Returns one NULL for each node. */
static const struct message **new_questions(struct survey *s)
{
    return alloc_in(&s->memory, s->node_count, sizeof(const struct message *));
}

/* ---- the lists */

static int compare_listed(const void *a, const void *b)
{
    return memcmp(a, b, PAYLOAD_LISTED_LEN);
}

static void sort_list(struct bytes list) /* the survey owns the message */
{
    if (list.len > 0)
        qsort((void *)(uintptr_t)list.p, list.len / PAYLOAD_LISTED_LEN, PAYLOAD_LISTED_LEN, compare_listed);
}

static bool is_in_list(struct bytes list, const uint8_t hash[HASH_LEN])
{
    return list.len > 0 &&
           bsearch(hash, list.p, list.len / PAYLOAD_LISTED_LEN, PAYLOAD_LISTED_LEN, compare_listed) != NULL;
}

static bool lists_as_held(const struct survey_node *n, const uint8_t hash[HASH_LEN])
{
    return n->payloads != NULL && is_in_list(n->payloads->payloads.held, hash);
}

static bool lists_as_lacking(const struct survey_node *n, const uint8_t hash[HASH_LEN])
{
    return n->payloads != NULL && is_in_list(n->payloads->payloads.lacking, hash);
}

void survey_payloads_take(struct survey *s)
{
    const struct message question = {.type = MESSAGE_PAYLOADS_GET}, **questions = new_questions(s);

    for (size_t i = 0; i < s->node_count; i++)
        questions[i] = can_deliver(&s->nodes[i]) ? &question : NULL;
    (void)remote_ask_each(s->remote, questions, MESSAGE_PAYLOADS, REMOTE_WAIT_ALL);

    for (size_t i = 0; i < s->node_count; i++) {
        struct message *answer = s->remote->nodes[i]->answer;
        if (questions[i] == NULL || answer == NULL)
            continue;

        s->remote->nodes[i]->answer = NULL;
        s->nodes[i].payloads = answer;
        sort_list(answer->payloads.held);
        sort_list(answer->payloads.lacking);
    }
}

/* ---- one secret */

/* A node that does not answer is not asked again, because each request would wait for it. */
static unsigned count_answers(struct survey *s, const struct message *const *questions)
{
    unsigned count = 0;
    (void)remote_ask_each(s->remote, questions, MESSAGE_PAYLOAD, REMOTE_WAIT_ALL);
    for (size_t i = 0; i < s->node_count; i++) {
        const struct remote_node *node = s->remote->nodes[i];
        if (questions[i] == NULL)
            continue;

        count += node->answer != NULL;
        s->nodes[i].ignores_payload_requests = node->err.code == ERR_DEADLINE || node->err.code == ERR_UNAVAILABLE;
    }
    return count;
}

/* Workloads try only the candidates of payload_holders_find, so a copy elsewhere does not count. */
void survey_payloads_count(struct survey *s, struct survey_secret *secret)
{
    const struct document *d = secret->envelope;
    if (!payload_is_on_nodes(&d->envelope))
        return;

    const struct message last_byte = {.type = MESSAGE_PAYLOAD_GET,
                                      .payload_get = {BYTES_OF(d->hash), d->envelope.payload_len - 1, 1}};
    const struct message **questions = new_questions(s);

    struct payload_holders holders;
    payload_holders_find(s->roster, s->status, d->envelope.payload_hash, &holders);
    secret->is_large = true;
    secret->intended_copy_count = (unsigned)holders.holder_count;

    bool has_questions = false;
    for (size_t i = 0; i < holders.count; i++) {
        const struct survey_node *n = survey_nodes_find(s, holders.at[i]->name);
        if (lists_as_held(n, d->hash)) {
            secret->copy_count++;
        } else if (can_deliver(n) && !lists_as_lacking(n, d->hash)) {
            questions[n - s->nodes] = &last_byte;
            has_questions = true;
        }
    }

    if (has_questions)
        secret->copy_count += count_answers(s, questions);
}

struct survey_payloads_summary survey_payloads_summarize(const struct survey *s)
{
    struct survey_payloads_summary sum = {.count = 0};
    for (size_t i = 0; i < s->secret_count; i++) {
        const struct survey_secret *secret = &s->secrets[i];
        if (!secret->is_large || secret->has_expired)
            continue;

        if (sum.count == 0 || secret->copy_count < sum.least_copy_count)
            sum.least_copy_count = secret->copy_count;
        sum.count++;
        sum.lost_count += secret->copy_count == 0;
        sum.incomplete_count += secret->copy_count > 0 && secret->copy_count < secret->intended_copy_count;
    }
    return sum;
}
