/* keepalive: sends one request to each member. */
#include "common/dial/keepalive.h"
#include "common/dial/fetch.h"
#include <stdlib.h>

struct keepalive {
    struct fetch *requests[DIAL_POOL_MAX];
    size_t count, answered;
    bool busy;
};

static void on_answer(void *arg, const struct msg_documents *, const struct err *)
{
    struct keepalive *k = arg;
    k->answered++;
    k->busy = k->answered < k->count;
}

struct keepalive *keepalive_start(uv_loop_t *loop, struct tls_context *tls, struct dial_pool *pool, const char *source,
                                  const struct document *roster, const struct document *chain)
{
    const struct fetch_want nothing = {.type = DOCUMENT_POLICY, .by_hash = true};
    struct keepalive *k = calloc(1, sizeof(*k));
    if (k == NULL)
        return NULL;

    for (size_t i = 0; i < chain->chain.stage_count; i++) {
        const struct chain_stage *stage = &chain->chain.stages[i];
        for (size_t j = 0; j < stage->count && k->count < DIAL_POOL_MAX; j++) {
            const struct dial_target to = {
                .node = roster_find(roster, bytes_str(stage->members[j].node)), .source = source, .pool = pool};
            if (to.node != NULL &&
                fetch_start(loop, tls, &to, &nothing, 1, on_answer, k, &k->requests[k->count], NULL) == 0)
                k->count++;
        }
    }

    k->busy = k->count > 0;
    return k;
}

const bool *keepalive_busy(const struct keepalive *k)
{
    return &k->busy;
}

void keepalive_free(struct keepalive *k)
{
    if (k == NULL)
        return;

    for (size_t i = 0; i < k->count; i++)
        fetch_free(k->requests[i]);
    free(k);
}
