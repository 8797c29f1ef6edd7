/* approval_state: files, announces and ends requests. */
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/mutant.h"
#include "common/documents/shelf_archive.h"
#include "node/approvals/approval_internal.h"
#include <stdlib.h>
#include <string.h>

#define ANNOUNCED_PERIOD_MS 60000u
#define TICKS_PER_SWEEP 600u
#define ENVELOPES_CHECKED_PER_TICK 256u /* bounds the time that a full list takes from the loop */

static struct row_key key_of(const struct request *r)
{
    struct row_key key = {.kind = ROW_REQUEST};
    struct th *t = th_begin("request");
    th_add(t, BYTES_OF(r->c.asked.subject));
    th_add_u64(t, r->record->request.stage);
    th_finish(t, key.hash);
    return key;
}

struct request *request_find(const struct approval_state *b, struct bytes sid, uint64_t stage)
{
    struct request *r = b->requests;
    while (r != NULL && (r->record->request.stage != stage || !bytes_equal(sid, BYTES_OF(r->c.asked.subject))))
        r = r->next;
    return r;
}

/* Takes ownership of record, even if it fails. */
static struct request *request_new(struct approval_state *b, const struct approval_context *c,
                                   const struct request_documents *documents, struct message *record)
{
    struct request **end = &b->requests, *r = calloc(1, sizeof(*r));
    if (r == NULL) {
        message_free(record);
        return NULL;
    }

    *r = (struct request){.c = *c,
                          .policy = document_ref(documents->policy),
                          .chain = document_ref(documents->chain),
                          .record = record,
                          .certificate_end_ms = documents->certificate_end_ms,
                          .unattended_ms = clock_monotonic_ms(&b->node->clock)};
    for (size_t i = 0; i < chain_envelope_count(&r->chain->chain); i++)
        r->envelopes[i] = document_ref(documents->envelopes[i]);
    request_note_versions(b, r);
    context_walk_id(c->asked.subject, r->walk_id);

    while (*end != NULL)
        end = &(*end)->next;
    *end = r;
    return r;
}

static void request_unlink(struct approval_state *b, const struct request *r)
{
    struct request **at = &b->requests;
    while (*at != r)
        at = &(*at)->next;
    *at = r->next;
}

static void request_drop(struct approval_state *b, struct request *r)
{
    request_unlink(b, r);
    request_free(r);
}

static void request_end(struct approval_state *b, struct request *r, enum request_ending ending, const struct err *why,
                        uint64_t now_ms)
{
    /* After `not-found`, the workload visits again. */
    const bool has_run_out = ending == REQUEST_EXPIRED || ending == REQUEST_CANCELLED;
    subscriber_deny(r->waiter, has_run_out ? ERR_APPROVALS : ERR_NOT_FOUND);
    if (!r->is_announced) {
        request_drop(b, r);
        return;
    }

    struct row_key key = key_of(r);
    approval_table_delete(b->node, &key);
    key.kind = ROW_CALLER;
    if (r->record->request.caller.len > 0)
        approval_table_delete(b->node, &key);

    request_set_ending(b, r, ending, why, now_ms);
    request_unlink(b, r);
    request_ended_add(b, r, now_ms);
    subscriber_notify_approvers(b);
}

/* ---- filing */

static void drop_oldest_if_full(struct approval_state *b)
{
    struct request *oldest = NULL;
    size_t filed = 0;
    for (struct request *r = b->requests; r != NULL; r = r->next) {
        if (r->is_announced)
            continue;
        filed++;
        if (oldest == NULL)
            oldest = r;
    }

    if (filed >= APPROVAL_STATE_REQUESTS_MAX)
        request_drop(b, oldest);
}

static int pack(const struct msg_request *request, struct buf *ret, struct err *err)
{
    const struct message m = {.type = MESSAGE_REQUEST, .request = *request};
    buf_init(ret, message_max(MESSAGE_REQUEST));
    return message_pack(&m, ret, err);
}

static int copy_record(const struct msg_request *request, struct message **ret, struct err *err)
{
    CLEANUP(buf_done) struct buf packed;
    TRY(pack(request, &packed, err));
    return message_unpack(MESSAGE_REQUEST, buf_view(&packed), ret, err);
}

static int file_new(struct approval_state *b, const struct approval_context *c,
                    const struct request_documents *documents, const struct msg_request *request, struct err *err)
{
    struct message *record = NULL;
    const int rc = copy_record(request, &record, err);
    if (rc != 0)
        return err_wrap(err, rc, "cannot create a request for approval");

    drop_oldest_if_full(b);
    if (request_new(b, c, documents, record) == NULL)
        return err_nomem(err);
    return 0;
}

int approval_state_add_request(struct approval_state *b, const struct approval_context *c,
                               const struct request_documents *documents, const struct msg_request *request,
                               uint64_t *ret_until_ms, struct err *err)
{
    struct request *r = request_find(b, BYTES_OF(c->asked.subject), request->stage);
    *ret_until_ms = r != NULL ? r->record->request.until_ms : request->until_ms;
    if (r == NULL)
        return file_new(b, c, documents, request, err);

    if (!str_equal(r->c.asked.reason, c->asked.reason))
        return err_set(err, ERR_APPROVALS, "this session has already requested approval with a different reason");

    r->again = false;
    r->certificate_end_ms = documents->certificate_end_ms;
    r->unattended_ms = clock_monotonic_ms(&b->node->clock);
    return 0;
}

static bool is_same_device(const struct msg_request *a, const struct msg_request *b)
{
    return a->is_guest != 0 ? b->is_guest != 0 : bytes_equal(a->device_key, b->device_key);
}

static bool is_approved(const struct approval_state *b, const struct request *r, uint64_t now_ms)
{
    return r->ending == REQUEST_GRANTED || request_tally(b, r, now_ms).count >= r->c.terms->count;
}

static bool holds_place(const struct request *r)
{
    return r->waiter != NULL && r->ending == REQUEST_PENDING;
}

struct device_load { /* the other requests of one device that are not approved */
    size_t waiting_count, recent_count;
};

static void add_load(const struct approval_state *b, const struct request *list, const struct request *r,
                     uint64_t now_ms, struct device_load *load)
{
    const uint64_t monotonic_ms = clock_monotonic_ms(&b->node->clock);
    for (const struct request *o = list; o != NULL; o = o->next) {
        if (o == r || !is_same_device(&r->record->request, &o->record->request) || is_approved(b, o, now_ms))
            continue;
        load->waiting_count += holds_place(o);
        load->recent_count += o->announced_ms != 0 && monotonic_ms - o->announced_ms < ANNOUNCED_PERIOD_MS;
    }
}

/* These limits keep one workload from filling the list or flooding the approvers. */
static int check_device(const struct approval_state *b, const struct request *r, uint64_t now_ms)
{
    struct device_load load = {0, 0};
    add_load(b, b->requests, r, now_ms, &load);
    add_load(b, b->ended, r, now_ms, &load);

    const bool needs_place = r->ending == REQUEST_PENDING && !is_approved(b, r, now_ms);
    if (needs_place && load.waiting_count >= APPROVAL_STATE_REQUESTS_PER_DEVICE && !mutant("REQUESTS_BOUND"))
        return ERR_RATE;
    if (!r->is_announced && load.recent_count >= APPROVAL_STATE_ANNOUNCED_PER_DEVICE && !mutant("REQUESTS_RATE"))
        return ERR_RATE;
    return 0;
}

/* If the list is full, the oldest request that nobody waits for ends early. */
static int make_room(struct approval_state *b, uint64_t now_ms)
{
    struct request *oldest = NULL;
    size_t count = 0;
    for (struct request *r = b->requests; r != NULL; r = r->next) {
        count += r->is_announced;
        if (oldest == NULL && r->is_announced && !holds_place(r))
            oldest = r;
    }

    if (count < APPROVAL_STATE_REQUESTS_MAX)
        return 0;
    if (oldest == NULL)
        return ERR_FULL;
    request_end(b, oldest, REQUEST_CANCELLED, NULL, now_ms);
    return 0;
}

/* If the write fails, the request is still served. After a restart, its workload files it again. */
static int announce(struct approval_state *b, struct request *r)
{
    const struct msg_request *request = &r->record->request;
    const struct row_key key = key_of(r);
    struct err err = {.code = 0};
    CLEANUP(buf_done) struct buf packed;
    TRY(pack(request, &packed, &err));
    TRY(approval_table_write(b->node, &key, request->until_ms, buf_view(&packed), NULL, NULL, NULL));

    r->is_announced = true;
    r->announced_ms = clock_monotonic_ms(&b->node->clock);

    struct request *earlier = request_ended_find(b, &r->c);
    if (earlier != NULL)
        earlier->ending = REQUEST_PENDING; /* it now counts only for the device's rate */

    const struct approval *asked = &r->c.asked;
    char id[APPROVAL_SHORT_ID_LEN + 1];
    approval_short_id(asked, id);
    log_info("request %s waits for %u of %s: operation %s, workload %s", id, r->c.terms->count, r->c.terms->of,
             asked->operation, asked->device[0] != '\0' ? asked->device : "(not enrolled)");
    return 0;
}

int request_admit(struct approval_state *b, struct request *r)
{
    if (r->is_announced)
        return check_device(b, r, node_believed_ms(b->node));

    uint64_t now_ms = 0;
    TRY(node_now(b->node, &now_ms, NULL));
    TRY(check_device(b, r, now_ms));
    TRY(make_room(b, now_ms));
    return announce(b, r);
}

/* ---- answers, grants and expiry */

void request_apply_note(struct approval_state *b, const struct approval *a, uint64_t now_ms)
{
    for (struct request *r = b->requests; r != NULL; r = r->next) {
        if (approval_check(&r->c, approval_state_status(b), now_ms, a, NULL) != 0)
            continue;

        struct approval_tally standing;
        if (a->kind == APPROVAL_STANDING)
            r->again = r->again || approval_state_standing(b, &r->c, now_ms, &standing);
        r->was_approved = r->was_approved || is_approved(b, r, now_ms);
        if (r->is_announced)
            request_take_answer(b, r, a, now_ms);
        subscriber_notify(r->waiter);
    }

    for (struct request *r = b->ended; r != NULL; r = r->next)
        if (r->ending != REQUEST_PENDING && approval_check(&r->c, approval_state_status(b), now_ms, a, NULL) == 0)
            request_take_answer(b, r, a, now_ms);

    subscriber_notify_approvers(b);
}

void approval_state_set_used(struct approval_state *b, const struct approval *standing, uint64_t count)
{
    for (struct approval_entry *p = b->notes; p != NULL; p = p->next)
        if (p->a.kind == APPROVAL_STANDING && hash_equal(p->a.subject, standing->subject) && p->used < count) {
            p->used = count;
            subscriber_notify_approvers(b);
        }
}

static struct request *find_by_context(const struct approval_state *b, const struct approval_context *c)
{
    struct request *r = b->requests;
    while (r != NULL && !request_is_about(r, c))
        r = r->next;
    return r;
}

void approval_state_granted(struct approval_state *b, const struct approval_context *c)
{
    const uint64_t now_ms = node_believed_ms(b->node);
    struct request *r = request_ended_find(b, c);
    if (r != NULL) {
        request_set_ending(b, r, REQUEST_GRANTED, NULL, now_ms);
        subscriber_notify_approvers(b);
    }

    r = find_by_context(b, c);
    if (r != NULL)
        request_end(b, r, REQUEST_GRANTED, NULL, now_ms);
}

void approval_state_failed(struct approval_state *b, const struct approval_context *c, const struct err *why)
{
    struct request *r = find_by_context(b, c);
    if (r == NULL || !r->is_announced)
        return;

    request_set_ending(b, r, REQUEST_FAILED, why, node_believed_ms(b->node));
    subscriber_notify_approvers(b);
}

static bool is_unanswered(const struct request *r, const struct approval_tally *tally)
{
    return r->is_announced && !r->again && tally->no == NULL && tally->count < r->c.terms->count;
}

size_t approval_state_count_waiting(const struct approval_state *b)
{
    size_t count = 0;
    for (const struct request *r = b != NULL ? b->requests : NULL; r != NULL; r = r->next) {
        const struct approval_tally tally = request_tally(b, r, node_believed_ms(b->node));
        count += r->waiter != NULL && is_unanswered(r, &tally);
    }
    return count;
}

void request_end_obsolete(struct approval_state *b, struct request *r, const struct err *why, uint64_t now_ms)
{
    char id[APPROVAL_SHORT_ID_LEN + 1];
    approval_short_id(&r->c.asked, id);
    log_info("request %s can no longer be granted: %s", id, err_name(why->code));

    request_end(b, r, REQUEST_OBSOLETE, why, now_ms);
}

/* Continues where the last tick has stopped. */
static void end_obsolete_requests(struct approval_state *b, uint64_t now_ms)
{
    struct request *r = b->requests;
    for (size_t i = 0; r != NULL && i < b->next_to_check; i++)
        r = r->next;

    for (size_t checked = 0; r != NULL && checked < ENVELOPES_CHECKED_PER_TICK;) {
        struct request *next = r->next;
        struct err why = {.code = 0};
        checked += r->is_announced ? chain_envelope_count(&r->chain->chain) : 0;
        if (r->is_announced && request_is_obsolete(b, r, now_ms, &why))
            request_end_obsolete(b, r, &why, now_ms);
        else
            b->next_to_check++;
        r = next;
    }
    if (r == NULL)
        b->next_to_check = 0;
}

void approval_state_tick(struct approval_state *b)
{
    uint64_t now_ms = 0;
    if (node_now(b->node, &now_ms, NULL) != 0)
        return; /* nothing may expire while the clock is not trusted */

    for (struct request *r = b->requests, *next = NULL; r != NULL; r = next) {
        next = r->next;
        if (r->record->request.until_ms <= now_ms)
            request_end(b, r, REQUEST_EXPIRED, NULL, now_ms);
        else if (r->waiter == NULL && clock_monotonic_ms(&b->node->clock) - r->unattended_ms > APPROVAL_STATE_GRACE_MS)
            request_end(b, r, REQUEST_CANCELLED, NULL, now_ms);
    }

    end_obsolete_requests(b, now_ms);
    request_ended_trim(b, now_ms);
    approval_notes_expire(b, now_ms);

    b->ticks++;
    if (b->ticks % TICKS_PER_SWEEP == 0 && node_may_delete(b->node, NODE_STEADY_MS_MAX))
        approval_table_sweep(b->node);
}

/* ---- loading and freeing */

/* References each at once, because loading the next one may evict it. Returns false if one is missing. */
static bool hold_envelopes(const struct shelf *shelf, const struct chain *chain, struct document **envelopes)
{
    for (size_t i = 0; i < chain_envelope_count(chain); i++) {
        shelf_load_archived(shelf, DOCUMENT_ENVELOPE, BYTES_NONE, chain_envelope_hash(chain, i));
        struct document *envelope = shelf_find_hash(shelf, DOCUMENT_ENVELOPE, chain_envelope_hash(chain, i));
        if (envelope == NULL)
            return false;
        envelopes[i] = document_ref(envelope);
    }
    return true;
}

/* Takes ownership of record. */
static int restore_request(struct approval_state *b, const struct approval_context *c, struct document *chain,
                           struct message *record)
{
    struct document *policy = document_ref(shelf_find_hash(b->node->shelf, DOCUMENT_POLICY, chain->chain.policy_hash));
    struct document *envelopes[CHAIN_ENVELOPES_MAX] = {NULL};
    const bool is_complete = hold_envelopes(b->node->shelf, &chain->chain, envelopes);

    struct request *r = NULL;
    if (is_complete)
        r = request_new(b, c, &(struct request_documents){chain, policy, envelopes, 0}, record);
    else
        message_free(record);
    if (r != NULL)
        r->is_announced = true;

    document_unref(policy);
    for (size_t i = 0; i < CHAIN_ENVELOPES_MAX; i++)
        document_unref(envelopes[i]);
    return is_complete && r == NULL ? ERR_NOMEM : 0;
}

/* A request whose documents are no longer on the shelf cannot be granted, so it is skipped. */
static int load_request(struct approval_state *b, struct bytes value)
{
    struct message *record = NULL;
    if (message_unpack(MESSAGE_REQUEST, value, &record, NULL) != 0)
        return 0;

    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    struct approval_context c;
    const int context_rc = approval_context_from_request(b->node->shelf, &record->request, &chain, &c);
    int rc = 0;
    if (context_rc == 0 && record->request.address.len == 16)
        rc = restore_request(b, &c, chain, record);
    else
        message_free(record);

    return rc;
}

static int load_caller(struct approval_state *b, const struct row_key *key, struct bytes value)
{
    for (struct request *r = b->requests; r != NULL; r = r->next) {
        struct msg_request request = r->record->request;
        struct message *record = NULL;
        request.caller = value;
        if (!hash_equal(key_of(r).hash, key->hash) || copy_record(&request, &record, NULL) != 0)
            continue;

        message_free(r->record);
        r->record = record;
    }
    return 0;
}

/* The rows of notes sort before those of their uses, and requests before their callers. A damaged note stops the node
 * from starting, because it may have been a withdrawal. */
static int load_row(void *arg, const struct row_key *key, struct bytes value)
{
    if (key->kind == ROW_NOTE)
        return approval_notes_load(arg, value);
    if (key->kind == ROW_REQUEST)
        return load_request(arg, value);
    if (key->kind == ROW_CALLER)
        return load_caller(arg, key, value);

    struct approval standing = {.kind = APPROVAL_STANDING};
    struct cursor c = {value};
    uint64_t count = 0;
    memcpy(standing.subject, key->hash, HASH_LEN);
    if (cursor_u64be(&c, &count) == 0)
        approval_state_set_used(arg, &standing, count);
    return 0;
}

int approval_state_new(struct node *n, approval_denied_callback denied, void *arg, struct approval_state **ret,
                       struct err *err)
{
    struct approval_state *b = calloc(1, sizeof(*b));
    if (b == NULL)
        return err_nomem(err);
    *b = (struct approval_state){.node = n, .denied = denied, .arg = arg};

    struct store_txn *t = NULL;
    int rc = store_begin(n->store, false, &t, err);
    if (rc == 0 && !mutant("BOARD_KEPT")) {
        rc = approval_table_each(t, load_row, b);
        if (rc != 0)
            (void)err_set(err, rc, "%s/store: cannot read the stored requests and approvals: %s", n->config->state,
                          err_advice_text(rc));
    }
    store_abort(t);

    if (rc != 0) {
        approval_state_free(b);
        return rc;
    }
    *ret = b;
    return 0;
}

void approval_state_free(struct approval_state *b)
{
    if (b == NULL)
        return;
    while (b->requests != NULL)
        request_drop(b, b->requests);
    request_ended_trim(b, UINT64_MAX);
    approval_notes_expire(b, UINT64_MAX);
    free(b);
}
