/* denial: refusals as entries for everyone and as explanations for this node's operator. */
#include "node/release/denial.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/net/limits.h"
#include "node/documents/entry_details.h"
#include "node/ledger/names.h"
#include "node/store/salts.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RECORD_MAX 65536u
#define DAY_MS 86400000u
#define SWEEP_MOST 4096u /* each minute; more than a minute brings */

struct source { /* one address that was refused lately */
    uint8_t address[16];
    uint64_t minute; /* of the count */
    unsigned count;  /* refused in this minute */
    uint64_t unwritten;
    int last_code;
};

struct denials {
    struct node *node;
    struct source source[DENIAL_SOURCES_MAX];
    size_t source_count;
    struct source guests; /* all of them; count: those with an entry, who came from guest_source */
    uint8_t guest_source[DENIALS_OF_GUESTS][16];
    struct source answered, unanswered; /* requests for approval */
    bool sweeping;
};

struct denial { /* one refusal on its way to the disk */
    struct log_append append;
    uint8_t id[DENIAL_ID_LEN], walk_id[WALK_ID_LEN], policy_hash[HASH_LEN];
    struct appraise_verdict *verdict; /* 38 KB: NULL where nothing was appraised */
    struct approval *refusal;         /* or NULL */
    struct msg_approver refuser;
    struct buf details; /* a row for the table of salts, or empty */
    struct buf ending;  /* a RequestEnding, or empty */
    struct err why;
    char address[64], device[NAME_MAX_LEN + 1];
    uint64_t stage, slot, time_ms;
    bool has_walk, has_record, is_guest;
    bool found_no_room; /* for its record; the store thread's until the entry is written */
    denial_done done;
    void *arg;
};

int denials_new(struct node *n, struct denials **ret)
{
    struct denials *d = calloc(1, sizeof(*d));
    if (d == NULL)
        return ERR_NOMEM;
    d->node = n;
    *ret = d;
    return 0;
}

void denials_free(struct denials *d)
{
    free(d);
}

static void free_one(struct denial *d)
{
    if (d != NULL) {
        free(d->verdict);
        free(d->refusal);
        buf_done(&d->details);
        buf_done(&d->ending);
    }
    free(d);
}

static struct bytes printable(char *text)
{
    for (char *c = text; *c != '\0'; c++)
        if (*c < 0x20 || *c > 0x7e)
            *c = '?';
    return bytes_str(text);
}

static int pack_record(struct denial *d, uint64_t entry_index, struct buf *out, struct err *err)
{
    struct msg_factor_result factor[APPRAISE_LEAVES_MAX];
    size_t count = d->verdict != NULL ? d->verdict->count : 0;
    for (size_t i = 0; i < count; i++) {
        struct appraise_leaf *l = &d->verdict->leaf[i];
        factor[i] = (struct msg_factor_result){.name = printable(l->name),
                                               .met = l->met ? 1 : 0,
                                               .expected = printable(l->expected),
                                               .actual = printable(l->actual)};
    }
    struct message m = {.type = MESSAGE_EXPLAIN,
                        .explain = {.denial_id = BYTES_OF(d->id),
                                    .time_ms = d->time_ms,
                                    .code = err_wire(d->why.code),
                                    .device = printable(d->device),
                                    .address = printable(d->address),
                                    .text = printable(d->why.text),
                                    .stage = d->stage,
                                    .slot = d->slot,
                                    .entry_index = entry_index,
                                    .factors = {factor, count},
                                    .walk_id = d->has_walk ? BYTES_OF(d->walk_id) : BYTES_NONE}};
    return message_pack(&m, out, err);
}

static bool find_first(void *arg, struct bytes key, [[maybe_unused]] struct bytes value)
{
    struct buf *first = arg;
    buf_put(first, key);
    return false;
}

static int make_room(struct store_txn *t, struct err *err)
{
    uint64_t count = 0;
    CLEANUP(buf_done) struct buf first = {.max = DENIAL_ID_LEN};
    int rc = store_count(t, STORE_DENIALS, &count);
    if (rc == 0 && count >= DENIALS_MAX)
        rc = store_scan(t, STORE_DENIALS, BYTES_NONE, find_first, &first);
    if (rc == 0 && first.len > 0)
        rc = store_delete(t, STORE_DENIALS, buf_view(&first));
    return rc == 0 ? 0 : err_set(err, rc, "the table of denials: %s", err_advice_text(rc));
}

static int put_record(struct denial *d, struct store_txn *t, uint64_t entry_index, struct err *err)
{
    TRY(make_room(t, err));
    CLEANUP(buf_done) struct buf record = {.max = RECORD_MAX};
    TRY(pack_record(d, entry_index, &record, err));
    return store_put(t, STORE_DENIALS, BYTES_OF(d->id), buf_view(&record), true, err);
}

static int with_entry(struct log_append *a, struct store_txn *t, uint64_t entry_index,
                      [[maybe_unused]] uint64_t time_ms, struct err *err)
{
    struct denial *d = a->arg;
    uint64_t count = 0;
    if (d->refusal != NULL)
        TRY(salts_put_approvals(t, entry_index, d->refusal, 1, err));
    if (d->details.len > 0)
        TRY(salts_put_row(t, entry_index, buf_view(&d->details), err));
    if (d->ending.len > 0)
        TRY(names_put_ending(t, entry_index, buf_view(&d->ending), err));
    d->found_no_room = d->is_guest && store_count(t, STORE_DENIALS, &count) == 0 && count >= DENIALS_MAX / 2;
    return d->has_record && !d->found_no_room ? put_record(d, t, entry_index, err) : 0;
}

static void answer(struct denial *d, bool with_id)
{
    denial_done done = d->done;
    d->done = NULL;
    if (done != NULL)
        done(d->arg, with_id && d->has_record ? BYTES_OF(d->id) : BYTES_NONE);
}

static void on_appended(struct log_append *a, const struct err *err)
{
    struct denial *d = a->arg;
    /* ERR_TOKEN: durable, the signature follows; the record is there all the same. */
    answer(d, (err == NULL || err->code == ERR_TOKEN) && !d->found_no_room);
    free_one(d);
}

static struct source *find_source(struct denials *d, const uint8_t address[16], uint64_t minute)
{
    struct source *oldest = NULL;
    for (size_t i = 0; i < d->source_count; i++) {
        struct source *s = &d->source[i];
        if (memcmp(s->address, address, 16) == 0)
            return s;
        if (s->unwritten == 0 && (oldest == NULL || s->minute < oldest->minute))
            oldest = s;
    }
    if (d->source_count < DENIAL_SOURCES_MAX)
        oldest = &d->source[d->source_count++];
    if (oldest != NULL) {
        *oldest = (struct source){.minute = minute};
        memcpy(oldest->address, address, 16);
    }
    return oldest;
}

static bool guest_has_entry(struct denials *d, const uint8_t source[16], int code, uint64_t minute)
{
    struct source *all = &d->guests;
    unsigned same = 0;
    all->count = all->minute == minute ? all->count : 0;
    all->minute = minute;
    all->last_code = code;
    for (unsigned i = 0; i < all->count; i++)
        same += memcmp(d->guest_source[i], source, 16) == 0;
    if (all->count == DENIALS_OF_GUESTS || same == DENIALS_PER_GUEST_SOURCE) {
        all->unwritten++;
        return false;
    }
    memcpy(d->guest_source[all->count++], source, 16);
    return true;
}

static bool source_has_entry(struct source *s, unsigned most, int code, uint64_t minute)
{
    if (s->minute != minute) {
        s->minute = minute;
        s->count = 0;
    }
    s->last_code = code;
    if (s->count++ < most)
        return true;
    s->unwritten++;
    return false;
}

/* True when this refusal gets an entry of its own. */
static bool own_entry(struct denials *d, const struct denial_facts *f, uint64_t now_ms)
{
    uint8_t source[16];
    limits_source(f->address, source);
    if (f->is_guest)
        return guest_has_entry(d, source, f->why->code, now_ms / 60000u);
    struct source *s = find_source(d, source, now_ms / 60000u);
    if (s == NULL)
        return false; /* a thousand busy sources: nothing is written for new ones, the counter shows it */
    return source_has_entry(s, DENIALS_PER_SOURCE, f->why->code, now_ms / 60000u);
}

static void fill(struct denial *d, const struct denial_facts *f)
{
    d->why = *f->why;
    d->is_guest = f->is_guest;
    d->stage = f->stage;
    d->slot = f->slot;
    (void)snprintf(d->address, sizeof(d->address), "%.63s", f->address_text);
    (void)snprintf(d->device, sizeof(d->device), "%.64s", f->device);
    if (f->verdict != NULL)
        *d->verdict = *f->verdict;
    if (f->refusal != NULL) {
        *d->refusal = *f->refusal;
        d->refuser = approval_in_entry(d->refusal);
        d->append.entry.approvers.at = &d->refuser;
        d->append.entry.approvers.count = 1;
    }
    if (f->walk_id != NULL) {
        d->has_walk = true;
        memcpy(d->walk_id, f->walk_id, WALK_ID_LEN);
        d->append.entry.walk_id = BYTES_OF(d->walk_id);
    }
    if (f->policy_hash != NULL) {
        memcpy(d->policy_hash, f->policy_hash, HASH_LEN);
        d->append.entry.policy_hash = BYTES_OF(d->policy_hash);
    }
    d->append.entry.type = ENTRY_DENY;
    d->append.entry.code = err_wire(f->why->code);
    d->append.with = with_entry;
    d->append.done = on_appended;
    d->append.arg = d;
}

static int pack_ending(const struct msg_request_ending *ending, struct buf *ret)
{
    buf_init(ret, message_max(MESSAGE_REQUEST_ENDING));
    return message_pack(&(struct message){.type = MESSAGE_REQUEST_ENDING, .request_ending = *ending}, ret, NULL);
}

static struct denial *new_one(const struct denial_facts *f)
{
    struct denial *d = calloc(1, sizeof(*d));
    if (d != NULL && ((f->verdict != NULL && (d->verdict = malloc(sizeof(*d->verdict))) == NULL) ||
                      (f->refusal != NULL && (d->refusal = malloc(sizeof(*d->refusal))) == NULL) ||
                      (f->ending != NULL && pack_ending(f->ending, &d->ending) != 0) ||
                      (f->details != NULL && salts_make_row(NULL, f->details, &d->details, NULL) != 0))) {
        free_one(d);
        return NULL;
    }
    return d;
}

/* 48 bits of time, 80 of chance. */
static int make_id(const struct node *n, uint64_t now_ms, uint8_t ret[DENIAL_ID_LEN])
{
    for (size_t i = 0; i < 6; i++)
        ret[i] = (uint8_t)(now_ms >> (40 - 8 * i));
    return n->rng.fill(n->rng.arg, ret + 6, DENIAL_ID_LEN - 6);
}

/* Returns false if the entry cannot be written. `done` may be NULL. */
static bool write_entry(struct node *n, const struct denial_facts *f, denial_done done, void *arg)
{
    const uint64_t now_ms = node_believed_ms(n);
    struct denial *one = n->log != NULL ? new_one(f) : NULL;
    if (one == NULL || make_id(n, now_ms, one->id) != 0) {
        free_one(one);
        return false;
    }

    one->time_ms = now_ms;
    one->has_record = true;
    one->done = done;
    one->arg = arg;
    fill(one, f);
    const bool waits = f->why->code != ERR_STORAGE && str_equal(n->token->health(n->token), "ok");
    one->append.may_wait_for_round = true;
    if (node_log_append(n->log, &one->append) != 0) {
        free_one(one);
        return false;
    }

    if (!waits)
        answer(one, true);
    return true;
}

void denial_write(struct denials *d, const struct denial_facts *f, denial_done done, void *arg)
{
    d->node->counters.denials++;
    if (!own_entry(d, f, node_believed_ms(d->node)) || !write_entry(d->node, f, done, arg))
        done(arg, BYTES_NONE);
}

/* ---- requests for approval */

static void write_for_secret(struct denials *d, const struct request_denial *r, size_t position, struct denial_facts f)
{
    struct msg_entry_details details = entry_details_of_envelope(r->envelopes[position]);
    details.device = bytes_str(r->c->asked.device);
    details.device_key = r->request->device_key;

    CLEANUP_POINTER(message_free) struct message *caller = NULL;
    if (message_unpack(MESSAGE_ENTRY_DETAILS, r->request->caller, &caller, NULL) == 0) {
        details.subject = caller->entry_details.subject;
        details.evidence = caller->entry_details.evidence;
    }

    uint8_t walk_id[WALK_ID_LEN];
    context_secret_walk_id(r->c->asked.subject, position, walk_id);
    f.walk_id = walk_id;
    f.details = &details;

    /* A workload can make unanswered requests at will, but only approvers can use up the other limit. */
    const bool is_answered = (r->answers.count > 0 || r->answers.no != NULL) && !mutant("ANSWERS_BUDGET");
    struct source *s = is_answered ? &d->answered : &d->unanswered;
    const unsigned most = is_answered ? DENIALS_OF_ANSWERED_REQUESTS : DENIALS_OF_UNANSWERED_REQUESTS;
    if (source_has_entry(s, most, ERR_APPROVALS, node_believed_ms(d->node) / 60000u) &&
        !write_entry(d->node, &f, NULL, NULL))
        s->unwritten++;
}

/* Everybody in a denial's entry is a refuser, so the approvals are stored beside it. */
void denial_of_request(void *arg, const struct request_denial *r)
{
    struct denials *d = arg;
    struct msg_approver approvers[APPROVALS_COUNT_MAX];
    CLEANUP(buf_done) struct buf notes = {.max = (size_t)APPROVALS_COUNT_MAX * APPROVAL_MAX};
    for (size_t i = 0; i < r->answers.count; i++) {
        approvers[i] = approval_in_entry(r->answers.yes[i]);
        approval_note(r->answers.yes[i], &notes);
    }

    char from[APPROVAL_FROM_MAX + 1];
    WORDS_COPY_BYTES(from, r->request->from);
    const struct msg_request_ending ending = {
        r->ending, r->request->reason, {approvers, r->answers.count}, buf_view(&notes)};
    const struct denial_facts f = {.why = r->why,
                                   .address_text = from,
                                   .device = r->c->asked.device,
                                   .stage = r->request->stage,
                                   .policy_hash = r->policy != NULL ? r->policy->hash : NULL,
                                   .refusal = r->answers.no,
                                   .ending = buf_ok(&notes) ? &ending : NULL,
                                   .is_guest = r->request->is_guest != 0};

    d->node->counters.denials += r->ending != REQUEST_FAILED; /* the failed visit is counted itself */
    for (size_t i = 0; i < r->envelope_count; i++)
        write_for_secret(d, r, i, f);
}

/* ---- once a minute */

static void write_counted(struct denials *d, struct source *s)
{
    if (s->unwritten == 0)
        return;

    struct denial *one = calloc(1, sizeof(*one));
    if (one == NULL || d->node->log == NULL) {
        free(one);
        return;
    }
    one->append.entry = (struct msg_entry){.type = ENTRY_DENY, .code = err_wire(s->last_code), .count = s->unwritten};
    one->append.with = with_entry;
    one->append.done = on_appended;
    one->append.arg = one;
    if (node_log_append(d->node->log, &one->append) == 0)
        s->unwritten = 0;
    else
        free(one);
}

struct sweep {
    struct worker_job job;
    struct denials *owner;
    uint64_t before_ms;
    unsigned found;
    uint8_t id[SWEEP_MOST][DENIAL_ID_LEN];
};

static bool find_old(void *arg, struct bytes key, [[maybe_unused]] struct bytes value)
{
    struct sweep *s = arg;
    uint64_t time_ms = 0;
    for (size_t i = 0; i < 6 && key.len == DENIAL_ID_LEN; i++)
        time_ms = time_ms << 8 | key.p[i];
    if (key.len != DENIAL_ID_LEN || time_ms >= s->before_ms)
        return false; /* all that follow are younger */
    memcpy(s->id[s->found++], key.p, DENIAL_ID_LEN);
    return s->found < SWEEP_MOST;
}

static void sweep_run(struct worker_job *job)
{
    struct sweep *s = (struct sweep *)job;
    struct store_txn *t = NULL;
    struct err err;
    if (store_begin(s->owner->node->store, true, &t, &err) != 0)
        return;
    int rc = store_scan(t, STORE_DENIALS, BYTES_NONE, find_old, s);
    for (unsigned i = 0; i < s->found && rc == 0; i++)
        rc = store_delete(t, STORE_DENIALS, BYTES_OF(s->id[i]));
    if (rc != 0 || s->found == 0)
        store_abort(t);
    else if (store_commit(t, &err) != 0)
        return;
}

static void sweep_done(struct worker_job *job, [[maybe_unused]] bool cancelled)
{
    struct sweep *s = (struct sweep *)job;
    s->owner->sweeping = false;
    free(s);
}

void denials_tick(struct denials *d)
{
    for (size_t i = 0; i < d->source_count; i++)
        write_counted(d, &d->source[i]);
    write_counted(d, &d->guests);
    write_counted(d, &d->answered);
    write_counted(d, &d->unanswered);
    uint64_t keep = (uint64_t)d->node->config->denial_days * DAY_MS, now = 0;
    if (d->sweeping || !node_may_delete(d->node, keep) || node_now(d->node, &now, NULL) != 0 ||
        shelf_fresh(d->node->shelf, now, NULL) != 0)
        return; /* nothing leaves by a clock that is not believed */
    struct sweep *s = calloc(1, sizeof(*s));
    if (s == NULL)
        return;
    *s = (struct sweep){
        .job = {.run = sweep_run, .done = sweep_done}, .owner = d, .before_ms = now > keep ? now - keep : 0};
    d->sweeping = worker_submit(d->node->store_thread, &s->job) == 0;
    if (!d->sweeping)
        free(s);
}

int denial_find(struct store_txn *t, struct bytes denial_id, struct bytes *ret_explain)
{
    return store_get(t, STORE_DENIALS, denial_id, ret_explain);
}
