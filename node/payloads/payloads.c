/* payloads: checks each request on the loop, and reads or writes its chunk on the thread. */
#include "node/payloads/payloads.h"
#include "common/admission/guest.h"
#include "common/base/cleanup.h"
#include "common/base/heap.h"
#include "common/base/log.h"
#include "common/base/mutant.h"
#include "common/documents/payload_holders.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_records.h"
#include "node/base/membership.h"
#include "node/documents/log_once.h"
#include "node/documents/set_aside.h"
#include "node/payloads/payload_upkeep.h"
#include <stdlib.h>
#include <string.h>

#define QUEUE_MAX 512u

struct payloads {
    struct node *node;
    struct worker_pool *thread;
    struct payload_files *files;
    struct payload_upkeep *upkeep;
    struct log_once logged;
    void (*stopped)(void *arg);
    void *arg;
};

struct transfer {
    struct worker_job job;
    struct payloads *payloads;
    struct payload_id id;
    uint64_t offset, stored;
    struct bytes upload; /* borrowed from a PayloadPut */
    uint8_t *download;
    size_t download_len;
    struct err err;
    caller_reply reply;
    void *arg;
};

static void run_put(struct worker_job *job)
{
    struct transfer *t = (struct transfer *)job;
    t->err.code =
        payload_scan_write(payload_upkeep_scan(t->payloads->upkeep), &t->id, t->offset, t->upload, &t->stored, &t->err);
}

static void run_get(struct worker_job *job)
{
    struct transfer *t = (struct transfer *)job;
    payload_scan_note_read(payload_upkeep_scan(t->payloads->upkeep), &t->id);

    t->stored = t->id.len;
    t->download = malloc(t->download_len + 1);
    if (t->download == NULL)
        t->err.code = ERR_NOMEM;
    else
        t->err.code = payload_files_read(t->payloads->files, &t->id, t->offset, t->download, t->download_len, &t->err);
}

static void on_transferred(struct worker_job *job, bool cancelled)
{
    struct transfer *t = (struct transfer *)job;
    const struct message answer = {.type = MESSAGE_PAYLOAD,
                                   .payload = {t->stored, BYTES(t->download, t->download_len)}};
    if (cancelled)
        (void)err_set(&t->err, ERR_UNAVAILABLE, "the node is stopping");

    const int code = t->err.code;
    const bool concerns_operator = code == ERR_STORAGE || code == ERR_FULL || code == ERR_QUOTA;
    if (concerns_operator && log_once_is_new(&t->payloads->logged, t->err.text))
        log_warn("payloads: %s", t->err.text);

    t->reply(t->arg, code == 0 ? &answer : NULL, code == 0 ? NULL : &t->err);
    free(t->download);
    free(t);
}

static int submit(const struct transfer *wanted, const uint8_t *owner, const uint8_t *hash)
{
    if (wanted->upload.len == PAYLOAD_TRANSFER_LEN || wanted->download_len == PAYLOAD_TRANSFER_LEN)
        heap_expect_transfer();

    struct transfer *t = malloc(sizeof(*t));
    if (t == NULL)
        return ERR_NOMEM;

    *t = *wanted;
    memcpy(t->id.owner, owner, ED25519_PUBLIC_LEN);
    memcpy(t->id.hash, hash, HASH_LEN);

    if (worker_submit(t->payloads->thread, &t->job) == 0)
        return 0;
    free(t);
    return ERR_BUSY;
}

int payloads_put(struct node *n, const struct caller *who, const struct message *m, caller_reply reply, void *arg)
{
    const struct msg_payload_put *put = &m->payload_put;
    const struct bytes owner = put->owner.len > 0 ? put->owner : BYTES_OF(who->key);
    if (put->hash.len != HASH_LEN || owner.len != ED25519_PUBLIC_LEN)
        return ERR_FORMAT;
    if (!membership_may_put(shelf_root(n->shelf), who->key, owner.p))
        return ERR_REFUSED;

    const struct transfer t = {.job = {.run = run_put, .done = on_transferred},
                               .payloads = n->payloads,
                               .id.len = put->length,
                               .offset = put->offset,
                               .upload = put->data,
                               .reply = reply,
                               .arg = arg};
    return submit(&t, owner.p, put->hash.p);
}

/* A guest gets nothing under a policy that admits no guests, and a workload nothing that was removed or withdrawn. */
static bool may_read(const struct node *n, const struct caller *who, const struct document *envelope)
{
    if ((who->rights & CALLER_GUEST) != 0 && !guest_may_read(n->shelf, envelope) && !mutant("GUEST_PAYLOAD"))
        return false;
    return (who->rights & (LOGIN_READ | CALLER_MEMBER)) != 0 || shelf_is_readable(n->shelf, envelope);
}

static struct document *find_set_aside(const struct node *n, const uint8_t hash[HASH_LEN])
{
    struct store_txn *t = NULL;
    struct bytes note;
    struct document *d = NULL;
    if (store_begin(n->store, false, &t, NULL) == 0 && set_aside_note(t, hash, &note) == 0)
        (void)!document_parse_note(note, "store", &d, NULL);
    store_abort(t);
    return d;
}

int payloads_get(struct node *n, const struct caller *who, const struct message *m, caller_reply reply, void *arg)
{
    const struct msg_payload_get *get = &m->payload_get;
    if (get->envelope_hash.len != HASH_LEN || get->length > PAYLOAD_TRANSFER_LEN)
        return ERR_FORMAT;

    shelf_load_archived(n->shelf, DOCUMENT_ENVELOPE, BYTES_NONE, get->envelope_hash.p);
    const struct document *d = shelf_find_hash(n->shelf, DOCUMENT_ENVELOPE, get->envelope_hash.p);
    const bool sees_all = (who->rights & (LOGIN_READ | CALLER_MEMBER)) != 0;
    CLEANUP_POINTER(document_unref)
    struct document *set_aside = d == NULL && sees_all ? find_set_aside(n, get->envelope_hash.p) : NULL;
    if (set_aside != NULL)
        d = set_aside;
    if (d == NULL || d->type != DOCUMENT_ENVELOPE || !payload_is_on_nodes(&d->envelope) || !may_read(n, who, d))
        return ERR_NOT_FOUND;

    const struct envelope *e = &d->envelope;
    if (get->offset > e->payload_len || get->length > e->payload_len - get->offset)
        return ERR_FORMAT;

    const struct transfer t = {.job = {.run = run_get, .done = on_transferred},
                               .payloads = n->payloads,
                               .id.len = e->payload_len,
                               .offset = get->offset,
                               .download_len = (size_t)get->length,
                               .reply = reply,
                               .arg = arg};
    return submit(&t, e->owner, e->payload_hash);
}

/* ---- listing */

struct listing {
    struct worker_job job;
    struct payload_scan *scan;
    struct buf held, lacking;
    caller_reply reply;
    void *arg;
};

static void run_list(struct worker_job *job)
{
    struct listing *l = (struct listing *)job;
    payload_scan_list(l->scan, &l->held, &l->lacking);
}

static void on_listed(struct worker_job *job, bool cancelled)
{
    struct listing *l = (struct listing *)job;
    const struct message answer = {.type = MESSAGE_PAYLOADS, .payloads = {buf_view(&l->held), buf_view(&l->lacking)}};
    if (cancelled || !buf_ok(&l->held) || !buf_ok(&l->lacking))
        l->reply(l->arg, NULL, &(struct err){.code = cancelled ? ERR_UNAVAILABLE : ERR_NOMEM});
    else
        l->reply(l->arg, &answer, NULL);

    buf_done(&l->held);
    buf_done(&l->lacking);
    free(l);
}

int payloads_list(struct node *n, const struct caller *, const struct message *, caller_reply reply, void *arg)
{
    struct listing *l = malloc(sizeof(*l));
    if (l == NULL)
        return ERR_NOMEM;

    *l = (struct listing){.job = {.run = run_list, .done = on_listed},
                          .scan = payload_upkeep_scan(n->payloads->upkeep),
                          .reply = reply,
                          .arg = arg};
    buf_init(&l->held, (size_t)PAYLOAD_SCAN_REFERENCES_MAX * PAYLOAD_LISTED_LEN);
    buf_init(&l->lacking, (size_t)PAYLOAD_SCAN_REFERENCES_MAX * PAYLOAD_LISTED_LEN);

    if (worker_submit(n->payloads->thread, &l->job) == 0)
        return 0;
    free(l);
    return ERR_BUSY;
}

/* ---- start and stop */

static void on_thread_stopped(void *arg)
{
    struct payloads *p = arg;
    void (*stopped)(void *arg) = p->stopped;
    arg = p->arg;

    p->node->payloads = NULL;
    payload_upkeep_free(p->upkeep);
    payload_files_free(p->files);
    free(p);

    if (stopped != NULL)
        stopped(arg);
}

int payloads_start(struct node *n, uv_loop_t *loop)
{
    struct payloads *p = calloc(1, sizeof(*p));
    if (p == NULL)
        return ERR_NOMEM;
    p->node = n;

    if (worker_start(loop, 1, QUEUE_MAX, &p->thread) != 0) {
        free(p);
        return ERR_NOMEM;
    }

    if (payload_files_new(n, &p->files) != 0 || payload_upkeep_new(n, loop, p->thread, p->files, &p->upkeep) != 0) {
        worker_stop(p->thread, on_thread_stopped, p);
        return ERR_NOMEM;
    }

    n->payloads = p;
    return 0;
}

void payloads_tick(struct node *n, const struct leaf *leaf)
{
    payload_upkeep_tick(n->payloads->upkeep, leaf);
}

void payloads_stop(struct node *n, void (*stopped)(void *arg), void *arg)
{
    struct payloads *p = n->payloads;
    p->stopped = stopped;
    p->arg = arg;
    payload_upkeep_stop(p->upkeep);
    worker_stop(p->thread, on_thread_stopped, p);
}
