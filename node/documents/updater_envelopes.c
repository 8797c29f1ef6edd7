/* updater_envelopes: reads the directory in a worker, and passes each portion to the intake.
 *
 *   tick ── read ─────┬── intake ──┬── read …     until the end of the directory
 *           (worker)  │            └── tick       while writes to the store are pending
 *                     └── nothing has changed */
#include "node/documents/updater_envelopes.h"
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/documents/repair_record.h"
#include "node/documents/envelope_store.h"
#include "node/documents/intake.h"
#include "node/documents/notes.h"
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define PORTION 256u            /* new files per job; a quarter of the shelf, which holds them until they are written */
#define FILES_PER_JOB_MAX 4096u /* files examined per job, since other jobs need the worker too */
#define SCAN_TICKS 60u
#define RETRY_TICKS 600u
#define PROGRESS 10000u /* accepted envelopes between two progress messages */
#define SETTLED_S 2     /* a margin, because file times are coarse */

struct updater_envelopes {
    struct worker_job job;
    struct papers *papers;
    void (*changed)(void *arg);
    void *arg;
    bool is_reading, is_stopped, was_refused;
    struct intake *intake;
    unsigned ticks, ticks_refused; /* since the last scan; since the last full scan */
    uint64_t status_version;       /* at the last full scan */
    size_t accepted, refused;      /* in this scan */
    struct err first;              /* the first refusal */
    /* The rest belongs to the job while is_reading is set. */
    char path[PATH_MAX];
    DIR *dir; /* NULL between scans */
    bool is_due, has_ended;
    struct stat seen;        /* the directory when the last scan began */
    time_t began_s, since_s; /* files that have not changed since since_s are skipped */
    struct notes notes;
};

/* ---- in a worker */

static void begin_scan(struct updater_envelopes *b)
{
    struct stat st;
    if (stat(b->path, &st) != 0)
        return;

    const bool is_other = st.st_ino != b->seen.st_ino || st.st_dev != b->seen.st_dev;
    const bool is_as_before = !is_other && st.st_ctime == b->seen.st_ctime && st.st_ctime < b->since_s;
    if (!b->is_due && is_as_before)
        return;

    b->began_s = time(NULL);
    if (is_other || b->began_s < b->since_s)
        b->since_s = 0;
    b->seen = st;
    b->dir = opendir(b->path);
}

static bool is_unchanged(const struct updater_envelopes *b, const struct dirent *e)
{
    struct stat st;
    return b->since_s != 0 && e->d_type != DT_LNK && fstatat(dirfd(b->dir), e->d_name, &st, 0) == 0 &&
           st.st_ctime < b->since_s;
}

static bool is_stored(struct store_txn *t, struct bytes note)
{
    struct bytes stored;
    uint8_t hash[HASH_LEN];
    if (t == NULL || note_hash(note, hash, NULL) != 0)
        return false;

    if (repair_record_is_in_note(note))
        return envelope_store_note(t, hash, &stored) == 0 && bytes_equal(stored, note);
    return envelope_store_has(t, hash);
}

static void refuse(struct updater_envelopes *b, const struct err *why)
{
    if (b->refused == 0)
        b->first = *why;
    b->refused++;
}

static void read_file(struct updater_envelopes *b, struct store_txn *t, const char *name)
{
    char path[PATH_MAX + 260];
    CLEANUP(buf_done) struct buf note = {0};
    struct err why = {.code = 0};

    (void)snprintf(path, sizeof(path), "%s/%s", b->path, name);
    int rc = file_read(path, NOTE_MAX, &note, &why);
    if (rc == 0 && !is_stored(t, buf_view(&note)) && notes_add(&b->notes, buf_view(&note), path) != 0)
        rc = err_set(&why, ERR_NOMEM, "%s: out of memory", name);
    if (rc != 0)
        refuse(b, &why);
}

static void read_run(struct worker_job *job)
{
    struct updater_envelopes *b = (struct updater_envelopes *)job;
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    if (b->dir == NULL)
        begin_scan(b);
    if (b->dir == NULL)
        return;

    if (store_begin(b->papers->node->store, false, &t, NULL) != 0)
        t = NULL;
    for (unsigned i = 0; i < FILES_PER_JOB_MAX && b->notes.count < PORTION && !b->has_ended; i++) {
        const struct dirent *e = readdir(b->dir);
        b->has_ended = e == NULL;
        if (e != NULL && folder_is_document_name(e->d_name) && !is_unchanged(b, e))
            read_file(b, t, e->d_name);
    }
}

/* ---- on the loop */

static void step(struct updater_envelopes *b);

static void end_scan(struct updater_envelopes *b)
{
    (void)closedir(b->dir);
    b->dir = NULL;
    b->is_due = false;
    b->has_ended = false;
    b->since_s = b->began_s - SETTLED_S;
    b->ticks = 0;

    if (b->accepted > 0)
        log_info("%zu new documents from %s", b->accepted, b->path);
    if (b->refused > 0) {
        log_warn("skipped %zu files in %s; the first error: %s", b->refused, b->path, b->first.text);
        skipped_add(&b->papers->of_peers, DOCUMENT_ENVELOPE, b->first.text);
        b->was_refused = true;
    }

    b->accepted = b->refused = 0;
}

static void on_refused(void *arg, const struct err *err)
{
    refuse(arg, err);
}

static void on_intake_done(void *arg, unsigned accepted, const struct err *)
{
    struct updater_envelopes *b = arg;
    b->intake = NULL;

    if ((b->accepted + accepted) / PROGRESS > b->accepted / PROGRESS)
        log_info("%s: %zu envelopes accepted so far", b->path, b->accepted + accepted);
    b->accepted += accepted;

    if (accepted > 0)
        b->changed(b->arg);
    step(b);
}

static void read_done(struct worker_job *job, bool cancelled)
{
    struct updater_envelopes *b = (struct updater_envelopes *)job;
    b->is_reading = false;
    if (!cancelled && b->dir != NULL)
        step(b);
}

static void step(struct updater_envelopes *b)
{
    struct papers *p = b->papers;
    const bool is_waiting = b->is_reading || b->intake != NULL || p->unwritten_count + p->writing > PORTION;
    if (b->is_stopped || is_waiting)
        return;

    if (b->notes.count > 0) /* if the intake is too busy, the next tick retries */
        (void)!intake_notes(p, &b->notes, on_refused, on_intake_done, b, &b->intake);
    else if (b->dir != NULL && b->has_ended)
        end_scan(b);
    else {
        b->job = (struct worker_job){.run = read_run, .done = read_done};
        b->is_reading = worker_submit(p->node->workers, &b->job) == 0;
    }
}

/* An envelope may have been refused because its policy was missing, and a new policy comes with a new status. */
static void schedule(struct updater_envelopes *b)
{
    const struct document *status = shelf_last_status(b->papers->node->shelf);
    uint64_t version = status != NULL ? status->version : 0;
    b->ticks++;
    b->is_due = b->ticks >= SCAN_TICKS;

    const bool has_new_status = version != b->status_version;
    if (b->was_refused && !has_new_status)
        b->ticks_refused++;
    if (b->was_refused && (has_new_status || b->ticks_refused >= RETRY_TICKS)) {
        b->was_refused = false;
        b->ticks_refused = 0;
        b->since_s = 0;
    }
    b->status_version = version;
}

void updater_envelopes_tick(struct updater_envelopes *b)
{
    if (b->path[0] == '\0' || b->is_reading)
        return;
    if (b->dir == NULL)
        schedule(b);
    step(b);
}

int updater_envelopes_new(struct papers *p, void (*changed)(void *arg), void *arg, struct updater_envelopes **ret)
{
    struct updater_envelopes *b = calloc(1, sizeof(*b));
    if (b == NULL)
        return ERR_NOMEM;

    b->papers = p;
    b->changed = changed;
    b->arg = arg;
    if (p->node->config->documents != NULL)
        (void)snprintf(b->path, sizeof(b->path), "%s/envelopes", p->node->config->documents);
    *ret = b;
    return 0;
}

void updater_envelopes_stop(struct updater_envelopes *b)
{
    b->is_stopped = true;
    if (b->intake != NULL)
        intake_detach(b->intake);
    b->intake = NULL;
}

void updater_envelopes_free(struct updater_envelopes *b)
{
    if (b == NULL)
        return;
    if (b->dir != NULL)
        (void)closedir(b->dir);
    notes_done(&b->notes);
    free(b);
}
