/* data_save: writes the files that the backup lacks, and deletes those that the node has lacked for a week.
 *
 * A file's name is the hash of its content, so a run only adds files, and an interrupted run leaves the earlier backup
 * intact. A large value is written before its envelope. */
#include "orchestrator/admin/commands/host/data_save.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/documents/data_export.h"
#include "common/documents/parts.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/admin/base/control.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include "proto/level.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILES_MAX ((size_t)1 << 24)
#define KEEP_MS (UINT64_C(86400000) * DATA_SAVE_KEEP_DAYS)
#define PROGRESS_MS 1000u
#define HEX_LEN ((size_t)2 * HASH_LEN)

static const char *const subdirectories[] = {
    ".", PARTS_DIR, BACKUP_RECORDS, BACKUP_ENVELOPES, BACKUP_PAYLOADS, BACKUP_COLLATERAL};

struct saving {
    const struct host *host;
    const char *to;
    struct data_saved *result;
    struct buf current; /* the SHA-256 of the name of each file whose content the node has */
    struct remote *remote;
    struct err remote_error;
    bool is_catching_up;
    uint64_t status_ms, progress_ms; /* when the newest status was issued; when the next line is due */
    unsigned level;
};

static void mark_current(struct saving *s, const char *name)
{
    uint8_t hash[HASH_LEN];
    sha256(bytes_str(name), hash);
    buf_put(&s->current, BYTES_OF(hash));
    if (clock_system_monotonic_ms() < s->progress_ms)
        return;
    node_command_progress(s->host->command, "compared %zu files, and wrote %zu", s->current.len / HASH_LEN,
                          s->result->written_count);
    s->progress_ms = clock_system_monotonic_ms() + PROGRESS_MS;
}

/* A file that exists is compared, so that a damaged one is replaced. */
static int save_file(struct saving *s, const char *subdirectory, const char *suffix, struct bytes data, struct err *err)
{
    uint8_t hash[HASH_LEN];
    char hex[HEX_LEN + 1], name[HEX_LEN + 8];
    struct buf there;
    sha256(data, hash);
    hex_encode(BYTES_OF(hash), hex);
    (void)snprintf(name, sizeof(name), "%s%s", hex, suffix);
    mark_current(s, name);
    const struct path path = path_in(path_in(s->to, subdirectory).text, name);
    bool is_saved = file_read(path.text, DATA_EXPORT_ROW_MAX, &there, NULL) == 0 && bytes_equal(buf_view(&there), data);
    buf_done(&there);
    s->result->written_count += !is_saved;
    return is_saved ? 0 : backup_directory_write(path.text, data, err);
}

/* ---- large values */

static int copy_own_payload(const struct saving *s, const struct envelope *e, struct err *err)
{
    int fd = user_open(&s->host->node_user, path_in(s->host->state.text, backup_directory_payload(e).text).text);
    if (fd < 0)
        return err_set(err, ERR_NOT_FOUND, "%s does not hold it", s->host->name);
    int rc = backup_directory_write_payload(s->to, e, backup_directory_read_fd, &fd, err);
    (void)close(fd);
    return rc;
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
    struct message *answer = NULL;
    TRY(remote_ask(d->remote, d->node, &question, MESSAGE_PAYLOAD, &answer, err));
    bool is_whole = answer->payload.data.len == len;
    if (is_whole)
        memcpy(ret_data, answer->payload.data.p, len);
    message_free(answer);
    return is_whole ? 0 : err_set(err, ERR_PAYLOAD, "%s sent a chunk of the wrong length", d->node->name);
}

static int open_remote(struct saving *s, struct err *err)
{
    const struct path config = path_in(s->host->etc.text, "operator.yaml");
    if (s->remote == NULL && s->remote_error.code == 0 &&
        remote_open(&(struct remote_source){.config = config.text, .is_quiet = true}, &s->remote, &s->remote_error) ==
            0)
        (void)!remote_sync(s->remote, NULL); /* any node that answers will do */
    return s->remote != NULL ? 0 : err_set(err, ERR_UNAVAILABLE, "%s", s->remote_error.text);
}

/* ERR_NOT_FOUND only if every node says so. A node that is down is not tried again in this run. */
static int download_payload(struct saving *s, const struct document *envelope, struct err *err)
{
    int rc = ERR_NOT_FOUND;
    TRY(open_remote(s, err));
    for (size_t i = 0; i < s->remote->count; i++) {
        struct download d = {s->remote, s->remote->nodes[i], envelope};
        struct err why = d.node->err;
        if (!d.node->is_voter)
            continue;
        int code = why.code == ERR_UNAVAILABLE || why.code == ERR_DEADLINE
                       ? why.code
                       : backup_directory_write_payload(s->to, &envelope->envelope, read_from_node, &d, &why);
        if (code == 0)
            return 0;
        if (code != ERR_NOT_FOUND)
            rc = err_set(err, ERR_UNAVAILABLE, "%s: %s", d.node->name, why.text);
    }
    return rc;
}

static void save_payload(struct saving *s, const struct document *d)
{
    const struct envelope *e = &d->envelope;
    struct err why = {0};
    mark_current(s, backup_directory_payload(e).text + strlen(BACKUP_PAYLOADS "/"));
    bool was_saved = backup_directory_has_payload(s->to, e);
    int rc = was_saved || copy_own_payload(s, e, &why) == 0 ? 0 : download_payload(s, d, &why);
    s->result->payload_count += rc == 0;
    s->result->written_count += rc == 0 && !was_saved;
    if (rc == ERR_NOT_FOUND)
        (void)fprintf(stderr, "enfilade: warning: no node serves the large value of %s, version %" PRIu64 "\n",
                      e->secret_name, d->version);
    else if (rc != 0)
        (void)err_set(&s->result->incomplete, ERR_UNAVAILABLE,
                      "the large value of %s, version %" PRIu64 ", could not be copied (%.500s)", e->secret_name,
                      d->version, why.text);
}

/* ---- the node's store */

static struct document *parse(struct bytes note)
{
    struct bytes text;
    struct document *d = NULL;
    return note_text(note, &text, NULL) == 0 && document_parse(text, "the store", &d, NULL) == 0 ? d : NULL;
}

/* Searching is much faster than parsing, and nearly all envelopes contain their payload. */
static int save_envelope(struct saving *s, struct bytes note, struct err *err)
{
    static const char inline_key[] = "\npayload: ";
    struct document *d = memmem(note.p, note.len, inline_key, strlen(inline_key)) == NULL ? parse(note) : NULL;
    if (d != NULL && payload_is_on_nodes(&d->envelope))
        save_payload(s, d);
    document_unref(d);
    s->result->envelope_count++;
    return save_file(s, BACKUP_ENVELOPES, ".note", note, err);
}

static void notice_status(struct saving *s, struct bytes note)
{
    struct document *d = parse(note);
    if (d != NULL && d->issued_ms > s->status_ms) {
        s->status_ms = d->issued_ms;
        s->level = d->status.level;
    }
    document_unref(d);
}

static int save_text(struct saving *s, struct bytes text, struct err *err)
{
    if (parts_is_text(text))
        return save_file(s, PARTS_DIR, ".part", text, err);
    if (loader_has_type(text, DOCUMENT_ENVELOPE))
        return save_envelope(s, text, err);
    if (loader_has_type(text, DOCUMENT_STATUS))
        notice_status(s, text);
    return save_file(s, loader_has_type(text, DOCUMENT_RECORD) ? BACKUP_RECORDS : ".", ".note", text, err);
}

static int save_row(struct saving *s, uint8_t kind, struct bytes row, struct err *err)
{
    s->is_catching_up = s->is_catching_up || kind == DATA_EXPORT_CATCHING_UP;
    if (kind == DATA_EXPORT_COLLATERAL)
        return save_file(s, BACKUP_COLLATERAL, "", row, err);
    return kind == DATA_EXPORT_TEXT ? save_text(s, row, err) : 0;
}

static int save_rows(void *arg, int fd, struct err *err)
{
    uint8_t head[DATA_EXPORT_HEAD_LEN], *row = malloc(DATA_EXPORT_ROW_MAX);
    int rc = row != NULL ? 0 : err_set(err, ERR_NOMEM, "out of memory");
    for (size_t head_len = 0, row_len = 0; rc == 0;) {
        struct cursor length = {BYTES(head + 1, sizeof(head) - 1)};
        uint64_t len = 0;
        if (io_read_full(fd, head, sizeof(head), &head_len) == 0 && head_len == 0)
            break;
        bool is_whole = head_len == sizeof(head) && cursor_u64be(&length, &len) == 0 && len <= DATA_EXPORT_ROW_MAX &&
                        io_read_full(fd, row, (size_t)len, &row_len) == 0 && row_len == len;
        rc = is_whole ? save_row(arg, head[0], BYTES(row, row_len), err)
                      : err_set(err, ERR_IO, "the output of enfilade-node export-data is truncated");
    }
    free(row);
    return rc;
}

/* The store records this only a few seconds later. */
static bool says_caught_up(const struct host *h)
{
    struct err ignored = {0};
    struct message *m = control_get(path_in(h->state.text, "control").text, MESSAGE_VIEW_GET, MESSAGE_VIEW, &ignored);
    bool has_caught_up = m != NULL && m->view.is_catching_up == 0;
    message_free(m);
    return has_caught_up;
}

static int save_store(struct saving *s, const char *config, struct err *err)
{
    const struct host *h = s->host;
    char program[CLI_PROGRAM_MAX];
    const struct path path = path_in(h->etc.text, config);
    const struct user_command c = {
        .words = {cli_program("enfilade-node", program), "export-data", "--config", path.text}};
    const bool has_caught_up = says_caught_up(h);
    TRY(save_text(s, h->loaded.pinned_root->note, err)); /* the store lacks it */
    if (path_exists(h->state.text, "store/data.mdb"))
        TRY(user_run_reading(&h->node_user, &c, save_rows, s, err));
    if (s->status_ms == 0 || (s->is_catching_up && !has_caught_up && s->level >= LEVEL_ONLINE))
        (void)err_set(&s->result->incomplete, ERR_UNAVAILABLE, "%s has not yet caught up with the other nodes",
                      h->name);
    return buf_ok(&s->current) ? 0 : err_set(err, ERR_NOMEM, "out of memory");
}

/* ---- deleting */

static int compare_hashes(const void *a, const void *b)
{
    return memcmp(a, b, HASH_LEN);
}

/* Other files are not this command's. */
static bool is_named_by_hash(const char *name)
{
    return strspn(name, "0123456789abcdef") == HEX_LEN;
}

static int delete_if_due(void *arg, const char *path, const char *name, struct err *err)
{
    struct saving *s = arg;
    uint8_t hash[HASH_LEN];
    if (!is_named_by_hash(name))
        return 0;
    const struct path mark = path_in(path_in(s->to, BACKUP_DELETED).text, name);
    sha256(bytes_str(name), hash);
    if (bsearch(hash, s->current.p, s->current.len / HASH_LEN, HASH_LEN, compare_hashes) == NULL) {
        const uint64_t since_ms = backup_directory_read_time(mark.text);
        if (since_ms == 0)
            return backup_directory_write_time(mark.text, now_ms(), err);
        if (now_ms() < since_ms + KEEP_MS)
            return 0;
        s->result->deleted_count += unlink(path) == 0;
    }
    (void)unlink(mark.text);
    return 0;
}

static int delete_old_files(struct saving *s, struct err *err)
{
    qsort(s->current.p, s->current.len / HASH_LEN, HASH_LEN, compare_hashes);
    for (size_t i = 0; i < sizeof(subdirectories) / sizeof(subdirectories[0]); i++)
        TRY(backup_directory_each_file(path_in(s->to, subdirectories[i]).text, delete_if_due, s, err));
    return 0;
}

/* ---- one run */

/* A new network may have the names of a lost one, and must not delete that one's backup. */
static int claim_directory(const struct saving *s, struct err *err)
{
    const struct path path = path_in(s->to, BACKUP_ROOT_HASH);
    char hex[HEX_LEN + 1];
    uint8_t hash[HASH_LEN];
    struct buf there;
    int rc = file_read(path.text, HEX_LEN + 1, &there, NULL);
    bool is_ours = rc == 0 && hex_decode(buf_view(&there), hash, HASH_LEN) == 0 &&
                   shelf_find_hash(s->host->loaded.shelf, DOCUMENT_ROOT, hash) != NULL;
    buf_done(&there);
    if (rc != ERR_NOT_FOUND && !is_ours)
        return err_set(err, ERR_CONFIG, "%s holds the backup of another network: move it away", s->to);
    if (is_ours || s->host->loaded.pinned_root->root.is_founding) /* the first change replaces that root */
        return 0;
    hex_encode(BYTES_OF(s->host->root_hash), hex);
    return backup_directory_write(path.text, bytes_str(hex), err);
}

static int prepare(const struct saving *s, struct err *err)
{
    TRY(backup_directory_make(s->to, err));
    TRY(claim_directory(s, err));
    for (size_t i = 0; i < sizeof(subdirectories) / sizeof(subdirectories[0]); i++)
        TRY(backup_directory_make(path_in(s->to, subdirectories[i]).text, err));
    return backup_directory_make(path_in(s->to, BACKUP_DELETED).text, err);
}

/* A node that is cut off from the others learns nothing new. Its status shows when it last heard from them. */
static int complete(struct saving *s, struct err *err)
{
    const struct host *h = s->host;
    char now[24];
    TRY(backup_directory_write_time(path_in(s->to, BACKUP_AS_OF).text, s->status_ms, err));
    TRY(delete_old_files(s, err));
    (void)snprintf(now, sizeof(now), "%" PRIu64, now_ms());
    return user_write(&h->node_user, path_in(h->state.text, DATA_EXPORT_BACKUP_FILE).text, bytes_str(now), err);
}

int data_save(const struct host *h, const char *config, const char *to, struct data_saved *ret, struct err *err)
{
    struct saving s = {.host = h, .to = to, .result = ret, .progress_ms = clock_system_monotonic_ms() + PROGRESS_MS};
    *ret = (struct data_saved){.envelope_count = 0};
    buf_init(&s.current, FILES_MAX * HASH_LEN);
    int rc = prepare(&s, err);
    if (rc == 0)
        rc = save_store(&s, config, err);
    if (rc == 0 && ret->incomplete.code == 0)
        rc = complete(&s, err);
    remote_close(s.remote);
    buf_done(&s.current);
    return rc;
}
