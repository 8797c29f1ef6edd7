/* options: the command-line parser of all our programs.
 *
 * A program describes its options in a table. Options and operands may come in any order. A value follows its option
 * as "--name VALUE" or "--name=VALUE". A lone "-" is an operand, and so is every argument after "--". The parser
 * prints nothing, allocates nothing and does not change argv. The strings that it hands out point into argv.
 *
 *   const struct cli_option table[] = {{"config", .value = &config}, {"json", .flag = &json}};
 *   struct options parser = {.argc = argc - 1, .argv = argv + 1, .table = table, .count = 2};
 *   struct cli_list operands = {0};
 *   TRY(options_parse(&parser, &operands, err));
 *
 * A program either sets `refuses_repeats` or warns with option_repeats.h, so that it drops no value in silence.
 *
 * It does not use getopt_long, which always accepts abbreviations, keeps global state and prints its own messages. */
#ifndef ENFILADE_COMMON_BASE_OPTIONS_H
#define ENFILADE_COMMON_BASE_OPTIONS_H

#include "common/base/err.h"
#include <stdint.h>

#define CLI_OPTIONS_MAX 64 /* rows of a table */
#define CLI_LIST_MAX 64
#define CLI_LONG_LIST_MAX 1024
#define CLI_LIST_KEYS_MAX 2

struct cli_list {
    const char *at[CLI_LIST_MAX];
    size_t count;
};

struct cli_long_list {
    const char *at[CLI_LONG_LIST_MAX];
    size_t count;
};

/* Describes a list of KEY=VALUE, of which the program uses one value for each key. */
struct cli_keys {
    bool first_counts;                    /* otherwise the last value counts */
    const char *lists[CLI_LIST_KEYS_MAX]; /* the keys of which it uses every value */
};

/* One option. Set exactly one of value, flag, list and long_list. Rows with the same `value`, which must be NULL at the
 * start, are names of one option. */
struct cli_option {
    const char *name;      /* without the dashes */
    const char **value;    /* receives the value; if the option is repeated, the last one counts */
    bool *flag;            /* becomes true; the option takes no value */
    struct cli_list *list; /* receives every value, in order */
    char letter;           /* the short form, as in "-c FILE"; 0 if there is none */
    const char *implied;   /* makes the value optional: "--name" alone means this, and "--name=VALUE" overrides it */
    struct cli_long_list *long_list;
    const struct cli_keys *keys; /* only with `list`; NULL if the program uses every item */
};

/* The caller sets the first group of members and leaves the others zero. */
struct options {
    int argc; /* without the program's name */
    char **argv;
    const struct cli_option *table;
    size_t count;
    /* Accept what getopt_long accepts: unambiguous abbreviations of names, "-cFILE", and groups such as "-hv".
     * Otherwise names must be exact, a short option is a dash and one letter, and "-5" or "-abc" is an operand. */
    bool gnu_syntax;
    /* Refuse a flag or a value that is given twice. They must be false or NULL at the start. */
    bool refuses_repeats;

    const struct cli_option *option; /* what options_next read: a row of the table, or NULL for an operand */
    const char *text;                /* the operand or the option's value; NULL for a flag */

    int next;            /* index into argv */
    const char *letters; /* the rest of a group of short options */
    bool only_operands;  /* "--" was read */
    uint64_t overridden; /* has the bit 1 << row if that option got a different value later; an alias has no bit */
};

/* Reads all arguments, stores the options where the table says, and appends the operands to the list.
 * Errors: ERR_USAGE, with a text that names the argument. */
MUST_CHECK int options_parse(struct options *parser, struct cli_list *operands, struct err *err);

/* Reads one option or operand. Use it when their order matters, or when there may be more than CLI_LIST_MAX operands.
 * Returns OPTIONS_MORE after it has stored the option and set parser->option and parser->text, 0 at the end, or
 * ERR_USAGE. After an error the caller may continue with the next call. */
#define OPTIONS_MORE 1
MUST_CHECK int options_next(struct options *parser, struct err *err);

#endif
