/* log_reader: fetches entries in pages, and adds each to the range that is compared with the checkpoint. */
#include "orchestrator/admin/ledger/log_reader.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/ledger/pruned.h"
#include "common/ledger/subtrees.h"
#include "orchestrator/admin/base/alloc.h"
#include <inttypes.h>
#include <stdlib.h>

#define PAGE_COUNT 1000u

/* ---- single requests */

int log_ask_page(const struct client_node *holder, const char *author, uint64_t from, uint64_t count,
                 struct message **ret, struct err *err)
{
    const struct message question = {MESSAGE_LOG_GET, .log_get = {bytes_str(author), from, count}};
    return node_access_ask(holder, &question, MESSAGE_ENTRIES, ret, err);
}

int log_ask_confirmed(const struct client_node *holder, const char *author, struct message **ret)
{
    const struct message question = {MESSAGE_SUBTREES_GET, .subtrees_get.author = bytes_str(author)};
    return node_access_ask(holder, &question, MESSAGE_SUBTREES, ret, NULL);
}

int log_ask_entries(const struct client_node *holder, const char *author, uint64_t from, uint64_t end, log_visit visit,
                    void *arg, struct err *err)
{
    while (from < end) {
        CLEANUP_POINTER(message_free) struct message *m = NULL;
        TRY(log_ask_page(holder, author, from, min_u64(end - from, PAGE_COUNT), &m, err));
        const struct msg_entries *page = &m->entries;
        if (page->entries.count == 0)
            break;

        /* A node that has pruned its log just now answers a request for entry 0 with a later one. */
        if (page->from != from)
            return err_set(err, from == 0 ? ERR_UNAVAILABLE : ERR_INTEGRITY,
                           "%s did not return entry %" PRIu64 " of %s", holder->node, from, author);
        for (size_t i = 0; i < page->entries.count && from < end; i++, from++)
            TRY(visit(arg, from, page->entries.at[i].entry, err));
    }
    return 0;
}

uint64_t log_ask_time(const struct client_node *holder, const char *author, uint64_t index)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL, *parsed = NULL;
    if (log_ask_page(holder, author, index, 1, &m, NULL) != 0 || m->entries.from != index ||
        m->entries.entries.count == 0)
        return 0;
    return entry_parse(m->entries.entries.at[0].entry, &parsed, NULL) == 0 ? parsed->entry.time_ms : 0;
}

/* ---- one copy */

int log_reader_open(struct log_reader *r, struct err *err)
{
    TRY(log_ask_page(r->holder, r->author->name, 0, 1, &r->first_page, err));
    const struct msg_entries *e = &r->first_page->entries;

    struct merkle_range pruned = {0};
    if (e->from > 0 && e->entries.count > 0 && !pruned_range(e->range.at, e->range.count, e->from, &pruned))
        return err_set(err, ERR_INTEGRITY, "%s returned neither entry 0 of %s nor the hashes of its pruned entries",
                       r->holder->node, r->author->name);

    r->minimum = pruned.size;
    r->head.size = LOG_UNSIGNED;
    if (e->checkpoint.len > 0)
        TRY(log_check_open(e->checkpoint, &r->author->log, &r->head, err));

    const bool can_resume = r->range->size > pruned.size && r->range->size < r->head.size;
    if (!can_resume || e->checkpoint.len == 0 || e->entries.count == 0)
        *r->range = pruned;
    return 0;
}

int log_reader_take(struct log_reader *r, struct bytes entry, struct err *err)
{
    merkle_leaf(entry, r->leaf);
    TRY(r->visit(r->arg, r->range->size, entry, err));
    merkle_range_append(r->range, r->leaf, NULL, NULL);
    return 0;
}

static int on_entry(void *reader, uint64_t, struct bytes entry, struct err *err)
{
    return log_reader_take(reader, entry, err);
}

int log_reader_read_to(struct log_reader *r, uint64_t end, struct err *err)
{
    return log_ask_entries(r->holder, r->author->name, r->range->size, end, on_entry, r, err);
}

int log_reader_skip_to(struct log_reader *r, uint64_t end, struct err *err)
{
    const struct message question = {MESSAGE_SUBTREES_GET,
                                     .subtrees_get = {bytes_str(r->author->name), r->range->size, end}};
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(node_access_ask(r->holder, &question, MESSAGE_SUBTREES, &m, err));
    if (!subtrees_append(r->range, end, m->subtrees.hashes))
        return err_set(err, ERR_INTEGRITY, "%s sent the wrong number of hashes for the log of %s", r->holder->node,
                       r->author->name);
    return 0;
}

int log_reader_finish(struct log_reader *r, struct err *err)
{
    TRY(log_reader_read_to(r, r->head.size, err));
    r->is_incomplete = r->range->size < r->head.size;
    if (r->head.size == LOG_UNSIGNED)
        return err_set(err, ERR_UNAVAILABLE, "that node has no signed checkpoint of it");
    return log_check_range(r->range, &r->head, err);
}

void log_reader_close(struct log_reader *r)
{
    message_free(r->first_page);
    r->first_page = NULL;
}

/* ---- choosing a copy */

/* Returns 0 unless the node shows a checkpoint that the author has signed. */
static uint64_t signed_size(const struct client_node *holder, const struct roster_node *author)
{
    CLEANUP(log_reader_close) struct log_reader r = {holder, author, .range = &(struct merkle_range){0}};
    const bool is_signed = log_reader_open(&r, &(struct err){0}) == 0 && r.head.size != LOG_UNSIGNED;
    return is_signed && !mutant("READER_LONGEST") ? r.head.size : 0;
}

void log_reader_choose(const struct client_config *config, const struct roster_node *author,
                       bool (*accepts)(void *arg, const struct client_node *holder), void *arg)
{
    const struct client_node *own = node_access_find(config, author->name);
    if (own != NULL && node_access_exists(own) && accepts(arg, own))
        return;

    uint64_t *ranks = alloc_zeroed(config->node_count + 1, sizeof(*ranks)); /* 0 once it was tried */
    for (size_t i = 0; i < config->node_count; i++)
        if (&config->nodes[i] != own && node_access_exists(&config->nodes[i]))
            ranks[i] = 1 + signed_size(&config->nodes[i], author);

    for (size_t best = 0;; ranks[best] = 0) {
        for (size_t i = 0; i < config->node_count; i++)
            best = ranks[i] > ranks[best] ? i : best;
        if (ranks[best] == 0 || accepts(arg, &config->nodes[best]))
            break;
    }
    free(ranks);
}
