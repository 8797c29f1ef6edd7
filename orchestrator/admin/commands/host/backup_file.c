/* backup_file: leaves the format and the cryptography to the programs tar and age. */
#include "orchestrator/admin/commands/host/backup_file.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "orchestrator/admin/commands/host/backup_names.h"
#include "orchestrator/admin/host/user.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#define MEMORY "/dev/shm"
#define TOP "key-backup" /* the directory in the archive */
#define AGE_HEADER "age-encryption.org/"
#define DESCRIPTOR_PATH "/proc/self/fd/%d"

/* ---- the temporary directories */

static void remove_directories(const struct backup_file *f)
{
    file_remove_tree(f->memory.text);
    file_remove_tree(f->disk.text);
}

/* It has its own session and blocks all signals, so that what ends the command does not end it too. */
static _Noreturn void clean_up_later(const struct backup_file *f, int lifeline)
{
    sigset_t all;
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, NULL);
    (void)setsid();

    (void)dup2(lifeline, STDIN_FILENO);
    closefrom(STDIN_FILENO + 1);
    (void)!io_read_full(STDIN_FILENO, &(char){0}, 1, &(size_t){0});
    remove_directories(f);
    _exit(0);
}

/* tar inherits the lifeline, so the cleaner waits until that writes no further file. */
static int start_cleaner(struct backup_file *f, struct err *err)
{
    int ends[2];
    if (pipe(ends) != 0)
        return err_errno(err, ERR_IO, "cannot create a pipe");

    f->lifeline = ends[1];
    f->cleaner = fork();
    if (f->cleaner == 0)
        clean_up_later(f, ends[0]);

    const int rc = f->cleaner > 0 ? 0 : err_errno(err, ERR_IO, "cannot start a process");
    (void)close(ends[0]);
    return rc;
}

static int make_temporary(const char *parent, struct path *ret, struct err *err)
{
    struct path made = path_in(parent, "enfilade-backup.XXXXXX");
    if (mkdtemp(made.text) == NULL || realpath(made.text, ret->text) == NULL)
        return file_fault(parent, errno, "written", err);
    return 0;
}

static int make_directories(struct backup_file *f, struct err *err)
{
    struct statfs st;
    if (statfs(MEMORY, &st) != 0 || st.f_type != TMPFS_MAGIC)
        return err_set(err, ERR_CONFIG, "mount a tmpfs at " MEMORY ", so that the backup's keys reach no disk");

    const char *temporary = getenv("TMPDIR");
    TRY(make_temporary(MEMORY, &f->memory, err));
    TRY(make_temporary(temporary != NULL ? temporary : "/var/tmp", &f->disk, err));
    TRY(start_cleaner(f, err));

    f->directory = path_in(f->memory.text, TOP);
    const struct path data = path_in(f->disk.text, BACKUP_DATA), link = path_in(f->directory.text, BACKUP_DATA);
    TRY(file_make_folder(f->directory.text, 0700, err));
    TRY(file_make_folder(data.text, 0777, err));
    return symlink(data.text, link.text) == 0 ? 0 : file_fault(link.text, errno, "created", err);
}

void backup_file_close(struct backup_file *f)
{
    remove_directories(f);
    if (f->cleaner > 0) {
        (void)kill(f->cleaner, SIGKILL);
        (void)waitpid(f->cleaner, NULL, 0);
    }
    if (f->cleaner != 0)
        (void)close(f->lifeline);
}

/* ---- the file */

static int run_on_pipe(void *command, int fd, struct err *err)
{
    char pipe_path[32];
    (void)snprintf(pipe_path, sizeof(pipe_path), DESCRIPTOR_PATH, fd);

    struct user_command c = *(const struct user_command *)command;
    c.in = pipe_path;
    return user_run(USER_SELF, &c, err);
}

/* A slip could name the identity's file, or a device. An empty file is what a failed `age >FILE` leaves. */
static bool may_replace(const char *path)
{
    struct stat st;
    if (lstat(path, &st) != 0)
        return true;
    if (!S_ISREG(st.st_mode))
        return false;

    char header[sizeof(AGE_HEADER)] = "";
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    (void)!read(fd, header, sizeof(header) - 1);
    (void)close(fd);
    return st.st_size == 0 || str_equal(header, AGE_HEADER);
}

int backup_file_create(struct backup_file *f, const char *path, struct err *err)
{
    if (str_equal(path, "-"))
        return err_set(err, ERR_USAGE, "the backup cannot go to standard output: name a file");
    if (!may_replace(path))
        return err_set(err, ERR_USAGE, "%s exists, and is not a file that age has written: name another file", path);
    return make_directories(f, err);
}

static int encrypt_to(const struct backup_file *f, const struct cli_list *recipients, int fd, struct err *err)
{
    char out[32];
    (void)snprintf(out, sizeof(out), DESCRIPTOR_PATH, fd);

    const struct user_command tar = {.words = {"tar", "--create", "--file=-", "--dereference", TOP},
                                     .directory = f->memory.text};
    struct user_command age = {.words = {"age", "--encrypt"}, .out = out};
    for (size_t i = 0; i < recipients->count; i++)
        user_command_add_option(&age, "--recipient", recipients->at[i]);
    return user_run_reading(USER_SELF, &tar, run_on_pipe, &age, err);
}

int backup_file_write(const struct backup_file *f, const struct cli_list *recipients, const char *path,
                      const char *keep_as, struct err *err)
{
    char part[PATH_MAX + 16];
    (void)snprintf(part, sizeof(part), "%s.part-XXXXXX", path);
    const int fd = mkostemp(part, O_CLOEXEC);
    if (fd < 0)
        return file_fault(path, errno, "written", err);

    int rc = encrypt_to(f, recipients, fd, err);
    if (rc != 0)
        rc = err_wrap(err, rc, "%s was not written", path);
    else if (fsync(fd) != 0 || (keep_as != NULL && rename(path, keep_as) != 0) || rename(part, path) != 0)
        rc = file_fault(path, errno, "written", err);

    (void)close(fd);
    if (rc != 0)
        (void)unlink(part);
    return rc != 0 ? rc : file_sync_folder(path, err);
}

int backup_file_open(struct backup_file *f, const char *path, const char *identity, struct err *err)
{
    if (!path_is_file(path)) {
        WORDS_COPY(f->directory.text, path);
        return 0;
    }
    if (identity == NULL)
        return err_set(err, ERR_USAGE, "%s is a file: add --identity with the file of age's key that decrypts it",
                       path);
    if (strstr(identity, "AGE-SECRET-KEY-") != NULL)
        return err_set(err, ERR_USAGE, "--identity: give the name of a file, and not the key itself");

    /* The directory in an archive that was made by hand may have any name. */
    TRY(make_directories(f, err));
    const struct user_command age = {
        .words = {"age", "--decrypt", "--identity", identity, "--", path}, .directory = ".", .in = "/dev/stdin"};
    struct user_command tar = {.words = {"tar", "--extract", "--file=-", "--no-same-owner", "--keep-directory-symlink",
                                         "--transform=s,^\\(\\./\\)\\?[^/]*/\\?,./,S"},
                               .directory = f->directory.text};
    if (user_run_reading(USER_SELF, &age, run_on_pipe, &tar, &(struct err){0}) != 0)
        return err_set(err, ERR_INTEGRITY, "%s cannot be decrypted and unpacked, for the first reason above", path);
    if (!path_exists(f->directory.text, BACKUP_SUMS))
        return err_set(err, ERR_INTEGRITY, "%s holds no finished backup of a node's keys", path);

    (void)rmdir(path_in(f->disk.text, BACKUP_DATA).text); /* It is empty if the backup has no data. */
    return 0;
}
