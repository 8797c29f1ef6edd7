/* folder_test: tests which files in a directory count as documents, and the errors for files that cannot be read. */
#include "common/base/file.h"
#include "common/documents/folder.h"
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

static char folder[64];

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
    (void)st;
    (void)flag;
    (void)ftw;
    return remove(path);
}

static int setup(void **s)
{
    (void)s;
    snprintf(folder, sizeof(folder), "/tmp/enfilade-folder-XXXXXX");
    return mkdtemp(folder) != NULL ? 0 : -1;
}

static int teardown(void **s)
{
    (void)s;
    return nftw(folder, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

static void put(const char *name, unsigned version)
{
    char path[128], text[512];
    snprintf(path, sizeof(path), "%s/%s", folder, name);
    snprintf(text, sizeof(text),
             "enfilade: roster/v1\nnetwork: example.test\nversion: %u\nissued: 2026-11-24T19:00:00Z\n"
             "expires: 2026-12-24T19:00:00Z\nnodes: []\n\n"
             "\xe2\x80\x94 example.test/roster "
             "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
             "AAAAAAAAAAAAAAAA\n",
             version);
    assert_int_equal(file_write(path, bytes_str(text), 0644, NULL), 0);
}

struct seen {
    unsigned read, unread;
    struct err why;
};

static int look(void *arg, const char *path, struct bytes text, const struct err *unread)
{
    struct seen *s = arg;
    (void)path;
    s->read += unread == NULL && text.len > 0;
    s->unread += unread != NULL;
    if (unread != NULL)
        s->why = *unread;
    return s->read == 2 ? ERR_FULL : 0;
}

static void only_documents_are_taken(void **s)
{
    struct folder f = {0};
    (void)s;
    put("b.note", 1);
    put("a.note", 2);
    put(".hidden.note", 3);
    put("a.note~", 4);
    put(".note", 5);
    assert_int_equal(folder_read(folder, &f, NULL), 0);
    assert_int_equal(f.count, 2);
    assert_int_equal(f.at[0]->claim.version, 1);
    assert_int_equal(f.at[1]->claim.version, 2);
    folder_done(&f);
}

static void a_visitor_may_go_on_or_stop(void **s)
{
    char path[128];
    struct seen seen = {0};
    struct folder f = {0};
    struct err err = {0};
    (void)s;
    snprintf(path, sizeof(path), "%s/lost.chain", folder);
    assert_int_equal(symlink("nothing", path), 0);
    put("b.note", 1);
    assert_int_equal(folder_each(folder, look, &seen, &err), 0);
    assert_int_equal(seen.read + seen.unread, 2);
    assert_int_equal(seen.why.code, ERR_NOT_FOUND);
    assert_non_null(strstr(seen.why.text, "lost.chain: no such file; check the path"));
    assert_int_equal(folder_read(folder, &f, &err), ERR_NOT_FOUND); /* a list is whole or none */
    assert_string_equal(err.text, seen.why.text);
    folder_done(&f);

    put("a.note", 2);
    put("c.note", 3);
    seen = (struct seen){0};
    assert_int_equal(folder_each(folder, look, &seen, &err), ERR_FULL);
    assert_int_equal(seen.read, 2);
}

static void a_folder_that_cannot_be_read(void **s)
{
    struct seen seen = {0};
    struct err err = {0};
    (void)s;
    assert_int_equal(folder_each("/no/such", look, &seen, &err), ERR_NOT_FOUND);
    assert_string_equal(err.text, "/no/such: cannot be read: No such file or directory; check the path");
    assert_int_equal(folder_each("/dev/null", look, &seen, &err), ERR_CONFIG);
    assert_non_null(strstr(err.text, "/dev/null: cannot be read: "));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_documents_are_taken, setup, teardown),
        cmocka_unit_test_setup_teardown(a_visitor_may_go_on_or_stop, setup, teardown),
        cmocka_unit_test_setup_teardown(a_folder_that_cannot_be_read, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
