/* backup_file: leaves the format and the cryptography to the programs tar and age. */
#include "orchestrator/admin/commands/host/backup_file.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/macros.h"
#include "common/base/rng.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/commands/host/backup_names.h"
#include "orchestrator/admin/commands/host/backup_unpack.h"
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

/* ---- the temporary files */

static void remove_temporary(const struct backup_file *f)
{
    file_remove_tree(f->memory.text);
    file_remove_tree(f->disk.text);
    (void)unlink(f->part.text);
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
    remove_temporary(f);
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

static int find_disk(struct path *ret, struct err *err)
{
    const char *chosen = getenv("TMPDIR");
    const char *parent = chosen != NULL ? chosen : "/var/tmp";
    if (realpath(parent, ret->text) != NULL)
        return 0;

    const int rc = file_fault(parent, errno, "written", err);
    return err_wrap(err, rc, "the backup's data needs a temporary directory, which TMPDIR can name");
}

/* The cleaner starts before any of the files exists, so that no signal can leave one behind. Their names are random.
 * `output` is the file that will be written, or NULL. */
static int make_temporary(struct backup_file *f, const char *output, struct err *err)
{
    struct statfs st;
    if (statfs(MEMORY, &st) != 0 || st.f_type != TMPFS_MAGIC)
        return err_set(err, ERR_CONFIG, "mount a tmpfs at " MEMORY ", so that the backup's keys reach no disk");

    struct path disk;
    TRY(find_disk(&disk, err));

    uint8_t random[8];
    const struct rng rng = rng_system();
    if (rng.fill(rng.arg, random, sizeof(random)) != 0)
        return err_set(err, ERR_INTERNAL, "the random generator has failed");

    const struct value_text id = hex_text(BYTES_OF(random));
    char name[sizeof(id.text) + 32];
    (void)snprintf(name, sizeof(name), "enfilade-backup-keys.%s", id.text);
    f->memory = path_in(MEMORY, name);
    (void)snprintf(name, sizeof(name), "enfilade-backup-data.%s", id.text);
    f->disk = path_in(disk.text, name);
    if (output != NULL)
        (void)snprintf(f->part.text, sizeof(f->part.text), "%.3900s.part-%s", output, id.text);
    TRY(start_cleaner(f, err));

    if (mkdir(f->memory.text, 0700) != 0)
        return file_fault(MEMORY, errno, "written", err);
    if (mkdir(f->disk.text, 0700) != 0)
        return file_fault(disk.text, errno, "written", err);
    f->directory = path_in(f->memory.text, TOP);
    return file_make_folder(f->directory.text, 0700, err);
}

int backup_file_link(const struct backup_file *f, struct err *err)
{
    static const char *const names[] = {BACKUP_DATA, BACKUP_STORE};
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        const struct path target = path_in(f->disk.text, names[i]), link = path_in(f->directory.text, names[i]);
        if (path_exists(f->disk.text, names[i]) && symlink(target.text, link.text) != 0)
            return file_fault(link.text, errno, "created", err);
    }
    return 0;
}

void backup_file_close(struct backup_file *f)
{
    if (f->out > 0)
        (void)close(f->out);
    remove_temporary(f);
    if (f->cleaner > 0) {
        (void)kill(f->cleaner, SIGKILL);
        (void)waitpid(f->cleaner, NULL, 0);
    }
    if (f->cleaner != 0)
        (void)close(f->lifeline);
}

/* ---- writing */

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

static struct user_command age_for(const struct cli_list *recipients)
{
    struct user_command age = {.words = {"age", "--encrypt"}};
    for (size_t i = 0; i < recipients->count; i++)
        user_command_add_option(&age, "--recipient", recipients->at[i]);
    return age;
}

/* Nothing else may get into the stream, not even an error in JSON. */
static int take_standard_output(struct backup_file *f, struct err *err)
{
    if (isatty(STDOUT_FILENO))
        return err_set(
            err, ERR_USAGE,
            "the backup cannot go to a terminal: redirect standard output to a new file, and run ssh without "
            "-t");

    f->out = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (f->out < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return err_errno(err, ERR_IO, "cannot write to standard output");
    return make_temporary(f, NULL, err);
}

static int open_part(struct backup_file *f, const char *path, struct err *err)
{
    if (!may_replace(path))
        return err_set(err, ERR_USAGE, "%s exists, and is not a file that age has written: name another file", path);

    TRY(make_temporary(f, path, err));
    f->out = open(f->part.text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return f->out >= 0 ? 0 : file_fault(path, errno, "written", err);
}

int backup_file_create(struct backup_file *f, const struct cli_list *recipients, const char *path, struct err *err)
{
    if (str_equal(path, BACKUP_FILE_OUTPUT))
        TRY(take_standard_output(f, err));
    else
        TRY(open_part(f, path, err));

    /* A move must not stop its node for a mistyped key. */
    const struct user_command age = age_for(recipients);
    return user_run(USER_SELF, &age, err);
}

bool backup_file_is_stream(const struct backup_file *f)
{
    struct stat st;
    return fstat(f->out, &st) == 0 && (S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode));
}

int backup_file_write(const struct backup_file *f, const struct cli_list *recipients, const char *path,
                      const char *keep_as, struct err *err)
{
    const bool is_file = f->part.text[0] != '\0';
    const struct user_command tar = {.words = {"tar", "--create", "--file=-", "--dereference", TOP},
                                     .directory = f->memory.text};
    struct user_command age = age_for(recipients);
    age.out_fd = f->out;

    const int rc = user_run_reading(USER_SELF, &tar, run_on_pipe, &age, err);
    if (rc != 0 && is_file)
        return err_wrap(err, rc, "%s was not written", path);
    if (rc != 0)
        return err_wrap(err, rc, "the backup on standard output is incomplete");
    if (!is_file)
        return 0;

    if (fsync(f->out) != 0 || (keep_as != NULL && rename(path, keep_as) != 0) || rename(f->part.text, path) != 0)
        return file_fault(path, errno, "written", err);
    return file_sync_folder(path, err);
}

/* ---- reading */

/* A pipe, as from `<(pass show backup)`, has no mode that matters. */
static int check_identity(const char *identity, const char *path, struct err *err)
{
    if (identity == NULL)
        return err_set(err, ERR_USAGE, "%s is a file: add --identity with the file of age's key that decrypts it",
                       path);
    if (strstr(identity, "AGE-SECRET-KEY-") != NULL)
        return err_set(err, ERR_USAGE, "--identity: give the name of a file, and not the key itself");

    const bool is_input = str_equal(identity, "-");
    struct stat st;
    if ((is_input ? fstat(STDIN_FILENO, &st) : stat(identity, &st)) != 0)
        return file_fault(identity, errno, "read", err);
    if (!is_input && access(identity, R_OK) != 0)
        return file_fault(identity, errno, "read", err);

    if (S_ISREG(st.st_mode) && (st.st_mode & S_IROTH) != 0)
        return err_set(err, ERR_USAGE,
                       "everybody can read %s, and its key decrypts the node's keys: run `chmod 600` on that file. If "
                       "somebody may have copied it, make the next backups with a new key",
                       is_input ? "the file on standard input" : identity);
    return 0;
}

int backup_file_open(struct backup_file *f, const char *path, const char *identity, struct err *err)
{
    if (access(path, R_OK) != 0)
        return file_fault(path, errno, "read", err);
    if (!path_is_file(path)) {
        WORDS_COPY(f->directory.text, path);
        return 0;
    }

    TRY(check_identity(identity, path, err));
    TRY(make_temporary(f, NULL, err));
    TRY(backup_unpack(path, identity, f->directory.text, f->disk.text, err));
    if (!path_exists(f->directory.text, BACKUP_SUMS))
        return err_set(err, ERR_INTEGRITY, "%s holds no finished backup of a node's keys", path);
    return backup_file_link(f, err);
}
