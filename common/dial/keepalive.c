/* keepalive: one empty question to each member. */
#include "common/dial/keepalive.h"
#include "common/dial/fetch.h"
#include <stdlib.h>

struct keepalive {
    struct fetch *asked[DIAL_POOL_MAX];
    size_t count, answered;
    bool busy;
};

static void on_answer(void *arg, const struct msg_documents *documents, const struct err *err)
{
    struct keepalive *w = arg;
    (void)documents;
    (void)err;
    w->busy = ++w->answered < w->count;
}

struct keepalive *keepalive_start(uv_loop_t *loop, struct tls_context *tls, struct dial_pool *pool, const char *source,
                                  const struct document *roster, const struct document *chain)
{
    const struct fetch_want nothing = {.type = DOCUMENT_POLICY, .by_hash = true};
    struct keepalive *w = calloc(1, sizeof(*w));
    for (size_t i = 0; w != NULL && i < chain->chain.stage_count; i++) {
        const struct chain_stage *stage = &chain->chain.stages[i];
        for (size_t k = 0; k < stage->count && w->count < DIAL_POOL_MAX; k++) {
            const struct dial_target to = {
                .node = roster_find(roster, bytes_str(stage->members[k].node)), .source = source, .pool = pool};
            if (to.node != NULL &&
                fetch_start(loop, tls, &to, &nothing, 1, on_answer, w, &w->asked[w->count], NULL) == 0)
                w->count++;
        }
    }
    if (w != NULL)
        w->busy = w->count > 0;
    return w;
}

const bool *keepalive_busy(const struct keepalive *w)
{
    return &w->busy;
}

void keepalive_free(struct keepalive *w)
{
    for (size_t i = 0; w != NULL && i < w->count; i++)
        fetch_free(w->asked[i]);
    free(w);
}
