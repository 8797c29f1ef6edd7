/* data_save: writes the files that the backup lacks, and deletes those that the node has lacked for a week.
 *
 * A file's name is the hash of its content, so a run only adds files, and an interrupted run leaves the earlier backup
 * intact. A large value is written before its envelope. The list of files also names those that could not be written.
 */
#include "orchestrator/admin/commands/host/data_save.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/duration.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/data_export.h"
#include "common/documents/parts.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/host/data_aside.h"
#include "orchestrator/admin/commands/host/data_compare.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include "orchestrator/admin/loader/backup_list.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/client/control.h"
#include "proto/status_get.h"
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILES_MAX ((size_t)1 << 24)
#define KEEP_MS (DATA_SAVE_KEEP_DAYS * DAY_MS)
#define UPTIME_MS (3 * DAY_MS) /* so much of KEEP_MS must also have passed by the monotonic clock */
#define UPTIME_SUFFIX ".uptime"
#define ATTEMPTS 3u /* a node may be a moment behind the others */
#define ATTEMPT_PAUSE_S 1u
#define PROGRESS_MS 1000u
#define REFETCH_ADVICE "The node now fetches it again. If this error stays, empty its store (guides/maintenance.md)"
#define HEX_LEN ((size_t)2 * HASH_LEN)

static const char *const subdirectories[] = {".",          PARTS_DIR,       BACKUP_RECORDS,   BACKUP_ENVELOPES,
                                             BACKUP_ASIDE, BACKUP_PAYLOADS, BACKUP_COLLATERAL};

struct saving {
    const struct host *host;
    const char *to;
    struct data_saved *result;
    struct buf current;   /* the SHA-256 of the name of each file whose content the node has */
    struct buf entries;   /* the same files, as lines of the list */
    struct buf unsaved;   /* the ids of the secrets with a file that could not be written */
    struct buf set_aside; /* for data_aside.h */
    struct data_compare network;
    struct err write_error;
    struct remote *remote;
    struct err remote_error;
    bool is_catching_up, is_damaged;
    struct err doubt;                  /* why the store may lack the network's current values; code 0 if it has them */
    uint64_t status_ms, status_end_ms; /* when the newest status was issued, and when it expires */
    uint64_t progress_ms;              /* when the next line is due */
};

static void mark_current(struct saving *s, const struct backup_entry *entry)
{
    const char *slash = strrchr(entry->path, '/');
    uint8_t hash[HASH_LEN];
    sha256(bytes_str(slash != NULL ? slash + 1 : entry->path), hash);
    buf_put(&s->current, BYTES_OF(hash));
    backup_entry_write(entry, &s->entries);

    if (clock_system_monotonic_ms() < s->progress_ms)
        return;
    node_command_progress(s->host->command, "compared %zu files, and wrote %zu", s->current.len / HASH_LEN,
                          s->result->written_count);
    s->progress_ms = clock_system_monotonic_ms() + PROGRESS_MS;
}

static void count_written(const struct saving *s, bool was_damaged)
{
    s->result->written_count++;
    s->result->repaired_count += was_damaged;
}

/* A file that exists is read, so that a damaged one is replaced. After a failure the run continues, because only a
 * run that knows all current files can make room. */
static void save_file(struct saving *s, const char *prefix, const char *suffix, struct backup_entry entry,
                      struct bytes data)
{
    uint8_t hash[HASH_LEN];
    sha256(data, hash);
    (void)snprintf(entry.path, sizeof(entry.path), "%s%s%s", prefix, hex_text(BYTES_OF(hash)).text, suffix);
    mark_current(s, &entry);

    const struct path path = path_in(s->to, entry.path);
    if (backup_directory_file_has_hash(path.text, hash))
        return;

    const bool is_damaged = path_is_file(path.text);
    if (backup_directory_write(path.text, data, &s->write_error) == 0)
        count_written(s, is_damaged);
    else
        buf_printf(&s->unsaved, "%s\n", entry.id);
}

/* ---- large values */

static int copy_own_payload(const struct saving *s, const struct envelope *e, struct err *err)
{
    CLEANUP(descriptor_close)
    int fd = user_open(&s->host->node_user, path_in(s->host->state.text, backup_directory_payload(e).text).text);
    if (fd < 0)
        return err_set(err, ERR_NOT_FOUND, "%s does not hold it", s->host->name);

    return backup_directory_write_payload(s->to, e, backup_directory_read_fd, &fd, err);
}

struct download {
    struct remote *remote;
    struct remote_node *node;
    const struct document *envelope;
};

static int read_from_node(void *arg, uint64_t offset, uint8_t *ret_data, size_t len, struct err *err)
{
    const struct download *d = arg;
    const struct message question = {
        .type = MESSAGE_PAYLOAD_GET,
        .payload_get = {.envelope_hash = BYTES_OF(d->envelope->hash), .offset = offset, .length = len}};
    CLEANUP_POINTER(message_free) struct message *answer = NULL;
    TRY(remote_ask(d->remote, d->node, &question, MESSAGE_PAYLOAD, &answer, err));
    if (answer->payload.data.len != len)
        return err_set(err, ERR_PAYLOAD, "%s sent a chunk of the wrong length", d->node->name);

    memcpy(ret_data, answer->payload.data.p, len);
    return 0;
}

static int open_remote(struct saving *s, struct err *err)
{
    const struct path config = path_in(s->host->etc.text, "operator.yaml");
    const bool lacks_key = !host_has(s->host, HOST_STATUS_KEY); /* the backup's unit hides it */
    const struct remote_source source = {.config = config.text, .skips_key = lacks_key, .is_quiet = true};
    const bool is_first_use = s->remote == NULL && s->remote_error.code == 0;
    if (is_first_use && remote_login_open(&source, &s->remote, &s->remote_error) == 0)
        (void)!remote_sync(s->remote, NULL); /* any node that answers will do */

    if (s->remote == NULL)
        return err_set(err, ERR_UNAVAILABLE, "%s", s->remote_error.text);
    return 0;
}

/* ERR_NOT_FOUND only if every node says so. A node that is down is not tried again in this run. */
static int download_payload(struct saving *s, const struct document *envelope, struct err *err)
{
    TRY(open_remote(s, err));

    int rc = ERR_NOT_FOUND;
    for (size_t i = 0; i < s->remote->count; i++) {
        struct download d = {s->remote, s->remote->nodes[i], envelope};
        struct err why = d.node->err;
        if (!d.node->is_voter)
            continue;

        int code = why.code;
        if (code != ERR_UNAVAILABLE && code != ERR_DEADLINE)
            code = backup_directory_write_payload(s->to, &envelope->envelope, read_from_node, &d, &why);
        if (code == 0)
            return 0;
        if (code != ERR_NOT_FOUND)
            rc = err_set(err, ERR_UNAVAILABLE, "%s: %s", d.node->name, why.text);
    }
    return rc;
}

static int write_payload(struct saving *s, const struct document *d, struct err *err)
{
    const struct envelope *e = &d->envelope;
    if (backup_directory_has_payload(s->to, e))
        return 0;

    const bool is_damaged = path_exists(s->to, backup_directory_payload(e).text);
    if (copy_own_payload(s, e, err) != 0)
        TRY(download_payload(s, d, err));
    count_written(s, is_damaged);
    return 0;
}

/* `entry` describes the envelope. A thief may have put one that is set aside, and never have sent its large value. */
static void save_payload(struct saving *s, const struct document *d, struct backup_entry entry, bool is_set_aside)
{
    const struct envelope *e = &d->envelope;
    struct err why = {0};
    const int rc = write_payload(s, d, &why);
    if (rc == ERR_NOT_FOUND && is_set_aside)
        return;

    WORDS_COPY(entry.path, backup_directory_payload(e).text);
    (void)snprintf(entry.type, sizeof(entry.type), BACKUP_TYPE_PAYLOAD);
    mark_current(s, &entry);

    if (rc == 0)
        s->result->payload_count++;
    else if (rc == ERR_NOT_FOUND)
        (void)err_set(&s->result->lost_payload, rc, "no node serves the large value of %s, version %" PRIu64,
                      e->secret_name, d->version);
    else
        (void)err_set(&s->result->incomplete, ERR_UNAVAILABLE,
                      "the large value of %s, version %" PRIu64 ", could not be copied (%.500s)", e->secret_name,
                      d->version, why.text);
}

/* ---- the node's store */

static struct document *parse(struct bytes note)
{
    struct bytes text;
    struct document *d = NULL;
    if (note_text(note, &text, NULL) != 0 || document_parse(text, "the store", &d, NULL) != 0)
        return NULL;
    return d;
}

/* Searching is much faster than parsing, and nearly all envelopes contain their payload. */
static void save_envelope(struct saving *s, struct backup_entry entry, struct bytes note)
{
    static const char inline_key[] = "\npayload: ";
    struct document *d = !bytes_contain(note, inline_key) ? parse(note) : NULL;
    if (d != NULL && payload_is_on_nodes(&d->envelope))
        save_payload(s, d, entry, false);
    document_unref(d);

    s->result->envelope_count++;
    save_file(s, BACKUP_ENVELOPES "/", ".note", entry, note);
}

static void notice_status(struct saving *s, struct bytes note)
{
    struct document *d = parse(note);
    if (d != NULL && d->issued_ms > s->status_ms) {
        s->status_ms = d->issued_ms;
        s->status_end_ms = d->expires_ms;
    }
    document_unref(d);
}

static void save_text(struct saving *s, struct bytes text)
{
    if (parts_is_text(text)) {
        save_file(s, PARTS_DIR "/", ".part", (struct backup_entry){.type = "part"}, text);
        return;
    }
    if (loader_has_type(text, DOCUMENT_STATUS))
        notice_status(s, text);

    struct backup_entry entry = {.type = "document"};
    backup_entry_describe(&entry, text);
    data_compare_add(&s->network, document_type_from(bytes_str(entry.type)), entry.version, text);
    if (loader_has_type(text, DOCUMENT_ENVELOPE))
        save_envelope(s, entry, text);
    else
        save_file(s, loader_has_type(text, DOCUMENT_RECORD) ? BACKUP_RECORDS "/" : "", ".note", entry, text);
}

static int save_set_aside(void *saving, struct document *d, struct err *)
{
    struct saving *s = saving;
    struct backup_entry entry = {};
    backup_entry_describe(&entry, d->note);
    if (d->type == DOCUMENT_ENVELOPE && payload_is_on_nodes(&d->envelope))
        save_payload(s, d, entry, true);

    s->result->envelope_count += d->type == DOCUMENT_ENVELOPE;
    save_file(s, BACKUP_ASIDE "/", ".note", entry, d->note);
    return 0;
}

static void save_own_set_aside(struct saving *s, struct bytes note)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (document_parse_note(note, "the store", &d, NULL) != 0)
        return;

    (void)save_set_aside(s, d, NULL);
    data_aside_add_own(&s->set_aside, s->host->loaded.shelf, d);
}

static void save_row(struct saving *s, uint8_t kind, struct bytes row)
{
    if (kind == DATA_EXPORT_CATCHING_UP)
        s->is_catching_up = true;
    else if (kind == DATA_EXPORT_DAMAGED)
        s->is_damaged = true;
    else if (kind == DATA_EXPORT_SET_ASIDE)
        save_own_set_aside(s, row);
    else if (kind == DATA_EXPORT_HOLD)
        save_file(s, BACKUP_HOLDS "/", "", (struct backup_entry){.type = BACKUP_TYPE_HOLD}, row);
    else if (kind == DATA_EXPORT_COLLATERAL)
        save_file(s, BACKUP_COLLATERAL "/", "", (struct backup_entry){.type = BACKUP_TYPE_COLLATERAL}, row);
    else if (kind == DATA_EXPORT_TEXT)
        save_text(s, row);
}

/* `row` has room for DATA_EXPORT_ROW_MAX bytes. */
static int read_rows(struct saving *s, int fd, uint8_t *row, struct err *err)
{
    uint8_t head[DATA_EXPORT_HEAD_LEN];
    for (size_t head_len = 0, row_len = 0;;) {
        if (io_read_full(fd, head, sizeof(head), &head_len) != 0)
            return err_set(err, ERR_IO, "the output of enfilade-node export-data cannot be read");
        if (head_len == 0)
            return 0;

        struct cursor length = {BYTES(head + 1, sizeof(head) - 1)};
        uint64_t len = 0;
        const bool has_length =
            head_len == sizeof(head) && cursor_u64be(&length, &len) == 0 && len <= DATA_EXPORT_ROW_MAX;
        if (!has_length || io_read_full(fd, row, (size_t)len, &row_len) != 0 || row_len != len)
            return err_set(err, ERR_IO, "the output of enfilade-node export-data is truncated");

        save_row(s, head[0], BYTES(row, row_len));
    }
}

static int save_rows(void *arg, int fd, struct err *err)
{
    uint8_t *row = alloc_zeroed(1, DATA_EXPORT_ROW_MAX);

    int rc = read_rows(arg, fd, row, err);
    free(row);
    return rc;
}

static int save_store(struct saving *s, const char *config, struct err *err)
{
    const struct host *h = s->host;
    char program[CLI_PROGRAM_MAX];
    const struct path path = path_in(h->etc.text, config);
    const struct user_command c = {
        .words = {cli_program("enfilade-node", program), "export-data", "--config", path.text}};

    save_text(s, h->loaded.pinned_root->note); /* the store lacks it */
    if (path_exists(h->state.text, "store/data.mdb"))
        TRY(user_run_reading(&h->node_user, &c, save_rows, s, err));
    return 0;
}

/* ---- whether the store has the network's current values */

/* Returns NULL if the node does not answer. */
static struct message *ask_status(const struct host *h)
{
    const struct message question = {.type = MESSAGE_STATUS_GET, .status_get.without_secrets = STATUS_WITHOUT_SECRETS};
    struct message *m = NULL;
    (void)!control_ask(path_in(h->state.text, "control").text, &question, MESSAGE_STATUS, &m, &(struct err){0});
    return m;
}

static uint64_t counter_of(const struct message *status, const char *name)
{
    for (size_t i = 0; status != NULL && i < status->status.counters.count; i++)
        if (bytes_is(status->status.counters.at[i].name, name))
            return status->status.counters.at[i].value;
    return 0;
}

/* A node whose writes fail keeps new documents only in memory. */
static int check_disk(const struct host *h, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = ask_status(h);
    if (m != NULL && counter_of(m, "store_fault") != 0)
        return err_set(err, ERR_STORAGE, "the store of %s does not work (%.*s)", h->name,
                       PRINTF_BYTES(m->status.refuses));
    return 0;
}

/* `unasked` is why the other nodes could not be asked. Only the regular backup fails for that, because keys are also
 * saved from a stopped node, and after the loss of a majority. */
static int check_store(struct saving *s, bool has_caught_up, const struct err *unasked, struct err *err)
{
    const struct host *h = s->host;
    TRY(check_disk(h, err));
    if (s->is_damaged)
        return err_set(err, ERR_INTEGRITY, "the store of %s has a damaged document. " REFETCH_ADVICE, h->name);
    if (s->status_ms == 0 || (s->is_catching_up && !has_caught_up))
        return err_set(err, ERR_UNAVAILABLE, "%s has not yet caught up with the other nodes", h->name);

    if (!h->is_connected || (unasked->code != 0 && !h->command->is_data_only))
        return 0;
    if (unasked->code != 0)
        return err_set(err, ERR_UNAVAILABLE, "it cannot be compared with the other nodes (%.500s)", unasked->text);

    struct err why = {0};
    const int rc = data_compare_finish(&s->network, s->remote, &why);
    if (rc == ERR_STALE)
        return err_set(err, rc, "%.200s, which the store of %s lacks. " REFETCH_ADVICE, why.text, h->name);
    if (rc != 0)
        return err_set(err, rc, "%s", why.text);

    if (data_aside_fetch(s->remote, &s->set_aside, save_set_aside, s, &why) != 0)
        return err_set(err, ERR_UNAVAILABLE, "what the other nodes have set aside cannot be copied (%.500s)", why.text);
    return 0;
}

static int save_and_check_store(struct saving *s, const char *config, struct err *err)
{
    s->current.len = s->entries.len = s->unsaved.len = s->set_aside.len = 0;
    s->is_damaged = s->is_catching_up = false;
    s->write_error = s->doubt = (struct err){0};
    s->result->envelope_count = s->result->payload_count = 0;
    s->result->incomplete = s->result->lost_payload = (struct err){0};

    const bool has_caught_up = host_command_has_caught_up(s->host);
    const bool compares = s->host->is_connected && (has_caught_up || s->host->command->is_data_only);
    struct err unasked = {.code = compares ? 0 : ERR_UNAVAILABLE};
    if (compares && open_remote(s, &unasked) == 0)
        (void)!data_compare_begin(&s->network, s->remote, &unasked);

    TRY(save_store(s, config, err));
    if (check_store(s, has_caught_up, &unasked, &s->doubt) != 0)
        s->result->incomplete = s->doubt;

    if (!buf_ok(&s->current) || !buf_ok(&s->entries) || !buf_ok(&s->unsaved))
        return err_nomem(err);
    return 0;
}

/* ---- deleting */

/* Other files are not this command's. */
static bool is_named_by_hash(const char *name)
{
    return strspn(name, "0123456789abcdef") == HEX_LEN;
}

/* A mark is an empty file with a time of modification, so that it fits on a full disk. */
static void write_mark(const char *path, uint64_t time_ms)
{
    (void)unlink(path);
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (fd < 0)
        return;

    const struct timespec time = {.tv_sec = (time_t)(time_ms / 1000)};
    (void)futimens(fd, (const struct timespec[]){time, time});
    (void)close(fd);
}

/* Returns 0 if there is none. The marks in old backups have the time as their text. */
static uint64_t read_mark(const char *path)
{
    struct stat st;
    if (lstat(path, &st) != 0 || !S_ISREG(st.st_mode) || st.st_mtime < 0)
        return 0;
    return st.st_size > 0 ? backup_directory_read_time(path) : (uint64_t)st.st_mtime * 1000;
}

/* After a failed write, an old file may be the only one that the backup has in place of the new one. */
static bool may_be_only_copy(const struct saving *s, const char *path, const char *name)
{
    const bool is_payload = name[HEX_LEN] == '-';
    if (s->unsaved.len == 0 || is_payload)
        return false;

    struct backup_entry entry = {.version = 0};
    struct buf note;
    if (file_read(path, NOTE_MAX, &note, NULL) == 0 && loader_has_type(buf_view(&note), DOCUMENT_ENVELOPE))
        backup_entry_describe(&entry, buf_view(&note));
    buf_done(&note);
    return entry.id[0] == '\0' || bytes_contain(buf_view(&s->unsaved), entry.id);
}

/* Only times within the validity of the status count, so that this host's clock alone cannot make a file due. */
static bool has_date_passed(const struct saving *s, const char *mark)
{
    const uint64_t since_ms = read_mark(mark);
    const uint64_t time_ms = max_u64(now_ms(), s->status_ms);
    if (since_ms == 0 || since_ms > time_ms + KEEP_MS) {
        write_mark(mark, time_ms);
        return false;
    }
    return time_ms >= since_ms + KEEP_MS && s->status_end_ms >= since_ms + KEEP_MS;
}

/* This holds even if the date is wrong on all hosts. A mark above the uptime is from an earlier boot. */
static bool has_uptime_passed(const char *mark)
{
    const uint64_t since_ms = read_mark(mark), uptime_ms = clock_system_monotonic_ms();
    if (since_ms == 0 || since_ms > uptime_ms) {
        write_mark(mark, uptime_ms);
        return false;
    }
    return uptime_ms - since_ms >= UPTIME_MS;
}

static int delete_if_due(void *arg, const char *path, const char *name, struct err *)
{
    struct saving *s = arg;
    if (!is_named_by_hash(name))
        return 0;

    char uptime_name[NAME_MAX + sizeof(UPTIME_SUFFIX)];
    (void)snprintf(uptime_name, sizeof(uptime_name), "%s" UPTIME_SUFFIX, name);
    const struct path marks = path_in(s->to, BACKUP_DELETED);
    const struct path date = path_in(marks.text, name), uptime = path_in(marks.text, uptime_name);

    uint8_t hash[HASH_LEN];
    sha256(bytes_str(name), hash);
    if (bsearch(hash, s->current.p, s->current.len / HASH_LEN, HASH_LEN, hash_compare) == NULL) {
        const bool is_due_by_date = has_date_passed(s, date.text), is_due_by_uptime = has_uptime_passed(uptime.text);
        if (!is_due_by_date || !is_due_by_uptime || may_be_only_copy(s, path, name))
            return 0;
        s->result->deleted_count += unlink(path) == 0;
    }

    (void)unlink(date.text);
    (void)unlink(uptime.text);
    return 0;
}

static int delete_old_files(struct saving *s, struct err *err)
{
    qsort(s->current.p, s->current.len / HASH_LEN, HASH_LEN, hash_compare);
    for (size_t i = 0; i < COUNT_OF(subdirectories); i++)
        TRY(backup_directory_each_file(path_in(s->to, subdirectories[i]).text, delete_if_due, s, err));
    return 0;
}

/* ---- one run */

static bool has_pinned_root(const struct saving *s)
{
    uint8_t hash[HASH_LEN];
    char hex[HEX_LEN + 1], name[HEX_LEN + 8];
    sha256(s->host->loaded.pinned_root->note, hash);
    hex_encode(BYTES_OF(hash), hex);
    (void)snprintf(name, sizeof(name), "%s.note", hex);
    return path_exists(s->to, name);
}

/* A new network may have the names of a lost one, and must not delete that one's backup. */
static int claim_directory(const struct saving *s, struct err *err)
{
    const struct path path = path_in(s->to, BACKUP_ROOT_HASH);
    uint8_t hash[HASH_LEN];
    struct buf there;
    int rc = file_read(path.text, HEX_LEN + 1, &there, NULL);
    bool is_ours = rc == 0 && hex_decode(buf_view(&there), hash, HASH_LEN) == 0 &&
                   shelf_find_hash(s->host->loaded.shelf, DOCUMENT_ROOT, hash) != NULL;
    buf_done(&there);

    if (rc != ERR_NOT_FOUND && !is_ours && !has_pinned_root(s)) /* with that root, the file is merely damaged */
        return err_set(err, ERR_CONFIG, "%s holds the backup of another network: move it away", s->to);
    if (is_ours || s->host->loaded.pinned_root->root.is_founding) /* the first change replaces that root */
        return 0;

    return backup_directory_write(path.text, bytes_str(hex_text(BYTES_OF(s->host->root_hash)).text), err);
}

static int prepare(const struct saving *s, struct err *err)
{
    TRY(backup_directory_make(s->to, err));
    TRY(claim_directory(s, err));
    for (size_t i = 0; i < COUNT_OF(subdirectories); i++)
        TRY(backup_directory_make(path_in(s->to, subdirectories[i]).text, err));
    TRY(backup_directory_make(path_in(s->to, BACKUP_HOLDS).text, err));
    return backup_directory_make(path_in(s->to, BACKUP_DELETED).text, err);
}

uint64_t data_save_time_ms(const struct host *h)
{
    struct message *m = ask_status(h);
    const uint64_t time_ms = counter_of(m, "believed_time_ms");
    message_free(m);
    return time_ms != 0 ? time_ms : now_ms();
}

/* A store that is in doubt may know less than the backup, and must not replace its list. */
static int write_list(const struct saving *s, struct err *err)
{
    if (s->doubt.code != 0 && (path_exists(s->to, BACKUP_LIST) || path_exists(s->to, BACKUP_AS_OF)))
        return 0;

    const struct backup_list list = {data_save_time_ms(s->host), s->doubt.code == 0, {buf_view(&s->entries)}};
    CLEANUP(buf_done) struct buf text = {.max = BACKUP_LIST_MAX};
    backup_list_write(&list, &text);
    if (!buf_ok(&text))
        return err_nomem(err);

    (void)unlink(path_in(s->to, BACKUP_LEFT_OUT).text);
    TRY(backup_directory_write(path_in(s->to, BACKUP_LIST).text, buf_view(&text), err));
    return backup_directory_write_time(path_in(s->to, BACKUP_LISTED).text, list.saved_ms, err);
}

static int save_once(struct saving *s, const char *config, struct err *err)
{
    TRY(save_and_check_store(s, config, err));
    for (unsigned i = 1; i < ATTEMPTS && s->doubt.code == ERR_STALE; i++) {
        (void)sleep(ATTEMPT_PAUSE_S);
        TRY(save_and_check_store(s, config, err));
    }

    if (s->doubt.code == ERR_STALE || s->is_damaged)
        (void)!user_write(&s->host->node_user, path_in(s->host->state.text, DATA_EXPORT_REFETCH_FILE).text,
                          bytes_str("\n"), NULL);
    return s->doubt.code == 0 ? delete_old_files(s, err) : 0;
}

/* The backup itself says that it is behind, because the node that would report this is gone when it is restored. */
static int save_and_mark(struct saving *s, const char *config, struct err *err)
{
    const struct path mark = path_in(s->to, BACKUP_FAILED);
    const int rc = save_once(s, config, err);
    if (rc == 0 && s->doubt.code == 0)
        (void)unlink(mark.text);
    else
        (void)!backup_directory_write_time(mark.text, data_save_time_ms(s->host), NULL);

    /* If the first run left no list, a restore would take that for a loss, and refuse the other hosts' backups too. */
    if (rc != 0) {
        s->doubt.code = rc;
        (void)write_list(s, &(struct err){0});
    }
    return rc;
}

static int save(struct saving *s, const char *config, struct err *err)
{
    TRY(prepare(s, err));
    TRY(save_and_mark(s, config, err));

    /* If the disk was full, the deletions may have made room for a second attempt. */
    const bool may_have_lacked_room = s->write_error.code != 0 || s->result->incomplete.code != 0;
    if (may_have_lacked_room && s->result->deleted_count > 0)
        TRY(save_and_mark(s, config, err));

    TRY(write_list(s, err));
    if (s->write_error.code != 0)
        return err_set(err, s->write_error.code, "%s", s->write_error.text);
    if (s->result->incomplete.code != 0)
        return 0;

    /* A node that is cut off from the others learns nothing new. Its status shows when it last heard from them. */
    return backup_directory_write_time(path_in(s->to, BACKUP_AS_OF).text, s->status_ms, err);
}

int data_save(const struct host *h, const char *config, const char *to, struct data_saved *ret, struct err *err)
{
    struct saving s = {.host = h, .to = to, .result = ret, .progress_ms = clock_system_monotonic_ms() + PROGRESS_MS};
    *ret = (struct data_saved){.envelope_count = 0};
    buf_init(&s.current, FILES_MAX * HASH_LEN);
    buf_init(&s.entries, BACKUP_LIST_MAX);
    buf_init(&s.unsaved, BACKUP_LIST_MAX);
    buf_init(&s.set_aside, FILES_MAX * HASH_LEN);

    int rc = save(&s, config, err);

    data_compare_done(&s.network);
    remote_close(s.remote);
    buf_done(&s.set_aside);
    buf_done(&s.current);
    buf_done(&s.entries);
    buf_done(&s.unsaved);
    return rc;
}
