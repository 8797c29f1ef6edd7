/* env_file: marks its files with a first line, so that it never replaces a file of values. */
#include "orchestrator/admin/commands/secret/import/env_file.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/yaml.h"
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define HEADER "# Written by `enfilade secret import` for `enfilade run --env-file`."

/* The limits of `enfilade run`. */
#define VARIABLES_MAX 1024u
#define VARIABLE_LEN_MAX 128u
#define ASSIGNMENT_MAX ((size_t)128 * 1024) /* VARIABLE=value, with its final zero byte */
#define TEXT_MAX ((size_t)SECRET_MAX)

static bool is_variable(const struct entry *e)
{
    const size_t len = strlen(e->key);
    if (len > VARIABLE_LEN_MAX || isdigit((unsigned char)e->key[0]))
        return false;

    for (size_t i = 0; i < len; i++)
        if (!isalnum((unsigned char)e->key[i]) && e->key[i] != '_')
            return false;
    return true;
}

static int check_value(const struct entry *e, struct err *err)
{
    struct secret *value = NULL;
    size_t len = 0;
    TRY(entries_value(e, &value, &len, err));
    const bool has_zero = memchr(secret_borrow(value).p, '\0', len) != NULL;
    secret_free(value);

    if (has_zero || strlen(e->key) + len + 2 > ASSIGNMENT_MAX)
        return err_set(
            err, ERR_CONFIG,
            "the value on line %zu has a zero byte or 128 KiB, which no variable can hold: import it without "
            "this option, and use `enfilade run --file`",
            e->line);
    return 0;
}

static int check_variables(const struct entries *entries, bool skips_empty, struct err *err)
{
    size_t count = 0, value_count = 0;
    for (const struct entry *e = entries->at; e < entries->at + entries->count; e++) {
        if (e->is_empty && skips_empty)
            continue;
        if (e->is_nested)
            return err_set(err, ERR_CONFIG,
                           "the key on line %zu is nested, so it cannot be a variable: import it without this option",
                           e->line);
        if (!is_variable(e))
            return err_set(err, ERR_CONFIG,
                           "the key on line %zu cannot be a variable, which has up to %u letters, "
                           "digits and _, and does not begin with a digit: rename it, or import it without this option",
                           e->line, VARIABLE_LEN_MAX);
        if (!e->is_empty)
            TRY(check_value(e, err));
        value_count += !e->is_empty;
        count++;
    }

    if (value_count == 0 || count > VARIABLES_MAX)
        return err_set(
            err, ERR_CONFIG,
            "%zu of %zu entries have a value, and `enfilade run` takes one secret or more, in up to %u variables",
            value_count, count, VARIABLES_MAX);
    return 0;
}

static int check_directory(const char *path, struct err *err)
{
    char copy[PATH_MAX];
    WORDS_COPY(copy, path);
    return access(dirname(copy), W_OK) == 0 ? 0 : file_fault(path, errno, "written", err);
}

/* The file may hold values, so only as much as the header is read, and then wiped. */
static int check_replaceable(const char *path, struct err *err)
{
    struct stat st;
    if (stat(path, &st) != 0) {
        if (errno == ENOENT)
            return check_directory(path, err);
        return file_fault(path, errno, "written", err);
    }
    if (S_ISDIR(st.st_mode))
        return file_fault(path, EISDIR, "written", err);
    if (!S_ISREG(st.st_mode) || st.st_size == 0)
        return 0;

    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return file_fault(path, errno, "read", err);

    uint8_t head[sizeof(HEADER) - 1];
    size_t len = 0;
    const int rc = io_read_full(fd, head, sizeof(head), &len);
    const bool has_header = rc == 0 && bytes_is(BYTES(head, len), HEADER);
    wipe(head, sizeof(head));
    (void)close(fd);

    if (!has_header)
        return err_set(err, ERR_CONFIG, "%s exists, and this command did not write it: name another file", path);
    return 0;
}

static bool writes_key(const struct entries *entries, bool skips_empty, const char *key)
{
    for (const struct entry *e = entries->at; e < entries->at + entries->count; e++)
        if (str_equal(e->key, key) && !(e->is_empty && skips_empty))
            return true;
    return false;
}

static int copy_other_variables(struct bytes earlier, const struct entries *entries, bool skips_empty, struct buf *out,
                                struct err *err)
{
    struct fields lines;
    TRY(fields_init(&lines, earlier, err));

    for (struct field f; fields_next(&lines, &f);) {
        if (writes_key(entries, skips_empty, f.key))
            continue;
        buf_printf(out, "%s=", f.key);
        buf_put(out, f.raw);
        buf_str(out, "\n");
    }
    return 0;
}

/* They come from the import of another file, or were added by hand. A program would start without them otherwise. */
static int keep_other_variables(const char *path, const struct entries *entries, bool skips_empty, struct buf *out,
                                struct err *err)
{
    struct stat st;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode))
        return 0;

    CLEANUP(buf_done) struct buf earlier = {0};
    TRY(file_read(path, TEXT_MAX, &earlier, err));
    const int rc = copy_other_variables(buf_view(&earlier), entries, skips_empty, out, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", path);
    return 0;
}

/* Call buf_done also after an error. */
static int compose(const char *path, const struct entries *entries, bool skips_empty, struct buf *ret, struct err *err)
{
    buf_init(ret, TEXT_MAX);
    buf_str(ret, HEADER "\n");
    TRY(keep_other_variables(path, entries, skips_empty, ret, err));
    for (const struct entry *e = entries->at; e < entries->at + entries->count; e++) {
        if (!e->is_empty)
            buf_printf(ret, "%s=%s\n", e->key, e->name);
        else if (!skips_empty)
            buf_printf(ret, "%s=\"\"\n", e->key);
    }

    if (!buf_ok(ret))
        return err_set(err, ERR_CONFIG, "the file would have more than 256 KiB: use a shorter prefix");
    return 0;
}

int env_file_check(const char *path, const struct entries *entries, bool skips_empty, struct err *err)
{
    if (entries->is_export)
        return err_set(err, ERR_CONFIG,
                       "an export lacks the variables' names and the empty ones: leave this option out, and keep the "
                       "env file that you have");
    TRY(check_variables(entries, skips_empty, err));
    TRY(check_replaceable(path, err));

    CLEANUP(buf_done) struct buf text = {0};
    return compose(path, entries, skips_empty, &text, err);
}

int env_file_write(const char *path, const struct entries *entries, bool skips_empty, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    TRY(compose(path, entries, skips_empty, &text, err));
    return file_write(path, buf_view(&text), 0644, err);
}
