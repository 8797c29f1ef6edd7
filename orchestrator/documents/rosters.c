/* rosters: keeps the rosters that were superseded. */
#include "orchestrator/documents/rosters.h"
#include "common/base/file.h"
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
    char path[PATH_MAX], name[64], hex[2 * HASH_LEN + 1];
    struct document_claim claim;
    struct bytes text;
    uint8_t hash[HASH_LEN];
    TRY(document_peek(note, &claim, err));
    TRY(note_text(note, &text, err));
    sha256(text, hash);
    hex_encode(BYTES_OF(hash), hex);
    (void)snprintf(name, sizeof(name), "%llu-%.*s.note", (unsigned long long)claim.version, HASH_DIGITS, hex);
    TRY(file_join(folder, name, path, sizeof(path), err));
    return access(path, F_OK) == 0 ? 0 : file_write(path, note, 0644, err);
}

static int drop_oldest(const char *path, struct err *err)
{
    struct folder folder = {0};
    int rc = folder_read(path, &folder, err);
    for (size_t i = 0; rc == 0 && i + ROSTERS_KEPT_MAX < folder.count; i++)
        if (unlink(folder.at[i]->path) != 0 && errno != ENOENT)
            rc = err_set(err, ERR_IO, "%s: %s", folder.at[i]->path, strerror(errno));
    folder_done(&folder);
    return rc;
}

int rosters_keep(const char *state, struct err *err)
{
    char path[PATH_MAX], folder[PATH_MAX];
    struct buf note;
    struct err why = {0};
    TRY(file_join(state, "roster.note", path, sizeof(path), err));
    TRY(file_join(state, ROSTERS_DIRECTORY, folder, sizeof(folder), err));
    int rc = file_read(path, NOTE_MAX, &note, &why);
    if (rc == ERR_NOT_FOUND)
        return 0; /* the first one comes */
    if (rc == 0 && mkdir(folder, 0700) != 0 && errno != EEXIST)
        rc = err_set(&why, ERR_IO, "%s: %s", folder, strerror(errno));
    if (rc == 0)
        rc = write_kept(folder, buf_view(&note), &why);
    if (rc == 0)
        rc = drop_oldest(folder, &why);
    buf_done(&note);
    return rc == 0 ? 0 : err_set(err, rc, "state: %s", why.text);
}
