/* command: how a command describes its operands, options and help.
 *
 * command_table.h has a row for each command, with its path and summary. The row names a `struct command`, which is
 * defined in the file that implements the command:
 *
 *   struct arguments {
 *       const char *config, *from;
 *       bool json;
 *   };
 *   static const struct command_option options[] = {
 *       OPTION_TEXT(struct arguments, from, "from", "PATH", "Read the value from this file."),
 *       OPTION_CONFIG(struct arguments, config),
 *       OPTION_JSON(struct arguments, json),
 *   };
 *   const struct command command_secret_put = {
 *       .operands = "NAME", .operands_min = 1, .operands_max = 1,
 *       COMMAND_OPTIONS(struct arguments, options),
 *       .description = "...", .example = "enfilade secret put shop/db < password", .run = run,
 *   };
 *
 * The dispatcher parses the arguments into a `struct arguments`, answers --help, and calls `run`. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_COMMAND_H
#define ENFILADE_ORCHESTRATOR_CLI_COMMAND_H

#include "common/base/options.h"
#include <stddef.h>
#include <stdint.h>

#define COMMAND_OPTIONS_MAX 48
#define OPERANDS_ANY SIZE_MAX

enum option_kind { OPTION_KIND_FLAG, OPTION_KIND_TEXT, OPTION_KIND_LIST, OPTION_KIND_LONG_LIST };

struct command_option {
    const char *name;  /* without the dashes */
    const char *value; /* what the help calls the value, such as "FILE"; NULL for a flag */
    const char *help;  /* full sentences */
    enum option_kind kind;
    size_t offset;               /* of the member that receives it */
    char letter;                 /* the short form, or 0 */
    const char *implied;         /* see struct cli_option */
    const struct cli_keys *keys; /* likewise */
};

extern const struct cli_keys cli_first_of_each_key, cli_last_of_each_key;

/* These do not compile unless the member is a bool, a const char * or a kind of cli_list respectively. After the help
 * text, `.letter = ...`, `.implied = ...` and `.keys = ...` may follow. */
/* clang-format off */
#define OPTION_FLAG(type, member, option, ...) \
    {.name = option, .kind = OPTION_KIND_FLAG, \
     .offset = _Generic(((type *)0)->member, bool: offsetof(type, member)), .help = __VA_ARGS__}
#define OPTION_TEXT(type, member, option, value_name, ...) \
    {.name = option, .value = value_name, .kind = OPTION_KIND_TEXT, \
     .offset = _Generic(((type *)0)->member, const char *: offsetof(type, member)), .help = __VA_ARGS__}
#define OPTION_LIST(type, member, option, value_name, ...) \
    {.name = option, .value = value_name, .offset = offsetof(type, member), \
     .kind = _Generic(((type *)0)->member, struct cli_list: OPTION_KIND_LIST, \
                      struct cli_long_list: OPTION_KIND_LONG_LIST), .help = __VA_ARGS__}

#define OPTION_CONFIG(type, member) \
    OPTION_TEXT(type, member, "config", "FILE", "The client.yaml to use. See `enfilade help options` for the default.")
#define OPTION_JSON(type, member) OPTION_FLAG(type, member, "json", "Print results and errors as JSON.")
#define OPTION_ALLOW_SWAP(type, member) \
    OPTION_FLAG(type, member, "allow-swap", "Continue if memory cannot be locked. Secrets may then be written to swap.")

#define COMMAND_OPTIONS(type, table) \
    .options = (table), .option_count = sizeof(table) / sizeof((table)[0]), .arguments_size = sizeof(type)
/* clang-format on */

/* The arguments that are not options, in order. They point into argv, and at[count] is NULL. */
struct operands {
    const char *const *at;
    size_t count;
};

/* In the texts, the help wraps each line to its width, except lines that begin with a space. */
struct command {
    const char *operands; /* what follows the path in the usage line, such as "NAME --before N"; may be NULL */
    size_t operands_min, operands_max;
    const struct command_option *options;
    size_t option_count, arguments_size;
    const void *defaults;    /* first values for the members of the arguments that no option sets, or NULL */
    const char *description; /* before the options; may be NULL if the summary says everything */
    const char *notes;       /* after the options; may be NULL */
    const char *example;     /* one or more lines of shell, which are not wrapped */
    const char *exit_codes;  /* follows "Exit codes: "; NULL for the usual ones */
    bool locks_memory;       /* call secret_setup first, because the command handles keys or secrets */
    bool keeps_dashes;       /* the first `--` is an operand too, because what follows it is another program */
    bool is_evaluated; /* a shell evaluates the output, so a failure prints `false` unless a person or JSON reads it */
    /* Returns an exit code, or a negative error code with `err` set. The dispatcher then prints the error, as JSON if
     * --json was given, and exits with the error's exit code. */
    int (*run)(void *arguments, struct operands operands, struct err *err);
};

#endif
