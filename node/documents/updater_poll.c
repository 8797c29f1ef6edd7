/* updater_poll: one question at a time.
 *
 *   RESTING ──▶ ASKING ────▶ READING ────▶ FETCHING ──────────▶ TAKING ──▶ RESTING
 *    its time    its status   in a worker   what it names, and   intake
 *                  └─ ours ───────┘         we lack: or nothing
 *
 * A status that is newer than ours is not taken at once, but together with what it names: else this node would refuse
 * everybody until the rest is here. */
#include "node/documents/updater_poll.h"
#include "common/base/log.h"
#include "common/documents/shelf_parts.h"
#include "node/documents/intake.h"
#include "node/documents/log_once.h"
#include "node/documents/updater_plan.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SIGNATURE_WANTS_MAX 16u /* policies in one turn: a server recalls no more for one question */
#define FIRST_MS 4000u          /* after the first TLS certificate, at most: all nodes may have started together */
#define LACKING_MS 5000u        /* at most, while nothing is released for want of parts */
#define FIRST_OVER_MS 1000u     /* while nothing can be released anyway */

struct updater_poll {
    struct papers *papers;
    const struct node *node;
    uv_loop_t *loop;
    void (*changed)(void *arg);
    void *arg;
    enum { RESTING, ASKING, READING, FETCHING, TAKING } state;
    bool began, stopped;
    uint64_t next_ms; /* monotonic */
    size_t turn, tried;
    name_text server; /* who is being asked */
    struct tls_context *tls;
    struct fetch *fetch;
    struct worker_job job;
    struct buf note; /* its status, and what a worker read in it */
    struct document *theirs;
    struct err why;
    struct intake *intake;
    struct log_once logged;
};

static uint64_t monotonic_ms(const struct updater_poll *a)
{
    return a->node->clock.monotonic_ms(a->node->clock.arg);
}

static enum updater_plan_status status_age(const struct updater_poll *a)
{
    return updater_plan_status(a->node->shelf, a->node->clock.now_ms(a->node->clock.arg));
}

static uint16_t chance(const struct updater_poll *a)
{
    uint8_t bytes[2] = {0};
    (void)!a->node->rng.fill(a->node->rng.arg, bytes, sizeof(bytes)); /* without any all nodes ask together: no harm */
    return (uint16_t)(bytes[0] << 8 | bytes[1]);
}

/* ---- the end of a question */

static void rest(struct updater_poll *a)
{
    a->state = RESTING;
    fetch_free(a->fetch);
    a->fetch = NULL;
    tls_context_unref(a->tls);
    a->tls = NULL;
    document_unref(a->theirs);
    a->theirs = NULL;
    buf_done(&a->note);
}

static void end_turn(struct updater_poll *a)
{
    a->tried = 0;
    a->turn++;
    a->next_ms = monotonic_ms(a) + updater_plan_pause_ms(status_age(a), chance(a));
}

/* It answered. As long as the status is over the others are asked as well; what a new one names may still be missing.
 */
static void answered(struct updater_poll *a, unsigned accepted)
{
    log_once_forget(&a->logged, a->server);
    rest(a);
    if (accepted > 0)
        a->tried = 0;
    else if (status_age(a) == UPDATER_STATUS_EXPIRED)
        a->tried++;
    else
        end_turn(a);
}

/* Said once until it answers again; the next one is asked with the next tick. */
static void failed(struct updater_poll *a, const struct err *err)
{
    if (log_once_is_new(&a->logged, a->server))
        log_warn("no newer documents from %s: %s; it is asked again now and then", a->server, err->text);
    rest(a);
    a->tried++;
}

/* ---- questions */

static void on_taken(void *arg, unsigned accepted, const struct err *err)
{
    struct updater_poll *a = arg;
    a->intake = NULL;
    if (err != NULL && log_once_is_new(&a->logged, err->text))
        log_warn("%s has a document that is not accepted: %s", a->server, err->text);
    if (accepted > 0) {
        log_info("%u new documents from %s", accepted, a->server);
        a->changed(a->arg);
    }
    answered(a, accepted);
}

static void on_documents(void *arg, const struct msg_documents *documents, const struct err *err)
{
    struct updater_poll *a = arg;
    struct err mine = {.code = 0};
    if (err == NULL) {
        int rc =
            intake_offer(a->papers, documents->notes.at, documents->notes.count, a->server, on_taken, a, &a->intake);
        if (rc != 0)
            (void)err_set(&mine, rc, "too busy to look at them");
    }
    if (err != NULL || mine.code != 0)
        failed(a, err != NULL ? err : &mine);
    else
        a->state = TAKING;
}

static void ask(struct updater_poll *a, const struct fetch_want *wants, size_t count, fetch_done done)
{
    struct err err = {.code = 0};
    struct dial_target to = {
        .node = roster_find(shelf_find(a->node->shelf, DOCUMENT_ROSTER, BYTES_NONE), bytes_str(a->server))};
    fetch_free(a->fetch);
    a->fetch = NULL;
    if (fetch_start(a->loop, a->tls, &to, wants, count, done, a, &a->fetch, &err) != 0)
        failed(a, &err);
}

/* theirs: newer than the one in force, or NULL. */
static void ask_for_rest(struct updater_poll *a, const struct document *theirs)
{
    const struct document *ours = shelf_find(a->node->shelf, DOCUMENT_STATUS, BYTES_NONE);
    struct fetch_want wants[FETCH_WANTS_MAX];
    size_t count =
        theirs != NULL || ours != NULL ? updater_plan_wants(a->node->shelf, theirs != NULL ? theirs : ours, wants) : 0;
    if (theirs != NULL && count == 0)
        wants[count++] = (struct fetch_want){.type = DOCUMENT_STATUS};
    if (count < FETCH_WANTS_MAX &&
        updater_plan_envelope(a->node->shelf, a->node->clock.now_ms(a->node->clock.arg), a->turn, &wants[count]))
        count++;
    if (count + SIGNATURE_WANTS_MAX <= FETCH_WANTS_MAX)
        count += updater_plan_signatures(a->node->shelf, a->turn, &wants[count], SIGNATURE_WANTS_MAX);
    if (count == 0) {
        answered(a, 0);
        return;
    }
    a->state = FETCHING;
    ask(a, wants, count, on_documents);
}

static void read_run(struct worker_job *job)
{
    struct updater_poll *a = (struct updater_poll *)((char *)job - offsetof(struct updater_poll, job));
    struct bytes text;
    if (note_text(buf_view(&a->note), &text, &a->why) == 0)
        (void)!document_parse(text, "its status", &a->theirs, &a->why);
}

static void read_done(struct worker_job *job, bool cancelled)
{
    struct updater_poll *a = (struct updater_poll *)((char *)job - offsetof(struct updater_poll, job));
    if (a->theirs != NULL && a->theirs->type != DOCUMENT_STATUS)
        (void)err_set(&a->why, ERR_FORMAT, "it sent something else than its status");
    if (a->stopped || cancelled)
        rest(a);
    else if (a->why.code != 0)
        failed(a, &a->why);
    else {
        assert(a->theirs != NULL);
        ask_for_rest(a, updater_plan_is_ahead(a->node->shelf, a->theirs) ? a->theirs : NULL);
    }
}

static void on_status(void *arg, const struct msg_documents *documents, const struct err *err)
{
    struct updater_poll *a = arg;
    const struct document *ours = shelf_find(a->node->shelf, DOCUMENT_STATUS, BYTES_NONE);
    a->why = (struct err){.code = 0};
    if (err == NULL && documents->notes.count == 0)
        (void)err_set(&a->why, ERR_DOCUMENTS, "it has no status document");
    if (err != NULL || a->why.code != 0) {
        failed(a, err != NULL ? err : &a->why);
        return;
    }
    struct bytes newest = documents->notes.at[0].text; /* behind it may stand one that others have missed */
    if (ours != NULL && bytes_equal(newest, ours->note)) {
        ask_for_rest(a, NULL);
        return;
    }
    buf_init(&a->note, NOTE_MAX);
    buf_put(&a->note, newest);
    a->job = (struct worker_job){.run = read_run, .done = read_done};
    if (!buf_ok(&a->note) || worker_submit(a->node->workers, &a->job) != 0) {
        (void)err_set(&a->why, ERR_BUSY, "too busy to read its status");
        failed(a, &a->why);
        return;
    }
    a->state = READING;
}

static void begin(struct updater_poll *a, const struct leaf *l)
{
    const struct roster_node *server =
        updater_plan_server(a->node->shelf, a->node->config->name, status_age(a), a->turn, a->tried);
    if (server == NULL) {
        end_turn(a);
        return;
    }
    struct err err = {.code = 0};
    struct bytes identity = BYTES(server->identity.der, server->identity.len);
    struct tls_settings s = {.leaf_der = leaf_der(l), .leaf_key = leaf_key(l), .anchors = &identity, .anchor_count = 1};
    struct fetch_want status = {.type = DOCUMENT_STATUS};
    memcpy(a->server, server->name, sizeof(a->server));
    if (tls_context_new(&s, &a->tls, &err) != 0) {
        failed(a, &err);
        return;
    }
    a->state = ASKING;
    ask(a, &status, 1, on_status);
}

/* ---- from outside */

int updater_poll_new(struct papers *p, uv_loop_t *loop, void (*changed)(void *arg), void *arg,
                     struct updater_poll **ret)
{
    struct updater_poll *a = calloc(1, sizeof(*a));
    if (a == NULL)
        return ERR_NOMEM;
    a->papers = p;
    a->node = p->node;
    a->loop = loop;
    a->changed = changed;
    a->arg = arg;
    *ret = a;
    return 0;
}

static bool lacks_parts(const struct shelf *s)
{
    return shelf_incomplete(s, DOCUMENT_STATUS) != NULL ||
           (shelf_incomplete(s, DOCUMENT_INVENTORY) != NULL && shelf_missing_inventory(s) != NULL);
}

void updater_poll_tick(struct updater_poll *a, const struct leaf *l)
{
    if (a->stopped || a->state != RESTING || l == NULL || leaf_key(l) == NULL)
        return;
    if (!a->began) {
        a->began = true;
        a->turn = chance(a);
        uint64_t first_ms = status_age(a) == UPDATER_STATUS_EXPIRED ? FIRST_OVER_MS : FIRST_MS;
        a->next_ms = monotonic_ms(a) + first_ms * chance(a) / 65536;
    }
    if (lacks_parts(a->node->shelf) && a->next_ms > monotonic_ms(a) + LACKING_MS)
        a->next_ms = monotonic_ms(a) + LACKING_MS;
    if (monotonic_ms(a) >= a->next_ms)
        begin(a, l);
}

void updater_poll_stop(struct updater_poll *a)
{
    a->stopped = true;
    if (a->intake != NULL)
        intake_detach(a->intake);
    a->intake = NULL;
    if (a->state != READING) /* else a worker has it */
        rest(a);
}

void updater_poll_free(struct updater_poll *a)
{
    if (a == NULL)
        return;
    rest(a);
    free(a);
}
