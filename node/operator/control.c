/* control: status, explanations and ledger entries for the operator on this host. */
#include "node/operator/control.h"
#include "common/base/log.h"
#include "common/net/conn.h"
#include "common/net/socket_path.h"
#include "node/collateral/collateral_reply.h"
#include "node/documents/expiry_monitor.h"
#include "node/operator/exposures.h"
#include "node/operator/health.h"
#include "node/operator/history_query.h"
#include "node/operator/margins.h"
#include "node/operator/records_query.h"
#include "node/release/denial.h"
#include "node/replication/mesh.h"
#include "node/replication/scrub.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#define IDLE_MS 30000u
#define ENTRIES_MAX 1024u
#define PATH_BYTES 108u

struct client {
    struct control *control;
    struct conn *conn;
    bool closed; /* the connection is gone; a job is still under way */
    bool busy;
    struct worker_job job;
    struct err room; /* code 0: the store takes what is written */
    uint8_t denial_id[DENIAL_ID_LEN];
    struct buf record;
    struct client *next, *previous;
};

struct control {
    struct control_parts parts;
    uv_pipe_t listener;
    char path[PATH_BYTES];
    struct client *clients;
    bool listener_closed, is_deaf; /* deaf: the next connection found no memory */
    void (*stopped)(void *arg);    /* set: stopping */
    void *arg;
};

static void finish_stop(struct control *o)
{
    if (!o->listener_closed || o->clients != NULL)
        return;
    void (*stopped)(void *arg) = o->stopped;
    void *arg = o->arg;
    free(o);
    stopped(arg);
}

/* ---- answers */

static void reply(struct client *c, const struct message *m)
{
    struct err err = {.code = 0};
    c->busy = false;
    int rc = conn_send(c->conn, m, &err);
    if (rc != 0) {
        conn_abort(c->conn, rc, err.code != 0 ? err.text : "the answer could not be sent");
        return;
    }
    conn_pause(c->conn, false);
    conn_deadline(c->conn, IDLE_MS, "idle");
}

static void reply_error(struct client *c, int code)
{
    struct message m = {.type = MESSAGE_DENY, .deny = {.code = err_wire(code)}};
    reply(c, &m);
}

struct version_list {
    struct msg_document_version at[2048];
    size_t count;
};

static void add_version(void *arg, struct document *d)
{
    struct version_list *l = arg;
    if (l->count < sizeof(l->at) / sizeof(l->at[0]))
        l->at[l->count++] = (struct msg_document_version){bytes_str(document_type_name(d->type)), bytes_str(d->name),
                                                          d->version, BYTES_OF(d->hash)};
}

static struct mesh *mesh_of(const struct client *c)
{
    return c->control->parts.visits->mesh;
}

static const char *ledger_words(const struct mesh *m, char ret[ERR_TEXT_MAX + 16])
{
    char words[ERR_TEXT_MAX] = "";
    if (m != NULL)
        mesh_words(m, words);
    (void)snprintf(ret, ERR_TEXT_MAX + 16, "%s%s%s", m != NULL ? mesh_state(m) : "", words[0] != '\0' ? ": " : "",
                   words);
    return ret;
}

static void send_status(struct client *c)
{
    struct node *n = c->control->parts.node;
    struct version_list *versions = calloc(1, sizeof(*versions));
    if (versions == NULL) {
        reply_error(c, ERR_NOMEM);
        return;
    }
    shelf_each(n->shelf, add_version, versions);
    struct msg_counter counters[] = {
#define NODE_COUNTER(name) {bytes_str(#name), n->counters.name},
        NODE_COUNTERS(NODE_COUNTER)
#undef NODE_COUNTER
            {bytes_str("unverified"), scrub_left(mesh_of(c))},
        {bytes_str("closed_secrets"), n->closed_count},
    };
    uint8_t root[HASH_LEN] = {0};
    struct message m = {.type = MESSAGE_STATUS,
                        .status = {.network = bytes_str(n->config->network),
                                   .node = bytes_str(n->config->name),
                                   .role = bytes_str(n->config->hsm ? "hsm" : "config"),
                                   .version = bytes_str(ENFILADE_VERSION),
                                   .uptime_ms = n->clock.monotonic_ms(n->clock.arg) - n->started_ms,
                                   .token = bytes_str(n->token != NULL ? n->token->health(n->token) : "none")}};
    if (n->log != NULL) {
        node_log_head(n->log, &m.status.tree_size, root);
        m.status.root_hash = BYTES_OF(root);
    }
    m.status.documents.at = versions->at;
    m.status.documents.count = versions->count;
    m.status.counters.at = counters;
    m.status.counters.count = sizeof(counters) / sizeof(counters[0]);
    char words[ERR_TEXT_MAX + 16];
    m.status.ledger = bytes_str(ledger_words(mesh_of(c), words));
    struct err err = {.code = 0};
    if (n->config->hsm && health_refusal(n, mesh_of(c), &c->room, &err) != 0)
        m.status.refuses = bytes_str(err.text);
    const struct document *status = shelf_find(n->shelf, DOCUMENT_STATUS, BYTES_NONE);
    m.status.status_expires_ms = status != NULL ? status->expires_ms : 0;
    reply(c, &m);
    free(versions);
}

static void client_free(struct client *c)
{
    struct control *o = c->control;
    if (c->previous != NULL)
        c->previous->next = c->next;
    else
        o->clients = c->next;
    if (c->next != NULL)
        c->next->previous = c->previous;
    buf_done(&c->record);
    free(c);
    finish_stop(o);
}

/* A write that is given up: what is there for it is what a grant will find. */
static void status_run(struct worker_job *job)
{
    struct client *c = (struct client *)((char *)job - offsetof(struct client, job));
    struct store_txn *t = NULL;
    c->room = (struct err){.code = 0};
    if (store_begin(c->control->parts.node->store, true, &t, &c->room) == 0)
        (void)!store_put(t, STORE_META, bytes_str("room"), bytes_str("?"), false, &c->room);
    store_abort(t);
}

static void status_done(struct worker_job *job, bool cancelled)
{
    struct client *c = (struct client *)((char *)job - offsetof(struct client, job));
    (void)cancelled;
    if (c->closed)
        client_free(c);
    else
        send_status(c);
}

static void on_status(struct client *c, const struct message *in)
{
    const struct sweep *sweep = c->control->parts.sweep;
    (void)in;
    if (sweep->late_ticks > 0) { /* the question would wait behind it */
        c->room = sweep->disk;
        send_status(c);
        return;
    }
    c->job = (struct worker_job){.run = status_run, .done = status_done};
    if (worker_submit(c->control->parts.node->store_thread, &c->job) != 0)
        reply_error(c, ERR_BUSY);
}

static void on_health(struct client *c, const struct message *in)
{
    struct health *h = calloc(1, sizeof(*h));
    (void)in;
    if (h == NULL) {
        reply_error(c, ERR_NOMEM);
        return;
    }
    health_fill(c->control->parts.papers, mesh_of(c), h);
    reply(c, &h->message);
    free(h);
}

static void explain_run(struct worker_job *job)
{
    struct client *c = (struct client *)((char *)job - offsetof(struct client, job));
    struct store_txn *t = NULL;
    struct bytes record;
    if (store_begin(c->control->parts.node->store, false, &t, NULL) != 0)
        return;
    if (denial_find(t, BYTES_OF(c->denial_id), &record) == 0)
        buf_put(&c->record, record);
    store_abort(t);
}

static void explain_done(struct worker_job *job, bool cancelled)
{
    struct client *c = (struct client *)((char *)job - offsetof(struct client, job));
    struct message *m = NULL;
    (void)cancelled;
    if (c->closed) {
        client_free(c);
        return;
    }
    if (c->record.len == 0 || message_unpack(MESSAGE_EXPLAIN, buf_view(&c->record), &m, NULL) != 0)
        reply_error(c, ERR_NOT_FOUND);
    else
        reply(c, m);
    message_free(m);
    buf_done(&c->record);
}

static void on_explain(struct client *c, const struct message *in)
{
    if (in->explain_get.denial_id.len != DENIAL_ID_LEN) {
        reply_error(c, ERR_FORMAT);
        return;
    }
    memcpy(c->denial_id, in->explain_get.denial_id.p, DENIAL_ID_LEN);
    c->job = (struct worker_job){.run = explain_run, .done = explain_done};
    if (worker_submit(c->control->parts.node->store_thread, &c->job) != 0)
        reply_error(c, ERR_BUSY);
}

static void on_entries_read(void *arg, const struct message *answer, const struct err *err)
{
    struct client *c = arg;
    if (c->closed)
        client_free(c);
    else if (err != NULL)
        reply_error(c, err->code);
    else
        reply(c, answer);
}

static void on_entries(struct client *c, const struct message *in)
{
    uint64_t count = in->entries_get.count < ENTRIES_MAX ? in->entries_get.count : ENTRIES_MAX;
    struct node_log *log = c->control->parts.node->log;
    int rc = log != NULL ? node_log_read(log, in->entries_get.from, count, on_entries_read, c) : ERR_NOT_FOUND;
    if (rc != 0)
        reply_error(c, rc);
}

static void on_records(struct client *c, const struct message *in)
{
    int rc = records_query_start(c->control->parts.node, in, on_entries_read, c);
    if (rc != 0)
        reply_error(c, rc);
}

static void on_margins(struct client *c, const struct message *in)
{
    int rc = margins_query(c->control->parts.node, mesh_of(c), &in->margins_get, on_entries_read, c);
    if (rc != 0)
        reply_error(c, rc);
}

static void on_exposures(struct client *c, const struct message *in)
{
    (void)in;
    int rc = exposures_find(c->control->parts.node, on_entries_read, c);
    if (rc != 0)
        reply_error(c, rc);
}

/* ---- the ledger of the whole network */

static void on_audit(struct client *c, const struct message *in)
{
    struct message m = {.type = MESSAGE_AUDIT};
    (void)in;
    if (mesh_of(c) == NULL) {
        reply_error(c, ERR_NOT_FOUND);
        return;
    }
    mesh_audit(mesh_of(c), &m.audit);
    reply(c, &m);
}

static void on_log_get(struct client *c, const struct message *in)
{
    struct node *n = c->control->parts.node;
    const struct msg_log_get *g = &in->log_get;
    uint64_t count = g->count < ENTRIES_MAX ? g->count : ENTRIES_MAX;
    bool own = g->author.len == 0 || bytes_is(g->author, n->config->name);
    int rc = ERR_NOT_FOUND;
    if (own && n->log != NULL)
        rc = node_log_read(n->log, g->from, count, on_entries_read, c);
    else if (!own && mesh_of(c) != NULL)
        rc = mesh_read(mesh_of(c), g->author, g->from, count, on_entries_read, c);
    if (rc != 0)
        reply_error(c, rc);
}

static void on_forks(struct client *c, const struct message *in)
{
    (void)in;
    int rc = mesh_of(c) != NULL ? mesh_forks(mesh_of(c), on_entries_read, c) : ERR_NOT_FOUND;
    if (rc != 0)
        reply_error(c, rc);
}

static void on_history(struct client *c, const struct message *in)
{
    int rc = history_query_start(c->control->parts.node, &in->history_get, on_entries_read, c);
    if (rc != 0)
        reply_error(c, rc);
}

static void on_get_documents(struct client *c, const struct message *in)
{
    struct msg_note notes[PAPERS_REPLY_MAX];
    struct message m = {.type = MESSAGE_DOCUMENTS, .documents.notes.at = notes};
    papers_find(c->control->parts.node->shelf, false, in->get_documents.wants.at, in->get_documents.wants.count, notes,
                &m.documents.notes.count);
    reply(c, &m);
}

/* ---- what ends soon */

struct ending_list {
    struct msg_ending at[2048];
    char names[2048][NAME_MAX_LEN + 1];
    size_t count;
};

static void add_ending(void *arg, const struct expiry_item *i, enum expiry_step step)
{
    struct ending_list *l = arg;
    (void)step;
    if (l->count == sizeof(l->at) / sizeof(l->at[0]))
        return;
    (void)snprintf(l->names[l->count], sizeof(l->names[0]), "%s", i->name);
    l->at[l->count] = (struct msg_ending){bytes_str(i->type), bytes_str(l->names[l->count]), i->version, i->expires_ms};
    l->count++;
}

static void on_endings(struct client *c, const struct message *in)
{
    const struct node *n = c->control->parts.node;
    struct ending_list *l = calloc(1, sizeof(*l));
    (void)in;
    if (l == NULL) {
        reply_error(c, ERR_NOMEM);
        return;
    }
    expiry_monitor_each(c->control->parts.expiry_monitor, n, add_ending, l);
    struct message m = {.type = MESSAGE_ENDINGS, .endings = {.endings = {l->at, l->count}}};
    reply(c, &m);
    free(l);
}

/* ---- collateral */

static void on_collateral_list(struct client *c, const struct message *in)
{
    struct collateral_reply answer;
    collateral_reply(c->control->parts.node->stock, in, &answer);
    reply(c, &answer.message);
}

static void on_imported(void *arg, const struct msg_collateral_taken *taken)
{
    struct client *c = arg;
    size_t count = 0;
    for (size_t i = 0; i < taken->outcomes.count; i++)
        count += taken->outcomes.at[i].is_new;
    if (count > 0)
        log_info("%zu new items of collateral were imported", count);
    if (c->closed)
        client_free(c);
    else
        reply(c, &(struct message){.type = MESSAGE_COLLATERAL_TAKEN, .collateral_taken = *taken});
}

static void on_import(struct client *c, const struct message *in)
{
    int rc = collateral_batch_start(c->control->parts.collateral_batches, &in->collateral, on_imported, c);
    if (rc != 0)
        reply_error(c, rc);
}

static const struct {
    enum message_type type;
    void (*handle)(struct client *c, const struct message *m);
} handlers[] = {
    {MESSAGE_STATUS_GET, on_status},       {MESSAGE_EXPLAIN_GET, on_explain},
    {MESSAGE_ENTRIES_GET, on_entries},     {MESSAGE_AUDIT_GET, on_audit},
    {MESSAGE_LOG_GET, on_log_get},         {MESSAGE_FORKS_GET, on_forks},
    {MESSAGE_ENDINGS_GET, on_endings},     {MESSAGE_HEALTH_GET, on_health},
    {MESSAGE_COLLATERAL, on_import},       {MESSAGE_COLLATERAL_LIST_GET, on_collateral_list},
    {MESSAGE_MARGINS_GET, on_margins},     {MESSAGE_HEADS_GET, on_records},
    {MESSAGE_SALTS_GET, on_records},       {MESSAGE_DENIALS_GET, on_records},
    {MESSAGE_HISTORY_GET, on_history},     {MESSAGE_GET_DOCUMENTS, on_get_documents},
    {MESSAGE_EXPOSURES_GET, on_exposures},
};
#define HANDLER_COUNT (sizeof(handlers) / sizeof(handlers[0]))

/* ---- connections */

static void on_message(struct conn *conn, void *arg, struct message *m)
{
    struct client *c = arg;
    conn_pause(conn, true);
    conn_deadline(conn, 0, "");
    c->busy = true;
    for (size_t i = 0; i < HANDLER_COUNT; i++)
        if (handlers[i].type == m->type) {
            handlers[i].handle(c, m);
            message_free(m);
            return;
        }
    c->busy = false;
    message_free(m);
    conn_abort(conn, ERR_ORDER, "not a request");
}

static bool allowed(void *arg, enum message_type type)
{
    (void)arg;
    for (size_t i = 0; i < HANDLER_COUNT; i++)
        if (handlers[i].type == type)
            return true;
    return false;
}

static void on_ready(struct conn *conn, void *arg)
{
    (void)arg;
    unsigned uid;
    if (conn_peer_uid(conn, &uid) != 0 || (uid != 0 && uid != getuid()))
        conn_abort(conn, ERR_IDENTITY, "only root and the node's own user may use the control socket");
    else
        conn_deadline(conn, IDLE_MS, "idle");
}

static void on_close(struct conn *conn, void *arg, const struct err *why)
{
    struct client *c = arg;
    (void)conn;
    if (why->code != 0 && why->code != ERR_CLOSED)
        log_debug("control connection closed: %s", why->text);
    c->closed = true;
    if (!c->busy)
        client_free(c);
}

static const struct conn_events events = {on_ready, on_message, on_close, allowed};

static void on_connection(uv_stream_t *listener, int status)
{
    struct control *o = listener->data;
    if (status != 0)
        return;
    struct client *c = calloc(1, sizeof(*c));
    int rc = c != NULL ? conn_accept(listener->loop, listener, NULL, IDLE_MS, &events, c, &c->conn) : ERR_NOMEM;
    o->is_deaf = rc == ERR_NOMEM;
    if (rc != 0) {
        free(c);
        return;
    }
    c->control = o;
    buf_init(&c->record, 65536);
    c->next = o->clients;
    if (c->next != NULL)
        c->next->previous = c;
    o->clients = c;
}

void control_accept_again(struct control *o)
{
    if (o->is_deaf)
        on_connection((uv_stream_t *)&o->listener, 0);
}

/* ---- start and stop */

int control_start(uv_loop_t *loop, const struct control_parts *parts, struct control **ret, struct err *err)
{
    struct control *o = calloc(1, sizeof(*o));
    if (o == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    o->parts = *parts;
    const char *state = parts->node->config->state;
    int len = snprintf(o->path, sizeof(o->path), "%s/control", state);
    int rc = len > 0 && (size_t)len < sizeof(o->path)
                 ? socket_path_clear(o->path, "another node is using this state directory; stop it first", err)
                 : err_set(err, ERR_CONFIG,
                           "field state: %s is too long to hold the control socket; choose a shorter path", state);
    if (rc != 0) {
        free(o);
        return rc;
    }
    (void)uv_pipe_init(loop, &o->listener, 0);
    o->listener.data = o;
    mode_t before = umask(0177);
    rc = uv_pipe_bind(&o->listener, o->path);
    (void)umask(before);
    if (rc == 0)
        rc = uv_listen((uv_stream_t *)&o->listener, 16, on_connection);
    *ret = o; /* the handle is on the loop now: control_stop closes it also after a failure */
    return rc == 0 ? 0 : err_set(err, ERR_CONFIG, "%s: %s", o->path, uv_strerror(rc));
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct control *o = handle->data;
    o->listener_closed = true;
    finish_stop(o);
}

void control_stop(struct control *o, void (*stopped)(void *arg), void *arg)
{
    o->stopped = stopped;
    o->arg = arg;
    for (struct client *c = o->clients; c != NULL; c = c->next)
        if (!c->closed) /* else its conn is gone, and only a job is under way */
            conn_close(c->conn);
    (void)unlink(o->path);
    uv_close((uv_handle_t *)&o->listener, on_listener_closed);
}
