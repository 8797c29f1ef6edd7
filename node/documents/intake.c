/* intake: reads, opens and shelves documents without holding up the loop.
 *
 *   waiting ── READING ──┬── OPENING ── GATHERING ──┐   for each: judges from the shelf, opened in a worker, given its
 *              a worker  │   a worker   its parts   │   parts if it names any, offered to the shelf
 *                        └────────────◄─────────────┘── done */
#include "node/documents/intake.h"
#include "node/documents/notes.h"
#include "node/documents/updater_parts.h"
#include <stdlib.h>
#include <string.h>

#define UNWRITTEN_MAX 256u /* only what is written can make room on the shelf */

struct intake {
    struct worker_job job;
    struct papers *papers;
    const struct node *node;
    const char *folder;      /* of the configuration, or NULL */
    struct skipped *skipped; /* with a folder */
    struct notes notes;
    bool lent; /* the notes are still the caller's */
    size_t next_note, offered_bytes;
    struct shelf_judges judges; /* of the note that is being opened */
    struct document *opened;
    bool is_past_roster;                  /* It is only kept for auditors, and any root may verify it. */
    bool is_past_root;                    /* It is only kept for old invitations. */
    const struct document *opened_by;     /* one of judges' policies */
    struct err read_err, open_err, first; /* first: what is told */
    uint64_t first_root;                  /* for shelf_judges */
    unsigned accepted;
    intake_done done;                                  /* NULL: detached */
    void (*refused)(void *arg, const struct err *err); /* or NULL */
    void *arg;
    struct intake *next; /* in papers->intakes */
};

static int start(struct intake *i);

static void intake_free(struct intake *i)
{
    if (!i->lent)
        notes_done(&i->notes);
    free(i->skipped);
    free(i);
}

/* The intake stays first in the list while `done` runs, because `done` may offer more documents. */
static void finish(struct intake *i)
{
    struct papers *p = i->papers;
    if (i->skipped != NULL)
        p->of_folder = *i->skipped;
    if (i->done != NULL)
        i->done(i->arg, i->accepted, i->first.code != 0 ? &i->first : NULL);

    p->intakes = i->next;
    intake_free(i);
    if (p->intakes != NULL && start(p->intakes) != 0)
        finish(p->intakes);
}

static void note_error(struct intake *i, const struct err *err)
{
    if (i->skipped != NULL)
        skipped_add(i->skipped, DOCUMENT_NONE, err->text);
    if (i->refused != NULL)
        i->refused(i->arg, err);
    if (i->first.code == 0)
        i->first = *err;
}

/* ---- one document after the other */

static void open_next(struct intake *i);

static struct shelf *shelf_of(const struct intake *i)
{
    return i->notes.trial != NULL ? i->notes.trial : i->node->shelf;
}

static void offer_on_trial(struct intake *i, const char *source)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    if (shelf_offer_opened(i->notes.trial, i->opened, &i->judges, i->opened_by, source, node_believed_ms(i->node),
                           &outcome, &d, &i->open_err) == ERR_STALE)
        i->open_err = (struct err){.code = 0};
}

static void open_run(struct worker_job *job)
{
    struct intake *i = (struct intake *)job;
    const struct note_item *item = &i->notes.at[i->next_note];
    int rc = shelf_judges_open(&i->judges, item->text, item->source, &i->opened, &i->opened_by, &i->open_err);
    if (rc != 0 && i->open_err.code == 0)
        (void)err_set(&i->open_err, rc, "%s: %s", item->source, err_advice_text(rc));
}

static void shelve(struct intake *i, bool cancelled)
{
    const struct note_item *item = &i->notes.at[i->next_note];
    bool is_verified = i->open_err.code == 0 && !cancelled;
    if (is_verified && i->notes.check != NULL)
        is_verified = i->notes.check(i->arg, i->opened, &i->open_err) == 0;

    if (is_verified && (i->is_past_roster || i->is_past_root))
        papers_keep_past(i->papers, i->opened);
    else if (is_verified && i->notes.trial != NULL)
        offer_on_trial(i, item->source);
    else if (is_verified)
        i->accepted += papers_shelve(i->papers, i->opened, &i->judges, i->opened_by, item->source, &i->open_err);
    if (i->open_err.code != 0)
        note_error(i, &i->open_err);

    /* The operator must hear of another node's status that contradicts ours, and of a lack of room. */
    bool has_diverged = i->notes.are_replicas && item->claim.type == DOCUMENT_STATUS && i->opened != NULL &&
                        (i->open_err.code == ERR_THRESHOLD || i->open_err.code == ERR_EQUIVOCATION);
    if (has_diverged || (i->open_err.code == ERR_FULL && i->folder == NULL))
        skipped_add(&i->papers->of_peers, item->claim.type, i->open_err.text);

    if (i->papers->unwritten_count >= UNWRITTEN_MAX)
        papers_flush(i->papers);

    shelf_judges_done(&i->judges);
    document_unref(i->opened);
    i->opened = NULL;
    i->next_note++;
    if (cancelled)
        finish(i);
    else
        open_next(i);
}

static void on_gathered(void *arg)
{
    shelve(arg, false);
}

static void open_done(struct worker_job *job, bool cancelled);

static bool start_opening(struct intake *i)
{
    i->open_err = (struct err){.code = 0};
    i->job = (struct worker_job){.run = open_run, .done = open_done};
    if (worker_submit(i->node->workers, &i->job) == 0)
        return true;
    (void)err_set(&i->open_err, ERR_BUSY, "%s: the node is too busy to read it", i->notes.at[i->next_note].source);
    return false;
}

static void open_done(struct worker_job *job, bool cancelled)
{
    struct intake *i = (struct intake *)job;
    const bool may_try_older_root = !cancelled && i->open_err.code != 0 && i->is_past_roster;
    if (may_try_older_root && shelf_judges_go_back(i->node->shelf, &i->judges)) {
        if (start_opening(i))
            return;
    }

    struct updater_parts *gatherer = i->papers->gatherer;
    if (!cancelled && i->open_err.code == 0 && gatherer != NULL && i->notes.trial == NULL) {
        if (updater_parts_gather(gatherer, i->opened, on_gathered, i))
            return;
    }

    shelve(i, cancelled);
}

/* Returns true if the shelf has exactly this note, with the same signatures. */
static bool is_held(const struct intake *i, const struct note_item *item)
{
    const struct document *d = shelf_find_hash(shelf_of(i), item->claim.type, item->hash);
    return d != NULL && bytes_equal(d->note, item->text);
}

/* Returns false if the note need not be opened, because this node has it or a newer one. */
static bool choose_judges(struct intake *i, const struct note_item *item)
{
    const struct shelf *shelf = shelf_of(i);
    const struct document *roster = shelf_roster(shelf);
    i->is_past_roster = i->notes.are_replicas && item->claim.type == DOCUMENT_ROSTER && roster != NULL &&
                        item->claim.version < roster->version;
    i->is_past_root = i->notes.are_replicas && item->claim.type == DOCUMENT_ROOT && !is_held(i, item) &&
                      item->claim.version < shelf_root(shelf)->version;

    if (i->is_past_roster)
        return shelf_judges_go_back(shelf, &i->judges);
    if (i->is_past_root) {
        i->judges.root = document_ref((struct document *)(uintptr_t)shelf_root_before(shelf, item->claim.version));
        return true;
    }

    if (is_held(i, item) || papers_has_stored_envelope(i->papers, item))
        return false;
    if (!shelf_judges(shelf, &item->claim, item->hash, &i->judges))
        return false;
    i->judges.is_replica = i->notes.are_replicas;
    i->judges.first_root = i->first_root;
    return true;
}

static void open_next(struct intake *i)
{
    for (; i->next_note < i->notes.count; i->next_note++) {
        const struct note_item *item = &i->notes.at[i->next_note];
        i->open_err = (struct err){.code = 0};
        i->opened_by = NULL;

        /* Nobody signs chains, so any peer could otherwise fill the shelf with them. */
        if (i->folder == NULL && item->claim.type == DOCUMENT_CHAIN) {
            (void)err_set(&i->open_err, ERR_CHAIN, "%s: chains are accepted only from the documents directory",
                          item->source);
            note_error(i, &i->open_err);
            continue;
        }

        if (!choose_judges(i, item))
            continue;
        if (start_opening(i))
            return;
        shelf_judges_done(&i->judges);
        note_error(i, &i->open_err);
    }
    finish(i);
}

/* ---- reading and sorting */

static void read_run(struct worker_job *job)
{
    struct intake *i = (struct intake *)job;
    if (i->folder != NULL)
        (void)!notes_read_folder(&i->notes, i->folder, &i->read_err); /* what could be read is judged all the same */
    notes_sort(&i->notes, &i->read_err);
}

static void read_done(struct worker_job *job, bool cancelled)
{
    struct intake *i = (struct intake *)job;
    for (size_t k = 0; k < i->notes.wrong_count; k++)
        note_error(i, &i->notes.wrong[k]);
    if (i->read_err.code != 0 && i->notes.wrong_count == 0)
        note_error(i, &i->read_err);

    /* `node start` puts the roots that the node has missed into its directory, ahead of the other documents. */
    i->first_root = i->node->is_catching_up ? i->papers->stored_root : shelf_root(i->node->shelf)->version;
    if (cancelled)
        finish(i);
    else
        open_next(i);
}

static int start(struct intake *i)
{
    i->job = (struct worker_job){.run = read_run, .done = read_done};
    if (worker_submit(i->node->workers, &i->job) == 0)
        return 0;
    return err_set(&i->first, ERR_BUSY, "too busy to read documents");
}

/* ---- offering */

static struct intake *intake_new(struct papers *p, intake_done done, void *arg)
{
    struct intake *i = calloc(1, sizeof(*i));
    if (i != NULL) {
        i->papers = p;
        i->node = p->node;
        i->done = done;
        i->arg = arg;
    }
    return i;
}

/* Appends the intake to the list, and starts it if it is the first. Frees it on failure. */
static int enqueue(struct intake *i)
{
    struct intake **last = &i->papers->intakes;
    while (*last != NULL)
        last = &(*last)->next;

    int rc = 0;
    if (last == &i->papers->intakes)
        rc = start(i);
    if (rc == 0)
        *last = i;
    else
        intake_free(i);
    return rc;
}

size_t intake_count(const struct papers *p)
{
    size_t count = 0;
    for (const struct intake *i = p->intakes; i != NULL; i = i->next)
        count++;
    return count;
}

static bool has_room(const struct papers *p, size_t bytes)
{
    size_t count = 0;
    for (const struct intake *i = p->intakes; i != NULL; i = i->next) {
        bytes += i->offered_bytes;
        count++;
    }
    return count < INTAKES_MAX && bytes <= INTAKE_BYTES_MAX;
}

static int offer(struct papers *p, const struct msg_note *notes, size_t count, bool are_from_guest, const char *source,
                 intake_done done, void *arg, struct intake **ret)
{
    size_t bytes = 0;
    for (size_t k = 0; k < count; k++)
        bytes += notes[k].text.len;
    if (!has_room(p, bytes))
        return ERR_BUSY;

    struct intake *i = intake_new(p, done, arg);
    if (i == NULL)
        return ERR_NOMEM;
    i->offered_bytes = bytes;
    i->notes.are_from_guest = are_from_guest;
    int rc = 0;
    for (size_t k = 0; k < count && rc == 0; k++)
        rc = notes_add(&i->notes, notes[k].text, source);
    if (rc != 0) {
        intake_free(i);
        return rc;
    }

    TRY(enqueue(i));
    *ret = i;
    return 0;
}

int intake_offer(struct papers *p, const struct msg_note *notes, size_t count, const char *source, intake_done done,
                 void *arg, struct intake **ret)
{
    return offer(p, notes, count, false, source, done, arg, ret);
}

int intake_offer_of_guest(struct papers *p, const struct msg_note *notes, size_t count, const char *source,
                          intake_done done, void *arg, struct intake **ret)
{
    return offer(p, notes, count, true, source, done, arg, ret);
}

int intake_notes(struct papers *p, struct notes *notes, void (*refused)(void *arg, const struct err *err),
                 intake_done done, void *arg, struct intake **ret)
{
    struct intake *i = intake_new(p, done, arg);
    if (i == NULL)
        return ERR_NOMEM;

    i->refused = refused;
    i->notes = *notes;
    i->lent = true;

    TRY(enqueue(i));
    i->lent = false;
    *notes = (struct notes){.count = 0};
    *ret = i;
    return 0;
}

int intake_folder_each(struct papers *p, void (*refused)(void *arg, const struct err *err), intake_done done, void *arg,
                       struct intake **ret)
{
    if (p->node->config->documents == NULL)
        return ERR_NOT_FOUND;

    struct intake *i = intake_new(p, done, arg);
    if (i == NULL)
        return ERR_NOMEM;
    i->skipped = calloc(1, sizeof(*i->skipped));
    if (i->skipped == NULL) {
        intake_free(i);
        return ERR_NOMEM;
    }

    i->folder = p->node->config->documents;
    i->refused = refused;
    TRY(enqueue(i));
    *ret = i;
    return 0;
}

int intake_folder(struct papers *p, intake_done done, void *arg)
{
    struct intake *none;
    return intake_folder_each(p, NULL, done, arg, &none);
}

void intake_detach(struct intake *i)
{
    i->done = NULL;
    i->refused = NULL;
    i->notes.check = NULL;
}
