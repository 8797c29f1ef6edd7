/* rosters: keeps the rosters that were superseded. */
#include "orchestrator/documents/rosters.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/value_text.h"
#include "common/base/yaml.h"
#include "common/documents/folder.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define HASH_DIGITS 16

static int write_kept(const char *folder, struct bytes note, struct err *err)
{
    char path[PATH_MAX], name[64];
    struct document_claim claim;
    uint8_t hash[HASH_LEN];
    TRY(document_peek(note, &claim, err));
    TRY(note_hash(note, hash, err));

    (void)snprintf(name, sizeof(name), "%llu-%.*s.note", (unsigned long long)claim.version, HASH_DIGITS,
                   hex_text(BYTES_OF(hash)).text);

    TRY(file_join(folder, name, path, sizeof(path), err));
    if (access(path, F_OK) == 0)
        return 0;
    return file_write(path, note, 0644, err);
}

static int drop_oldest(const char *path, struct err *err)
{
    CLEANUP(folder_done) struct folder folder = {0};
    TRY(folder_read(path, &folder, err));

    for (size_t i = 0; i + ROSTERS_KEPT_MAX < folder.count; i++)
        if (unlink(folder.at[i]->path) != 0 && errno != ENOENT)
            return err_errno(err, ERR_IO, folder.at[i]->path);
    return 0;
}

static int archive(const char *folder, struct bytes note, struct err *err)
{
    if (mkdir(folder, 0700) != 0 && errno != EEXIST)
        return err_errno(err, ERR_IO, folder);
    TRY(write_kept(folder, note, err));
    return drop_oldest(folder, err);
}

int rosters_keep(const char *state, struct err *err)
{
    char path[PATH_MAX], folder[PATH_MAX];
    TRY(file_join(state, "roster.note", path, sizeof(path), err));
    TRY(file_join(state, ROSTERS_DIRECTORY, folder, sizeof(folder), err));

    CLEANUP(buf_done) struct buf note = {0};
    struct err why = {0};
    int rc = file_read(path, NOTE_MAX, &note, &why);
    if (rc == ERR_NOT_FOUND)
        return 0; /* no roster has been saved yet */
    if (rc == 0)
        rc = archive(folder, buf_view(&note), &why);
    if (rc != 0)
        return err_set(err, rc, "state: %s", why.text);
    return 0;
}
