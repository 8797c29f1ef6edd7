/* file_test: files of private keys are plain, closed to others, and never overwritten; a failed write leaves nothing.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/file.h"
#include <grp.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

static char folder[] = "/tmp/file-test-XXXXXX";
static char path[64];

static int open_folder(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof(folder), "/tmp/file-test-XXXXXX");
    assert_non_null(mkdtemp(folder));
    (void)snprintf(path, sizeof(path), "%s/key", folder);
    return 0;
}

static int close_folder(void **state)
{
    (void)state;
    (void)unlink(path);
    return rmdir(folder);
}

static void put(const char *text, size_t len, mode_t mode)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_int_equal(fwrite(text, 1, len, f), len);
    assert_int_equal(fclose(f), 0);
    assert_int_equal(chmod(path, mode), 0);
}

static void refused(const char *at, int code, const char *words)
{
    struct secret *s = NULL;
    struct err err = {.code = 0};
    unsigned uid = 77;
    assert_int_equal(file_read_private(at, &s, &uid, &err), code);
    assert_null(s);
    assert_int_equal(uid, 77);
    if (strstr(err.text, words) == NULL || strstr(err.text, at) == NULL)
        fail_msg("%s", err.text);
}

static void what_was_written_is_read(void **state)
{
    (void)state;
    struct secret *s = NULL;
    struct err err = {.code = 0};
    struct stat st;
    unsigned uid = 77;
    mode_t before = umask(0);
    assert_int_equal(file_write_private(path, BYTES_OF("the key"), &err), 0);
    (void)umask(before);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0600);
    assert_int_equal(file_read_private(path, &s, &uid, &err), 0);
    assert_true(bytes_equal(secret_borrow(s), BYTES_OF("the key")));
    assert_int_equal(uid, geteuid());
    secret_free(s);
    assert_int_equal(file_read_private(path, &s, NULL, &err), 0);
    secret_free(s);
}

static void nothing_is_overwritten(void **state)
{
    (void)state;
    struct err err = {.code = 0};
    struct secret *s = NULL;
    char to[80];
    assert_int_equal(file_write_private(path, BYTES_OF("the key"), &err), 0);
    assert_int_equal(file_write_private(path, BYTES_OF("another"), &err), ERR_CONFIG);
    assert_non_null(strstr(err.text, "never overwritten"));
    assert_int_equal(file_read_private(path, &s, NULL, &err), 0);
    assert_true(bytes_equal(secret_borrow(s), BYTES_OF("the key")));
    secret_free(s);
    (void)snprintf(to, sizeof(to), "%s/link", folder);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(symlink(path, to), 0);
    assert_int_equal(file_write_private(to, BYTES_OF("the key"), &err), ERR_CONFIG); /* not through a link */
    assert_int_equal(access(path, F_OK), -1);
    assert_int_equal(unlink(to), 0);
}

static void what_is_no_private_file_is_refused(void **state)
{
    (void)state;
    static const mode_t modes[] = {0640, 0604, 0620, 0602, 0610, 0601, 0644};
    static char large[FILE_PRIVATE_MAX + 1];
    struct secret *s = NULL;
    refused(path, ERR_NOT_FOUND, "No such file");
    refused(folder, ERR_CONFIG, "regular file");
    for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
        put("x", 1, modes[i]);
        refused(path, ERR_CONFIG, "chmod 600");
    }
    put("", 0, 0600);
    refused(path, ERR_CONFIG, "is empty");
    put(large, sizeof(large), 0600);
    refused(path, ERR_CONFIG, "is too large");
    put(large, sizeof(large) - 1, 0400);
    assert_int_equal(file_read_private(path, &s, NULL, NULL), 0);
    assert_int_equal(secret_len(s), FILE_PRIVATE_MAX);
    secret_free(s);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(mkfifo(path, 0600), 0);
    refused(path, ERR_CONFIG, "regular file"); /* and nobody waits for a writer */
}

#define SERVICE_ID 4242

static int read_as(uid_t uid, gid_t gid)
{
    struct secret *s = NULL;
    assert_int_equal(setegid(gid), 0);
    assert_int_equal(seteuid(uid), 0);
    int rc = file_read_private(path, &s, NULL, NULL);
    assert_int_equal(seteuid(0), 0);
    assert_int_equal(setegid(0), 0);
    secret_free(s);
    return rc;
}

/* This is how systemd passes a credential on a file system that has ACLs. */
static void a_credential_of_systemd_is_read(void **state)
{
    (void)state;
    /* Linux's format: a version, and then a tag with its rights and an id for the owner, a user, the group, the mask
     * and others. */
    static const uint8_t acl[] = {2,
                                  0,
                                  0,
                                  0,
                                  1,
                                  0,
                                  4,
                                  0,
                                  0,
                                  0,
                                  0,
                                  0,
                                  2,
                                  0,
                                  4,
                                  0,
                                  SERVICE_ID & 0xff,
                                  SERVICE_ID >> 8,
                                  0,
                                  0,
                                  4,
                                  0,
                                  0,
                                  0,
                                  0,
                                  0,
                                  0,
                                  0,
                                  16,
                                  0,
                                  4,
                                  0,
                                  0,
                                  0,
                                  0,
                                  0,
                                  32,
                                  0,
                                  0,
                                  0,
                                  0,
                                  0,
                                  0,
                                  0};
    put("the key", 7, 0400);
    if (geteuid() != 0 || setgroups(0, NULL) != 0 ||
        setxattr(path, "system.posix_acl_access", acl, sizeof(acl), 0) != 0)
        skip();
    assert_int_equal(chmod(folder, 0755), 0);
    assert_int_equal(read_as(SERVICE_ID, SERVICE_ID), 0);

    assert_int_equal(read_as(0, SERVICE_ID), ERR_CONFIG);
    assert_int_equal(read_as(SERVICE_ID, 0), ERR_CONFIG);
    assert_int_equal(chmod(path, 0444), 0);
    assert_int_equal(read_as(SERVICE_ID, SERVICE_ID), ERR_CONFIG);
    assert_int_equal(chmod(path, 0440), 0);
    assert_int_equal(chown(path, 0, SERVICE_ID), 0);
    assert_int_equal(read_as(SERVICE_ID, SERVICE_ID), ERR_CONFIG);
}

static void a_failed_write_leaves_nothing(void **state)
{
    (void)state;
    struct err err = {.code = 0};
    struct rlimit before, four;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    four = (struct rlimit){4, before.rlim_max};
    (void)signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &four), 0);
    int rc = file_write_private(path, BYTES_OF("the key"), &err);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(rc, ERR_IO);
    assert_non_null(strstr(err.text, path));
    assert_int_equal(access(path, F_OK), -1);
}

static void a_tree_is_removed_without_following_links(void **state)
{
    (void)state;
    put("x", 1, 0600);
    assert_int_equal(chdir(folder), 0);
    assert_int_equal(system("mkdir -p tree/a/b && touch tree/a/b/c && mkfifo tree/fifo && ln -s .. tree/up && "
                            "ln -s ../key tree/key && ln -s . link && chmod 0 tree/a/b && chmod 500 tree/a"),
                     0);

    file_remove_tree("tree");
    file_remove_tree("link");
    file_remove_tree("absent");
    file_remove_tree("");
    assert_int_equal(access("key", F_OK), 0); /* close_folder checks that nothing else is left. */
}

static void another_file_system_is_not_entered(void **state)
{
    (void)state;
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        skip();
    assert_int_equal(chdir(folder), 0);
    assert_int_equal(system("mkdir -p tree/other && mount -t tmpfs none tree/other && touch tree/a tree/other/b"), 0);

    file_remove_tree("tree");
    assert_int_equal(access("tree/a", F_OK), -1);
    assert_int_equal(access("tree/other/b", F_OK), 0);
    assert_int_equal(umount("tree/other"), 0);
    file_remove_tree("tree");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_was_written_is_read, open_folder, close_folder),
        cmocka_unit_test_setup_teardown(nothing_is_overwritten, open_folder, close_folder),
        cmocka_unit_test_setup_teardown(what_is_no_private_file_is_refused, open_folder, close_folder),
        cmocka_unit_test_setup_teardown(a_credential_of_systemd_is_read, open_folder, close_folder),
        cmocka_unit_test_setup_teardown(a_failed_write_leaves_nothing, open_folder, close_folder),
        cmocka_unit_test_setup_teardown(a_tree_is_removed_without_following_links, open_folder, close_folder),
        cmocka_unit_test_setup_teardown(another_file_system_is_not_entered, open_folder, close_folder),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
