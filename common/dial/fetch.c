/* fetch: sends GetDocuments, and collects the Documents that answer it. */
#include "common/dial/fetch.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/dial/root_pages.h"
#include "common/documents/parts.h"
#include "common/documents/shelf.h"
#include <stdlib.h>
#include <string.h>

struct fetch {
    struct dial *dial;
    struct fetch_want wants[FETCH_WANTS_MAX];
    size_t count;
    struct root_pages pages;
    uint64_t retry_after_ms;
    bool was_ready, met_stranger;
    fetch_done done;
    void *arg;
};

static void finish(struct fetch *f, const struct msg_documents *documents, const struct err *err)
{
    if (err == NULL)
        dial_park(f->dial); /* closes one that has no pool */
    else
        dial_close(f->dial);
    f->dial = NULL;
    f->done(f->arg, documents, err);
}

/* A client that has missed a baseline needs it before it can accept the newest status or inventory. A node that knows
 * no baselines sends the newest instead. A client that asks for parts has accepted their document. */
static void want_baselines(const struct fetch *f, struct msg_document_want wants[FETCH_WANTS_MAX], size_t *count)
{
    for (size_t i = 0; i < f->count && *count < FETCH_WANTS_MAX; i++) {
        enum document_type type = f->wants[i].type;
        const bool is_current = !f->wants[i].by_hash && !bytes_start_with(bytes_str(f->wants[i].name), PARTS_WANT);
        if (is_current && (type == DOCUMENT_STATUS || type == DOCUMENT_INVENTORY))
            wants[(*count)++] = (struct msg_document_want){.type = wants[i].type, .name = bytes_str(SHELF_BASELINE)};
    }
}

static void send_request(struct fetch *f, struct conn *c)
{
    struct msg_document_want wants[FETCH_WANTS_MAX] = {0};
    size_t count = 0;
    for (const struct fetch_want *w = f->wants; w < f->wants + f->count; w++) {
        wants[count++] =
            (struct msg_document_want){.type = bytes_str(w->hint != NULL ? w->hint : document_type_name(w->type)),
                                       .name = bytes_str(w->name),
                                       .hash = w->by_hash ? BYTES_OF(w->hash) : BYTES_NONE};
    }
    want_baselines(f, wants, &count);

    struct message m = {.type = MESSAGE_GET_DOCUMENTS, .get_documents = {.wants = {wants, count}}};
    struct err err = {0};
    int rc = conn_send(c, &m, &err);
    if (rc == ERR_CLOSED && dial_was_warm(f->dial)) {
        conn_abort(c, rc, err.text); /* on_close follows */
    } else if (rc != 0) {
        finish(f, NULL, &err);
    } else {
        conn_deadline(c, FETCH_ANSWER_MS, "waiting for documents");
        dial_expect_answer(f->dial);
    }
}

static void on_ready(void *arg, struct conn *c, const struct tls_peer *)
{
    struct fetch *f = arg;
    f->was_ready = true;
    send_request(f, c);
}

static void on_documents(struct fetch *f, const struct msg_documents *documents)
{
    struct fetch_want *roots = NULL;
    for (struct fetch_want *w = f->wants; w < f->wants + f->count; w++)
        if (w->type == DOCUMENT_ROOT && w->hint == NULL && !w->by_hash)
            roots = w;

    if (roots == NULL || (f->pages.from == 0 && !root_pages_is_full(documents))) {
        finish(f, documents, NULL);
    } else if (root_pages_add(&f->pages, documents)) {
        memcpy(roots->name, f->pages.name, sizeof(roots->name));
        send_request(f, dial_conn(f->dial));
    } else {
        struct root_pages pages = f->pages; /* `done` may free f */
        f->pages = (struct root_pages){.from = 0};
        finish(f, &pages.all, NULL);
        root_pages_done(&pages);
    }
}

static const char *explain_refusal(int code)
{
    if (code == ERR_REVOKED)
        return "the workload is revoked";
    if (code == ERR_TLS)
        return "our certificate is self-signed, and none of the node's current policies admits guests (enrol this "
               "workload, and name its `device` in client.yaml)";
    return err_advice_text(code);
}

static void on_message(void *arg, struct message *m)
{
    struct fetch *f = arg;
    struct err err = {0};
    if (m->type == MESSAGE_DOCUMENTS) {
        on_documents(f, &m->documents);
    } else {
        int code = m->type == MESSAGE_DENY ? err_from_wire((unsigned)m->deny.code) : ERR_BUSY;
        if (m->type == MESSAGE_BUSY)
            f->retry_after_ms = min_u64(m->busy.retry_after_ms, FETCH_ANSWER_MS);
        err_set(&err, code, "the configuration server refused: %s", explain_refusal(code));
        finish(f, NULL, &err);
    }
    message_free(m);
}

/* A kept connection may have been closed long ago, which says nothing about the server. So it is dialled again. */
static void on_close(void *arg, const struct err *why)
{
    struct fetch *f = arg;
    struct err copy = *why; /* it belongs to the dial that finish() ends */
    f->met_stranger = !f->was_ready && (why->code == ERR_TLS || why->code == ERR_IDENTITY);
    if (dial_was_turned_away(f->dial))
        copy.code = ERR_BUSY;

    if (!dial_was_warm(f->dial) || dial_again(&f->dial, &copy) != 0)
        finish(f, NULL, &copy);
}

static bool allowed(void *, enum message_type type)
{
    return type == MESSAGE_DOCUMENTS || type == MESSAGE_DENY || type == MESSAGE_BUSY;
}

static const struct dial_events events = {
    .on_ready = on_ready, .on_message = on_message, .on_close = on_close, .allowed = allowed};

int fetch_start(uv_loop_t *loop, struct tls_context *tls, const struct dial_target *server,
                const struct fetch_want *wants, size_t count, fetch_done done, void *arg, struct fetch **ret,
                struct err *err)
{
    if (count == 0 || count > FETCH_WANTS_MAX)
        return err_set(err, ERR_TOO_LONG, "cannot request %zu documents at once", count);

    struct fetch *f = calloc(1, sizeof(*f));
    if (f == NULL)
        return err_nomem(err);
    memcpy(f->wants, wants, count * sizeof(*wants));
    f->count = count;
    f->done = done;
    f->arg = arg;

    int rc = dial_start(loop, tls, server, &events, f, &f->dial, err);
    if (rc != 0) {
        free(f);
        return rc;
    }
    *ret = f;
    return 0;
}

uint64_t fetch_retry_after_ms(const struct fetch *f)
{
    return f != NULL ? f->retry_after_ms : 0;
}

uint64_t fetch_patience_ms(const struct fetch *f)
{
    uint64_t ms = f != NULL && f->dial != NULL ? dial_responsive_ms(f->dial) : 0;
    return min_u64(ms, FETCH_ANSWER_MS);
}

const struct dial *fetch_dial(const struct fetch *f)
{
    return f != NULL ? f->dial : NULL;
}

bool fetch_was_connected(const struct fetch *f)
{
    return f != NULL && f->was_ready;
}

bool fetch_met_stranger(const struct fetch *f)
{
    return f != NULL && f->met_stranger;
}

void fetch_free(struct fetch *f)
{
    if (f == NULL)
        return;
    dial_close(f->dial);
    root_pages_done(&f->pages);
    free(f);
}
