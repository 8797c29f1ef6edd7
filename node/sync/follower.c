/* follower: asks for a page of the feed, fetches the missing documents in batches, and waits until they are on disk.
 *
 *   PAUSED ──▶ DIALING ──▶ ASKING ──▶ step ──┬──▶ FETCHING ──▶ OFFERING ──▶ step     64 documents
 *     ▲                      ▲               ├──▶ WRITING ────────────────▶ step     the disk is behind
 *     │                      └───────────────┘    the page is done
 *     └── after any failure
 *
 * With a new or restored store, LEARNING copies the other node's reservations before this node counts as caught up.
 *
 * A document that cannot be accepted does not stop the feed. The follower goes on, and returns to it later. */
#include "node/sync/follower.h"
#include "common/base/log.h"
#include "common/base/minmax.h"
#include "common/dial/fetch.h"
#include "node/documents/intake.h"
#include "node/documents/notes.h"
#include "node/sync/reservation_copy.h"
#include <string.h>

#define WAIT_MS 3000u         /* how long the other node may keep a FeedGet; short, to detect a dead connection */
#define ANSWER_MS 5000u       /* for any answer, in addition to that */
#define PAUSE_FIRST_MS 200u   /* after a failure; it doubles up to one of the next two */
#define PAUSE_MAX_MS 2000u    /* for a node that cannot be reached */
#define REFUSED_MAX_MS 30000u /* for one that refuses us or misbehaves, because each attempt adds a line to a log */
#define NO_STATUS_MS 1000u    /* between requests while this node has no status */
#define RETRY_FIRST_MS 1000u
#define RETRY_MAX_MS 600000u
#define WRITE_MS 2000u    /* after waiting this long for the disk, it looks for newer current documents */
#define BACKLOG_MAX 256u  /* unwritten documents, which the shelf cannot evict */
#define PAGES_PER_TICK 4u /* limits the work that a node with an endless feed can cause */

static uint64_t now_ms(const struct follower *f)
{
    return clock_monotonic_ms(&f->host->papers->node->clock);
}

static bool has_status(const struct follower *f)
{
    return shelf_last_status(f->host->papers->node->shelf) != NULL;
}

static uint64_t doubled(uint64_t ms, uint64_t first_ms, uint64_t max_ms)
{
    return min_u64(ms == 0 ? first_ms : 2 * ms, max_ms);
}

void follower_init(struct follower *f, struct follower_host *host, const char *name)
{
    *f = (struct follower){.host = host};
    WORDS_COPY(f->name, name);
    sync_state_get_cursor(host->papers->node, name, &f->done);
    f->cursor = f->done;
    f->reservations.is_due = sync_state_origin(host->papers->node) != SYNC_STORE_INTACT;
    f->reservations.next.len = 1; /* a zero byte comes before every key */
}

static void pause_for(struct follower *f, uint64_t ms)
{
    feed_items_done(&f->page.items);
    f->state = FOLLOWER_PAUSED;
    f->until_ms = now_ms(f) + ms;
}

void follower_stop(struct follower *f)
{
    if (f->intake != NULL)
        intake_detach(f->intake);
    dial_close(f->dial);
    tls_context_unref(f->tls);
    f->intake = NULL;
    f->dial = NULL;
    f->tls = NULL;
    memset(f->status_hash, 0, HASH_LEN);

    feed_items_done(&f->page.items);
    root_pages_done(&f->page.roots);
    f->state = FOLLOWER_PAUSED;
}

/* Logs one line until a page succeeds completely, so that the other node cannot fill the log. */
static void report(struct follower *f, enum log_level level, const char *what, const struct err *why)
{
    if (!f->was_reported && has_status(f))
        log_line(level, "%s %s: %s", what, f->name, why->text);
    f->was_reported = true;
}

static void fail(struct follower *f, const struct err *why)
{
    bool is_unreachable = why->code == ERR_DEADLINE || why->code == ERR_UNAVAILABLE || why->code == ERR_BUSY ||
                          (why->code == ERR_CLOSED && !f->was_connected);
    report(f, is_unreachable || why->code == ERR_CLOSED ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "cannot copy documents from",
           why);

    f->has_failed = true;
    f->pause_ms = doubled(f->pause_ms, PAUSE_FIRST_MS, is_unreachable ? PAUSE_MAX_MS : REFUSED_MAX_MS);
    follower_stop(f);
    pause_for(f, f->pause_ms);
}

static void fail_with(struct follower *f, int code, const char *text)
{
    struct err why = {.code = 0};
    (void)err_set(&why, code, "%s", text);
    fail(f, &why);
}

static void send_request(struct follower *f, const struct message *m, unsigned deadline_ms)
{
    struct err why = {.code = 0};
    struct conn *c = dial_conn(f->dial);
    int rc = conn_send(c, m, &why);
    if (rc != 0)
        fail_with(f, rc, why.code != 0 ? why.text : err_advice_text(rc));
    else
        conn_deadline(c, deadline_ms, "waiting for its answer");
}

/* ---- pages */

static void ask_for_page(struct follower *f)
{
    /* When a retry is due, go back to the last cursor before which everything is stored. */
    if (f->retry.at_ms != 0 && now_ms(f) >= f->retry.at_ms && !f->page.has_more) {
        f->cursor = f->done;
        f->retry.has_gap = false;
        f->retry.at_ms = 0;
        f->retry.is_running = true;
        f->wants_current = true;
    }

    uint64_t wait_ms = WAIT_MS;
    if (f->wants_current || !has_status(f))
        wait_ms = 0;
    else if (f->page.has_more)
        wait_ms = 1; /* 0 would ask for the current documents again */

    const struct message m = {.type = MESSAGE_FEED_GET,
                              .feed_get = {.cursor = BYTES(f->cursor.at, f->cursor.len), .wait_ms = wait_ms}};
    f->state = FOLLOWER_ASKING;
    f->pages_this_tick++;
    send_request(f, &m, (unsigned)wait_ms + ANSWER_MS);
}

/* A newly seen document is retried soon, and one that fails again less and less often. */
static void plan_retry(struct follower *f)
{
    if (f->retry.is_running && f->retry.at_ms != 0)
        return;

    f->retry.pause_ms = doubled(f->retry.is_running ? f->retry.pause_ms : 0, RETRY_FIRST_MS, RETRY_MAX_MS);
    uint64_t at_ms = now_ms(f) + f->retry.pause_ms;
    if (f->retry.at_ms == 0 || at_ms < f->retry.at_ms)
        f->retry.at_ms = at_ms;
}

/* An old policy or roster that was delivered and refused is given up, because no root that this node has verifies
 * it. An envelope or record may only be waiting for its policy, and the list of a removal for its root. */
static bool needs_retry(const struct follower *f, const struct feed_item *item)
{
    bool may_wait = document_type_info(item->row.type)->is_of_secret || item->row.type == DOCUMENT_REMOVAL;
    bool is_final =
        item->kind == FEED_KIND_STORED && !may_wait && item->was_delivered && !f->page.was_refused_for_space;
    return item->was_asked && !is_final && feed_item_presence(item, f->host->papers) == FEED_MISSING;
}

static void ask_for_reservations(struct follower *f)
{
    const struct sync_cursor *next = &f->reservations.next;
    const struct message m = {.type = MESSAGE_FEED_GET, .feed_get.reservations_after = BYTES(next->at, next->len)};
    f->state = FOLLOWER_LEARNING;
    send_request(f, &m, ANSWER_MS);
}

/* The other node leaves out the numbers that its documents show, so its feed is read once more afterwards. */
static void on_reservations(struct follower *f, const struct msg_feed *page)
{
    int rc = ERR_FORMAT;
    if (page->cursor.len <= SYNC_CURSOR_MAX)
        rc = reservation_copy_take(f->host->papers->node, page);
    if (rc != 0) {
        fail_with(f, rc, rc == ERR_FORMAT ? "its reservations are malformed" : err_advice_text(rc));
        return;
    }

    f->reservations.row_count += page->reservations.count;
    if (page->cursor.len > 0)
        f->reservations.page_count++;
    f->reservations.is_due = page->cursor.len > 0 && f->reservations.page_count < RESERVATION_COPY_PAGES_MAX &&
                             f->reservations.row_count < RESERVATION_COPY_ROWS_MAX;
    if (!f->reservations.is_due) {
        f->wants_current = true;
        ask_for_page(f);
        return;
    }

    memcpy(f->reservations.next.at, page->cursor.p, page->cursor.len);
    f->reservations.next.len = page->cursor.len;
    ask_for_reservations(f);
}

static void finish_page(struct follower *f)
{
    bool is_complete = true;
    for (size_t i = 0; i < f->page.items.count; i++)
        if (needs_retry(f, &f->page.items.at[i])) {
            is_complete = false;
            f->retry.has_gap = f->retry.has_gap || i >= f->page.items.current_count;
        }
    if (!is_complete)
        plan_retry(f);

    /* The saved cursor stays before a missing document, so that a restart does not skip it. */
    f->cursor = f->page.end;
    if (!f->retry.has_gap && !bytes_equal(BYTES(f->done.at, f->done.len), BYTES(f->cursor.at, f->cursor.len))) {
        f->done = f->cursor;
        f->is_unsaved = true;
    }

    bool learns = !f->page.has_more && f->reservations.is_due;
    if (!f->page.has_more && !learns) {
        f->has_caught_up = true;
        f->retry.is_running = false;
        f->was_reported = f->was_reported && f->retry.at_ms != 0;
    }

    f->has_failed = false;
    f->wants_current = false;
    f->pause_ms = 0;
    pause_for(f, 0);

    if (learns)
        ask_for_reservations(f);
    else if (f->page.has_more && f->pages_this_tick < PAGES_PER_TICK)
        ask_for_page(f);
}

/* ---- the documents of a page */

/* Current documents and stored ones are never in one batch, because the former decide how the latter are verified.
 * Returns false if nothing before `end` is wanted. */
static bool ask_for_batch(struct follower *f, size_t end)
{
    struct msg_document_want wants[FETCH_WANTS_MAX];
    struct message m = {.type = MESSAGE_GET_DOCUMENTS, .get_documents = {.wants = {.at = wants}}};
    size_t count = 0, i = f->page.next;
    for (; i < end && count < FETCH_WANTS_MAX; i++) {
        struct feed_item *item = &f->page.items.at[i];
        if (f->retry.is_running)
            papers_store_again(f->host->papers, item->row.type, item->row.hash);
        if (!feed_items_wants(&f->page.items, i, f->host->papers))
            continue;

        item->was_asked = true;
        wants[count++] = (struct msg_document_want){.type = bytes_str(document_type_name(item->row.type)),
                                                    .hash = BYTES_OF(item->row.hash)};
    }
    f->page.batch_end = i;
    if (count == 0) {
        f->page.next = end;
        return false;
    }

    m.get_documents.wants.count = count;
    f->state = FOLLOWER_FETCHING;
    send_request(f, &m, ANSWER_MS);
    return true;
}

static bool has_unwritten(const struct follower *f)
{
    const struct papers *p = f->host->papers;
    if (p->unwritten_count + p->writing == 0)
        return false;

    for (size_t i = f->page.items.current_count; i < f->page.items.count; i++)
        if (feed_item_presence(&f->page.items.at[i], p) == FEED_UNWRITTEN)
            return true;
    return false;
}

/* If the disk stays behind, the same page is requested again, so that a new status still arrives. */
static void wait_for_disk(struct follower *f)
{
    if (f->state != FOLLOWER_WRITING)
        f->until_ms = now_ms(f) + WRITE_MS;
    f->state = FOLLOWER_WRITING;
    if (now_ms(f) >= f->until_ms)
        pause_for(f, 0);
}

static void step(struct follower *f)
{
    const struct papers *p = f->host->papers;
    if (f->page.next < f->page.items.current_count && ask_for_batch(f, f->page.items.current_count))
        return;

    f->has_nothing = !has_status(f);
    if (f->has_nothing) {
        pause_for(f, NO_STATUS_MS);
        return;
    }

    bool has_backlog = f->page.next < f->page.items.count && p->unwritten_count + p->writing > BACKLOG_MAX;
    if (!has_backlog && ask_for_batch(f, f->page.items.count))
        return;
    if (has_backlog || has_unwritten(f))
        wait_for_disk(f);
    else
        finish_page(f);
}

static void on_refused(void *arg, const struct err *why)
{
    struct follower *f = arg;
    if (why->code == ERR_BUSY || why->code == ERR_NOMEM || why->code == ERR_STORAGE)
        f->page.local_error = *why;
    else
        report(f, LOG_LEVEL_WARN, "cannot accept a document from", why);

    for (size_t i = f->page.next; i < f->page.batch_end && i < f->page.items.count; i++)
        f->page.items.at[i].may_be_refused = true;
    f->page.was_refused_for_space = f->page.was_refused_for_space || why->code == ERR_FULL;
}

static void on_offered(void *arg, unsigned accepted, const struct err *)
{
    struct follower *f = arg;
    f->intake = NULL;
    f->host->accepted_count += accepted;
    f->host->changed(f->host->arg); /* also for past rosters, which do not count as accepted */

    if (f->state != FOLLOWER_OFFERING)
        return; /* the node has stopped in that call */
    if (f->page.local_error.code != 0)
        fail(f, &f->page.local_error);
    else
        step(f);
}

/* An answer may be cut short, so the rest of the batch is requested again until an answer has nothing new. */
static void on_documents(struct follower *f, const struct msg_documents *documents)
{
    struct notes notes = {.are_replicas = true};
    int rc = documents->notes.count <= FETCH_WANTS_MAX ? 0 : ERR_TOO_LONG;
    for (size_t i = 0; i < documents->notes.count && rc == 0; i++)
        if (feed_items_deliver(&f->page.items, f->page.next, f->page.batch_end, documents->notes.at[i].text))
            rc = notes_add(&notes, documents->notes.at[i].text, f->name);

    bool has_notes = notes.count > 0;
    f->state = FOLLOWER_OFFERING;
    if (rc == 0 && has_notes)
        rc = intake_notes(f->host->papers, &notes, on_refused, on_offered, f, &f->intake);
    notes_done(&notes);

    if (rc != 0) {
        fail_with(f, rc, rc == ERR_TOO_LONG ? "it sent more documents than were requested" : err_advice_text(rc));
    } else if (!has_notes) {
        f->page.next = f->page.batch_end;
        step(f);
    }
}

/* The roster comes with the roots, because they may invalidate the one that this node has. */
static void ask_for_roots(struct follower *f)
{
    struct msg_document_want wants[] = {{.type = bytes_str("root"), .name = bytes_str(f->page.roots.name)},
                                        {.type = bytes_str("roster")}};
    f->state = FOLLOWER_FETCHING;
    send_request(f, &(struct message){.type = MESSAGE_GET_DOCUMENTS, .get_documents.wants = {wants, 2}}, ANSWER_MS);
}

static void on_root_page(struct follower *f, const struct msg_documents *documents)
{
    const struct msg_documents *all = &f->page.roots.all;
    if (root_pages_add(&f->page.roots, documents)) {
        ask_for_roots(f);
        return;
    }

    f->page.items.lacks_root_pages = false;
    f->state = FOLLOWER_OFFERING;
    int rc = intake_offer(f->host->papers, all->notes.at, all->notes.count, f->name, on_offered, f, &f->intake);
    root_pages_done(&f->page.roots);
    if (rc != 0)
        fail_with(f, rc, err_advice_text(rc));
}

static void note_status(struct follower *f)
{
    for (size_t i = 0; i < f->page.items.current_count; i++) {
        const struct feed_item *item = &f->page.items.at[i];
        if (item->kind == FEED_KIND_CURRENT && item->row.type == DOCUMENT_STATUS)
            memcpy(f->status_hash, item->row.hash, HASH_LEN);
    }
}

bool follower_has_same_status(const struct follower *f)
{
    return shelf_find_hash(f->host->papers->node->shelf, DOCUMENT_STATUS, f->status_hash) != NULL;
}

static void on_feed(struct follower *f, const struct msg_feed *feed)
{
    int rc = feed->cursor.len > 0 && feed->cursor.len <= SYNC_CURSOR_MAX ? 0 : ERR_FORMAT;
    memset(&f->page, 0, sizeof(f->page));
    if (rc == 0)
        rc = feed_items_read(feed, f->host->papers->node->shelf, &f->page.items);
    if (rc != 0) {
        fail_with(f, rc, rc == ERR_FORMAT ? "its feed is malformed" : err_advice_text(rc));
        return;
    }

    memcpy(f->page.end.at, feed->cursor.p, feed->cursor.len);
    f->page.end.len = feed->cursor.len;
    f->page.has_more = feed->has_more != 0;
    note_status(f);

    root_pages_name(f->host->papers->node->shelf, f->page.roots.name);
    if (f->page.items.lacks_root_pages)
        ask_for_roots(f);
    else
        step(f);
}

/* ---- the connection */

static bool is_allowed(void *arg, enum message_type type)
{
    const struct follower *f = arg;
    bool is_refusal = type == MESSAGE_DENY || type == MESSAGE_BUSY;
    if (f->state == FOLLOWER_ASKING || f->state == FOLLOWER_LEARNING)
        return is_refusal || type == MESSAGE_FEED;
    return f->state == FOLLOWER_FETCHING && (is_refusal || type == MESSAGE_DOCUMENTS);
}

static void on_message(void *arg, struct message *m)
{
    struct follower *f = arg;
    int code = m->type == MESSAGE_DENY ? err_from_wire((unsigned)m->deny.code) : ERR_BUSY;
    conn_deadline(dial_conn(f->dial), 0, "");

    if (!is_allowed(f, m->type))
        fail_with(f, ERR_ORDER, "it sent a message that was not requested");
    else if (m->type == MESSAGE_FEED && f->state == FOLLOWER_LEARNING)
        on_reservations(f, &m->feed);
    else if (m->type == MESSAGE_FEED)
        on_feed(f, &m->feed);
    else if (m->type == MESSAGE_DOCUMENTS && f->page.items.lacks_root_pages)
        on_root_page(f, &m->documents);
    else if (m->type == MESSAGE_DOCUMENTS)
        on_documents(f, &m->documents);
    else if (code == ERR_REFUSED) /* its usual text is about approvers */
        fail_with(f, code, "it does not accept this node as a member, so one of the two has an older roster or status");
    else
        fail_with(f, code, err_advice_text(code));

    message_free(m);
}

static void on_ready(void *arg, struct conn *, const struct tls_peer *)
{
    struct follower *f = arg;
    f->was_connected = true;
    f->wants_current = true;
    ask_for_page(f);
}

static void on_close(void *arg, const struct err *why)
{
    struct err copy = *why; /* it belongs to the dial that fail closes */
    fail(arg, &copy);
}

static void start_dialing(struct follower *f)
{
    static const struct dial_events events = {on_ready, on_message, on_close, is_allowed};
    const struct leaf *leaf = f->host->leaf;
    const struct document *roster = shelf_roster(f->host->papers->node->shelf);
    struct dial_target to = {.node = roster != NULL ? roster_find(roster, bytes_str(f->name)) : NULL};
    struct err why = {.code = 0};
    if (to.node == NULL || leaf == NULL || leaf_key(leaf) == NULL)
        return;

    struct bytes identity = BYTES(to.node->identity.der, to.node->identity.len);
    struct tls_settings settings = {
        .leaf_der = leaf_der(leaf), .leaf_key = leaf_key(leaf), .anchors = &identity, .anchor_count = 1};

    f->state = FOLLOWER_DIALING;
    f->was_connected = false;
    if (tls_context_new(&settings, &f->tls, &why) != 0 ||
        dial_start(f->host->loop, f->tls, &to, &events, f, &f->dial, &why) != 0)
        fail(f, &why);
}

void follower_tick(struct follower *f)
{
    f->pages_this_tick = 0;
    if (f->state == FOLLOWER_WRITING)
        step(f);
    if (f->state != FOLLOWER_PAUSED || now_ms(f) < f->until_ms)
        return;
    if (f->dial == NULL)
        start_dialing(f);
    else
        ask_for_page(f);
}

void follower_read_again(struct follower *f)
{
    f->done.len = 0;
    f->retry.has_gap = true;
    f->retry.at_ms = now_ms(f);
}

void follower_wake(struct follower *f)
{
    if (f->state == FOLLOWER_PAUSED && f->dial == NULL)
        f->until_ms = 0;
}
