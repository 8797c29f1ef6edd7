/* records_query: copies rows out of the store and builds a message from them. */
#include "node/operator/records_query.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/ledger/policy_file.h"
#include "node/ledger/own_checkpoints.h"
#include "node/operator/owner_filter.h"
#include "node/release/denial.h"
#include "proto/salts_get.h"
#include <stdlib.h>
#include <string.h>

#define ROWS_MAX 1024u
#define BYTES_MAX ((size_t)1024 * 1024) /* of the rows of one answer */
#define SKIPPED_MAX 65536u

struct query {
    struct worker_job job;
    const struct node *node;
    enum message_type type; /* of the answer */
    uint8_t from[DENIAL_ID_LEN + 1];
    size_t from_len;
    uint64_t first_index; /* of a SaltsGet, as is the next */
    name_text author;
    struct checkpoint_set newest;
    struct message *explanation;
    struct buf values;
    bool with_inputs, with_endings, with_details, is_only_documents, is_filtered;
    struct owner_filter filter;
    struct store_txn *txn; /* during read_run */
    size_t skipped_count;  /* rows that were left out */
    size_t count;
    /* Only the lengths are set until answer_of runs, because `values` may move while it grows. */
    struct msg_salt salts[ROWS_MAX];
    struct msg_note notes[ROWS_MAX];
    struct err err;
    void (*done)(void *arg, const struct message *answer, const struct err *err);
    void *arg;
};

static void query_free(struct query *r)
{
    checkpoint_set_done(&r->newest);
    message_free(r->explanation);
    document_unref(r->filter.root);
    buf_done(&r->values);
    free(r);
}

static bool add_row(struct query *r, struct msg_salt row)
{
    if (entry_row_len(&row) + row.holders.len > BYTES_MAX - r->values.len)
        return false;

    buf_put(&r->values, row.salt);
    buf_put(&r->values, row.approvals);
    buf_put(&r->values, row.input);
    buf_put(&r->values, row.details);
    buf_put(&r->values, row.holders);
    buf_put(&r->values, row.ending);
    r->salts[r->count] = row;
    return ++r->count < ROWS_MAX;
}

/* Ends a page with a record that only says where the next page begins. */
static void add_position(struct query *r, struct bytes denial_id)
{
    const struct message m = {.type = MESSAGE_EXPLAIN, .explain.denial_id = denial_id};
    CLEANUP(buf_done) struct buf record;
    buf_init(&record, message_max(m.type));
    if (message_pack(&m, &record, NULL) == 0)
        (void)add_row(r, (struct msg_salt){.salt = buf_view(&record)});
}

static bool take_denial(void *arg, struct bytes key, struct bytes value)
{
    struct query *r = arg;
    if (!r->is_filtered || owner_filter_admits_denial(&r->filter, r->txn, value))
        return add_row(r, (struct msg_salt){.salt = value});

    if (++r->skipped_count < ROWS_MAX)
        return true;
    add_position(r, key);
    return false;
}

static int read_salts(struct query *r, struct store_txn *t)
{
    const bool is_own = r->author[0] == '\0' || str_equal(r->author, r->node->config->name);
    const struct held_log log = {t, is_own ? OWN_LOG : bytes_str(r->author)};
    for (uint64_t from = r->first_index;;) {
        struct names_row stored;
        const int rc = names_next(&log, from, &stored);
        if (rc != 0)
            return rc == ERR_NOT_FOUND ? 0 : rc;

        struct msg_salt row = stored.row.views;
        const uint64_t index = row.index;
        if (!r->with_inputs)
            row.input = BYTES_NONE;
        if (!r->with_endings)
            row.ending = BYTES_NONE;
        if (!r->with_details)
            row.details = BYTES_NONE;
        if (r->author[0] == '\0')
            row.holders = BYTES_NONE; /* the reader has not asked for copies */

        /* An owner learns only the index of an entry that is about somebody else's secret. */
        if (r->is_filtered && !owner_filter_admits_entry(&r->filter, &log, index))
            row = (struct msg_salt){.index = index};

        /* Only an entry about a document has details and no salt. Every SKIPPED_MAX-th other row ends the page. */
        const bool is_skipped = r->is_only_documents && (row.salt.len > 0 || row.details.len == 0);
        if (!is_skipped && !add_row(r, row))
            return 0;
        if (is_skipped && ++r->skipped_count == SKIPPED_MAX) {
            (void)add_row(r, (struct msg_salt){.index = index});
            return 0;
        }
        from = index + 1;
    }
}

static int read_explanation(struct query *r, struct store_txn *t)
{
    struct bytes record;
    if (denial_find(t, BYTES(r->from, DENIAL_ID_LEN), &record) != 0)
        return ERR_NOT_FOUND;
    if (r->is_filtered && !owner_filter_admits_denial(&r->filter, t, record))
        return ERR_NOT_FOUND;
    return message_unpack(MESSAGE_EXPLAIN, record, &r->explanation, NULL) == 0 ? 0 : ERR_NOT_FOUND;
}

static int read_rows(struct query *r, struct store_txn *t)
{
    if (r->type == MESSAGE_EXPLAIN)
        return read_explanation(r, t);
    if (r->type == MESSAGE_SALTS)
        return read_salts(r, t);
    return store_scan(t, STORE_DENIALS, BYTES(r->from, r->from_len), take_denial, r);
}

static void read_run(struct worker_job *job)
{
    struct query *r = (struct query *)job;
    if (r->type == MESSAGE_HEADS) {
        r->err.code = own_checkpoints_read(r->node->store, &r->newest, &r->err);
        return;
    }

    struct store_txn *t = NULL;
    int rc = store_begin(r->node->store, false, &t, &r->err);
    r->txn = t;
    if (rc == 0)
        rc = read_rows(r, t);
    store_abort(t);
    r->err.code = rc == 0 && !buf_ok(&r->values) ? ERR_NOMEM : rc;
}

static struct message answer_of(struct query *r)
{
    const struct buf *note = r->newest.note;
    const uint8_t *next = r->values.len > 0 ? r->values.p : r->from; /* all rows may be empty */
    for (size_t i = 0; i < r->count; i++) {
        struct msg_salt *row = &r->salts[i];
        row->salt.p = next;
        row->approvals.p = row->salt.p + row->salt.len;
        row->input.p = row->approvals.p + row->approvals.len;
        row->details.p = row->input.p + row->input.len;
        row->holders.p = row->details.p + row->details.len;
        row->ending.p = row->holders.p + row->holders.len;
        next = row->ending.p + row->ending.len;
        r->notes[i].text = row->salt;
    }

    if (r->type == MESSAGE_EXPLAIN)
        return *r->explanation;
    if (r->type == MESSAGE_SALTS)
        return (struct message){.type = r->type, .salts = {{r->salts, r->count}, bytes_str(r->author)}};
    if (r->type == MESSAGE_DENIALS)
        return (struct message){.type = r->type, .denials = {.records = {r->notes, r->count}}};

    for (size_t i = 0; i < r->node->config->witness_count; i++)
        policy_file_witness(&r->node->config->witnesses[i].key, &r->newest.witnesses);
    return (struct message){.type = r->type,
                            .heads = {buf_view(&note[CHECKPOINT_SET_SIGNED]), buf_view(&note[CHECKPOINT_SET_CONFIRMED]),
                                      buf_view(&note[CHECKPOINT_SET_WITNESSED]), buf_view(&r->newest.witnesses)}};
}

static void on_read(struct worker_job *job, bool cancelled)
{
    struct query *r = (struct query *)job;
    if (cancelled)
        (void)err_set(&r->err, ERR_CLOSED, "the node is stopping");
    if (r->err.code != 0) {
        r->done(r->arg, NULL, &r->err);
    } else {
        const struct message answer = answer_of(r);
        r->done(r->arg, &answer, NULL);
    }

    query_free(r);
}

static void take_question(struct query *r, const struct message *question)
{
    if (question->type == MESSAGE_EXPLAIN_GET) {
        r->type = MESSAGE_EXPLAIN;
        memcpy(r->from, question->explain_get.denial_id.p, DENIAL_ID_LEN);
    } else if (question->type == MESSAGE_SALTS_GET) {
        r->type = MESSAGE_SALTS;
        r->first_index = question->salts_get.from;
        WORDS_COPY_BYTES(r->author, question->salts_get.author);
        r->with_inputs = question->salts_get.with_inputs != 0;
        r->with_endings = question->salts_get.with_inputs == SALTS_WITH_ENDINGS;
        r->with_details = question->salts_get.with_details != 0;
        r->is_only_documents = question->salts_get.with_details == SALTS_ONLY_DOCUMENTS;
        r->filter.has_id = question->salts_get.secret_id.len == ENVELOPE_ID_LEN;
        if (r->filter.has_id)
            memcpy(r->filter.id, question->salts_get.secret_id.p, ENVELOPE_ID_LEN);
    } else if (question->type == MESSAGE_DENIALS_GET) {
        r->type = MESSAGE_DENIALS;
        if (question->denials_get.after.len == DENIAL_ID_LEN) {
            memcpy(r->from, question->denials_get.after.p, DENIAL_ID_LEN);
            r->from_len = DENIAL_ID_LEN + 1; /* with a zero appended, it is the next possible key */
        }
    } else {
        r->type = MESSAGE_HEADS;
    }
}

int records_query_start(const struct node *n, const struct message *question, const uint8_t *owner,
                        void (*done)(void *arg, const struct message *answer, const struct err *err), void *arg)
{
    if (question->type == MESSAGE_EXPLAIN_GET && question->explain_get.denial_id.len != DENIAL_ID_LEN)
        return ERR_FORMAT;
    if (question->type == MESSAGE_SALTS_GET && question->salts_get.author.len > 0 &&
        !name_ok(question->salts_get.author))
        return ERR_FORMAT;
    if (!n->config->hsm)
        return ERR_NOT_FOUND;

    struct query *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return ERR_NOMEM;

    r->job = (struct worker_job){.run = read_run, .done = on_read};
    r->node = n;
    r->done = done;
    r->arg = arg;
    checkpoint_set_init(&r->newest);
    buf_init(&r->values, BYTES_MAX);

    take_question(r, question);
    r->is_filtered = owner != NULL;
    if (owner != NULL) {
        r->filter.root = document_ref(shelf_root(n->shelf));
        memcpy(r->filter.owner, owner, ED25519_PUBLIC_LEN);
    }

    if (worker_submit(n->store_thread, &r->job) == 0)
        return 0;
    query_free(r);
    return ERR_BUSY;
}
