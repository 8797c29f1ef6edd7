/* backup_damage: compares each backup with its own list, and then looks for what it lacks in the others. */
#include "orchestrator/admin/loader/backup_damage.h"
#include "common/base/cleanup.h"
#include "common/base/duration.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/documents/folder.h"
#include "common/documents/parts.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include "orchestrator/admin/loader/loader.h"
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LEFT_OUT_MAX ((size_t)1 << 24) /* bytes */
/* Backups of release 0.4 have no list of files, and their statuses have written a lower level than this. */
#define WRITTEN_WITH_LISTS 5u

static const struct subdirectory {
    const char *prefix, *type;
    bool has_notes, has_secrets;
} subdirectories[] = {
    {"", "document", true, false},
    {PARTS_DIR "/", "part", false, false},
    {BACKUP_RECORDS "/", "record", true, true},
    {BACKUP_ENVELOPES "/", "envelope", true, true},
    {BACKUP_ASIDE "/", "document", true, true},
    {BACKUP_HOLDS "/", BACKUP_TYPE_HOLD, false, false},
    {BACKUP_PAYLOADS "/", BACKUP_TYPE_PAYLOAD, false, false},
    {BACKUP_COLLATERAL "/", BACKUP_TYPE_COLLATERAL, false, false},
};

struct search {
    struct backup_damage *result;
    const char *links;
    size_t link_count;
    bool has_unfinished; /* a backup is from a node that had not caught up */
    uint64_t failed_ms;  /* the latest time at which the last run of a backup failed, or 0 */
    uint64_t working_ms; /* the date of the newest backup whose last run did not fail, or 0 */
    struct buf left_out; /* the lines of all files BACKUP_LEFT_OUT */
    struct buf listed;   /* the hash of such a line for each envelope in any list */
    /* These describe the backup that is being read. */
    const struct subdirectory *subdirectory;
    bool is_backup;         /* as opposed to a holder's cache, whose files are named differently */
    unsigned written_level; /* the highest of its statuses */
    struct buf intact;      /* hashes */
    struct buf damaged;     /* a struct backup_entry for each file that does not match its name */
};

static void sort(struct buf *array, size_t size, int (*compare)(const void *a, const void *b))
{
    if (array->len > 0)
        qsort(array->p, array->len / size, size, compare);
}

static bool has_hash(const struct buf *sorted, const uint8_t hash[HASH_LEN])
{
    return sorted->len > 0 && bsearch(hash, sorted->p, sorted->len / HASH_LEN, HASH_LEN, hash_compare) != NULL;
}

static bool has_file(const struct buf *sorted, const struct backup_entry *e)
{
    uint8_t hash[HASH_LEN];
    return backup_directory_hash_in_name(e->path, hash) == 0 && has_hash(sorted, hash);
}

/* ---- one backup */

static void add_damaged(struct search *s, const char *path, const char *name)
{
    struct backup_entry e = {.version = 0};
    (void)snprintf(e.path, sizeof(e.path), "%s%s", s->subdirectory->prefix, name);
    WORDS_COPY(e.type, s->subdirectory->type);

    CLEANUP(buf_done) struct buf note = {0};
    if (s->subdirectory->has_notes && file_read(path, NOTE_MAX, &note, NULL) == 0)
        backup_entry_describe(&e, buf_view(&note));
    buf_put(&s->damaged, BYTES_OF_VALUE(e));
}

static int add_link(struct search *s, const char *path, struct err *err)
{
    struct path target;
    if (realpath(path, target.text) == NULL)
        return file_fault(path, errno, "read", err);

    char name[32];
    (void)snprintf(name, sizeof(name), "%zu.note", s->link_count++);
    if (symlink(target.text, path_in(s->links, name).text) != 0)
        return file_fault(s->links, errno, "written", err);
    return 0;
}

static void notice_written_level(struct search *s, const char *path)
{
    CLEANUP(buf_done) struct buf note;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    const bool is_status = file_read(path, NOTE_MAX, &note, NULL) == 0 &&
                           loader_has_type(buf_view(&note), DOCUMENT_STATUS) &&
                           document_parse_note(buf_view(&note), path, &d, NULL) == 0;
    if (is_status && d->status.written_level > s->written_level)
        s->written_level = d->status.written_level;
}

static int read_file(void *arg, const char *path, const char *name, struct err *err)
{
    struct search *s = arg;
    uint8_t named[HASH_LEN];
    const bool is_named_by_hash = backup_directory_hash_in_name(name, named) == 0;
    const bool is_restored = s->subdirectory->has_notes ? folder_is_document_name(name) : is_named_by_hash;
    if (!is_restored)
        return 0;

    uint8_t actual[HASH_LEN];
    const bool is_read = backup_directory_hash_file(path, actual) == 0;
    const bool matches = is_read && is_named_by_hash && hash_equal(actual, named);
    if (is_named_by_hash && !matches)
        add_damaged(s, path, name);

    /* An interrupted copy of a backup may have nothing else. */
    s->is_backup = s->is_backup || (matches && s->subdirectory->has_secrets);
    const bool is_named_otherwise = !is_named_by_hash || !s->is_backup;
    const bool is_usable = matches || (is_read && s->subdirectory->has_notes && is_named_otherwise);
    if (!is_usable)
        return 0;

    if (s->subdirectory->prefix[0] == '\0')
        notice_written_level(s, path);
    buf_put(&s->intact, BYTES_OF(actual));
    if (s->links == NULL || !s->subdirectory->has_secrets)
        return 0;
    return add_link(s, path, err);
}

static int read_files(struct search *s, const char *backup, struct err *err)
{
    s->intact.len = s->damaged.len = 0;
    s->written_level = 0;
    s->is_backup = path_exists(backup, BACKUP_DELETED) || path_exists(backup, BACKUP_ROOT_HASH) ||
                   path_exists(backup, BACKUP_AS_OF) || path_exists(backup, BACKUP_LIST) ||
                   path_exists(backup, BACKUP_LISTED);

    for (size_t i = 0; i < COUNT_OF(subdirectories); i++) {
        s->subdirectory = &subdirectories[i];
        const char *name = s->subdirectory->prefix[0] != '\0' ? s->subdirectory->prefix : ".";
        TRY(backup_directory_each_file(path_in(backup, name).text, read_file, s, err));
    }

    sort(&s->intact, HASH_LEN, hash_compare);
    buf_put(&s->result->intact, buf_view(&s->intact));
    return 0;
}

static void add_time(struct backup_damage *d, uint64_t saved_ms)
{
    d->saved_ms = max_u64(saved_ms, d->saved_ms);
}

/* Nobody could compare such a copy with a majority, and it may be of the very store whose backups have failed. */
static bool is_of_survivor(const char *name)
{
    const char *suffix = strrchr(name, '.');
    return suffix != NULL && str_equal(suffix, BACKUP_SURVIVOR_SUFFIX);
}

static void add_listed(struct search *s, const struct backup_entry *e)
{
    char line[sizeof(e->name) + 40];
    uint8_t hash[HASH_LEN];
    (void)snprintf(line, sizeof(line), "version %" PRIu64 " of %s", e->version, e->name);
    sha256(bytes_str(line), hash);
    buf_put(&s->listed, BYTES_OF(hash));
}

static void compare_with_list(struct search *s, struct backup_list list, const char *name, bool has_failed)
{
    struct backup_damage *d = s->result;
    const size_t len_before = d->lost.len;
    for (struct backup_entry e = {.version = 0}; backup_list_next(&list, &e);) {
        if (!has_file(&s->intact, &e))
            buf_put(&d->lost, BYTES_OF_VALUE(e));
        if (str_equal(e.type, "envelope"))
            add_listed(s, &e);
    }
    if (d->lost.len > len_before)
        buf_printf(&d->notices, "%s lacks an intact copy of %zu of its files\n", name,
                   (d->lost.len - len_before) / sizeof(struct backup_entry));

    if (list.has_caught_up)
        add_time(d, list.saved_ms);
    else
        s->has_unfinished = true;
    if (list.has_caught_up && !has_failed && !is_of_survivor(name))
        s->working_ms = max_u64(s->working_ms, list.saved_ms);
}

static void add_list_fault(struct backup_damage *d, const char *name, const char *fault)
{
    buf_printf(&d->faults, "the list of files in %s is %s, so any secret may be lost or have an older value\n", name,
               fault);
    d->may_go_back = true;
}

/* Only the files that are there can be checked. */
static void check_without_list(struct search *s, const char *backup, const char *name)
{
    struct backup_damage *d = s->result;
    buf_put(&d->lost, buf_view(&s->damaged));

    const bool is_of_earlier_release = s->written_level < WRITTEN_WITH_LISTS && path_exists(backup, BACKUP_AS_OF) &&
                                       !path_exists(backup, BACKUP_LISTED) && !path_exists(backup, BACKUP_LIST);
    if (is_of_earlier_release) {
        buf_printf(&d->notices, "%s is from an earlier release, and cannot be checked for missing files\n", name);
        add_time(d, backup_directory_read_time(path_in(backup, BACKUP_AS_OF).text));
    } else {
        add_list_fault(d, name, path_exists(backup, BACKUP_LIST) ? "damaged" : "missing");
    }
}

static void read_left_out(struct search *s, const char *backup)
{
    CLEANUP(buf_done) struct buf text = {};
    (void)!file_read(path_in(backup, BACKUP_LEFT_OUT).text, LEFT_OUT_MAX, &text, NULL);
    buf_put(&s->left_out, buf_view(&text));
}

static int check_backup(void *arg, const char *backup, const char *name, struct err *err)
{
    struct search *s = arg;
    TRY(read_files(s, backup, err));
    if (!s->is_backup)
        return 0;

    const char *shown = str_equal(name, ".") ? "the backup" : name;
    const uint64_t failed_ms = backup_directory_read_time(path_in(backup, BACKUP_FAILED).text);
    s->failed_ms = max_u64(s->failed_ms, failed_ms);
    if (failed_ms > 0)
        buf_printf(&s->result->notices, "the last run that wrote %s failed, so it may lack newer values\n", shown);
    read_left_out(s, backup);

    CLEANUP(buf_done) struct buf text;
    struct backup_list list;
    if (file_read(path_in(backup, BACKUP_LIST).text, BACKUP_LIST_MAX, &text, NULL) != 0 ||
        backup_list_parse(buf_view(&text), &list) != 0)
        check_without_list(s, backup, shown);
    else if (list.saved_ms < backup_directory_read_time(path_in(backup, BACKUP_LISTED).text))
        add_list_fault(s->result, shown, "outdated");
    else
        compare_with_list(s, list, shown, failed_ms > 0);
    return 0;
}

/* ---- all backups */

/* Of two entries for one file, the one that names its secret comes first. */
static int compare_entries(const void *x, const void *y)
{
    const struct backup_entry *a = x, *b = y;
    const int order = strcmp(a->path, b->path);
    return order != 0 ? order : strcmp(b->id, a->id);
}

static void add_file_fault(struct backup_damage *d, const struct backup_entry *e)
{
    buf_printf(&d->faults, "%s", e->type);
    if (e->version > 0)
        buf_printf(&d->faults, " %" PRIu64, e->version);
    if (e->name[0] != '\0')
        buf_printf(&d->faults, " of %s", e->name);
    buf_printf(&d->faults, " is missing or damaged: %s\n", e->path);

    if (!str_equal(e->type, BACKUP_TYPE_PAYLOAD) && !str_equal(e->type, BACKUP_TYPE_COLLATERAL))
        d->may_go_back = true;
}

static void keep_files_without_copy(struct backup_damage *d)
{
    sort(&d->intact, HASH_LEN, hash_compare);
    sort(&d->lost, sizeof(struct backup_entry), compare_entries);

    struct backup_entry *entries = (void *)d->lost.p;
    size_t count = 0;
    for (size_t i = 0; i < d->lost.len / sizeof(*entries); i++) {
        const bool is_repeated = count > 0 && str_equal(entries[count - 1].path, entries[i].path);
        if (is_repeated || has_file(&d->intact, &entries[i]))
            continue;
        add_file_fault(d, &entries[i]);
        entries[count++] = entries[i];
    }
    d->lost.len = count * sizeof(*entries);
}

/* Another backup may have the version, from before it was set aside, from a later release, or adopted. */
static void add_left_out(struct search *s)
{
    sort(&s->listed, HASH_LEN, hash_compare);
    struct cursor rest = {buf_view(&s->left_out)};
    for (struct bytes version; cursor_line(&rest, &version) == 0;) {
        uint8_t hash[HASH_LEN];
        char line[ERR_TEXT_MAX];
        sha256(version, hash);
        (void)snprintf(line, sizeof(line),
                       "%.*s is set aside, and may be lost in a restore, because an earlier release has left it out of "
                       "the backup. If the nodes still work, upgrade the backup's host and make a new backup\n",
                       PRINTF_BYTES(version));
        if (!has_hash(&s->listed, hash) && !bytes_contain(buf_view(&s->result->left_out), line))
            buf_str(&s->result->left_out, line);
    }
}

int backup_damage_find(const char *directory, const char *links, struct backup_damage *ret, struct err *err)
{
    *ret = (struct backup_damage){.saved_ms = 0};
    struct search s = {.result = ret, .links = links};
    struct buf *const buffers[] = {&ret->lost, &ret->faults, &ret->notices, &ret->left_out, &s.left_out,
                                   &s.listed,  &ret->intact, &s.intact,     &s.damaged};
    for (size_t i = 0; i < COUNT_OF(buffers); i++)
        buf_init(buffers[i], 2 * BACKUP_LIST_MAX);

    int rc = backup_directory_each_backup(directory, check_backup, &s, err);
    keep_files_without_copy(ret);
    add_left_out(&s);

    if (ret->saved_ms == 0 && s.has_unfinished) {
        buf_str(&ret->faults,
                "no backup is from a node that had caught up, so any secret may be lost or have an older value\n");
        ret->may_go_back = true;
    } else if (s.failed_ms > s.working_ms + DAY_MS) {
        buf_str(&ret->faults,
                "the last backup failed, and no other is recent, so any secret may have an older value\n");
    }
    if (ret->saved_ms == 0 && ret->faults.len == 0)
        buf_str(&ret->notices, "no backup there has a list of its files, so missing ones cannot be noticed\n");

    for (size_t i = 0; rc == 0 && i < COUNT_OF(buffers); i++)
        if (!buf_ok(buffers[i]))
            rc = err_set(err, ERR_NOMEM, "%s has too many files: move old backups away", directory);
    buf_done(&s.left_out);
    buf_done(&s.listed);
    buf_done(&s.intact);
    buf_done(&s.damaged);
    return rc;
}

bool backup_damage_has_intact(const struct backup_damage *d, const uint8_t hash[HASH_LEN])
{
    return has_hash(&d->intact, hash);
}

void backup_damage_done(struct backup_damage *d)
{
    buf_done(&d->lost);
    buf_done(&d->faults);
    buf_done(&d->notices);
    buf_done(&d->left_out);
    buf_done(&d->intact);
}
