/* import_aside: verifies the text on the loop, and writes it on the store's thread. */
#include "node/operator/import_aside.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/data_export.h"
#include "common/documents/shelf_team.h"
#include "node/documents/record_admission.h"
#include "node/documents/record_store.h"
#include "node/documents/set_aside.h"
#include <inttypes.h>
#include <stdlib.h>

struct aside_import {
    struct worker_job job;
    struct store *store;
    struct document *roster;
    struct document *document; /* NULL for a hold */
    struct data_export_hold hold;
    bool is_new;
    struct err err;
    caller_reply reply;
    void *arg;
};

bool import_aside_is_requested(const struct caller *who, const struct msg_publish *m)
{
    const bool is_local = (who->rights & CALLER_LOCAL) != 0 || mutant("ASIDE_LOCAL");
    return is_local && m->notes.count == 2 && bytes_is(m->notes.at[0].text, DATA_EXPORT_ASIDE_MARK);
}

/* ---- on the loop */

static int verify(const struct shelf *s, struct bytes note, struct document **ret, struct err *err)
{
    struct document_claim claim;
    TRY(document_peek(note, &claim, err));
    if (!document_type_info(claim.type)->is_of_secret)
        return err_set(err, ERR_FORMAT, "only an envelope or a record can be set aside");

    static const uint8_t none[HASH_LEN]; /* it does not matter whether the shelf has the document */
    CLEANUP(shelf_judges_done) struct shelf_judges judges = {};
    const struct document *policy = NULL;
    (void)shelf_judges(s, &claim, none, &judges);
    return shelf_judges_open(&judges, note, "the backup", ret, &policy, err);
}

/* An import that is repeated must not fail for the space that it has used itself. */
static int check_space(const struct node *n, const struct document *d, struct err *err)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct bytes stored;
    TRY(store_begin(n->store, false, &t, err));
    if (set_aside_note(t, d->hash, &stored) == 0)
        return 0;
    return record_admission_check_space(n, t, d, team_signature_of(d).team, err);
}

static int prepare_document(struct aside_import *m, const struct node *n, struct bytes note)
{
    TRY(verify(n->shelf, note, &m->document, &m->err));
    TRY(secret_state_check_number(m->document->version, clock_now_ms(&n->clock), &m->err));

    struct err why = {};
    const int rc = shelf_team_check(n->shelf, m->document, &why);
    if (rc == 0)
        return err_set(&m->err, ERR_POLICY, "it was set aside, but its signer has not left the team in this network");
    if (rc != ERR_REVOKED)
        return err_set(&m->err, rc, "%s", why.text);

    m->roster = document_ref(shelf_roster(n->shelf));
    return check_space(n, m->document, &m->err);
}

static int prepare(struct aside_import *m, const struct node *n, struct bytes text)
{
    if (!data_export_hold_read(text, &m->hold))
        return prepare_document(m, n, text);

    /* Nobody signs a hold. With a later date, no record of an owner could end it. */
    m->hold.root_issued_ms = min_u64(m->hold.root_issued_ms, shelf_root(n->shelf)->issued_ms);
    return 0;
}

/* ---- on the store's thread */

static int store_document(struct aside_import *m, struct store_txn *t)
{
    const struct document *d = m->document;
    const bool is_record = d->type == DOCUMENT_RECORD;
    const uint8_t *id = is_record ? d->record.id : d->envelope.id;
    const struct secret_version v = is_record ? (struct secret_version){d->version, d->version} : secret_version_of(d);
    if (record_store_was_destroyed(t, team_signature_of(d).team, id, v))
        return err_set(&m->err, ERR_STALE, "version %" PRIu64 " was destroyed", d->version);

    struct bytes stored;
    const bool is_stored = set_aside_note(t, d->hash, &stored) == 0;
    const bool is_adopted = !is_record && envelope_store_has_generation(t, d, UINT64_MAX);
    if (is_adopted || (is_record && is_stored))
        return 0;

    m->is_new = !is_stored;
    return is_record ? set_aside_add(t, d, &m->err) : set_aside_merge(t, m->roster, d, &m->err);
}

static int store_hold(struct aside_import *m, struct store_txn *t)
{
    const struct data_export_hold *h = &m->hold;
    const struct record_hold hold = {h->closed_below, h->number, h->root_issued_ms};
    return record_store_restore_hold(t, h->owner, h->id, hold, &m->err);
}

static void run(struct worker_job *job)
{
    struct aside_import *m = (struct aside_import *)job;
    if (m->err.code != 0)
        return;

    struct store_txn *t = NULL;
    int rc = store_begin(m->store, true, &t, &m->err);
    if (rc == 0)
        rc = m->document != NULL ? store_document(m, t) : store_hold(m, t);

    rc = store_finish(t, rc, true, &m->err);
    (void)err_complete(&m->err, rc);
}

/* ---- the request */

static void aside_import_free(struct aside_import *m)
{
    document_unref(m->roster);
    document_unref(m->document);
    free(m);
}

static void finish(struct worker_job *job, bool cancelled)
{
    struct aside_import *m = (struct aside_import *)job;
    if (cancelled)
        (void)err_set(&m->err, ERR_BUSY, "the node is stopping");

    const char *text = m->is_new && m->err.code == 0 ? "new" : m->err.text;
    struct msg_posted outcomes[] = {{}, {err_wire(m->err.code), bytes_str(text)}};
    m->reply(m->arg, &(struct message){.type = MESSAGE_PUBLISHED, .published = {{outcomes, 2}}}, NULL);
    aside_import_free(m);
}

int import_aside_start(struct node *n, const struct msg_publish *message, caller_reply reply, void *arg)
{
    struct aside_import *m = calloc(1, sizeof(*m));
    if (m == NULL)
        return ERR_NOMEM;

    *m = (struct aside_import){.job = {.run = run, .done = finish}, .store = n->store, .reply = reply, .arg = arg};
    (void)err_complete(&m->err, prepare(m, n, message->notes.at[1].text)); /* finish reports it */
    if (worker_submit(n->store_thread, &m->job) == 0)
        return 0;

    aside_import_free(m);
    return ERR_BUSY;
}
