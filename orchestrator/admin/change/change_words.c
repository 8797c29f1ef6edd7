/* change_words: keeps each section as lines of text, and prints them under headings or as JSON. */
#include "orchestrator/admin/change/change_words.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SECTION_MAX ((size_t)1 << 30) /* A removal names every secret that the leaver has changed. */

static const struct {
    const char *key, *heading, *if_empty;
} sections[WORDS_SECTIONS] = {
    {"stops", "What will stop working", NULL},
    {"in_force", "Already in force", NULL},
    {"changes", "What changes", NULL},
    {"access", "Who gains and loses access", NULL},
    {"stronger", "What becomes stronger", NULL},
    {"weaker", "What becomes weaker", "Nothing."},
    {"warnings", "Warnings", NULL},
    {"secrets", "Secrets", "None becomes unavailable or loses redundancy."},
    {"repair", "Repair", NULL},
    {"afterwards", "What to do afterwards", NULL},
    {"policies", "The text of policies", NULL},
    {"why_owners_sign", "Why owners must sign", NULL},
};

void change_words_init(struct change_words *w)
{
    *w = (struct change_words){.outage_count = 0};
    for (size_t i = 0; i < WORDS_SECTIONS; i++)
        buf_init(&w->lines[i], SECTION_MAX);
}

void change_words_done(struct change_words *w)
{
    for (size_t i = 0; i < WORDS_SECTIONS; i++)
        buf_done(&w->lines[i]);
    json_decref(w->grants);
    w->grants = NULL;
}

enum words_section change_words_stronger(const struct change_words *w)
{
    return w->is_grouped ? WORDS_STRONGER : WORDS_ACCESS;
}

void change_words_add_grant(struct change_words *w, const char *workloads, const char *prefix, const char *policy)
{
    if (w->grants == NULL)
        w->grants = json_array();
    if (json_array_append_new(w->grants, json_pack("[sss]", workloads, prefix, policy)) != 0)
        w->lines[WORDS_ACCESS].failed = true;
}

void change_words_add(struct change_words *w, enum words_section section, const char *format, ...)
{
    char *line = NULL;
    va_list ap;
    va_start(ap, format);
    int len = vasprintf(&line, format, ap);
    va_end(ap);
    if (len < 0) {
        w->lines[section].failed = true;
        return;
    }

    buf_printable(&w->lines[section], BYTES(line, (size_t)len));
    buf_str(&w->lines[section], "\n");
    free(line);
}

json_t *change_words_list(json_t *names, const char *last_separator)
{
    CLEANUP(buf_done) struct buf text = {.max = SECTION_MAX};
    size_t left_count = json_object_size(names);
    for (EACH_MEMBER(i, names)) {
        buf_str(&text, json_object_iter_key(i));
        if (--left_count > 0)
            buf_str(&text, left_count == 1 ? last_separator : ", ");
    }
    return json_string(buf_cstr(&text));
}

/* ---- folding */

/* Returns the first word that is a prefix with its star, with the space before it and without the star. */
static struct bytes find_prefix(struct bytes line)
{
    const uint8_t *end = memmem(line.p, line.len, "/*", 2);
    const uint8_t *start = end != NULL ? memrchr(line.p, ' ', (size_t)(end - line.p)) : NULL;
    return start != NULL ? BYTES(start, (size_t)(end + 1 - start)) : BYTES_NONE;
}

/* `groups` is {PATTERN: [FIRST LINE, PREFIX...]}. A pattern has a tab for the first place of the prefix. */
static bool add_to_group(json_t *groups, struct bytes line)
{
    const struct bytes prefix = find_prefix(line);
    CLEANUP(buf_done) struct buf pattern = {.max = SECTION_MAX};
    for (size_t i = 0; i < line.len;) {
        const bool is_prefix = prefix.len > 0 && line.p + i >= prefix.p && prefix.len <= line.len - i &&
                               memcmp(line.p + i, prefix.p, prefix.len) == 0;
        const bool is_first = line.p + i == prefix.p;
        buf_put(&pattern, is_prefix ? bytes_str(is_first ? "\t" : " PREFIX") : BYTES(line.p + i, 1));
        i += is_prefix ? prefix.len + is_first : 1;
    }

    const char *key = buf_cstr(&pattern);
    if (key != NULL && json_object_get(groups, key) == NULL)
        (void)json_object_set_new(groups, key, json_pack("[s%]", line.p, line.len));
    json_t *group = json_object_get(groups, key);
    return group != NULL &&
           (prefix.len == 0 || json_array_append_new(group, json_stringn((const char *)prefix.p, prefix.len)) == 0);
}

static void write_group(const char *pattern, const json_t *group, struct buf *out)
{
    const size_t head_len = strcspn(pattern, "\t"), size = json_array_size(group);
    if (size <= 2) {
        buf_printf(out, "%s\n", json_string_value(json_array_get(group, 0)));
        return;
    }

    buf_put(out, BYTES(pattern, head_len));
    for (size_t i = 1; i < size; i++)
        buf_printf(out, "%s%s*", i > 1 ? "," : "", json_string_value(json_array_get(group, i)));
    buf_printf(out, "%s\n", pattern + head_len + 1);
}

void change_words_fold(struct change_words *w)
{
    static const enum words_section folded[] = {WORDS_STOPS,    WORDS_ACCESS,     WORDS_WEAKER,
                                                WORDS_WARNINGS, WORDS_AFTERWARDS, WORDS_SIGNERS};
    for (size_t i = 0; i < COUNT_OF(folded); i++) {
        struct buf *lines = &w->lines[folded[i]];
        json_auto_t *groups = json_object();
        struct bytes line;
        for (struct cursor c = {buf_view(lines)}; cursor_line(&c, &line) == 0;)
            lines->failed |= !add_to_group(groups, line);

        lines->len = 0;
        for (EACH_MEMBER(group, groups))
            write_group(json_object_iter_key(group), json_object_iter_value(group), lines);
    }
}

/* ---- output */

void change_words_write(const struct change_words *w, struct buf *out)
{
    struct bytes line;
    for (size_t i = 0; i < WORDS_SECTIONS; i++) {
        out->failed |= !buf_ok(&w->lines[i]);
        const bool is_optional = sections[i].if_empty == NULL || (i == WORDS_SECRETS && w->omits_secrets);
        if (w->lines[i].len == 0 && is_optional)
            continue;

        buf_printf(out, "\n%s\n", sections[i].heading);
        if (w->lines[i].len == 0)
            buf_printf(out, "  %s\n", sections[i].if_empty);
        for (struct cursor c = {buf_view(&w->lines[i])}; cursor_line(&c, &line) == 0;)
            buf_printf(out, "  %.*s\n", PRINTF_BYTES(line));
    }
}

void change_words_write_section(const struct change_words *w, enum words_section section, struct json *j)
{
    j->out->failed |= !buf_ok(&w->lines[section]);

    struct bytes line;
    json_open(j, sections[section].key, '[');
    for (struct cursor c = {buf_view(&w->lines[section])}; cursor_line(&c, &line) == 0;)
        json_bytes(j, NULL, line);
    json_close(j, ']');
}

void change_words_write_json(const struct change_words *w, struct json *j)
{
    for (enum words_section section = 0; section < WORDS_SECTIONS; section++)
        change_words_write_section(w, section, j);
    json_number(j, "outages", w->outage_count);
}
