/* backup_storage: compares file systems, unless the operator has said that the directory is copied. */
#include "orchestrator/admin/commands/host/backup_storage.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/base/yaml.h"
#include "orchestrator/fields/scan.h"
#include <ctype.h>
#include <libgen.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#define COPIED_MAX 65536u /* bytes */

static bool is_in_memory(const char *path)
{
    struct statfs st;
    return statfs(path, &st) == 0 && (st.f_type == TMPFS_MAGIC || st.f_type == RAMFS_MAGIC);
}

static bool share_file_system(const char *a, const char *b)
{
    struct stat first, second;
    return stat(a, &first) == 0 && stat(b, &second) == 0 && first.st_dev == second.st_dev;
}

/* Tools such as `rsync -x` enter neither symbolic links nor other file systems. So both are real paths. */
static bool is_covered(const char *directory, const char *listed)
{
    if (!str_starts_with(directory, listed))
        return false;

    const size_t len = strlen(listed);
    const bool is_inside = len == 1 || directory[len] == '/' || directory[len] == '\0';
    return is_inside && share_file_system(directory, listed);
}

static const char *trim(char *line)
{
    for (size_t len = strlen(line); len > 0 && isspace((unsigned char)line[len - 1]);)
        line[--len] = '\0';
    return line + strspn(line, " \t");
}

static bool is_copied(const struct host *h, const char *directory)
{
    CLEANUP(buf_done) struct buf list = {};
    struct err why = {};
    const struct path file = path_in(h->etc.text, BACKUP_STORAGE_COPIED);
    if (file_read(file.text, COPIED_MAX, &list, &why) != 0) {
        if (why.code != ERR_NOT_FOUND)
            (void)fprintf(stderr, "enfilade: warning: %s\n", why.text);
        return false;
    }

    char *rest = buf_cstr(&list);
    if (rest != NULL && str_starts_with(rest, SCAN_BYTE_ORDER_MARK))
        rest += strlen(SCAN_BYTE_ORDER_MARK);

    for (unsigned number = 1; rest != NULL; number++) {
        const char *line = trim(strsep(&rest, "\n"));
        if (line[0] == '\0' || line[0] == '#')
            continue;

        struct path listed;
        if (line[0] != '/' || realpath(line, listed.text) == NULL)
            (void)fprintf(stderr,
                          "enfilade: warning: line %u of %s is not the absolute path of an existing directory\n",
                          number, file.text);
        else if (is_covered(directory, listed.text))
            return true;
    }
    return false;
}

/* A node that waits for its admission has no store yet, and perhaps no directory for it. */
static struct path find_store(const struct host *h)
{
    if (path_exists(h->state.text, "store"))
        return path_in(h->state.text, "store");
    return path_is_directory(h->state.text) ? h->state : h->etc;
}

/* A development network is on one disk by design. A node whose store is in memory is not meant to survive a restart
 * either. */
const char *backup_storage_find_loss(const struct host *h, enum backup_kind kind, const char *path)
{
    struct path real;
    if (h->dev_network.text[0] != '\0' || realpath(path, real.text) == NULL)
        return NULL;

    const char *directory = path_is_directory(real.text) ? real.text : dirname(real.text);
    if (is_copied(h, directory))
        return NULL;

    const struct path store = find_store(h);
    if (share_file_system(directory, store.text))
        return "with the node's store on the same file system";
    if (kind == BACKUP_OF_KEYS && share_file_system(directory, h->is_hsm ? h->vault.text : h->identity_key.text))
        return "with the node's keys on the same file system";
    if (is_in_memory(directory) && !is_in_memory(store.text))
        return "at the next restart, as that file system is in memory";
    return NULL;
}
