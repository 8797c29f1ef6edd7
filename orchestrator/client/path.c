/* path: joins, tests, locks and copies paths. */
#include "orchestrator/client/path.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/yaml.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define COPY_MAX 65536u

struct path path_in(const char *directory, const char *name)
{
    struct path p;
    int len = name[0] == '/' ? snprintf(p.text, sizeof(p.text), "%s", name)
                             : snprintf(p.text, sizeof(p.text), "%s/%s", directory, name);
    if (len < 0 || len >= PATH_MAX || directory[0] == '\0' || name[0] == '\0')
        p.text[0] = '\0';
    return p;
}

struct path path_in_sysfs(const char *name)
{
    const char *given = getenv("ENFILADE_SYSFS");
    return path_in(given != NULL ? given : "/sys", name);
}

bool path_exists(const char *directory, const char *name)
{
    return access(path_in(directory, name).text, F_OK) == 0;
}

bool path_is_file(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

bool path_is_directory(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

bool path_is_empty_directory(const char *path)
{
    DIR *dir = opendir(path);
    size_t count = 0;
    if (dir == NULL)
        return false;

    while (readdir(dir) != NULL)
        count++;
    (void)closedir(dir);
    return count <= 2; /* "." and ".." */
}

const char *path_from(const char *directory, const struct path *p)
{
    size_t len = strlen(directory);
    return strncmp(p->text, directory, len) == 0 && p->text[len] == '/' ? p->text + len + 1 : p->text;
}

int path_lock(const char *directory, int how, int *ret_fd, struct err *err)
{
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return file_fault(directory, errno, "opened", err);

    if (flock(fd, how) == 0) {
        *ret_fd = fd;
        return 0;
    }

    int error = errno;
    (void)close(fd);
    if (error != EWOULDBLOCK)
        return file_fault(directory, error, "locked", err);
    return err_set(err, ERR_BUSY, "another command is running in %s: wait until it finishes", directory);
}

int path_make_directories(const char *directory, unsigned mode, struct err *err)
{
    struct path path;
    WORDS_COPY(path.text, directory);

    for (char *c = path.text; *c != '\0'; c++) {
        if (*c != '/' || c == path.text)
            continue;

        *c = '\0';
        if (!path_is_directory(path.text))
            TRY(file_make_folder(path.text, mode, err));
        *c = '/';
    }

    return file_make_folder(directory, mode, err);
}

int path_copy(const char *from, const char *to, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    TRY(file_read(from, COPY_MAX, &text, err));
    return file_write(to, buf_view(&text), 0644, err);
}
