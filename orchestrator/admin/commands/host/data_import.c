/* data_import: publishes the files in batches on the control socket, and copies large values into the state
 * directory. */
#include "orchestrator/admin/commands/host/data_import.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/data_export.h"
#include "common/documents/payload_holders.h"
#include "common/documents/restore_floor.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/restore_plan.h"
#include "orchestrator/admin/commands/host/data_order.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include "orchestrator/client/control.h"
#include "orchestrator/client/remote/remote_state.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BATCH_COUNT 32u /* the node must verify and store them within CONTROL_MS */
#define BATCH_LEN ((size_t)2 << 20)
#define PATIENCE_MS 40000u
/* A restored node also copies what the others import. Each note of a batch then waits behind their batches. */
#define RESTORE_PATIENCE_MS 900000u
#define RETRY_MS 500
#define PROGRESS_MS 1000u
#define FLOORS_LEN_MAX ((size_t)1 << 20)
#define COPY_VERSIONS_MAX 10000u /* that a restored copy is assumed to put of one secret */
/* Repeated restores and wrong clocks put a floor ahead of the time. */
#define FLOOR_AHEAD_MS (30 * DAY_MS)

struct import_pass {
    const char *subdirectory;
    backup_directory_visit import_file;
    bool wants_destructions; /* only the records that destroy something */
};

struct importing {
    const struct host *host;
    const char *from;
    const struct import_pass *pass;
    bool is_restore;        /* the node's store is new, and the signed restore was planned from these backups */
    struct message *view;   /* the node's current documents */
    uint64_t foreign_floor; /* the lowest floor in the present backup that is not this network's, or UINT64_MAX */
    struct buf own_floors;  /* a uint64_t for each of this network's restores whose root is in any backup */
    struct remote_candidates sent_policies;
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
    const uint64_t until_ms = clock_system_monotonic_ms() + (m->is_restore ? RESTORE_PATIENCE_MS : PATIENCE_MS);
    int rc = control_ask(control.text, question, expected, ret, &why);
    while ((rc == ERR_DEADLINE || rc == ERR_BUSY) && clock_pause_before(until_ms, RETRY_MS))
        rc = control_ask(control.text, question, expected, ret, &why);
    if (rc != 0)
        return err_set(err, ERR_UNAVAILABLE, "%s does not take the data: %s. Run this command again", m->host->name,
                       why.text);
    return 0;
}

/* ---- what an import must not bring
 *
 * A restore of a copy of the network yields genuine documents and versions that outrank those of the original. */

/* Returns 0 if the node has no such document. */
static uint64_t held_version(const struct importing *m, enum document_type type, const char *name)
{
    uint64_t newest = 0;
    for (size_t i = 0; i < m->view->view.documents.count; i++) {
        const struct msg_document_version *d = &m->view->view.documents.at[i];
        const bool is_same =
            document_type_from(d->type) == type && (type != DOCUMENT_POLICY || bytes_is(d->name, name));
        if (is_same && d->version > newest)
            newest = d->version;
    }
    return newest;
}

static int ask_for_note(const struct importing *m, const char *type, struct bytes note, bool *ret_is_known,
                        struct err *err)
{
    uint8_t hash[HASH_LEN];
    TRY(note_hash(note, hash, err));

    struct msg_document_want want = {.type = bytes_str(type), .hash = BYTES_OF(hash)};
    const struct message question = {.type = MESSAGE_GET_DOCUMENTS, .get_documents.wants = {&want, 1}};
    CLEANUP_POINTER(message_free) struct message *answer = NULL;
    TRY(ask(m, &question, MESSAGE_DOCUMENTS, &answer, err));
    *ret_is_known = answer->documents.notes.count > 0;
    return 0;
}

static bool is_own_floor(const struct importing *m, uint64_t floor)
{
    const uint64_t *floors = (const void *)m->own_floors.p;
    for (size_t i = 0; i < m->own_floors.len / sizeof(*floors); i++)
        if (floors[i] == floor)
            return true;
    return floor == 0 || floor == restore_floor_of(held_version(m, DOCUMENT_ROOT, ""));
}

/* A node keeps the root of every restore that its network has been through. */
static int note_foreign_floor(void *arg, const char *path, const char *name, struct err *err)
{
    struct importing *m = arg;
    struct document_claim claim;
    CLEANUP(buf_done) struct buf note = {0};
    const bool is_root = folder_is_document_name(name) && file_read(path, NOTE_MAX, &note, NULL) == 0 &&
                         loader_has_type(buf_view(&note), DOCUMENT_ROOT) &&
                         document_peek(buf_view(&note), &claim, NULL) == 0;
    const uint64_t floor = is_root ? restore_floor_of(claim.version) : 0;

    bool is_known = floor <= held_version(m, DOCUMENT_ROOT, "");
    const bool is_restore_root = floor > 0 && claim.version == floor;
    if (is_known && is_restore_root && !m->is_restore)
        TRY(ask_for_note(m, "root", buf_view(&note), &is_known, err));

    if (!is_known && floor < m->foreign_floor)
        m->foreign_floor = floor;
    if (is_known && is_restore_root && !is_own_floor(m, floor))
        buf_put(&m->own_floors, BYTES_OF_VALUE(floor));
    return 0;
}

/* Without the copy's roots, only the number shows where an envelope or a record comes from. Owners may also choose
 * numbers themselves, so it must be just above a floor that a restore of this network could have had. */
static bool has_foreign_number(const struct importing *m, const struct document_claim *claim)
{
    const uint64_t floor = restore_floor_of(claim->version);
    const bool is_of_secret = document_type_info(claim->type)->is_of_secret;
    const bool is_possible_floor = floor >= restore_plan_floor_at(m->host->loaded.pinned_root->issued_ms) &&
                                   floor <= restore_plan_floor_at(now_ms() + FLOOR_AHEAD_MS);
    return is_of_secret && is_possible_floor && claim->version - floor < COPY_VERSIONS_MAX && !is_own_floor(m, floor);
}

/* Returns whether only a signed change may bring a newer document of this type. */
static bool needs_change(const struct importing *m, enum document_type type)
{
    switch (type) {
    case DOCUMENT_ROOT:
    case DOCUMENT_ROSTER:
        return true;
    case DOCUMENT_POLICY:
        return !m->is_restore;
    case DOCUMENT_INVENTORY:
    case DOCUMENT_STATUS:
    case DOCUMENT_ENVELOPE:
    case DOCUMENT_CHAIN:
    case DOCUMENT_RECORD:
    case DOCUMENT_REMOVAL:
    case DOCUMENT_APPROVAL:
    case DOCUMENT_NONE:
    case DOCUMENT_TYPE_COUNT:
        break;
    }
    return false;
}

/* A View does not list removed policies, although the node keeps them. */
static bool is_stored_policy(const struct importing *m, struct bytes note)
{
    bool is_known = false;
    return ask_for_note(m, "policy", note, &is_known, &(struct err){0}) == 0 && is_known;
}

/* Returns why the node must not get this note, or NULL. The node itself reports a note that is damaged. */
static const char *refusal(const struct importing *m, struct bytes note)
{
    struct document_claim claim;
    if (document_peek(note, &claim, NULL) != 0)
        return NULL;

    /* A repair leaves an envelope's version as it is, so it may be from either side of the restore. */
    const bool is_from_copy =
        m->foreign_floor != UINT64_MAX && (claim.version >= m->foreign_floor || claim.has_repairs);
    if (is_from_copy || has_foreign_number(m, &claim))
        return "it comes from a restore that this network has not been through";

    if (needs_change(m, claim.type) && claim.version > held_version(m, claim.type, claim.name) &&
        !is_stored_policy(m, note))
        return "it is newer than the node's, and only a signed change may bring a root, a roster or a policy";
    return NULL;
}

/* ---- large values */

struct payload_search {
    const struct host *host;
    const struct envelope *envelope;
    int fd;
    bool is_stored, was_written;
};

static int write_payload(void *arg, struct err *err)
{
    struct payload_search *s = arg;
    s->is_stored = backup_directory_has_payload(s->host->state.text, s->envelope);
    if (s->is_stored)
        return 0;

    TRY(backup_directory_write_payload(s->host->state.text, s->envelope, backup_directory_read_fd, &s->fd, err));
    s->is_stored = true;
    s->was_written = true;
    return 0;
}

/* Another backup may have an undamaged copy. */
static int try_backup(void *arg, const char *backup, [[maybe_unused]] const char *name, struct err *err)
{
    struct payload_search *s = arg;
    if (s->is_stored || !backup_directory_has_payload(backup, s->envelope))
        return 0;

    s->fd = open(path_in(backup, backup_directory_payload(s->envelope).text).text, O_RDONLY | O_CLOEXEC);
    if (s->fd < 0)
        return 0;

    struct err why = {0};
    int rc = user_call(&s->host->node_user, write_payload, s, &why);
    (void)close(s->fd);
    if (rc != 0 && rc != ERR_PAYLOAD)
        return err_set(err, rc, "%s", why.text);
    return 0;
}

/* A restore brings back every version, so it names none. */
static void report_returned(const struct importing *m, const struct document *d, const char *what)
{
    m->result->returned_count++;
    if (!m->is_restore)
        node_command_progress(m->host->command, "%sversion %" PRIu64 " of %s came back", what, d->version,
                              d->envelope.secret_name[0] != '\0' ? d->envelope.secret_name : d->name);
}

/* The node has the envelope now. `returned_as` is NULL if it had it before. */
static int import_payload(const struct importing *m, const char *path, struct bytes note, const char *returned_as,
                          struct err *err)
{
    m->result->envelope_count++;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(document_parse_note(note, path, &d, err));

    struct payload_search s = {
        .host = m->host, .envelope = &d->envelope, .fd = -1, .is_stored = !payload_is_on_nodes(&d->envelope)};
    if (!s.is_stored)
        TRY(backup_directory_each_backup(m->from, try_backup, &s, err));

    if (!s.is_stored) {
        m->result->skipped_count++;
        (void)fprintf(stderr, "enfilade: no backup has an intact copy of the large value of %s, version %" PRIu64 "\n",
                      d->envelope.secret_name, d->version);
    } else if (returned_as != NULL || s.was_written) {
        report_returned(m, d, returned_as != NULL ? returned_as : "the large value of ");
    }
    return 0;
}

/* ---- notes */

static void skip_stale_envelope(const struct importing *m, size_t i)
{
    struct document *d = NULL;
    struct err why = {0};
    if (document_parse_note(buf_view(&m->notes[i]), m->paths[i].text, &d, &why) == 0)
        (void)err_set(&why, ERR_STALE, "version %" PRIu64 " of %s was destroyed, or the node has a later renewal of it",
                      d->version, d->envelope.secret_name[0] != '\0' ? d->envelope.secret_name : d->name);
    skip(m, m->paths[i].text, bytes_str(why.text));
    document_unref(d);
}

static int check_room(const struct importing *m, const char *path, const struct msg_posted *outcome, struct err *err)
{
    const int code = remote_code(outcome->code);
    const bool cannot_store =
        code == ERR_STORAGE || code == ERR_FULL || code == ERR_QUOTA || code == ERR_BUSY || code == ERR_NOMEM;
    if (cannot_store)
        return err_set(err, ERR_UNAVAILABLE, "%s cannot store %s: %.*s. Fix that, and run this command again",
                       m->host->name, path, PRINTF_BYTES(outcome->text));
    return 0;
}

static int publish(const struct importing *m, struct msg_note *notes, size_t count, struct message **ret,
                   struct err *err)
{
    const struct message question = {.type = MESSAGE_PUBLISH, .publish.notes = {notes, count}};
    TRY(ask(m, &question, MESSAGE_PUBLISHED, ret, err));
    return (*ret)->published.outcomes.count == count ? 0 : err_set(err, ERR_FORMAT, "the node's answer is short");
}

/* `text` is an envelope, a record or a hold. The node never makes such a version current. */
static int publish_set_aside(const struct importing *m, const char *path, struct bytes text, struct err *err)
{
    struct msg_note notes[] = {{bytes_str(DATA_EXPORT_ASIDE_MARK)}, {text}};
    CLEANUP_POINTER(message_free) struct message *answer = NULL;
    TRY(publish(m, notes, COUNT_OF(notes), &answer, err));

    const struct msg_posted *mark = &answer->published.outcomes.at[0], *outcome = mark + 1;
    TRY(check_room(m, path, outcome, err));
    if (mark->code != 0) {
        m->result->refused_aside_count++;
        return 0;
    }

    if (outcome->code != 0)
        skip(m, path, outcome->text);
    if (outcome->code != 0 || !loader_has_type(text, DOCUMENT_ENVELOPE))
        return 0;
    return import_payload(m, path, text, bytes_is(outcome->text, "new") ? "set-aside " : NULL, err);
}

static int take_outcome(const struct importing *m, size_t i, const struct msg_posted *outcome, struct err *err)
{
    TRY(check_room(m, m->paths[i].text, outcome, err));

    const int code = remote_code(outcome->code);
    const struct bytes note = buf_view(&m->notes[i]);
    const bool is_envelope = loader_has_type(note, DOCUMENT_ENVELOPE);
    if (code == ERR_REVOKED && is_envelope) /* the backup is older than its signer's removal */
        return publish_set_aside(m, m->paths[i].text, note, err);

    /* Backups also have documents whose signers were replaced long ago. An envelope that needs one is reported. */
    const bool is_superseded = code == ERR_THRESHOLD && !is_envelope && !loader_has_type(note, DOCUMENT_RECORD);
    const bool is_outdated = (code == ERR_STALE || code == ERR_EXPIRED) && !is_envelope;

    if (code == ERR_STALE && is_envelope)
        skip_stale_envelope(m, i);
    else if (code != 0 && !is_outdated && !is_superseded)
        skip(m, m->paths[i].text, outcome->text);

    if (code != 0 || !is_envelope)
        return 0;
    return import_payload(m, m->paths[i].text, note, bytes_is(outcome->text, "new") ? "" : NULL, err);
}

/* The node compares a writer's version with those on its disk, where an earlier one of the same batch is only now. */
static int take_or_repeat(const struct importing *m, size_t i, const struct msg_posted *outcome, struct err *err)
{
    if (remote_code(outcome->code) != ERR_POLICY)
        return take_outcome(m, i, outcome, err);

    CLEANUP_POINTER(message_free) struct message *answer = NULL;
    TRY(publish(m, &(struct msg_note){buf_view(&m->notes[i])}, 1, &answer, err));
    return take_outcome(m, i, answer->published.outcomes.at, err);
}

static void empty_batch(struct importing *m)
{
    for (size_t i = 0; i < m->count; i++)
        buf_done(&m->notes[i]);
    m->count = m->len = 0;
}

static int publish_batch(struct importing *m, struct err *err)
{
    if (m->count == 0)
        return 0;

    struct msg_note notes[BATCH_COUNT];
    for (size_t i = 0; i < m->count; i++)
        notes[i].text = buf_view(&m->notes[i]);
    struct message *answer = NULL;
    int rc = publish(m, notes, m->count, &answer, err);
    for (size_t i = 0; rc == 0 && i < m->count; i++)
        rc = take_or_repeat(m, i, &answer->published.outcomes.at[i], err);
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
    if (m->pass->wants_destructions)
        return bytes_contain(note, destroy_key);
    return !loader_has_type(note, DOCUMENT_STATUS) && !loader_has_type(note, DOCUMENT_INVENTORY);
}

/* Returns false for a policy that another backup has had too. The node would verify each removed one again. */
static bool take_once(struct importing *m, struct bytes note)
{
    if (!loader_has_type(note, DOCUMENT_POLICY))
        return true;

    const size_t count = m->sent_policies.count;
    const struct remote_candidate *kept = remote_candidates_add(&m->sent_policies, note, false);
    return kept == NULL || m->sent_policies.count > count;
}

/* Reads the file into the batch's next place, and returns whether the node should get it. */
static bool read_note(struct importing *m, const char *path, struct buf *note)
{
    struct err why = {0};
    if (file_read(path, NOTE_MAX, note, &why) != 0)
        skip(m, path, bytes_str(why.text));
    if (why.code != 0 || !is_wanted(m, buf_view(note)))
        return false;

    const char *reason = refusal(m, buf_view(note));
    if (reason != NULL && !m->pass->wants_destructions) /* the next pass reads the record again */
        skip(m, path, bytes_str(reason));
    return reason == NULL && take_once(m, buf_view(note));
}

static int import_note(void *arg, const char *path, const char *name, struct err *err)
{
    if (!folder_is_document_name(name))
        return 0;

    struct importing *m = arg;
    struct buf *note = &m->notes[m->count];
    if (!read_note(m, path, note)) {
        buf_done(note);
        return 0;
    }

    m->len += note->len;
    WORDS_COPY(m->paths[m->count].text, path);
    m->count++;
    if (m->count == BATCH_COUNT || m->len >= BATCH_LEN)
        return publish_batch(m, err);
    return 0;
}

/* ---- what is set aside */

static int import_set_aside(void *arg, const char *path, const char *name, struct err *err)
{
    CLEANUP(buf_done) struct buf note = {};
    if (!folder_is_document_name(name) || !read_note(arg, path, &note))
        return 0;
    return publish_set_aside(arg, path, buf_view(&note), err);
}

/* Nobody signs a hold, so only its name shows damage. */
static int import_hold(void *arg, const char *path, const char *name, struct err *err)
{
    const struct importing *m = arg;
    uint8_t hash[HASH_LEN];
    if (backup_directory_hash_in_name(name, hash) != 0)
        return 0;

    CLEANUP(buf_done) struct buf text = {};
    struct data_export_hold hold;
    const bool is_intact = backup_directory_file_has_hash(path, hash) && file_read(path, NOTE_MAX, &text, NULL) == 0 &&
                           data_export_hold_read(buf_view(&text), &hold);
    if (!is_intact)
        skip(m, path, bytes_str("it is damaged"));
    else if (hold.number >= m->foreign_floor)
        skip(m, path, bytes_str("it comes from a restore that this network has not been through"));
    else
        return publish_set_aside(m, path, buf_view(&text), err);
    return 0;
}

/* ---- collateral */

/* Items that have expired or were replaced are refused, which is no loss. */
static int import_collateral(void *arg, const char *path, [[maybe_unused]] const char *name, struct err *err)
{
    const struct importing *m = arg;
    if (m->foreign_floor != UINT64_MAX) {
        skip(m, path, bytes_str("it may come from a restore that this network has not been through"));
        return 0;
    }

    CLEANUP_POINTER(message_free) struct message *pieces = NULL, *answer = NULL;
    CLEANUP(buf_done) struct buf wire = {0};
    struct err why = {0};
    if (file_read(path, DATA_EXPORT_ROW_MAX, &wire, &why) != 0 ||
        message_unpack(MESSAGE_PIECES, buf_view(&wire), &pieces, &why) != 0) {
        skip(m, path, bytes_str(why.text));
        return 0;
    }

    const struct message question = {.type = MESSAGE_COLLATERAL,
                                     .collateral.items = {pieces->pieces.pieces.at, pieces->pieces.pieces.count}};
    return ask(m, &question, MESSAGE_COLLATERAL_TAKEN, &answer, err);
}

/* ---- all backups */

static int import_subdirectory(void *arg, const char *backup, [[maybe_unused]] const char *name, struct err *err)
{
    struct importing *m = arg;
    m->foreign_floor = UINT64_MAX;
    TRY(backup_directory_each_file(backup, note_foreign_floor, m, err));

    if (str_equal(m->pass->subdirectory, "."))
        return backup_directory_each_file(backup, m->pass->import_file, m, err);

    /* The node sorts each batch by version, and could report an envelope as new twice if one had it from two backups.
     */
    TRY(data_order_each_file(path_in(backup, m->pass->subdirectory).text, m->pass->import_file, m, err));
    return publish_batch(m, err);
}

/* Policies verify the records and envelopes. The records and holds come first, so that nothing opens that was closed. A
 * record that destroys versions comes before the later records of its secret, which do not repeat that. */
int data_import(const struct host *h, const char *from, struct data_imported *ret, struct err *err)
{
    static const struct import_pass passes[] = {
        {".", import_note, false},
        {BACKUP_RECORDS, import_note, true},
        {BACKUP_RECORDS, import_note, false},
        {BACKUP_HOLDS, import_hold, false},
        {BACKUP_ENVELOPES, import_note, false},
        {BACKUP_COLLATERAL, import_collateral, false},
        {BACKUP_ASIDE, import_set_aside, false},
    };
    struct importing *m = alloc_zeroed(1, sizeof(*m));
    *ret = (struct data_imported){.envelope_count = 0};

    m->host = h;
    m->from = from;
    m->is_restore = path_exists(h->state.text, DATA_EXPORT_RESTORE_FILE);
    m->result = ret;
    buf_init(&m->own_floors, FLOORS_LEN_MAX);
    m->progress_ms = clock_system_monotonic_ms() + PROGRESS_MS;

    int rc = ask(m, &(struct message){.type = MESSAGE_VIEW_GET}, MESSAGE_VIEW, &m->view, err);
    for (size_t i = 0; rc == 0 && i < COUNT_OF(passes); i++) {
        m->pass = &passes[i];
        rc = data_order_each_backup(from, import_subdirectory, m, err);
        if (rc == 0)
            rc = publish_batch(m, err);
    }

    if (rc == 0 && ret->refused_aside_count > 0)
        rc = err_set(err, ERR_UNAVAILABLE,
                     "the other data was imported, but the node that runs on %s cannot take what is set aside. Upgrade "
                     "and restart it, and run this command again",
                     h->name);

    empty_batch(m);
    message_free(m->view);
    buf_done(&m->own_floors);
    remote_candidates_done(&m->sent_policies);
    free(m);
    return rc;
}
