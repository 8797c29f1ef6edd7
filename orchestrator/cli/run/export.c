/* export: measures the text from the list, and then fills it in locked memory, one portion of the secrets at a time. */
#include "orchestrator/cli/run/export.h"
#include "common/base/cleanup.h"
#include "common/base/io.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "common/base/yaml.h"
#include "common/documents/secret_name.h"
#include "orchestrator/cli/export_format.h"
#include "orchestrator/cli/run/sources.h"
#include "orchestrator/fields/scan.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PORTION_MAX 256u /* so many short values fit the locked heap */
#define LIST_LINE_MAX (SECRET_NAME_MAX + 64u)
#define BLANKS " \t\r"
#define HEAD "{\"apiVersion\": \"v1\", \"kind\": \"Secret\", \"type\": " EXPORT_QUOTED_TYPE ", \"data\": {"
#define TAIL "\n}}\n"

struct item {
    char name[SECRET_NAME_MAX + 1];
    uint64_t version, len;
};

struct exporter {
    const struct walk_call *call;
    char prefix[SECRET_NAME_MAX + 2];
    struct buf list; /* an array of struct item */
    const struct item *items;
    size_t count;
    struct secret *text;
    size_t len; /* of the text so far */
};

/* ---- the text */

/* Until the text exists, this only counts. */
static void put(struct exporter *x, struct bytes piece)
{
    if (x->text != NULL)
        memcpy(secret_write(x->text) + x->len, piece.p, piece.len);
    x->len += piece.len;
}

static void begin_value(struct exporter *x, const struct item *item)
{
    put(x, bytes_str(item == x->items ? "\n\"" : ",\n\""));
    put(x, bytes_str(item->name + strlen(x->prefix)));
    put(x, bytes_str("\": \""));
}

static size_t base64_len(size_t len)
{
    return (len + 2) / 3 * 4;
}

static uint64_t measure(struct exporter *x)
{
    uint64_t len = strlen(HEAD TAIL);
    for (const struct item *item = x->items; item < x->items + x->count; item++) {
        begin_value(x, item);
        len += x->len + base64_len((size_t)item->len) + strlen("\"");
        x->len = 0;
    }
    return len;
}

/* After a put, the listed version would be an older one that nobody has chosen to leave out. */
static int put_value(struct exporter *x, const struct item *item, const struct enf_secret *value, struct err *err)
{
    if (enf_secret_generation(value) != item->version || enf_secret_len(value) != item->len)
        return err_set(err, ERR_USAGE, "%s has changed since it was listed: export again, with a new list", item->name);

    CLEANUP(buf_done) struct buf encoded = {.max = base64_len((size_t)item->len)};
    buf_base64(&encoded, BYTES(enf_secret_data(value), enf_secret_len(value)));
    if (!buf_ok(&encoded))
        return err_nomem(err);

    begin_value(x, item);
    put(x, buf_view(&encoded));
    put(x, bytes_str("\""));
    wipe(encoded.p, encoded.len);
    return 0;
}

/* ---- the list */

enum line_kind { LINE_INVALID, LINE_BLANK, LINE_ITEM, LINE_END };

/* The manual lets people delete lines, so the list may come from any editor. */
static enum line_kind parse_line(struct bytes line, struct item *ret)
{
    char text[LIST_LINE_MAX + 1], *rest = NULL;
    WORDS_COPY_BYTES(text, line);
    if (strlen(text) != line.len)
        return LINE_INVALID;

    const char *name = strtok_r(text, BLANKS, &rest), *version = strtok_r(NULL, BLANKS, &rest);
    const char *len = strtok_r(NULL, BLANKS, &rest), *more = strtok_r(NULL, BLANKS, &rest);
    if (name == NULL)
        return LINE_BLANK;
    if (version == NULL && str_equal(name, EXPORT_LIST_END))
        return LINE_END;
    if (len == NULL || more != NULL || !secret_name_is_valid(name))
        return LINE_INVALID;

    WORDS_COPY(ret->name, name);
    const bool has_numbers = text_u64(version, "version", 1, INT64_MAX, &ret->version, &(struct err){0}) == 0 &&
                             text_u64(len, "bytes", 1, SECRET_MAX, &ret->len, &(struct err){0}) == 0;
    return has_numbers ? LINE_ITEM : LINE_INVALID;
}

static int refuse_size(struct err *err)
{
    return err_set(err, ERR_USAGE,
                   "`secret import` reads at most %u secrets, in less than 16 MiB of base64: export them in parts, by "
                   "giving `secret list` a longer beginning of their names",
                   EXPORT_COUNT_MAX);
}

static int refuse_list(const struct exporter *x, struct err *err)
{
    return err_wrap(err, ERR_USAGE, "stdin is not the whole output of one `enfilade secret list %s --export`",
                    x->prefix);
}

static int refuse_line(const struct exporter *x, size_t number, const char *why, struct err *err)
{
    (void)err_set(err, ERR_USAGE, "line %zu %s", number, why);
    return refuse_list(x, err);
}

/* No message repeats a line, because the user may have piped values in. */
static int parse_list(struct exporter *x, struct bytes text, struct err *err)
{
    struct item item, previous = {.name = ""};
    bool has_ended = false;
    (void)bytes_take_prefix(&text, SCAN_BYTE_ORDER_MARK);

    for (size_t number = 1; text.len > 0; number++) {
        const enum line_kind kind = parse_line(bytes_take_until(&text, '\n'), &item);
        if (kind == LINE_BLANK)
            continue;
        if (has_ended)
            return refuse_line(x, number, "follows the line `" EXPORT_LIST_END "`", err);
        if (kind == LINE_INVALID)
            return refuse_line(x, number, "is not a name, a version and a size, in ASCII", err);
        has_ended = kind == LINE_END;
        if (has_ended)
            continue;

        if (strcmp(item.name, previous.name) <= 0)
            return refuse_line(x, number, "repeats a name, or is out of order", err);
        if (!str_starts_with(item.name, x->prefix))
            return err_set(err, ERR_USAGE, "the list has %s, which does not begin with %s", item.name, x->prefix);
        if (x->count++ == EXPORT_COUNT_MAX)
            return refuse_size(err);
        buf_put(&x->list, BYTES_OF_VALUE(item));
        previous = item;
    }

    if (has_ended && x->count > 0)
        return 0;
    (void)err_set(err, ERR_USAGE, "%s",
                  x->count == 0 ? "it names no secret" : "it lacks the line `" EXPORT_LIST_END "`");
    return refuse_list(x, err);
}

static int read_list(struct exporter *x, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {.max = (size_t)EXPORT_COUNT_MAX * LIST_LINE_MAX};
    const int rc = isatty(STDIN_FILENO) == 1 ? 0 : io_read_all(STDIN_FILENO, &text);
    if (rc == ERR_TOO_LONG)
        return refuse_size(err);
    if (rc != 0)
        return err_errno(err, rc, "stdin");

    TRY(parse_list(x, buf_view(&text), err));
    x->items = (const struct item *)(const void *)x->list.p;
    return buf_ok(&x->list) ? 0 : err_nomem(err);
}

static int read_prefix(struct exporter *x, const char *text, struct err *err)
{
    const bool lacks_slash = text[0] != '\0' && text[strlen(text) - 1] != '/';
    (void)snprintf(x->prefix, sizeof(x->prefix), "%.*s%s", SECRET_NAME_MAX, text, lacks_slash ? "/" : "");
    if (!secret_name_is_prefix(x->prefix))
        return err_set(err, ERR_USAGE, "the prefix is not valid: %s", secret_name_fault(text).text);
    return 0;
}

/* ---- opening */

static int await_values(struct sources *all, struct err *err)
{
    while (!sources_are_open(all)) {
        struct pollfd fds[SOURCES_FDS];
        int timeout_ms = -1;
        TRY(sources_prepare(all, fds, &timeout_ms, err));
        (void)poll(fds, SOURCES_FDS, timeout_ms);
        TRY(sources_step(all, err));

        for (struct source *s = all->at; s < all->at + all->count; s++)
            if (s->fresh != NULL) {
                s->secret = s->fresh;
                s->fresh = NULL;
            }
    }
    return 0;
}

/* The first handle sets up the locked memory, so the text can be made only after it. */
static int open_portion(struct exporter *x, struct sources *all, size_t first, size_t text_len, struct err *err)
{
    const struct item *items = x->items + first;
    const size_t count = min_size(x->count - first, PORTION_MAX);
    for (size_t i = 0; i < count; i++)
        TRY(sources_add(all, items[i].name, "", err));
    TRY(sources_open(all, x->call, 0, err));

    if (first == 0 && secret_new_long(text_len, &x->text) != 0)
        return secret_fault(text_len, err);
    if (first == 0)
        put(x, bytes_str(HEAD));

    TRY(await_values(all, err));
    for (size_t i = 0; i < count; i++)
        TRY(put_value(x, &items[i], all->at[i].secret, err));
    return 0;
}

static int fill(struct exporter *x, const char *prefix, struct err *err)
{
    TRY(read_prefix(x, prefix, err));
    TRY(read_list(x, err));
    const uint64_t text_len = measure(x);
    if (text_len >= EXPORT_TEXT_MAX)
        return refuse_size(err);

    for (size_t first = 0; first < x->count; first += PORTION_MAX) {
        static struct sources all; /* large */
        memset(&all, 0, sizeof(all));
        const int rc = open_portion(x, &all, first, (size_t)text_len, err);
        sources_close(&all);
        free(all.missing_text);
        TRY(rc);
    }

    put(x, bytes_str(TAIL));
    return 0;
}

int export_open(const struct walk_call *call, const char *prefix, struct secret **ret_text, struct err *err)
{
    struct exporter x = {.call = call};
    buf_init(&x.list, EXPORT_COUNT_MAX * sizeof(struct item));
    const int rc = fill(&x, prefix, err);
    buf_done(&x.list);

    if (rc != 0) {
        secret_free(x.text);
        return err_wrap(err, rc, "nothing was exported");
    }
    *ret_text = x.text;
    return 0;
}
