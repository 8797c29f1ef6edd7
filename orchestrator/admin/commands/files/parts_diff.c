/* parts_diff: looks up each row of a changed part in the other version. */
#include "orchestrator/admin/commands/files/parts_diff.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"

#define ROW_TEXT_MAX 1024u

struct comparing {
    enum part_list list;
    struct parts *other;
    char sign;
    size_t count, max;
    FILE *out;
    struct err *err;
};

static int print_if_changed(void *arg, const struct part_row *row)
{
    struct comparing *c = arg;
    struct bytes values[PART_COLUMNS_MAX] = {{0}};
    const struct part_row *there = NULL;
    for (unsigned i = 0; i < (c->list == PART_DEVICES ? (unsigned)DEVICE_COLUMNS : (unsigned)REVOKED_COLUMNS); i++)
        values[i] = part_row_value(row, i);

    TRY(parts_find(c->other, part_row_shard_key(c->list, row), values, &there, c->err));
    if (there != NULL && bytes_equal(part_row_bytes(c->list, there), part_row_bytes(c->list, row)))
        return 0;

    c->count++;
    if (c->count > c->max)
        return 0;

    CLEANUP(buf_done) struct buf text = {.max = ROW_TEXT_MAX};
    part_write_row(c->list, row, &text);
    if (!buf_ok(&text))
        return err_nomem(c->err);
    fprintf(c->out, "%c %.*s", c->sign, PRINTF_BYTES(text));
    return 0;
}

int parts_diff_print(struct parts *before, struct parts *after, size_t max, FILE *out, struct err *err)
{
    if (before == NULL && after == NULL)
        return 0;

    enum part_list list = after != NULL ? after->list : before->list;
    struct comparing removed = {.list = list, .other = after, .sign = '-', .max = max, .out = out, .err = err};
    struct comparing added = {.list = list, .other = before, .sign = '+', .max = max, .out = out, .err = err};
    TRY(parts_each(before, after, print_if_changed, &removed, err));
    TRY(parts_each(after, before, print_if_changed, &added, err));

    fprintf(out, "# rows of its parts: %zu removed, %zu added%s\n", removed.count, added.count,
            removed.count > max || added.count > max ? "; `enfilade document show --since` prints all" : "");
    return 0;
}
