/* recover: the own log's missing tail comes back from a mirror, before anything is appended. */
#include "common/base/log.h"
#include "node/replication/inside.h"
#include <stdlib.h>
#include <string.h>

struct recovery {
    uint32_t peer;
    uint64_t from, next, to; /* entries [from, next) are back, [next, to) are missing */
    uint64_t before;         /* `next` when the core last named a peer */
    struct message *segment; /* being restored */
    uint64_t again_ms;       /* the peer was busy: it is asked again then; 0: it is not */
};

void recover_done(struct mesh *m)
{
    if (m->recovery != NULL)
        message_free(m->recovery->segment);
    free(m->recovery);
    m->recovery = NULL;
}

/* The core asks again when this does not lead to a new head in time. */
static void give_up(struct mesh *m, const char *why)
{
    log_warn("entries %llu to %llu of this node's own log could not be fetched from %s: %s",
             (unsigned long long)m->recovery->next, (unsigned long long)m->recovery->to - 1,
             m->members[m->recovery->peer]->name, why);
    recover_done(m);
}

static void ask_next(struct mesh *m);

static void on_restored(void *arg, const struct err *err)
{
    struct mesh *m = arg;
    struct recovery *r = m->recovery;
    uint64_t count = r->segment->segment.entries.count, first = r->segment->segment.from;
    message_free(r->segment);
    r->segment = NULL;
    mesh_leave(m);
    if (err != NULL)
        give_up(m, err->text);
    else if (first + count <= r->next)
        give_up(m, "the answer contained no new entries");
    else if (m->stopping)
        recover_done(m);
    else {
        r->next = first + count;
        ask_next(m);
    }
}

static bool is_busy(const struct message *answer)
{
    return mesh_call_is_busy(answer) ||
           (answer != NULL && answer->type == MESSAGE_SEGMENT_ANSWER && answer->segment_answer.result == GOSSIP_BUSY);
}

static void on_segment(struct mesh_call *c, struct message *answer)
{
    struct mesh *m = c->mesh;
    struct recovery *r = m->recovery;
    if (is_busy(answer)) {
        r->again_ms = mesh_now(m) + MESH_RETRY_MS;
        return;
    }
    if (answer == NULL || answer->type != MESSAGE_SEGMENT || !bytes_is(answer->segment.author, m->node->config->name) ||
        (answer->segment.from > r->next && (r->next > 0 || answer->segment.range.count == 0))) {
        bool lacks = answer != NULL && answer->type == MESSAGE_SEGMENT_ANSWER;
        give_up(m, lacks ? "it no longer has them (pruned or damaged?)" : "no usable answer");
        return;
    }
    answer->segment.session = BYTES_NONE;
    r->segment = answer;
    c->taken = true;
    int rc = node_log_restore(m->node->log, &answer->segment, on_restored, m);
    if (rc == 0) {
        m->busy++;
        return;
    }
    give_up(m, err_advice_text(rc));
}

static void ask_next(struct mesh *m)
{
    struct recovery *r = m->recovery;
    if (r->next >= r->to) {
        log_warn("this node's log was shorter than a checkpoint that it once signed (was its disk rolled back?): "
                 "restored entries %llu to %llu from %s",
                 (unsigned long long)r->from, (unsigned long long)r->to - 1, m->members[r->peer]->name);
        if (m->phase == MESH_RECOVERING)
            m->phase = MESH_STARTING;
        recover_done(m);
        return;
    }
    struct mesh_call *c = mesh_call_new(m, r->peer, on_segment);
    if (c == NULL) {
        give_up(m, "out of memory");
        return;
    }
    struct message get = {.type = MESSAGE_SEGMENT_GET,
                          .segment_get = {.author = bytes_str(m->node->config->name), .from = r->next}};
    mesh_call_send(c, &get);
}

void recover_tick(struct mesh *m)
{
    struct recovery *r = m->recovery;
    if (r == NULL || r->again_ms == 0 || mesh_now(m) < r->again_ms)
        return;
    r->again_ms = 0;
    ask_next(m);
}

void recover_start(struct mesh *m, const struct gossip_action *a)
{
    uint8_t root[HASH_LEN];
    uint64_t size = 0;
    struct recovery *r = m->recovery;
    if (r != NULL) { /* it goes on by itself, but not for ever with a peer that is busy */
        r->peer = r->next == r->before ? a->peer : r->peer;
        r->before = r->next;
        return;
    }
    m->recovery = calloc(1, sizeof(*m->recovery));
    if (m->recovery == NULL)
        return; /* the core asks again */
    node_log_head(m->node->log, &size, root);
    *m->recovery = (struct recovery){.peer = a->peer, .from = size, .next = size, .before = size, .to = a->head.size};
    m->phase = MESH_RECOVERING;
    log_warn("this node's log ends at entry %llu, and %s holds %llu: fetching the rest before appending anything",
             (unsigned long long)size, m->members[a->peer]->name, (unsigned long long)a->head.size);
    ask_next(m);
}
