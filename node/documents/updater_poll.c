/* updater_poll: fetches a server's status, and then the documents that it names.
 *
 *   IDLE ──▶ ASKING ────────▶ READING ──────▶ FETCHING ───────────▶ OFFERING ──▶ IDLE
 *            for its status   in a worker     the documents that    them to the
 *               └─ same as ours ──────────────▶ we lack, if any     intake
 *
 * A newer status is accepted only together with the documents that it names. Otherwise this node would refuse all
 * workloads until those had arrived. */
#include "node/documents/updater_poll.h"
#include "common/base/log.h"
#include "common/base/mutant.h"
#include "common/documents/schema.h"
#include "common/documents/shelf_parts.h"
#include "node/documents/intake.h"
#include "node/documents/log_once.h"
#include "node/documents/updater_plan.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SIGNATURE_WANTS_MAX 16u /* policies per round; a server loads no more than this for one request */
#define FIRST_MS 4000u          /* the first poll is spread over this time, since all nodes may start together */
#define MISSING_PARTS_MS 5000u  /* the longest pause while missing parts block all releases */
#define FIRST_EXPIRED_MS 1000u  /* replaces FIRST_MS if the status has expired */

struct updater_poll {
    struct papers *papers;
    const struct node *node;
    uv_loop_t *loop;
    void (*changed)(void *arg);
    void *arg;
    enum { IDLE, ASKING, READING, FETCHING, OFFERING } state;
    bool began, stopped;
    uint64_t next_ms; /* monotonic */
    size_t round, tried;
    name_text server; /* the server that is being polled */
    struct tls_context *tls;
    struct fetch *fetch;
    struct worker_job job;
    struct buf note; /* the server's status; a worker parses it into `theirs` if `root` verifies it */
    struct document *root;
    struct document *theirs;
    struct err why;
    struct intake *intake;
    struct log_once logged;
};

static enum updater_plan_status status_state(const struct updater_poll *a)
{
    return updater_plan_status(a->node->shelf, clock_now_ms(&a->node->clock));
}

static uint16_t jitter(const struct updater_poll *a)
{
    uint8_t bytes[2] = {0};
    /* On failure, all nodes poll at the same time, which is harmless. */
    (void)!a->node->rng.fill(a->node->rng.arg, bytes, sizeof(bytes));
    return (uint16_t)(bytes[0] << 8 | bytes[1]);
}

/* ---- ending a poll */

static void end_poll(struct updater_poll *a)
{
    a->state = IDLE;
    fetch_free(a->fetch);
    a->fetch = NULL;
    tls_context_unref(a->tls);
    a->tls = NULL;
    document_unref(a->theirs);
    a->theirs = NULL;
    document_unref(a->root);
    a->root = NULL;
    buf_done(&a->note);
}

static void end_round(struct updater_poll *a)
{
    a->tried = 0;
    a->round++;
    a->next_ms = clock_monotonic_ms(&a->node->clock) + updater_plan_pause_ms(status_state(a), jitter(a));
}

/* The server has answered. After new documents, polling starts over, because a new status may name more. While the
 * status is expired, the other nodes are asked too. */
static void answered(struct updater_poll *a, unsigned accepted)
{
    log_once_forget(&a->logged, a->server);
    end_poll(a);

    if (accepted > 0)
        a->tried = 0;
    else if (status_state(a) == UPDATER_STATUS_EXPIRED)
        a->tried++;
    else
        end_round(a);
}

/* Logs each kind of failure once until the server answers again. The next tick polls the next server. */
static void failed(struct updater_poll *a, const struct err *err)
{
    if (log_once_is_new_failure(&a->logged, a->server, err->code))
        log_warn("cannot fetch newer documents from %s: %s; retrying periodically", a->server, err->text);
    end_poll(a);
    a->tried++;
}

/* ---- requests */

static void on_intake_done(void *arg, unsigned accepted, const struct err *err)
{
    struct updater_poll *a = arg;
    a->intake = NULL;
    if (err != NULL && log_once_is_new(&a->logged, err->text))
        log_warn("%s sent a document that was not accepted: %s", a->server, err->text);

    if (accepted > 0) {
        log_info("%u new documents from %s", accepted, a->server);
        a->changed(a->arg);
    }
    answered(a, accepted);
}

static void on_documents(void *arg, const struct msg_documents *documents, const struct err *err)
{
    struct updater_poll *a = arg;
    if (err != NULL) {
        failed(a, err);
        return;
    }

    int rc =
        intake_offer(a->papers, documents->notes.at, documents->notes.count, a->server, on_intake_done, a, &a->intake);
    if (rc != 0) {
        const struct err mine = {rc, "this node is too busy to verify them"};
        failed(a, &mine);
        return;
    }
    a->state = OFFERING;
}

static void ask(struct updater_poll *a, const struct fetch_want *wants, size_t count, fetch_done done)
{
    struct err err = {.code = 0};
    struct dial_target to = {.node = roster_find(shelf_roster(a->node->shelf), bytes_str(a->server))};

    fetch_free(a->fetch);
    a->fetch = NULL;
    if (fetch_start(a->loop, a->tls, &to, wants, count, done, a, &a->fetch, &err) != 0)
        failed(a, &err);
}

/* `theirs` is a status that is newer than ours, or NULL. One that our root cannot verify may follow a newer root. */
static void ask_for_rest(struct updater_poll *a, const struct document *theirs, bool may_lack_root)
{
    const struct document *status = theirs != NULL ? theirs : shelf_status(a->node->shelf);
    struct fetch_want wants[FETCH_WANTS_MAX];
    size_t count = status != NULL ? updater_plan_wants(a->node->shelf, status, wants) : 0;
    if (may_lack_root)
        count = updater_plan_add_new_root(a->node->shelf, wants, count);
    if (theirs != NULL && count == 0)
        wants[count++] = (struct fetch_want){.type = DOCUMENT_STATUS};

    /* Use the remaining room to ask for lists of removals, a renewed envelope and owners' signatures. */
    count += updater_plan_lists(a->node->shelf, &wants[count], FETCH_WANTS_MAX - count);
    if (count < FETCH_WANTS_MAX &&
        updater_plan_envelope(a->node->shelf, clock_now_ms(&a->node->clock), a->round, &wants[count]))
        count++;
    if (count + SIGNATURE_WANTS_MAX <= FETCH_WANTS_MAX)
        count += updater_plan_signatures(a->node->shelf, a->round, &wants[count], SIGNATURE_WANTS_MAX);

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
    const struct bytes note = buf_view(&a->note);
    struct bytes text;
    if (note_text(note, &text, &a->why) != 0)
        return;

    if (document_type_of(text) != DOCUMENT_STATUS)
        (void)err_set(&a->why, ERR_FORMAT, "it sent a document that is not a status");
    else if (document_check_role(note, &a->root->root, ROLE_STATUS, NULL) == 0 || mutant("SIGNATURE_FIRST"))
        (void)!document_parse(text, "its status", &a->theirs, &a->why);
}

static void read_done(struct worker_job *job, bool cancelled)
{
    struct updater_poll *a = (struct updater_poll *)((char *)job - offsetof(struct updater_poll, job));
    if (a->stopped || cancelled)
        end_poll(a);
    else if (a->why.code != 0)
        failed(a, &a->why);
    else if (a->theirs == NULL)
        ask_for_rest(a, NULL, true);
    else
        ask_for_rest(a, updater_plan_is_ahead(a->node->shelf, a->theirs) ? a->theirs : NULL, false);
}

static void on_status(void *arg, const struct msg_documents *documents, const struct err *err)
{
    struct updater_poll *a = arg;
    const struct document *ours = shelf_status(a->node->shelf);
    a->why = (struct err){.code = 0};
    if (err == NULL && documents->notes.count == 0)
        (void)err_set(&a->why, ERR_DOCUMENTS, "it has no status document");
    if (err != NULL || a->why.code != 0) {
        failed(a, err != NULL ? err : &a->why);
        return;
    }

    struct bytes newest = documents->notes.at[0].text; /* a baseline may follow it */
    if (ours != NULL && bytes_equal(newest, ours->note)) {
        ask_for_rest(a, NULL, false);
        return;
    }

    buf_init(&a->note, NOTE_MAX);
    buf_put(&a->note, newest);
    a->root = document_ref(shelf_root(a->node->shelf));
    a->job = (struct worker_job){.run = read_run, .done = read_done};
    if (!buf_ok(&a->note) || worker_submit(a->node->workers, &a->job) != 0) {
        (void)err_set(&a->why, ERR_BUSY, "this node is too busy to read the status");
        failed(a, &a->why);
        return;
    }
    a->state = READING;
}

static void begin(struct updater_poll *a, const struct leaf *l)
{
    const struct roster_node *server =
        updater_plan_server(a->node->shelf, a->node->config->name, status_state(a), a->round, a->tried);
    if (server == NULL) {
        end_round(a);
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
    if (a->node->sync != NULL && a->node->peer_has_same_status(a->node->sync, a->server))
        ask_for_rest(a, NULL, false);
    else
        ask(a, &status, 1, on_status);
}

/* ---- the interface */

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
    if (a->stopped || a->state != IDLE || l == NULL || leaf_key(l) == NULL)
        return;

    if (!a->began) {
        a->began = true;
        a->round = jitter(a);
        uint64_t first_ms = status_state(a) == UPDATER_STATUS_EXPIRED ? FIRST_EXPIRED_MS : FIRST_MS;
        a->next_ms = clock_monotonic_ms(&a->node->clock) + first_ms * jitter(a) / 65536;
    }

    if (lacks_parts(a->node->shelf) && a->next_ms > clock_monotonic_ms(&a->node->clock) + MISSING_PARTS_MS)
        a->next_ms = clock_monotonic_ms(&a->node->clock) + MISSING_PARTS_MS;

    if (clock_monotonic_ms(&a->node->clock) >= a->next_ms)
        begin(a, l);
}

void updater_poll_stop(struct updater_poll *a)
{
    a->stopped = true;
    if (a->intake != NULL)
        intake_detach(a->intake);
    a->intake = NULL;
    if (a->state != READING) /* otherwise a worker is using it */
        end_poll(a);
}

void updater_poll_free(struct updater_poll *a)
{
    if (a == NULL)
        return;
    end_poll(a);
    free(a);
}
