/* options: the command-line parser of all our programs. */
#include "common/base/options.h"
#include "common/base/abort_unless.h"
#include "common/base/duration.h"
#include <ctype.h>
#include <string.h>

static bool list_add(struct cli_list *list, const char *text)
{
    if (list->count == CLI_LIST_MAX)
        return false;
    list->at[list->count++] = text;
    return true;
}

static int store_flag(const struct options *p, struct err *err)
{
    const struct cli_option *o = p->option;
    if (p->refuses_repeats && *o->flag)
        return err_set(err, ERR_USAGE, "--%s may be given only once", o->name);
    *o->flag = true;
    return OPTIONS_MORE;
}

static void mark_overridden(struct options *p)
{
    size_t row = 0;
    while (p->table[row].value != p->option->value)
        row++;

    ABORT_UNLESS(row < CLI_OPTIONS_MAX);
    p->overridden |= UINT64_C(1) << row;
}

/* Only durations are optional. In `--wait 40s` the next argument is one, and in `--wait shop/db` it is not. */
static bool has_optional_value_next(const struct options *p)
{
    if (p->next == p->argc)
        return false;

    const char *next = p->argv[p->next];
    return duration_parse(next, &(uint64_t){}) == 0 || strcmp(next, p->option->implied) == 0;
}

/* attached is the value if it was part of the option's own argument, and otherwise NULL. */
static int store_value(struct options *p, const char *attached, struct err *err)
{
    const struct cli_option *o = p->option;
    p->text = attached;
    if (p->text == NULL && o->implied != NULL && !has_optional_value_next(p))
        p->text = o->implied;
    if (p->text == NULL && p->next == p->argc)
        return err_set(err, ERR_USAGE, "--%s needs a value", o->name);
    if (p->text == NULL)
        p->text = p->argv[p->next++];

    if (o->long_list != NULL) {
        if (o->long_list->count == CLI_LONG_LIST_MAX)
            return err_set(err, ERR_USAGE, "--%s may be given at most %d times", o->name, CLI_LONG_LIST_MAX);
        o->long_list->at[o->long_list->count++] = p->text;
        return OPTIONS_MORE;
    }

    if (o->value == NULL) {
        if (!list_add(o->list, p->text))
            return err_set(err, ERR_USAGE, "--%s may be given at most %d times", o->name, CLI_LIST_MAX);
        return OPTIONS_MORE;
    }

    if (p->refuses_repeats && *o->value != NULL)
        return err_set(err, ERR_USAGE, "--%s may be given only once", o->name);
    if (*o->value != NULL && strcmp(*o->value, p->text) != 0)
        mark_overridden(p);
    *o->value = p->text;
    return OPTIONS_MORE;
}

/* Returns how many options the name may mean, and one of them in ret_option. An exact match beats abbreviations. */
static size_t find_by_name(const struct options *p, const char *name, size_t len, const struct cli_option **ret_option)
{
    size_t matches = 0;
    for (size_t i = 0; i < p->count; i++) {
        const struct cli_option *o = &p->table[i];
        if (strncmp(o->name, name, len) != 0)
            continue;
        if (o->name[len] == '\0') {
            *ret_option = o;
            return 1;
        }
        if (p->gnu_syntax && len > 0) {
            *ret_option = o;
            matches++;
        }
    }
    return matches;
}

static int read_long_option(struct options *p, const char *argument, struct err *err)
{
    const char *name = argument + 2;
    size_t len = strcspn(name, "=");
    const char *attached = name[len] == '=' ? name + len + 1 : NULL;
    size_t matches = find_by_name(p, name, len, &p->option);
    if (p->option == NULL || matches > 1)
        return err_set(err, ERR_USAGE, "%s option '%s'", matches == 0 ? "unknown" : "ambiguous", argument);

    if (p->option->flag == NULL)
        return store_value(p, attached, err);
    if (attached != NULL)
        return err_set(err, ERR_USAGE, "--%s takes no value", p->option->name);
    return store_flag(p, err);
}

static int read_short_option(struct options *p, struct err *err)
{
    char letter = p->letters[0];
    const char *rest = p->letters[1] != '\0' ? p->letters + 1 : NULL;
    p->letters = rest;

    for (size_t i = 0; i < p->count; i++) {
        if (p->table[i].letter != letter)
            continue;
        p->option = &p->table[i];
        if (p->option->flag != NULL)
            return store_flag(p, err);
        p->letters = NULL;
        return store_value(p, rest, err);
    }
    return err_set(err, ERR_USAGE, "unknown option '-%c': options are written as two dashes and a name", letter);
}

static bool is_short_option(const struct options *p, const char *argument)
{
    if (argument[0] != '-' || argument[1] == '\0')
        return false;
    return p->gnu_syntax || (isalpha((unsigned char)argument[1]) && argument[2] == '\0');
}

int options_next(struct options *p, struct err *err)
{
    p->option = NULL;
    p->text = NULL;
    if (p->letters != NULL)
        return read_short_option(p, err);

    if (!p->only_operands && p->next < p->argc && strcmp(p->argv[p->next], "--") == 0) {
        p->only_operands = true;
        p->next++;
    }
    if (p->next >= p->argc)
        return 0;

    const char *argument = p->argv[p->next++];
    if (!p->only_operands && strncmp(argument, "--", 2) == 0)
        return read_long_option(p, argument, err);
    if (!p->only_operands && is_short_option(p, argument)) {
        p->letters = argument + 1;
        return read_short_option(p, err);
    }

    p->text = argument;
    return OPTIONS_MORE;
}

int options_parse(struct options *p, struct cli_list *operands, struct err *err)
{
    int rc;
    while ((rc = options_next(p, err)) == OPTIONS_MORE) {
        if (p->option == NULL && !list_add(operands, p->text))
            return err_set(err, ERR_USAGE, "too many arguments: at most %d are allowed", CLI_LIST_MAX);
    }
    return rc;
}
