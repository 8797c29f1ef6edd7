/* backup_marks: writes the files that common/documents/data_export.h describes. */
#include "orchestrator/admin/commands/host/backup_marks.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/documents/backup_keys.h"
#include "common/documents/data_export.h"
#include "orchestrator/admin/commands/host/backup_names.h"
#include "orchestrator/admin/commands/host/backup_places.h"
#include "orchestrator/admin/commands/host/data_save.h"
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define FILE_MARK "key-backup-" /* and a hash */
#define FILE_MARK_MAX (sizeof(FILE_MARK) + (size_t)2 * HASH_LEN)

static void write_mark(const struct host *h, const char *file, struct bytes text)
{
    struct err why = {0};
    if (user_write(&h->node_user, path_in(h->state.text, file).text, text, &why) != 0)
        (void)fprintf(stderr, "enfilade: warning: the node will not report this backup: %s\n", why.text);
}

static void write_number(const struct host *h, const char *file, uint64_t number)
{
    write_mark(h, file, bytes_str(number_text(number).text));
}

static void write_keys(const struct host *h, struct bytes text)
{
    write_mark(h, DATA_EXPORT_KEYS_FILE, text);

    char copy[sizeof(h->identity.text) + sizeof(DATA_EXPORT_KEYS_SUFFIX)];
    (void)snprintf(copy, sizeof(copy), "%s" DATA_EXPORT_KEYS_SUFFIX, h->identity.text);
    (void)!file_write(copy, text, 0644, NULL); /* a container may have its configuration read-only */
}

void backup_marks_set_keys(const struct host *h, const char *backup, struct bytes places)
{
    static const char vendor_lines[] = DATA_EXPORT_NO_TOKEN DATA_EXPORT_ALL_SOFTHSM;
    CLEANUP(buf_done) struct buf saved = {0};
    if (file_read(path_in(backup, BACKUP_KEYS).text, BACKUP_KEYS_MAX, &saved, NULL) != 0)
        return;

    char text[BACKUP_KEYS_MAX + sizeof(vendor_lines)];
    (void)snprintf(text, sizeof(text), "%.*s%s", PRINTF_BYTES(buf_view(&saved)),
                   backup_places_has(places, KEY_PLACE_HSM) ? vendor_lines : "");
    write_keys(h, bytes_str(text));
}

/* Returns false if the file is missing or empty. The header of age is different in every file. */
static bool name_file_mark(const char *path, char ret[FILE_MARK_MAX])
{
    uint8_t header[256], hash[HASH_LEN];
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t len = read(fd, header, sizeof(header));
    (void)close(fd);
    if (len <= 0)
        return false;

    sha256(BYTES(header, (size_t)len), hash);
    hex_encode(BYTES_OF(hash), stpcpy(ret, FILE_MARK));
    return true;
}

bool backup_marks_is_foreign(const struct host *h, const char *path)
{
    char mark[FILE_MARK_MAX];
    return name_file_mark(path, mark) && !path_exists(h->state.text, mark);
}

void backup_marks_set_file(const struct host *h, const char *path)
{
    char mark[FILE_MARK_MAX];
    if (name_file_mark(path, mark))
        write_mark(h, mark, BYTES_NONE);
}

void backup_marks_clear_keys(const struct host *h)
{
    write_keys(h, bytes_str("\n"));
}

void backup_marks_set_data(const struct host *h, bool counts, bool has_fault)
{
    const uint64_t time_ms = data_save_time_ms(h);
    write_number(h, DATA_EXPORT_FAULT_FILE, has_fault ? time_ms : 0);
    if (!counts)
        return;

    write_number(h, DATA_EXPORT_BACKUP_FILE, time_ms);
    user_remove(&h->node_user, path_in(h->state.text, DATA_EXPORT_LOCAL_FILE).text);
}
