/* backup_unpack: passes the output of age to one tar for each directory.
 *
 * A single tar would have to extract through a symbolic link, which GNU tar refuses since its fix for CVE-2025-45582.
 * Decrypting twice would ask twice for a passphrase or a touch, and cannot read an identity from a pipe again. */
#include "orchestrator/admin/commands/host/backup_unpack.h"
#include "common/base/io.h"
#include "common/base/secret.h"
#include "common/base/subprocess.h"
#include "orchestrator/admin/commands/host/backup_names.h"
#include <signal.h>
#include <sys/statvfs.h>

#define PIECE_LEN 16384u

/* Each tar renames the members that it takes to x/NAME, and the others to x. --strip-components then skips those.
 * Selecting members by name would fail for a backup that has no data or no store. */
#define WITHOUT_TOP "--transform=s,^\\(\\.\\?/\\)\\?[^/]*,x,S;"
#define LARGE "/\\(" BACKUP_DATA "\\|" BACKUP_STORE "\\)\\(/.*\\)\\?$"
#define ONLY_KEYS WITHOUT_TOP "s,^x" LARGE ",x,S"
#define ONLY_LARGE WITHOUT_TOP "s,^x\\(" LARGE "\\),y\\1,S;s,^x.*,x,S"

struct part {
    const char *directory, *selection, *remedy;
    struct subprocess tar;
    bool has_failed;
};

struct unpacking {
    struct subprocess age;
    struct part parts[2];
};

static void unpacking_done(struct unpacking *u)
{
    (void)subprocess_wait(&u->parts[0].tar);
    (void)subprocess_wait(&u->parts[1].tar);
    (void)subprocess_wait(&u->age);
}

static int start(struct subprocess_options o, struct subprocess *ret, struct err *err)
{
    const int rc = subprocess_start(&o, ret, err);
    return rc == 0 ? 0 : err_wrap(err, rc, "the program %s", o.words[0]);
}

/* Newer releases of tar warn of each member that they skip. It gets no environment, because TAR_OPTIONS or a locale
 * would change which members it takes. */
static int start_tar(struct part *p, struct err *err)
{
    const char *const words[] = {
        "tar", "--extract", "--file=-", "--no-same-owner", p->selection, "--strip-components=1", "--warning=none",
        NULL};
    const struct subprocess_options o = {
        .words = words, .environment = (const char *const[]){NULL}, .directory = p->directory, .has_input_pipe = true};
    return start(o, &p->tar, err);
}

/* It reads to the end even if a tar has ended, because age verifies the last piece only then. */
static void pass_on(struct unpacking *u, struct secret *piece)
{
    const sighandler_t before = signal(SIGPIPE, SIG_IGN);
    for (size_t len = 0; io_read_full(u->age.output, secret_write(piece), PIECE_LEN, &len) == 0 && len > 0;)
        for (struct part *p = u->parts; p < u->parts + 2; p++)
            if (p->tar.input >= 0 && io_write_all(p->tar.input, BYTES(secret_borrow(piece).p, len)) != 0)
                subprocess_close_pipe(&p->tar.input);
    (void)signal(SIGPIPE, before);
}

static bool is_full(const char *directory)
{
    struct statvfs st;
    return statvfs(directory, &st) == 0 &&
           ((st.f_blocks > 0 && st.f_bavail == 0) || (st.f_files > 0 && st.f_favail == 0));
}

/* Both programs read the whole archive, so its damage makes both fail. */
static int explain(const struct unpacking *u, const char *path, struct err *err)
{
    for (const struct part *p = u->parts; p < u->parts + 2; p++)
        if (p->has_failed && is_full(p->directory))
            return err_set(err, ERR_CONFIG, "%s cannot be unpacked, because the file system of %s is full: %s", path,
                           p->directory, p->remedy);

    if (u->parts[0].has_failed && u->parts[1].has_failed)
        return err_set(err, ERR_INTEGRITY, "%s was decrypted, but holds no complete tar archive", path);

    for (const struct part *p = u->parts; p < u->parts + 2; p++)
        if (p->has_failed)
            return err_set(err, ERR_CONFIG, "%s cannot be unpacked in %s, for the reason above", path, p->directory);
    return 0;
}

int backup_unpack(const char *path, const char *identity, const char *keys, const char *large, struct err *err)
{
    CLEANUP_POINTER(secret_free) struct secret *piece = NULL;
    if (secret_new(PIECE_LEN, &piece) != 0)
        return secret_fault(PIECE_LEN, err);

    CLEANUP(unpacking_done)
    struct unpacking u = {.parts = {{.directory = keys, .selection = ONLY_KEYS, .remedy = "free some space there"},
                                    {.directory = large,
                                     .selection = ONLY_LARGE,
                                     .remedy = "free some space there, or set TMPDIR to another directory"}}};
    const char *const age[] = {"age", "--decrypt", "--identity", identity, "--", path, NULL};
    TRY(start_tar(&u.parts[0], err));
    TRY(start_tar(&u.parts[1], err));
    TRY(start((struct subprocess_options){.words = age, .output = SUBPROCESS_OUTPUT_PIPE}, &u.age, err));

    pass_on(&u, piece);
    for (struct part *p = u.parts; p < u.parts + 2; p++)
        p->has_failed = subprocess_wait(&p->tar) != 0;

    if (subprocess_wait(&u.age) != 0)
        return err_set(err, ERR_INTEGRITY,
                       "%s cannot be decrypted, for the reason that age gives above. If the identity is the right one, "
                       "the file is incomplete or has other text in it, such as a login's greeting. Use another "
                       "backup, or make a new one",
                       path);
    return explain(&u, path, err);
}
