/* publish: offers one document at a time, so that each has its own outcome and other intakes can run in between.
 *
 *   sort the documents, ──┬── offer one ──┬── wait until all that were ── reply
 *   parse their parts     │   (intake)    │   accepted are on the disk
 *   (worker)              └───────◄───────┘   (timer)
 *
 * A *step* is a status that a status key publishes together with documents that it names. The network's documents of
 * such a message are first offered to a copy of the shelf, and none is stored unless that copy accepts the step. */
#include "node/operator/publish.h"
#include "common/admission/enrolled_keys.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/crypto/note_keys.h"
#include "common/documents/schema.h"
#include "common/documents/shelf_parts.h"
#include "node/documents/envelope_store.h"
#include "node/documents/intake.h"
#include "node/documents/notes.h"
#include "node/operator/publish_check.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#define DISK_POLL_MS 3u
#define DISK_DEADLINE_MS 10000u
#define SWEEP_WAIT_MS 2000u /* for the effect of a removal, which may take longer in a large store */
#define WITH_PARTS_MAX 4u   /* documents of one message for which its parts are parsed */

struct outcome {
    struct err err;
    struct parts *parts;        /* those that the message has for this document, or NULL */
    struct document *of_secret; /* the envelope or record once it is verified, for publish_check.h; or NULL */
    bool is_new;                /* an imported envelope that the store lacked */
};

struct publication {
    struct worker_job job;
    uv_timer_t timer;
    struct session_host *host;
    const struct msg_publish *message;
    const struct caller *who;
    const char *source;
    bool are_replicas;
    struct document *root;     /* the node's, when the message arrived */
    struct document *new_root; /* the newest of the message that follows from it, or NULL */
    struct document *step;     /* the status of a step, or NULL; unverified, but a status key has sent it */
    struct shelf *trial;       /* the copy, while the step is tried */
    struct err refusal;        /* why the step is not stored; or code 0 */
    struct notes notes;        /* sorted; the source of each is its position in the message */
    struct outcome *outcomes;  /* in the order of the message */
    struct msg_posted *posted;
    size_t count, offered_count, settled_count;
    uint64_t deadline_ms;
    caller_reply reply;
    void *arg;
};

static struct outcome *outcome_of(const struct publication *p, const struct note_item *item)
{
    return &p->outcomes[strtoul(item->source, NULL, 10)];
}

static void publication_free(struct publication *p)
{
    for (size_t i = 0; i < p->count; i++) {
        parts_unref(p->outcomes[i].parts);
        document_unref(p->outcomes[i].of_secret);
    }
    document_unref(p->root);
    document_unref(p->new_root);
    document_unref(p->step);
    notes_done(&p->notes);
    free(p->outcomes);
    free(p->posted);
    free(p);
}

/* ---- in a worker */

/* The first pass finds the index, which says which parts are wanted. */
static void parse_parts(const struct publication *p, struct parts *parts)
{
    struct err ignored = {.code = 0};
    for (unsigned pass = 0; pass < 2; pass++)
        for (size_t i = 0; i < p->count && !parts_is_complete(parts); i++)
            if (parts_is_text(p->message->notes.at[i].text))
                (void)!parts_add(parts, p->message->notes.at[i].text, p->source, &ignored);
}

/* The message's roots decide who may sign its other documents. They are sorted by version. */
static void follow_root(struct publication *p, const struct note_item *item)
{
    const struct document *last = p->new_root != NULL ? p->new_root : p->root;
    struct document *next = NULL;
    if (item->claim.version <= last->version ||
        document_open(item->text, (struct document_trust){.root = last}, p->source, &next, NULL) != 0)
        return;

    document_unref(p->new_root);
    p->new_root = next;
}

static bool is_signed_by_role(const struct publication *p, const struct note_item *item)
{
    const enum role role = document_type_info(item->claim.type)->role;
    if (p->new_root != NULL && document_check_role(item->text, &p->new_root->root, role, NULL) == 0)
        return true;
    return document_check_role(item->text, &p->root->root, role, NULL) == 0;
}

/* A key that replaces a lost status key has its role only from a root in the same message. */
static bool is_new_status_key(const struct publication *p)
{
    if (p->new_root == NULL)
        return false;

    const struct role_keys *role = &p->new_root->root.role[ROLE_STATUS];
    return note_keys_find(role->keys, role->count, p->who->key) != NULL;
}

/* Anybody else's status is checked alone, so that a bad note beside it cannot hold back a revocation. */
static void find_step(struct publication *p)
{
    const struct note_item *status = NULL;
    for (size_t i = 0; i < p->notes.count; i++)
        if (p->notes.at[i].claim.type == DOCUMENT_STATUS)
            status = &p->notes.at[i];

    const bool is_status_key = p->who->has_key && ((p->who->rights & LOGIN_STATUS) != 0 || is_new_status_key(p));
    if (is_status_key && status != NULL && status != p->notes.at)
        (void)!document_parse_note(status->text, p->source, &p->step, NULL);
}

static void sort_notes(struct worker_job *job)
{
    struct publication *p = (struct publication *)job;
    struct err ignored = {.code = 0};
    size_t with_parts = 0;

    /* Each document counts as malformed until the sorting has kept it. */
    for (size_t i = 0; i < p->count; i++) {
        struct bytes text = p->message->notes.at[i].text;
        if (parts_is_text(text))
            continue;
        int rc = notes_add(&p->notes, text, number_text(i).text);
        (void)err_set(&p->outcomes[i].err, rc != 0 ? rc : ERR_FORMAT, "%s",
                      rc != 0 ? err_advice_text(rc) : "this is not a signed document");
    }

    notes_sort(&p->notes, &ignored); /* drops what is not a document */
    for (size_t i = 0; i < p->notes.count; i++) {
        const struct note_item *item = &p->notes.at[i];
        struct outcome *o = outcome_of(p, item);
        o->err = (struct err){.code = 0};
        if (item->claim.type == DOCUMENT_ROOT)
            follow_root(p, item);

        if (with_parts < WITH_PARTS_MAX && parts_from_text(item->text, p->source, &o->parts, &ignored) == 0 &&
            o->parts != NULL && (is_signed_by_role(p, item) || mutant("SIGNATURE_FIRST"))) {
            with_parts++;
            parse_parts(p, o->parts);
        }
    }
    find_step(p);
}

/* ---- waiting for the disk */

static void on_timer_closed(uv_handle_t *timer)
{
    publication_free(timer->data);
}

static void finish(struct publication *p)
{
    for (size_t i = 0; i < p->count; i++) {
        const struct outcome *o = &p->outcomes[i];
        const char *text = o->is_new && o->err.code == 0 ? "new" : o->err.text;
        p->posted[i] = (struct msg_posted){err_wire(o->err.code), bytes_str(text)};
    }

    p->reply(p->arg, &(struct message){.type = MESSAGE_PUBLISHED, .published = {{p->posted, p->count}}}, NULL);
    uv_close((uv_handle_t *)&p->timer, on_timer_closed);
}

/* The intake skips such a document without an error. */
static void explain_superseded(const struct shelf *shelf, const struct document_claim *claim, struct err *err)
{
    const struct document *held = shelf_find(shelf, claim->type, bytes_str(claim->name));
    const char *type = document_type_name(claim->type);
    if (held == NULL || claim->type == DOCUMENT_ENVELOPE)
        (void)err_set(err, ERR_STALE, "this %s has been withdrawn or replaced", type);
    else if (held->version == claim->version)
        (void)err_set(err, ERR_EQUIVOCATION, "the node has a different %s with version %" PRIu64, type, held->version);
    else
        (void)err_set(err, ERR_STALE, "the node has version %" PRIu64 " of this %s", held->version, type);
}

/* Returns false if the document may still be on its way to the disk. */
static bool settle(const struct publication *p, const struct note_item *item)
{
    const struct papers *papers = p->host->papers;
    const struct node *n = papers->node;
    struct outcome *o = outcome_of(p, item);
    struct err *err = &o->err;
    if (err->code != 0)
        return true;

    if (papers_is_written(papers, item)) {
        if (o->of_secret != NULL)
            (void)!publish_check_after(n, o->of_secret, err);

        const bool may_wait = uv_now(p->host->loop) + DISK_DEADLINE_MS < p->deadline_ms + SWEEP_WAIT_MS;
        return item->claim.type != DOCUMENT_REMOVAL || !papers_await_sweep(papers) || !may_wait;
    }

    bool is_held = shelf_find_hash(n->shelf, item->claim.type, item->hash) != NULL;
    bool is_writing = papers->unwritten_count + papers->writing > 0;
    bool may_be_evicted = item->claim.type == DOCUMENT_ENVELOPE || item->claim.type == DOCUMENT_ROOT;
    if (!is_held && (!may_be_evicted || !is_writing))
        explain_superseded(n->shelf, &item->claim, err);
    else if (n->draining || uv_now(p->host->loop) >= p->deadline_ms)
        (void)err_set(err, ERR_STORAGE, "the node has not been able to write this document to its disk");
    return err->code != 0;
}

static void on_timer(uv_timer_t *timer)
{
    struct publication *p = timer->data;
    while (p->settled_count < p->notes.count && settle(p, &p->notes.at[p->settled_count]))
        p->settled_count++;
    if (p->settled_count == p->notes.count)
        finish(p);
}

/* ---- steps */

static bool is_in_step(const struct publication *p, const struct note_item *item)
{
    const struct document_claim *claim = &item->claim;
    const struct status_entry *e = status_find_entry(&p->step->status, claim->type, bytes_str(claim->name));
    return claim->type == DOCUMENT_REMOVAL || hash_equal(item->hash, e != NULL ? e->hash : p->step->hash);
}

/* Returns why the copy has refused this document of the step, or code 0. */
static struct err result_of_trial(const struct publication *p, const struct note_item *item)
{
    struct err why = outcome_of(p, item)->err;
    const struct document *incomplete = shelf_incomplete(p->trial, item->claim.type);
    if (incomplete != NULL && hash_equal(incomplete->hash, item->hash)) /* the other parts may still come */
        return (struct err){.code = 0};
    if (item->claim.type != DOCUMENT_STATUS || shelf_find_hash(p->trial, DOCUMENT_STATUS, item->hash) != NULL)
        return why;

    /* A baseline is sent to nodes that have missed it, however old it is. */
    const bool is_old = why.code == 0 || why.code == ERR_EXPIRED;
    if (is_old && document_check_role(item->text, &shelf_root(p->trial)->root, ROLE_ROOT, NULL) == 0)
        return (struct err){.code = 0};
    if (why.code == 0)
        explain_superseded(p->trial, &item->claim, &why);
    return why;
}

/* Goes on to the next document. After the trial, this still keeps a status from being stored without its documents. */
static void advance(struct publication *p)
{
    const struct note_item *item = &p->notes.at[p->offered_count++];
    if (p->step == NULL || p->refusal.code != 0 || !is_in_step(p, item))
        return;

    const struct err why = p->trial != NULL ? result_of_trial(p, item) : outcome_of(p, item)->err;
    if (why.code != 0)
        (void)err_set(&p->refusal, why.code, "the earlier status stays, because the new %s is refused: %.600s",
                      document_type_name(item->claim.type), why.text);
}

static void end_trial(struct publication *p)
{
    shelf_free(p->trial);
    p->trial = NULL;
    p->offered_count = 0;
    for (size_t i = 0; i < p->notes.count; i++)
        if (document_type_info(p->notes.at[i].claim.type)->is_of_network)
            outcome_of(p, &p->notes.at[i])->err = (struct err){.code = 0};
}

/* ---- offering */

static void offer_next(struct publication *p);

static bool is_stored(const struct node *n, const uint8_t hash[HASH_LEN])
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    return store_begin(n->store, false, &t, NULL) == 0 && envelope_store_has(t, hash);
}

/* The intake has verified the document, and is about to accept it. */
static int on_verified(void *arg, struct document *d, struct err *err)
{
    struct publication *p = arg;
    if (!document_type_info(d->type)->is_of_secret)
        return 0;

    outcome_of(p, &p->notes.at[p->offered_count])->of_secret = document_ref(d);
    return publish_check_before(p->host->papers->node, d, err);
}

/* The intake skips a text that the node holds, and so has verified earlier. Its sender still gets the checks' result.
 */
static void check_held(struct publication *p, const struct note_item *item, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (document_parse_note(item->text, p->source, &d, err) == 0)
        (void)on_verified(p, d, err);
}

static void on_offered(void *arg, [[maybe_unused]] unsigned accepted, const struct err *err)
{
    struct publication *p = arg;
    const struct note_item *item = &p->notes.at[p->offered_count];
    struct outcome *o = outcome_of(p, item);
    const bool needs_checks = !p->are_replicas && document_type_info(item->claim.type)->is_of_secret;

    if (err != NULL)
        o->err = *err;
    else if (needs_checks && o->of_secret == NULL && !p->host->papers->node->draining)
        check_held(p, item, &o->err);
    advance(p);
    offer_next(p);
}

static int offer(struct publication *p, struct bytes text)
{
    if (p->host->papers->node->draining)
        return ERR_BUSY;

    struct intake *intake = NULL;
    CLEANUP(notes_done) struct notes notes = {.are_replicas = p->are_replicas, .trial = p->trial};
    if (!p->are_replicas)
        notes.check = on_verified;
    TRY(notes_add(&notes, text, p->source));
    return intake_notes(p->host->papers, &notes, NULL, on_offered, p, &intake);
}

/* Returns true if an intake has the document, and will call on_offered. */
static bool start_offer(struct publication *p, const struct note_item *item)
{
    const struct node *n = p->host->papers->node;
    struct outcome *o = outcome_of(p, item);
    const bool is_of_network = document_type_info(item->claim.type)->is_of_network;
    if (p->trial != NULL && !is_of_network)
        return false;
    if (p->refusal.code != 0 && is_of_network)
        o->err = p->refusal;

    if (o->err.code != 0)
        return false;

    o->is_new = p->are_replicas && item->claim.type == DOCUMENT_ENVELOPE && !is_stored(n, item->hash);
    shelf_preload_parts(p->trial != NULL ? p->trial : n->shelf, o->parts);
    int rc = offer(p, item->text);
    if (rc != 0)
        (void)err_set(&o->err, rc, "the node is too busy to verify this document, or is stopping");
    return rc == 0;
}

static void offer_next(struct publication *p)
{
    while (p->offered_count < p->notes.count || p->trial != NULL) {
        if (p->offered_count == p->notes.count)
            end_trial(p);
        if (start_offer(p, &p->notes.at[p->offered_count]))
            return;
        advance(p);
    }

    if (!p->host->papers->node->draining)
        p->host->papers_changed(p->host->arg);
    p->deadline_ms = uv_now(p->host->loop) + DISK_DEADLINE_MS;
    (void)uv_timer_start(&p->timer, on_timer, 0, DISK_POLL_MS);
}

static void on_sorted(struct worker_job *job, bool cancelled)
{
    struct publication *p = (struct publication *)job;
    (void)uv_timer_init(p->host->loop, &p->timer);
    p->timer.data = p;

    if (cancelled)
        for (size_t i = 0; i < p->count; i++)
            (void)err_set(&p->outcomes[i].err, ERR_BUSY, "the node is stopping");
    if (p->step != NULL && shelf_copy(p->host->papers->node->shelf, &p->trial) != 0)
        (void)err_nomem(&p->refusal);
    offer_next(p);
}

int publish_start(struct session_host *host, const struct msg_publish *m, const struct caller *who, caller_reply reply,
                  void *arg)
{
    struct publication *p = malloc(sizeof(*p));
    if (p == NULL)
        return ERR_NOMEM;

    *p = (struct publication){.job = {.run = sort_notes, .done = on_sorted},
                              .host = host,
                              .message = m,
                              .who = who,
                              .source = who->address_text,
                              .root = document_ref(shelf_root(host->papers->node->shelf)),
                              .are_replicas = (who->rights & CALLER_LOCAL) != 0,
                              .outcomes = calloc(m->notes.count + 1, sizeof(*p->outcomes)),
                              .posted = calloc(m->notes.count + 1, sizeof(*p->posted)),
                              .reply = reply,
                              .arg = arg};

    if (p->outcomes == NULL || p->posted == NULL) {
        publication_free(p);
        return ERR_NOMEM;
    }

    p->count = m->notes.count;
    if (worker_submit(host->papers->node->workers, &p->job) != 0) {
        publication_free(p);
        return ERR_BUSY;
    }
    return 0;
}
