/* data_import: publishes the files in batches on the control socket, and copies large values into the state
 * directory. */
#include "orchestrator/admin/commands/host/data_import.h"
#include "common/base/clock.h"
#include "common/documents/data_export.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/admin/base/control.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BATCH_COUNT 32u /* the node must verify and store them within CONTROL_MS */
#define BATCH_LEN ((size_t)2 << 20)
#define ATTEMPTS_MAX 8u
#define RETRY_US 500000u
#define PROGRESS_MS 1000u

struct importing {
    const struct host *host;
    const char *from, *subdirectory;
    backup_directory_visit import_file;
    bool wants_destructions; /* only the records that destroy something */
    struct data_imported *result;
    struct buf notes[BATCH_COUNT];
    struct path paths[BATCH_COUNT];
    size_t count, len, file_count;
    uint64_t progress_ms;
};

static void skip(const struct importing *m, const char *path, struct bytes why)
{
    m->result->skipped_count++;
    (void)fprintf(stderr, "enfilade: skipped %s: %.*s\n", path, (int)why.len, why.len > 0 ? (const char *)why.p : "");
}

static int ask(const struct importing *m, const struct message *question, enum message_type expected,
               struct message **ret, struct err *err)
{
    const struct path control = path_in(m->host->state.text, "control");
    struct err why = {0};
    int rc = control_ask(control.text, question, expected, ret, &why);
    for (unsigned attempt = 1; attempt < ATTEMPTS_MAX && (rc == ERR_DEADLINE || rc == ERR_BUSY); attempt++) {
        (void)usleep(RETRY_US);
        rc = control_ask(control.text, question, expected, ret, &why);
    }
    return rc == 0 ? 0 : err_set(err, ERR_UNAVAILABLE, "%s does not take the data: %s", m->host->name, why.text);
}

/* ---- large values */

struct payload_search {
    const struct host *host;
    const struct envelope *envelope;
    int fd;
    bool is_stored;
};

static int write_payload(void *arg, struct err *err)
{
    struct payload_search *s = arg;
    s->is_stored = backup_directory_has_payload(s->host->state.text, s->envelope);
    if (s->is_stored)
        return 0;
    TRY(backup_directory_write_payload(s->host->state.text, s->envelope, backup_directory_read_fd, &s->fd, err));
    s->is_stored = true;
    return 0;
}

/* Another backup may have an undamaged copy. */
static int try_backup(void *arg, const char *backup, const char *name, struct err *err)
{
    struct payload_search *s = arg;
    struct err why = {0};
    (void)name;
    if (s->is_stored || !backup_directory_has_payload(backup, s->envelope))
        return 0;
    s->fd = open(path_in(backup, backup_directory_payload(s->envelope).text).text, O_RDONLY | O_CLOEXEC);
    if (s->fd < 0)
        return 0;
    int rc = user_call(&s->host->node_user, write_payload, s, &why);
    (void)close(s->fd);
    return rc == 0 || rc == ERR_PAYLOAD ? 0 : err_set(err, rc, "%s", why.text);
}

static int import_payload(const struct importing *m, size_t i, struct err *err)
{
    struct document *d = NULL;
    TRY(document_parse_note(buf_view(&m->notes[i]), m->paths[i].text, &d, err));
    struct payload_search s = {m->host, &d->envelope, -1, !payload_is_on_nodes(&d->envelope)};
    int rc = s.is_stored ? 0 : backup_directory_each_backup(m->from, try_backup, &s, err);
    if (rc == 0 && !s.is_stored) {
        m->result->skipped_count++;
        (void)fprintf(stderr, "enfilade: no backup has an intact copy of the large value of %s, version %" PRIu64 "\n",
                      d->envelope.secret_name, d->version);
    }
    document_unref(d);
    return rc;
}

/* ---- notes */

static int take_outcome(const struct importing *m, size_t i, const struct msg_posted *outcome, struct err *err)
{
    const int code = remote_code(outcome->code);
    if (code == ERR_STORAGE || code == ERR_FULL || code == ERR_QUOTA || code == ERR_BUSY || code == ERR_NOMEM)
        return err_set(err, ERR_UNAVAILABLE, "%s cannot store %s: %.*s. Fix that, and run this command again",
                       m->host->name, m->paths[i].text, (int)outcome->text.len, (const char *)outcome->text.p);
    const struct bytes note = buf_view(&m->notes[i]);
    const bool is_envelope = loader_has_type(note, DOCUMENT_ENVELOPE);
    /* Backups also have documents whose signers were replaced long ago. An envelope that needs one is reported. */
    const bool is_superseded = code == ERR_THRESHOLD && !is_envelope && !loader_has_type(note, DOCUMENT_RECORD);
    if (code != 0 && code != ERR_STALE && code != ERR_EXPIRED && !is_superseded)
        skip(m, m->paths[i].text, outcome->text);
    if (code != 0 || !is_envelope)
        return 0;
    m->result->envelope_count++;
    return import_payload(m, i, err);
}

static void empty_batch(struct importing *m)
{
    for (size_t i = 0; i < m->count; i++)
        buf_done(&m->notes[i]);
    m->count = m->len = 0;
}

static int publish_batch(struct importing *m, struct err *err)
{
    struct msg_note notes[BATCH_COUNT];
    struct message *answer = NULL;
    if (m->count == 0)
        return 0;
    for (size_t i = 0; i < m->count; i++)
        notes[i].text = buf_view(&m->notes[i]);
    const struct message question = {.type = MESSAGE_PUBLISH, .publish.notes = {notes, m->count}};
    TRY(ask(m, &question, MESSAGE_PUBLISHED, &answer, err));
    int rc = answer->published.outcomes.count == m->count ? 0 : err_set(err, ERR_FORMAT, "the node's answer is short");
    for (size_t i = 0; rc == 0 && i < m->count; i++)
        rc = take_outcome(m, i, &answer->published.outcomes.at[i], err);
    message_free(answer);
    m->file_count += m->count;
    empty_batch(m);
    if (clock_system_monotonic_ms() >= m->progress_ms) {
        node_command_progress(m->host->command, "imported %zu files", m->file_count);
        m->progress_ms = clock_system_monotonic_ms() + PROGRESS_MS;
    }
    return rc;
}

/* The node has the current status and inventory, and earlier ones are of no use. */
static bool is_wanted(const struct importing *m, struct bytes note)
{
    static const char destroy_key[] = "\ndestroy:";
    if (m->wants_destructions)
        return memmem(note.p, note.len, destroy_key, strlen(destroy_key)) != NULL;
    return !loader_has_type(note, DOCUMENT_STATUS) && !loader_has_type(note, DOCUMENT_INVENTORY);
}

static int import_note(void *arg, const char *path, const char *name, struct err *err)
{
    struct importing *m = arg;
    struct buf *note = &m->notes[m->count];
    struct err why = {0};
    if (!folder_is_document_name(name))
        return 0;
    if (file_read(path, NOTE_MAX, note, &why) != 0)
        skip(m, path, bytes_str(why.text));
    if (why.code != 0 || !is_wanted(m, buf_view(note))) {
        buf_done(note);
        return 0;
    }
    m->len += note->len;
    (void)snprintf(m->paths[m->count].text, sizeof(m->paths[0].text), "%s", path);
    m->count++;
    return m->count == BATCH_COUNT || m->len >= BATCH_LEN ? publish_batch(m, err) : 0;
}

/* ---- collateral */

/* Items that have expired or were replaced are refused, which is no loss. */
static int import_collateral(void *arg, const char *path, const char *name, struct err *err)
{
    const struct importing *m = arg;
    struct message *pieces = NULL, *answer = NULL;
    struct buf wire;
    struct err why = {0};
    (void)name;
    int rc = 0;
    if (file_read(path, DATA_EXPORT_ROW_MAX, &wire, &why) == 0 &&
        message_unpack(MESSAGE_PIECES, buf_view(&wire), &pieces, &why) == 0) {
        const struct message question = {.type = MESSAGE_COLLATERAL,
                                         .collateral.items = {pieces->pieces.pieces.at, pieces->pieces.pieces.count}};
        rc = ask(m, &question, MESSAGE_COLLATERAL_TAKEN, &answer, err);
    } else {
        skip(m, path, bytes_str(why.text));
    }
    message_free(answer);
    message_free(pieces);
    buf_done(&wire);
    return rc;
}

/* ---- all backups */

static int import_subdirectory(void *arg, const char *backup, const char *name, struct err *err)
{
    struct importing *m = arg;
    (void)name;
    return backup_directory_each_file(path_in(backup, m->subdirectory).text, m->import_file, m, err);
}

/* Policies verify the records and envelopes. The records come first, so that nothing opens that was removed. A
 * record that destroys versions comes before the later records of its secret, which do not repeat that. */
int data_import(const struct host *h, const char *from, struct data_imported *ret, struct err *err)
{
    static const char *const order[] = {".", BACKUP_RECORDS, BACKUP_RECORDS, BACKUP_ENVELOPES, BACKUP_COLLATERAL};
    struct importing *m = calloc(1, sizeof(*m));
    *ret = (struct data_imported){.envelope_count = 0};
    if (m == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    m->host = h;
    m->from = from;
    m->result = ret;
    m->progress_ms = clock_system_monotonic_ms() + PROGRESS_MS;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < sizeof(order) / sizeof(order[0]); i++) {
        m->subdirectory = order[i];
        m->wants_destructions = i == 1;
        m->import_file = strcmp(order[i], BACKUP_COLLATERAL) == 0 ? import_collateral : import_note;
        rc = backup_directory_each_backup(from, import_subdirectory, m, err);
        if (rc == 0)
            rc = publish_batch(m, err);
    }
    empty_batch(m);
    free(m);
    return rc;
}
