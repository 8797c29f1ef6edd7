/* chronicle: reads each log from the first node that has it whole, and keeps what is to be told of its entries. */
#include "orchestrator/cli/audit/chronicle.h"
#include "common/base/clock.h"
#include "common/ledger/entry.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define PROGRESS_MS 1000u

struct reading {
    struct chronicle *chronicle;
    size_t node;
    uint64_t count;
    struct merkle_range range;
};

const char *chronicle_node(const struct chronicle *c, const struct event *e)
{
    return c->roster->roster.nodes[e->node].name;
}

const char *chronicle_keep(struct chronicle *c, struct bytes text)
{
    char *copy = text.len > 0 ? arena_alloc(&c->memory, text.len + 1, 1) : NULL;
    return copy != NULL ? memcpy(copy, text.p, text.len) : NULL;
}

void chronicle_progress(struct chronicle *c, const char *doing, size_t node, uint64_t index)
{
    struct clock clock = clock_system();
    uint64_t now_ms = clock.monotonic_ms(clock.arg);
    if (now_ms < c->progress_ms)
        return;
    if (c->progress_ms > 0)
        (void)fprintf(stderr, "%s %s: entry %" PRIu64 "\n", doing, c->roster->roster.nodes[node].name, index);
    c->progress_ms = now_ms + PROGRESS_MS;
}

/* With a day to spare, so that no walk is cut in two. */
static bool is_wanted(const struct chronicle *c, const struct msg_entry *e)
{
    return e->type != ENTRY_FRONTIER && e->time_ms + DAY_MS >= c->filter.since_ms &&
           (e->time_ms < DAY_MS || e->time_ms - DAY_MS < c->filter.until_ms);
}

static int make_room(struct chronicle *c, struct err *err)
{
    if (c->event_count < c->event_room)
        return 0;
    size_t room = c->event_room > 0 ? 2 * c->event_room : 1024;
    if (room > CHRONICLE_EVENTS_MAX)
        return err_set(err, ERR_TOO_LONG, "more than %u entries: choose a shorter time with --since and --until",
                       CHRONICLE_EVENTS_MAX);
    struct event *grown = realloc(c->events, room * sizeof(*grown));
    if (grown == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    c->events = grown;
    c->event_room = room;
    return 0;
}

static int add_event(struct reading *r, uint64_t index, const struct msg_entry *e, struct bytes entry, struct err *err)
{
    struct chronicle *c = r->chronicle;
    TRY(make_room(c, err));
    struct event *v = &c->events[c->event_count++];
    *v = (struct event){.node = r->node,
                        .index = index,
                        .time_ms = e->time_ms,
                        .type = e->type,
                        .code = e->code,
                        .count = e->count > 0 ? e->count : 1,
                        .has_walk = e->walk_id.len == WALK_ID_LEN};
    if (v->has_walk)
        memcpy(v->walk_id, e->walk_id.p, WALK_ID_LEN);
    if (e->policy_hash.len == HASH_LEN)
        v->policy = shelf_find_hash(c->shelf->shelf, DOCUMENT_POLICY, e->policy_hash.p);
    if (e->subject.len == HASH_LEN && e->secret.len == HASH_LEN) {
        memcpy(v->subject, e->subject.p, HASH_LEN);
        memcpy(v->secret, e->secret.p, HASH_LEN);
    }
    if (e->approvers.count == 0)
        return 0;
    v->entry = BYTES(chronicle_keep(c, entry), entry.len);
    return v->entry.p != NULL ? 0 : err_set(err, ERR_NOMEM, "out of memory");
}

static int on_entry(void *arg, uint64_t index, struct bytes entry, struct err *err)
{
    struct reading *r = arg;
    uint8_t leaf[HASH_LEN];
    struct message *m = NULL;
    r->count++;
    merkle_leaf(entry, leaf);
    merkle_range_append(&r->range, leaf, NULL, NULL);
    chronicle_progress(r->chronicle, "reading the log of", r->node, index);
    TRY(entry_parse(entry, &m, err));
    int rc = is_wanted(r->chronicle, &m->entry) ? add_event(r, index, &m->entry, entry, err) : 0;
    message_free(m);
    return rc;
}

static bool is_altered(int code)
{
    return code == ERR_INTEGRITY || code == ERR_SIGNATURE || code == ERR_FORMAT;
}

/* All of it, signed by its author. */
static int judge_log(const struct reading *r, struct bytes note, struct err *err)
{
    const struct roster_node *author = &r->chronicle->roster->roster.nodes[r->node];
    struct checkpoint c;
    uint8_t root[HASH_LEN];
    if (note.len == 0)
        return err_set(err, ERR_UNAVAILABLE, "nothing of it is signed there");
    TRY(checkpoint_open(note, &author->log, &c, err));
    if (r->range.size < c.size) /* a mirror's newest note may run ahead of its entries */
        return err_set(err, ERR_UNAVAILABLE, "incomplete: %" PRIu64 " of %" PRIu64 " entries", r->range.size, c.size);
    merkle_range_root(&r->range, root);
    return memcmp(root, c.root, HASH_LEN) == 0
               ? 0
               : err_set(err, ERR_INTEGRITY, "its entries do not give the root that %s signed", author->name);
}

bool chronicle_is_altered(const struct source *s)
{
    return is_altered(s->err.code);
}

/* From one holder: all of it, or nothing. An error only if the chronicle itself cannot go on. */
static int read_log(struct chronicle *c, size_t node, const struct client_node *holder, struct err *err)
{
    struct source *s = &c->source[node];
    struct reading r = {.chronicle = c, .node = node};
    struct buf note;
    struct err why = {0};
    if (s->holder != NULL || holder == NULL || holder->control == NULL)
        return 0;
    s->first = c->event_count;
    buf_init(&note, CHECKPOINT_MAX);
    int rc = audit_read(holder, c->roster->roster.nodes[node].name, on_entry, &r, &r.range, &note, &why);
    if (rc == 0)
        rc = judge_log(&r, buf_view(&note), &why);
    buf_done(&note);
    if (rc == 0) {
        s->holder = holder->node;
        s->size = r.range.size;
        s->read_count = r.count;
        s->count = c->event_count - s->first;
        return 0;
    }
    if (c->event_count == c->event_room && (rc == ERR_TOO_LONG || rc == ERR_NOMEM))
        return err_set(err, rc == ERR_TOO_LONG ? ERR_USAGE : rc, "%s", why.text);
    c->event_count = s->first;
    if (s->err.code == 0 || (is_altered(rc) && !is_altered(s->err.code))) {
        s->err = why;
        (void)err_wrap(&s->err, rc, "at %s", holder->node);
    }
    return 0;
}

int chronicle_read(struct chronicle *c, struct err *err)
{
    const struct client_config *config = c->shelf->config;
    c->source = arena_alloc(&c->memory, c->roster->roster.count + 1, sizeof(*c->source));
    if (c->source == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    for (size_t i = 0; i < c->roster->roster.count; i++) {
        const struct client_node *own = audit_node(config, c->roster->roster.nodes[i].name);
        if ((c->roster->roster.nodes[i].roles & NODE_HSM) == 0)
            continue;
        TRY(read_log(c, i, own, err));
        for (size_t k = 0; k < config->node_count; k++)
            if (&config->nodes[k] != own)
                TRY(read_log(c, i, &config->nodes[k], err));
    }
    return 0;
}

void chronicle_done(struct chronicle *c)
{
    free(c->events);
    arena_done(&c->memory);
}
