/* remote_publish: packs a batch into Publish messages, and counts the nodes that have stored all of it.
 *
 * Usually one message is enough. Otherwise each message repeats the documents and the indexes of their parts, and adds
 * the next parts and envelopes, because a node takes parts only together with their document. */
#include "orchestrator/admin/remote/remote_publish.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/parts_files.h"
#include "common/documents/shelf_parts.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/client/remote/remote_cache.h"
#include "orchestrator/client/remote/remote_deltas.h"
#include "orchestrator/client/remote/remote_voters.h"
#include "orchestrator/documents/depot.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MESSAGE_NOTES_MAX 2048u
#define MESSAGE_BYTES_MAX (4u * 1024u * 1024u - 64u * 1024u)
#define BYTES_PER_MS 256u /* the slowest link for which the deadline allows */
#define NOTE_MS 20u       /* for a busy node to verify and store one note */
#define ALL_PARTS_MAX 16u /* of more parts than this, those that did not change are never sent */
#define LIST_MAX ((size_t)1 << 28)

struct publishing {
    struct remote *remote;
    const struct remote_batch *batch;
    struct buf documents, parts, envelopes; /* arrays of struct msg_note; `documents` has the indexes too */
    struct arena texts;
    struct document *status;        /* the batch's, unverified; or NULL */
    const struct document *revoker; /* that status, if the nodes that it revokes are not awaited; or NULL */
    struct parts *lists[2];         /* by enum part_list: the parts of the batch's inventory and status */
    struct parts *baseline_parts;   /* of the status before the last one in the batch */
    struct err *failures;           /* for each node */
    const struct message **questions;
};

static size_t note_count_of(const struct buf *list)
{
    return list->len / sizeof(struct msg_note);
}

static struct msg_note note_at(const struct buf *list, size_t i)
{
    struct msg_note note;
    memcpy(&note, list->p + i * sizeof(note), sizeof(note));
    return note;
}

static void append(struct buf *list, struct bytes text)
{
    const struct msg_note note = {text};
    buf_put(list, BYTES_OF_VALUE(note));
}

/* ---- collecting the notes */

static int append_part(struct publishing *p, const struct parts *parts, const uint8_t hash[HASH_LEN], struct buf *list,
                       struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, DOCUMENT_MAX);
    if (!parts_write_text(parts, hash, &text) || !buf_ok(&text))
        return err_nomem(err);

    append(list, BYTES(alloc_copy(&p->texts, buf_view(&text)), text.len));
    return 0;
}

static int load_parts(const struct publishing *p, struct parts *parts, struct err *err)
{
    const struct remote_batch *b = p->batch;
    for (unsigned pass = 0; pass < 2; pass++) /* twice, because the index may come after its parts */
        for (size_t i = 0; i < b->count; i++)
            if (parts_is_text(b->notes[i]))
                (void)!parts_add(parts, b->notes[i], "a part", NULL);

    if (b->parts_shelf != NULL)
        shelf_share_parts(b->parts_shelf, parts);
    shelf_share_parts(p->remote->shelf, parts);
    return parts_load_index(parts, err);
}

static bool is_listed_by_all(const struct remote *r, const struct document *d)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->view == NULL || !remote_view_lists(r->nodes[i], d->hash))
            return false;
    return true;
}

static int collect_parts(struct publishing *p, struct bytes note, enum document_type type, struct err *err)
{
    const struct document *current = shelf_find(p->remote->shelf, type, BYTES_NONE);
    struct parts *parts = NULL, **place = &p->lists[type == DOCUMENT_STATUS];
    TRY(parts_from_text(note, document_type_name(type), &parts, err));
    if (parts == NULL)
        return 0;

    if (type == DOCUMENT_STATUS && p->baseline_parts == NULL)
        p->baseline_parts = *place;
    else
        parts_unref(*place);
    *place = parts;
    TRY(load_parts(p, parts, err));

    /* A short list is sent whole if a node may lack the current version. */
    const bool sends_changes =
        current != NULL && (parts->count > ALL_PARTS_MAX || is_listed_by_all(p->remote, current));
    struct parts *known = sends_changes ? current->parts : NULL;
    if (known != NULL)
        (void)!parts_load_index(known, NULL);
    TRY(append_part(p, parts, parts->hash, &p->documents, err));
    for (unsigned i = 0; i < parts->count; i++) {
        if (parts_have_in_common(parts, known, i))
            continue;
        TRY(parts_load(parts, i, err));
        TRY(append_part(p, parts, parts->hashes[i], &p->parts, err));
    }
    return 0;
}

static bool is_counted(const struct publishing *p, const struct remote_node *n)
{
    return n->is_voter && (p->revoker == NULL || !status_revokes(p->revoker, REVOKED_NODE, bytes_str(n->name)));
}

static size_t count_voters(const struct publishing *p)
{
    size_t count = 0;
    for (size_t i = 0; i < p->remote->count; i++)
        count += is_counted(p, p->remote->nodes[i]);
    return count;
}

static int collect_note(struct publishing *p, struct bytes note, struct err *err)
{
    struct document_claim claim;
    struct bytes text;
    TRY(note_text(note, &text, err));
    TRY(document_peek(note, &claim, err));

    bool is_of_secret = document_type_info(claim.type)->is_of_secret;
    append(is_of_secret ? &p->envelopes : &p->documents, note);

    if (claim.type == DOCUMENT_STATUS && (p->status == NULL || p->status->version < claim.version)) {
        document_unref(p->status);
        p->status = NULL;
        TRY(document_parse(text, "status", &p->status, err));
    }

    if (claim.type == DOCUMENT_STATUS || claim.type == DOCUMENT_INVENTORY)
        TRY(collect_parts(p, note, claim.type, err));
    return 0;
}

static int collect(struct publishing *p, struct err *err)
{
    for (size_t i = 0; i < p->batch->count; i++)
        if (!parts_is_text(p->batch->notes[i]))
            TRY(collect_note(p, p->batch->notes[i], err));

    if (p->envelopes.len > 0)
        remote_voters_include_revoked(p->remote, false);
    if (p->batch->wait == REMOTE_WAIT_ALL)
        p->revoker = p->status;
    if (count_voters(p) == 0)
        p->revoker = NULL;

    buf_put(&p->parts, buf_view(&p->envelopes));
    if (!buf_ok(&p->documents) || !buf_ok(&p->parts) || !buf_ok(&p->envelopes))
        return err_nomem(err);
    return 0;
}

/* ---- sending */

/* A node keeps an expired baseline although it refuses it as a status. What counts is whether it takes the next one. */
static bool is_baseline(const struct publishing *p, struct bytes note)
{
    struct document_claim claim;
    return p->status != NULL && !parts_is_text(note) && document_peek(note, &claim, NULL) == 0 &&
           claim.type == DOCUMENT_STATUS && claim.version < p->status->version;
}

/* The outcomes before `first` are those of documents whose parts are still to come. */
static void take_outcomes(const struct publishing *p, struct remote_node *n, size_t first, const struct message *m)
{
    const size_t count = m->publish.notes.count;
    if (n->answer == NULL)
        return;

    if (n->answer->published.outcomes.count != count)
        (void)err_set(&n->err, ERR_FORMAT, "its answer does not match the request");
    for (size_t i = first; n->err.code == 0 && i < count; i++)
        if (n->answer->published.outcomes.at[i].code != 0 && !is_baseline(p, m->publish.notes.at[i].text))
            (void)remote_connection_set_error(n, &n->answer->published.outcomes.at[i]);
}

/* Returns the last status, or else the first note. */
static struct bytes *find_status(const struct message *m)
{
    struct msg_note *notes = m->publish.notes.at;
    size_t found = 0;
    for (size_t i = 0; i < m->publish.notes.count; i++)
        if (bytes_start_with(notes[i].text, "enfilade: status/"))
            found = i;
    return &notes[found].text;
}

static void send_message(struct publishing *p, const struct message *m, size_t size, bool is_last)
{
    struct remote *r = p->remote;
    const size_t voter_count = count_voters(p);
    const bool waits_for_all = p->batch->wait == REMOTE_WAIT_ALL || !is_last;
    const size_t extra_ms = size / BYTES_PER_MS + m->publish.notes.count * NOTE_MS;
    const bool needs_revoked = voter_count < p->remote->majority;
    const struct remote_round round = {.questions = p->questions,
                                       .expected = MESSAGE_PUBLISHED,
                                       .need = waits_for_all ? voter_count : p->remote->majority,
                                       .waits_for_all = waits_for_all,
                                       .revoker = p->revoker,
                                       .grace_ms = needs_revoked ? REMOTE_ANSWER_MS : 0,
                                       .limit_ms = REMOTE_ANSWER_MS + (unsigned)extra_ms};

    for (size_t i = 0; i < r->count; i++)
        p->questions[i] = r->nodes[i]->is_voter && p->failures[i].code == 0 ? m : NULL;
    remote_deltas_run(r, &round, find_status(m));

    for (size_t i = 0; i < r->count; i++) {
        take_outcomes(p, r->nodes[i], is_last ? 0 : note_count_of(&p->documents), m);
        if (p->failures[i].code == 0)
            p->failures[i] = r->nodes[i]->err;
        r->nodes[i]->err = p->failures[i];
    }
}

/* Adds notes of the list from *next on, as long as they fit. */
static void fill(struct message *m, size_t *size, const struct buf *list, size_t *next)
{
    for (; *next < note_count_of(list); (*next)++) {
        const struct msg_note note = note_at(list, *next);
        if (m->publish.notes.count == MESSAGE_NOTES_MAX || *size + note.text.len > MESSAGE_BYTES_MAX)
            return;
        m->publish.notes.at[m->publish.notes.count++] = note;
        *size += note.text.len;
    }
}

static int send_all(struct publishing *p, struct err *err)
{
    struct message m = {.type = MESSAGE_PUBLISH};
    size_t next = 0;
    m.publish.notes.at = alloc_in(&p->texts, MESSAGE_NOTES_MAX, sizeof(struct msg_note));
    p->failures = alloc_in(&p->texts, p->remote->count, sizeof(*p->failures));
    p->questions = alloc_in(&p->texts, p->remote->count, sizeof(*p->questions));

    for (bool is_last = false; !is_last;) {
        size_t size = 0, document_count = 0, first = next;
        m.publish.notes.count = 0;
        fill(&m, &size, &p->documents, &document_count);
        fill(&m, &size, &p->parts, &next);
        is_last = next == note_count_of(&p->parts);

        if (document_count < note_count_of(&p->documents) || (!is_last && next == first))
            return err_set(err, ERR_FULL, "these documents are too long to be published at once");
        send_message(p, &m, size, is_last);
    }
    return 0;
}

/* ---- the result */

static struct remote_outcome count_outcome(struct publishing *p)
{
    struct remote_outcome o = {.voter_count = count_voters(p)};
    size_t vote_count = 0;
    for (size_t i = 0; i < p->remote->count; i++) {
        struct remote_node *n = p->remote->nodes[i];
        vote_count += n->is_voter && n->err.code == 0;
        if (is_counted(p, n))
            o.stored_count += n->err.code == 0;
        else if (o.voter_count >= p->remote->majority)
            n->err = (struct err){0};
    }

    o.has_majority = vote_count >= p->remote->majority;
    return o;
}

static int explain(const struct remote *r, const struct remote_outcome *o, struct err *err)
{
    char what[160];
    (void)snprintf(what, sizeof(what), "%zu of %zu nodes have it, which is %s majority. It is missing at",
                   o->stored_count, o->voter_count, o->has_majority ? "a" : "not a");

    const int rc = remote_explain(r, what, err);
    return err_recode(err, o->has_majority ? ERR_UNAVAILABLE : rc);
}

static int save_parts(void *publishing, const struct shelf *next, const struct document *d)
{
    const struct publishing *p = publishing;
    for (unsigned pass = 0; pass < 2; pass++) {
        parts_share(d->parts, p->lists[d->type == DOCUMENT_STATUS]);
        if (d->type == DOCUMENT_STATUS) /* without the baseline, the next status would bring back what it lifts */
            parts_share(d->parts, p->baseline_parts);
    }
    return remote_cache_save_parts(p->remote, next, d->parts);
}

/* A failure is ignored, because the next sync fetches the documents. */
static void add_to_cache(struct publishing *p)
{
    CLEANUP(remote_candidates_done) struct remote_candidates candidates = {.count = 0};
    for (size_t i = 0; i < note_count_of(&p->documents); i++)
        (void)remote_candidates_add(&candidates, note_at(&p->documents, i).text, true);
    if (candidates.count > 0 && p->remote->config != NULL)
        (void)!remote_cache_update(p->remote, &candidates,
                                   (struct remote_state_rules){.complete = save_parts, .arg = p}, NULL);
}

static int publish(struct publishing *p, struct remote_outcome *ret, struct err *err)
{
    TRY(collect(p, err));
    TRY(send_all(p, err));

    *ret = count_outcome(p);
    bool is_done = p->batch->wait == REMOTE_WAIT_ALL ? ret->stored_count == ret->voter_count : ret->has_majority;
    int rc = is_done && ret->has_majority ? 0 : explain(p->remote, ret, err);

    if (ret->has_majority)
        add_to_cache(p);
    return rc;
}

int remote_publish(struct remote *r, const struct remote_batch *batch, struct remote_outcome *ret_outcome,
                   struct err *err)
{
    struct publishing p = {.remote = r, .batch = batch};
    struct remote_outcome outcome = {.voter_count = r->voter_count};
    buf_init(&p.documents, LIST_MAX);
    buf_init(&p.parts, LIST_MAX);
    buf_init(&p.envelopes, LIST_MAX);

    int rc = publish(&p, &outcome, err);
    if (ret_outcome != NULL)
        *ret_outcome = outcome;

    buf_done(&p.documents);
    buf_done(&p.parts);
    buf_done(&p.envelopes);
    arena_done(&p.texts);
    document_unref(p.status);
    parts_unref(p.lists[0]);
    parts_unref(p.lists[1]);
    parts_unref(p.baseline_parts);
    return rc;
}

int remote_publish_note(struct remote *r, struct bytes note, struct err *err)
{
    return remote_publish(r, &(struct remote_batch){.notes = &note, .count = 1}, NULL, err);
}
