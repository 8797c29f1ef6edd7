/* frontier: FRONTIER entries: what this node holds of the others, written into its own log.
 *
 * Each costs a round of cosignatures, and every node answers another's entry with one. So there is
 * at most one in limits.frontier_s; only what did not fit or was not written follows sooner.
 * In a large network even that is an entry a node for a single walk. There it also waits for twice
 * as many entries of others as there are nodes, so that all FRONTIER entries together are half of
 * the rest at most; or until the oldest news has waited for LONE_INTERVALS.
 *
 * One is written only when another's log has gained an entry that is no FRONTIER itself. It names
 * what has changed since the last one, by name, and as much as fits: the next goes on after its
 * last name. Its root is that of an RFC 6962 tree over the newest of everything that has been named
 * since the last START entry, in order of names (context_frontier). The log of a node that has left
 * is named at once when a peer asks for it (former_logs.c). */
#include "common/walk/context.h"
#include "node/replication/inside.h"
#include <stdlib.h>
#include <string.h>

#define LONE_INTERVALS 60u  /* of limits.frontier_s */
#define SLOW_DELAY_MS 5000u /* after the first news, so that a slow token finishes the walk that caused it first */

struct frontier_entry {
    struct log_append append;
    struct mesh *mesh;
    struct mesh_log *log[MESH_FRONTIER_ITEMS];
    struct tree_head head[MESH_FRONTIER_ITEMS];
    struct msg_frontier_item items[MESH_FRONTIER_ITEMS];
    size_t count;
    uint8_t root[HASH_LEN];
};

void frontier_done(struct mesh *m)
{
    free(m->frontier);
}

/* The first field of an entry is its type, in canonical bytes. */
static bool is_frontier(struct bytes entry)
{
    return entry.len >= 2 && entry.p[0] == 0x08 && entry.p[1] == ENTRY_FRONTIER;
}

void frontier_news(struct mesh *m, uint32_t author, const struct message *segment)
{
    for (size_t i = 0; i < segment->segment.entries.count; i++) {
        struct bytes entry = segment->segment.entries.at[i].entry;
        if (!is_frontier(entry)) {
            m->members[author]->news = true;
            if (m->news_count++ == 0)
                m->news_ms = mesh_now(m);
        }
        if (pruned_is_said(entry) && m->prune_at != 0) {
            m->prune_at = mesh_now(m);
            m->prune_said = true;
        }
    }
}

bool frontier_name(struct mesh *m, struct mesh_log *log, const struct tree_head *head)
{
    if (head_equal(&log->listed, head))
        return true;

    if (head->size > log->to_list.size) {
        log->to_list = *head;
        m->has_log_to_list = true;
        m->frontier_ms = min_u64(m->frontier_ms, mesh_now(m));
    }
    return false;
}

struct by_name {
    struct mesh_log *log;
    struct tree_head held;
    bool is_chosen;
};

static int compare(const void *a, const void *b)
{
    const struct by_name *x = a, *y = b;
    return strcmp(x->log->name, y->log->name);
}

/* Those that have changed, from the one after the last that was named on, in circles: where more change than fit, each
 * has its turn. What does not fit stays news. */
static void choose(struct mesh *m, struct by_name *order, size_t count)
{
    size_t chosen = 0, first = 0;
    while (first < count && strcmp(order[first].log->name, m->frontier_last) <= 0)
        first++;
    for (size_t i = 0; i < count; i++) {
        struct by_name *at = &order[(first + i) % count];
        const struct mesh_log *o = at->log;
        struct gossip_author a = {.active = false};
        if (o->member != GOSSIP_NONE)
            gossip_author(m->gossip, o->member, &a);
        at->held = o->to_list.size > a.held.size ? o->to_list : a.held;
        bool is_changed = !head_equal(&at->held, &o->listed) && at->held.size > 0;
        at->is_chosen = is_changed && chosen < MESH_FRONTIER_ITEMS;
        m->has_log_to_list |= is_changed && !at->is_chosen && o->is_former;
        if (is_changed && !at->is_chosen)
            continue;
        if (o->member != GOSSIP_NONE)
            m->members[o->member]->news = false;
        if (!at->is_chosen)
            continue;
        chosen++;
        memcpy(m->frontier_last, o->name, sizeof(m->frontier_last));
    }
}

static void collect(struct mesh *m, struct by_name *order, size_t count)
{
    struct frontier_entry *f = m->frontier;
    struct merkle_range range;
    merkle_range_init(&range);
    f->count = 0;
    m->has_log_to_list = false;
    choose(m, order, count);
    for (size_t i = 0; i < count; i++) {
        const struct mesh_log *o = order[i].log;
        struct tree_head now = o->listed;
        uint8_t inner[HASH_LEN], leaf[HASH_LEN];
        if (order[i].is_chosen) {
            f->log[f->count] = order[i].log;
            now = f->head[f->count++] = order[i].held;
        }
        if (now.size == 0)
            continue;
        context_frontier(bytes_str(o->name), now.size, now.root, inner);
        merkle_leaf(BYTES_OF(inner), leaf);
        merkle_range_append(&range, leaf, NULL, NULL);
    }
    merkle_range_root(&range, f->root);
    for (size_t i = 0; i < f->count; i++)
        f->items[i] = (struct msg_frontier_item){
            .node = bytes_str(f->log[i]->name), .size = f->head[i].size, .root = BYTES_OF(f->head[i].root)};
}

static void not_written(struct mesh *m)
{
    m->has_log_to_list = true;
    m->frontier_ms = mesh_now(m) + MESH_FRONTIER_MS;
}

static void on_written(struct log_append *a, const struct err *err)
{
    struct frontier_entry *f = a->arg;
    struct mesh *m = f->mesh;
    m->frontier_writing = false;
    if (err != NULL && err->code != ERR_TOKEN)
        not_written(m);
    else
        for (size_t i = 0; i < f->count; i++) {
            f->log[i]->listed = f->head[i];
            f->log[i]->listed_size = a->entry_index + 1;
        }
    if ((err == NULL || err->code == ERR_TOKEN) && f->count < MESH_FRONTIER_ITEMS) {
        m->news_count = 0;
        m->news_ms = mesh_now(m);
    }
    mesh_leave(m);
}

static bool has_news(const struct mesh *m)
{
    for (uint32_t i = 1; i < m->member_count; i++)
        if (m->members[i]->news)
            return true;
    return false;
}

static bool is_worth_it(const struct mesh *m)
{
    if (node_log_is_slow(m->node->log) && mesh_now(m) - m->news_ms < SLOW_DELAY_MS)
        return false;
    return m->member_count <= GOSSIP_DIRECT_MAX || m->news_count >= 2 * m->member_count ||
           mesh_now(m) - m->news_ms >= UINT64_C(1000) * LONE_INTERVALS * m->node->config->frontier_s;
}

static void write_entry(struct mesh *m)
{
    struct frontier_entry *f = m->frontier;
    f->mesh = m;
    f->append = (struct log_append){.arg = f, .done = on_written};
    f->append.entry = (struct msg_entry){.type = ENTRY_FRONTIER, .root = BYTES_OF(f->root)};
    f->append.entry.items.at = f->items;
    f->append.entry.items.count = f->count;

    /* This shows the verifier of a proof that the entry's date is from after the last reset of the clock. */
    const struct shelf *s = m->node->shelf;
    if (shelf_root(s) != NULL && shelf_root(s)->root.clock_resets > 0)
        f->append.entry.count = node_log_order(m->node->log).resets;

    if (f->count < MESH_FRONTIER_ITEMS)
        m->frontier_ms = mesh_now(m) + UINT64_C(1000) * m->node->config->frontier_s;
    m->frontier_writing = node_log_append(m->node->log, &f->append) == 0;
    m->busy += m->frontier_writing;
    if (!m->frontier_writing)
        not_written(m);
}

void frontier_tick(struct mesh *m)
{
    uint64_t now = mesh_now(m);
    if (m->phase != MESH_OPEN || !m->told || m->node->draining || m->frontier_writing || now < m->frontier_ms)
        return;
    if (!m->has_log_to_list && (!has_news(m) || !is_worth_it(m)))
        return;
    struct by_name *order = calloc(m->log_count + 1, sizeof(*order));
    if (m->frontier == NULL)
        m->frontier = calloc(1, sizeof(*m->frontier));
    m->frontier_ms = now + MESH_FRONTIER_MS;
    size_t count = 0;
    for (size_t i = MESH_ME + 1; order != NULL && i < m->log_count; i++)
        order[count++] = (struct by_name){.log = m->logs[i]};
    if (order != NULL && m->frontier != NULL) {
        qsort(order, count, sizeof(*order), compare);
        collect(m, order, count);
        if (m->frontier->count > 0)
            write_entry(m);
    }
    free(order);
}
