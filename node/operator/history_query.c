/* history_query: copies the names of the stored logs and one page of rosters out of the store. */
#include "node/operator/history_query.h"
#include "node/documents/roster_history.h"
#include "node/ledger/mirror.h"
#include <stdlib.h>
#include <string.h>

#define LOGS_MAX 4096u
#define PAGE_COUNT_MAX 64u
#define PAGE_BYTES_MAX ((size_t)2 * 1024 * 1024)

struct query {
    struct worker_job job;
    struct store *store;
    struct store_txn *txn;
    uint64_t skip; /* rosters */
    name_text names[LOGS_MAX];
    struct msg_held_log logs[LOGS_MAX];
    struct msg_note rosters[PAGE_COUNT_MAX];
    size_t log_count, roster_count;
    struct buf notes;
    struct err err;
    void (*done)(void *arg, const struct message *answer, const struct err *err);
    void *arg;
};

/* A copy with a damaged record is listed too, so that the attempt to read it reports the damage. */
static bool add_log(void *arg, struct bytes author, [[maybe_unused]] struct bytes record)
{
    struct query *r = arg;
    struct mirror_state state = {.minimum = 0};

    if (!name_ok(author))
        return true; /* this node's own log */
    if (r->log_count == LOGS_MAX) {
        (void)err_set(&r->err, ERR_FULL, "the store holds more than %u logs", LOGS_MAX);
        return false;
    }
    if (mirror_state(r->txn, author, &state, NULL) == 0 && state.held.size == 0)
        return true;

    memcpy(r->names[r->log_count], author.p, author.len);
    r->logs[r->log_count] = (struct msg_held_log){bytes_str(r->names[r->log_count]), state.held.size};
    r->log_count++;
    return true;
}

static bool add_roster(void *arg, struct bytes note)
{
    struct query *r = arg;
    if (r->skip > 0) {
        r->skip--;
        return true;
    }
    if (note.len > PAGE_BYTES_MAX - r->notes.len)
        return false;

    buf_put(&r->notes, note);
    r->rosters[r->roster_count].text.len = note.len;
    return ++r->roster_count < PAGE_COUNT_MAX;
}

static void read_run(struct worker_job *job)
{
    struct query *r = (struct query *)job;
    int rc = store_begin(r->store, false, &r->txn, &r->err);
    if (rc == 0)
        rc = store_scan(r->txn, STORE_MIRRORS, BYTES_NONE, add_log, r);
    if (rc == 0)
        rc = roster_history_each(r->txn, add_roster, r);
    store_abort(r->txn);

    if (r->err.code == 0)
        r->err.code = rc == 0 && !buf_ok(&r->notes) ? ERR_NOMEM : rc;
}

static void on_read(struct worker_job *job, bool cancelled)
{
    struct query *r = (struct query *)job;
    const struct message answer = {.type = MESSAGE_HISTORY,
                                   .history = {{r->logs, r->log_count}, {r->rosters, r->roster_count}}};

    if (cancelled)
        (void)err_set(&r->err, ERR_CLOSED, "the node is stopping");
    if (r->err.code == 0)
        for (size_t i = 0, at = 0; i < r->roster_count; at += r->rosters[i++].text.len)
            r->rosters[i].text.p = r->notes.p + at;

    r->done(r->arg, r->err.code == 0 ? &answer : NULL, r->err.code == 0 ? NULL : &r->err);
    buf_done(&r->notes);
    free(r);
}

int history_query_start(const struct node *n, const struct msg_history_get *question,
                        void (*done)(void *arg, const struct message *answer, const struct err *err), void *arg)
{
    struct query *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return ERR_NOMEM;

    r->job = (struct worker_job){.run = read_run, .done = on_read};
    r->store = n->store;
    r->skip = question->skip;
    r->done = done;
    r->arg = arg;
    buf_init(&r->notes, PAGE_BYTES_MAX);

    if (worker_submit(n->store_thread, &r->job) == 0)
        return 0;
    free(r);
    return ERR_BUSY;
}
