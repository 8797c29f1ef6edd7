/* key_group: changes the group and the mode of the key, and of the directories that lead to the workload's files. */
#include "orchestrator/cli/enroll/key_group.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/yaml.h"
#include "common/net/identity.h"
#include "orchestrator/cli/shell_word.h"
#include "orchestrator/client/join/identity_files.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define RECORD "key-group" /* not device.*, which people delete in order to enrol again */

static int find_group(const char *name, gid_t *ret, struct err *err)
{
    uint64_t number = 0;
    const struct group *found = getgrnam(name);
    if (found == NULL && text_u64(name, "group", 0, INT32_MAX, &number, &(struct err){0}) != 0)
        return err_set(err, ERR_USAGE, "there is no group '%.64s': create it, or name another with --group", name);

    *ret = found != NULL ? found->gr_gid : (gid_t)number;
    return 0;
}

/* A link is not followed, because an application that has owned these files could point it to any file of root's. */
static int give(const char *path, uid_t owner, gid_t group, mode_t mode, struct err *err)
{
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    const bool is_done = fd >= 0 && fchown(fd, owner, group) == 0 && fchmod(fd, mode) == 0;
    const int error = errno;
    if (fd >= 0)
        (void)close(fd);
    return is_done ? 0 : file_fault(path, error, "given to the group", err);
}

/* With --dir, or under a strict umask, the directories are closed. */
static int open_directory(const char *path, gid_t group, mode_t rights, struct err *err)
{
    struct stat found;
    if (stat(path, &found) != 0)
        return file_fault(path, errno, "opened", err);

    const mode_t rights_of_others = rights >> 3;
    if ((found.st_mode & rights_of_others) == rights_of_others)
        return 0;
    return give(path, found.st_uid, group, (found.st_mode & 07707) | rights, err);
}

static int share(struct key_group_files files, const char *key_directory, gid_t group, struct err *err)
{
    if (group == 0)
        return give(files.key->text, 0, 0, 0600, err);

    TRY(file_make_folder(files.documents->text, 0755, err));
    TRY(open_directory(files.documents->text, group, S_IRGRP | S_IXGRP, err));
    TRY(open_directory(files.directory->text, group, S_IXGRP, err));
    TRY(open_directory(key_directory, group, S_IXGRP, err));
    return give(files.key->text, 0, group, 0640, err);
}

static int make_key(const char *path, struct err *err)
{
    void *key = NULL;
    TRY(identity_files_load_or_make_key(path, &key, err));
    identity_key_free(key);
    return 0;
}

/* Leaves `ret` empty if no group is remembered. */
static int recall(const char *record, struct buf *ret, struct err *err)
{
    if (access(record, F_OK) != 0)
        return 0;

    TRY(file_read(record, NAME_MAX, ret, err));
    if (ret->len > 0 && ret->p[ret->len - 1] == '\n')
        ret->len--;
    return 0;
}

/* Returns the group that can read the key, or that a new key would get, or 0. */
static gid_t present_group(const char *key, const char *recalled)
{
    struct stat found;
    if (stat(key, &found) == 0)
        return (found.st_mode & S_IRGRP) != 0 ? found.st_gid : 0;

    gid_t group = 0;
    return recalled != NULL && find_group(recalled, &group, &(struct err){}) == 0 ? group : 0;
}

/* A file has one group, so the first application would fail at its next start. */
static int refuse_second_group(gid_t present, gid_t wanted, struct err *err)
{
    if (present == 0 || wanted == 0 || present == wanted)
        return 0;

    const struct group *found = getgrgid(present);
    char number[16];
    (void)snprintf(number, sizeof(number), "%u", present);
    const char *name = found != NULL ? found->gr_name : number;
    return err_set(err, ERR_USAGE,
                   "the key stays with the group %.64s, whose programs would lose it. Add the other application's user "
                   "to that group with `usermod -aG %.200s USER`. To change the group instead, first take the key back "
                   "with `--group root`",
                   name, shell_word(name).text);
}

int key_group_prepare_key(struct key_group_files files, const char *name, struct err *err)
{
    struct path copy = *files.key;
    const char *key_directory = dirname(copy.text);
    const struct path record = path_in(key_directory, RECORD);
    const bool is_new = access(files.key->text, F_OK) != 0;

    if (name != NULL && geteuid() != 0)
        return err_set(err, ERR_USAGE, "only root can give --group");

    CLEANUP(buf_done) struct buf remembered = {0};
    if (is_new && geteuid() == 0)
        TRY(recall(record.text, &remembered, err));
    const char *recalled = remembered.len > 0 ? buf_cstr(&remembered) : NULL;
    if (name == NULL)
        name = recalled;

    gid_t group = 0;
    if (name != NULL)
        TRY(find_group(name, &group, err));
    TRY(refuse_second_group(present_group(files.key->text, recalled), group, err));
    if (is_new)
        TRY(make_key(files.key->text, err));
    if (name == NULL)
        return 0;

    TRY(share(files, key_directory, group, err));
    return file_write(record.text, bytes_str(name), 0644, err);
}
