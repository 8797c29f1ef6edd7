/* option_repeats: finds the values that a parser's table has dropped. */
#include "common/base/option_repeats.h"
#include "common/base/minmax.h"
#include <stdio.h>
#include <string.h>

#define WARNING_MAX 256
#define KEY_SHOWN_MAX 64

/* Returns another name of the option in this row, or NULL. */
static const char *find_alias(const struct options *p, size_t row)
{
    const struct cli_option *o = &p->table[row];
    for (const struct cli_option *other = o + 1; other < p->table + p->count; other++)
        if (other->value == o->value && strcmp(other->name, o->name) != 0)
            return other->name;
    return NULL;
}

static void describe_value(const struct options *p, size_t row, char ret[WARNING_MAX])
{
    const char *alias = find_alias(p, row);
    (void)snprintf(ret, WARNING_MAX, "--%s%s%s is given several times with different values; only the last one counts",
                   p->table[row].name, alias != NULL ? " or --" : "", alias != NULL ? alias : "");
}

static bool have_same_key(const char *a, const char *b)
{
    const size_t len = strcspn(a, "=");
    return strcspn(b, "=") == len && memcmp(a, b, len) == 0;
}

static bool has_list_key(const struct cli_keys *keys, const char *item)
{
    for (size_t i = 0; i < CLI_LIST_KEYS_MAX && keys->lists[i] != NULL; i++)
        if (have_same_key(keys->lists[i], item))
            return true;
    return false;
}

/* Is this the first item with its key, and does a later one give that key another value? */
static bool begins_conflict(const struct cli_list *list, size_t item)
{
    for (size_t i = 0; i < list->count; i++) {
        if (!have_same_key(list->at[i], list->at[item]))
            continue;
        if (i < item)
            return false;
        if (strcmp(list->at[i], list->at[item]) != 0)
            return true;
    }
    return false;
}

static void describe_key(const struct cli_option *o, const char *item, char ret[WARNING_MAX])
{
    const size_t len = strcspn(item, "=");
    (void)snprintf(ret, WARNING_MAX, "--%s %.*s is given several times with different values; only the %s one counts",
                   o->name, (int)min_size(len, KEY_SHOWN_MAX), item, o->keys->first_counts ? "first" : "last");
}

void option_repeats_report(const struct options *p, void (*warn)(const void *arg, const char *text), const void *arg)
{
    char text[WARNING_MAX];
    for (size_t row = 0; row < p->count; row++) {
        const struct cli_option *o = &p->table[row];
        if ((p->overridden >> row & 1) != 0) {
            describe_value(p, row, text);
            warn(arg, text);
        }

        if (o->keys == NULL)
            continue;
        for (size_t i = 0; i < o->list->count; i++) {
            if (!begins_conflict(o->list, i) || has_list_key(o->keys, o->list->at[i]))
                continue;
            describe_key(o, o->list->at[i], text);
            warn(arg, text);
        }
    }
}

static void print(const void *program, const char *text)
{
    (void)fprintf(stderr, "%s: warning: %s\n", (const char *)program, text);
}

void option_repeats_print(const struct options *p, const char *program)
{
    option_repeats_report(p, print, program);
}
