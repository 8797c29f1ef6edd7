/* backup_list: writes and parses one line for each file. */
#include "orchestrator/admin/loader/backup_list.h"
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "common/base/value_text.h"
#include "common/base/yaml.h"
#include "common/documents/secret_name.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define HEAD "enfilade: backup-contents/v1\nsaved: "
#define CAUGHT_UP "caught-up: yes"
#define NOT_CAUGHT_UP "caught-up: no"
#define SUM_KEY "sha256: "
#define SUM_LINE_LEN (sizeof(SUM_KEY) + (size_t)2 * HASH_LEN)

/* Fails if the word does not fit, or is not printable ASCII. */
static int copy_word(struct bytes word, char *ret, size_t size)
{
    if (word.len >= size)
        return ERR_FORMAT;
    for (size_t i = 0; i < word.len; i++) {
        if (word.p[i] <= ' ' || word.p[i] > '~')
            return ERR_FORMAT;
        ret[i] = (char)word.p[i];
    }
    ret[word.len] = '\0';
    return 0;
}

/* ---- writing */

/* Searching is much faster than parsing, and also works in most damaged files. */
static int find_value(struct bytes note, const char *key, char *ret, size_t size)
{
    const uint8_t *found = bytes_find(note, key);
    if (found == NULL)
        return ERR_NOT_FOUND;

    const size_t start = (size_t)(found - note.p) + strlen(key);
    struct bytes line;
    TRY(cursor_line(&(struct cursor){BYTES(note.p + start, note.len - start)}, &line));
    return copy_word(line, ret, size);
}

void backup_entry_describe(struct backup_entry *e, struct bytes note)
{
    struct document_claim claim;
    if (document_peek(note, &claim, NULL) == 0) {
        WORDS_COPY(e->type, document_type_name(claim.type));
        e->version = claim.version;
    }

    const bool is_record = str_equal(e->type, "record");
    if (!is_record && !str_equal(e->type, "envelope"))
        return;

    char id[sizeof(e->id)] = "";
    if (find_value(note, "\nid: ", id, sizeof(id)) != 0 || id[0] == '\0')
        return;
    memcpy(e->id, id, sizeof(id));

    char name[sizeof(e->name)] = "";
    const int rc = find_value(note, is_record ? "\nname: " : "\n" SECRET_NAME_LINE, name, sizeof(name));
    WORDS_COPY(e->name, rc == 0 && secret_name_is_valid(name) ? name : id);
}

void backup_entry_write(const struct backup_entry *e, struct buf *out)
{
    buf_printf(out, "%s %s %" PRIu64, e->path, e->type, e->version);
    if (e->id[0] != '\0')
        buf_printf(out, " %s %s", e->id, e->name);
    buf_str(out, "\n");
}

static void write_sum_line(struct bytes text, char ret[SUM_LINE_LEN + 1])
{
    uint8_t hash[HASH_LEN];
    char hex[2 * HASH_LEN + 1];
    sha256(text, hash);
    hex_encode(BYTES_OF(hash), hex);
    (void)snprintf(ret, SUM_LINE_LEN + 1, SUM_KEY "%s\n", hex);
}

void backup_list_write(const struct backup_list *list, struct buf *out)
{
    buf_printf(out, HEAD "%s\n%s\n", time_text(list->saved_ms).text, list->has_caught_up ? CAUGHT_UP : NOT_CAUGHT_UP);
    buf_put(out, list->entries.left);

    char sum[SUM_LINE_LEN + 1];
    write_sum_line(buf_view(out), sum);
    buf_str(out, sum);
}

/* ---- parsing */

/* At the end of the line, the word is empty. */
static int take_word(struct bytes *line, char *ret, size_t size)
{
    return copy_word(bytes_take_until(line, ' '), ret, size);
}

static int take_entry(struct cursor *entries, struct backup_entry *ret)
{
    struct bytes line;
    char version[24];
    TRY(cursor_line(entries, &line));
    TRY(take_word(&line, ret->path, sizeof(ret->path)));
    TRY(take_word(&line, ret->type, sizeof(ret->type)));
    TRY(take_word(&line, version, sizeof(version)));
    TRY(take_word(&line, ret->id, sizeof(ret->id)));
    TRY(copy_word(line, ret->name, sizeof(ret->name)));
    return text_u64(version, "version", 0, UINT64_MAX, &ret->version, NULL);
}

static int take_head(struct backup_list *list)
{
    if (!bytes_take_prefix(&list->entries.left, HEAD))
        return ERR_FORMAT;

    struct bytes line;
    char saved[CLOCK_TEXT_LEN + 1];
    TRY(cursor_line(&list->entries, &line));
    TRY(copy_word(line, saved, sizeof(saved)));
    TRY(clock_parse(saved, &list->saved_ms));

    TRY(cursor_line(&list->entries, &line));
    list->has_caught_up = bytes_is(line, CAUGHT_UP);
    return list->has_caught_up || bytes_is(line, NOT_CAUGHT_UP) ? 0 : ERR_FORMAT;
}

int backup_list_parse(struct bytes text, struct backup_list *ret)
{
    if (text.len < SUM_LINE_LEN)
        return ERR_FORMAT;

    struct backup_list list = {.entries.left = BYTES(text.p, text.len - SUM_LINE_LEN)};
    char sum[SUM_LINE_LEN + 1];
    write_sum_line(list.entries.left, sum);
    if (!bytes_is(BYTES(text.p + list.entries.left.len, SUM_LINE_LEN), sum))
        return ERR_FORMAT;

    TRY(take_head(&list));
    for (struct cursor rest = list.entries; rest.left.len > 0;)
        TRY(take_entry(&rest, &(struct backup_entry){.version = 0}));
    *ret = list;
    return 0;
}

bool backup_list_next(struct backup_list *list, struct backup_entry *ret)
{
    return take_entry(&list->entries, ret) == 0;
}
