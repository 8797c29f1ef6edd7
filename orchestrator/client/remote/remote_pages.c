/* remote_pages: keeps a cursor for each node. A node that never ends its list is abandoned once a majority has. */
#include "orchestrator/client/remote/remote_pages.h"
#include "common/base/minmax.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/client/remote/remote_connection.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ROUNDS_MAX 8192u
#define EXTRA_ROUNDS 2u /* after a majority has finished */
#define CURSOR_MAX 256u
#define PROGRESS_MS 2000u

struct page_reader {
    struct message question;
    uint8_t cursor[CURSOR_MAX];
    bool is_complete, has_page;
    struct err failure;
};

static void take_page(struct remote_node *n, size_t index, const struct remote_pages *pages, struct page_reader *reader)
{
    const struct message *page = n->answer;
    if (page == NULL) {
        if (!n->connection->was_late)
            reader->failure = n->err;
        return;
    }

    const bool is_items = page->type == MESSAGE_ITEMS;
    const struct bytes next = is_items ? page->items.next : page->secrets.next;
    struct bytes *after = is_items ? &reader->question.items_get.after : &reader->question.secrets_get.after;
    reader->has_page = true;
    if (pages->take(pages->arg, index, page, &reader->failure) != 0)
        return;

    if (next.len == 0)
        reader->is_complete = true;
    else if (next.len > CURSOR_MAX || bytes_equal(next, *after))
        (void)err_set(&reader->failure, ERR_FORMAT, "its list does not advance");
    else
        *after = BYTES(memcpy(reader->cursor, next.p, next.len), next.len);
}

/* Returns how many nodes have finished. Once some have, one more answer than necessary is awaited, so that a node that
 * sends endless pages cannot keep a slower one from finishing. */
static size_t read_round(struct remote *r, const struct remote_pages *pages, struct page_reader *readers,
                         const struct message **questions, size_t complete, size_t *ret_asked)
{
    struct remote_round round = {.questions = questions, .limit_ms = REMOTE_TRANSFER_MS};
    size_t asked = 0;
    for (size_t i = 0; i < r->count; i++) {
        const bool is_unfinished = !readers[i].is_complete && readers[i].failure.code == 0;
        const bool is_active =
            r->nodes[i]->is_voter && is_unfinished && (complete < r->majority || readers[i].has_page);
        questions[i] = is_active ? &readers[i].question : NULL;
        asked += is_active;
        if (is_active && pages->prepare != NULL)
            pages->prepare(pages->arg, i, &readers[i].question);
    }
    *ret_asked = asked;

    round.expected = pages->question.type == MESSAGE_ITEMS_GET ? MESSAGE_ITEMS : MESSAGE_SECRETS;
    round.need = complete < r->majority ? r->majority - complete + (complete > 0) : 0;
    round.need = min_size(round.need, asked);
    if (asked > 0)
        (void)remote_round_run(r, &round);

    for (size_t i = 0; i < r->count; i++)
        if (questions[i] != NULL) {
            take_page(r->nodes[i], i, pages, &readers[i]);
            complete += readers[i].is_complete;
        }
    return complete;
}

static size_t read_all(struct remote *r, const struct remote_pages *pages, struct page_reader *readers,
                       const struct message **questions)
{
    uint64_t progress_ms = loop_now_ms(r->private->loop) + PROGRESS_MS;
    size_t complete = 0, asked = 1;
    for (unsigned round = 0, extra = 0; asked > 0 && round < ROUNDS_MAX && extra < EXTRA_ROUNDS; round++) {
        extra += complete >= r->majority;
        complete = read_round(r, pages, readers, questions, complete, &asked);
        if (r->private->is_quiet || round < EXTRA_ROUNDS || loop_now_ms(r->private->loop) < progress_ms)
            continue;
        progress_ms = loop_now_ms(r->private->loop) + PROGRESS_MS;
        (void)fprintf(stderr, "enfilade: read %u pages of the nodes' lists\n", round + 1);
    }
    return complete;
}

int remote_pages_read(struct remote *r, const struct remote_pages *pages, bool *ret_complete, struct err *err)
{
    struct page_reader *readers = calloc(r->count, sizeof(*readers));
    const struct message **questions = calloc(r->count, sizeof(*questions));
    if (readers == NULL || questions == NULL) {
        free(readers);
        free(questions);
        return err_nomem(err);
    }

    for (size_t i = 0; i < r->count; i++)
        readers[i].question = pages->question;
    size_t complete = read_all(r, pages, readers, questions);

    for (size_t i = 0; i < r->count; i++) {
        struct remote_node *n = r->nodes[i];
        n->err = readers[i].failure;
        if (n->is_voter && !readers[i].is_complete && n->err.code == 0)
            (void)err_set(&n->err, ERR_DEADLINE, "it did not finish its list in time");
        if (ret_complete != NULL)
            ret_complete[i] = readers[i].is_complete;
    }

    free(readers);
    free(questions);
    return complete >= r->majority ? 0 : remote_explain(r, pages->what, err);
}
