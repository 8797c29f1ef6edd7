/* dispatch: finds the command that the arguments name, parses its options and runs it. */
#include "orchestrator/cli/dispatch.h"
#include "common/base/abort_unless.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/locked_heap.h"
#include "common/base/macros.h"
#include "common/base/openssl_exit.h"
#include "common/base/option_repeats.h"
#include "common/base/word_list.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/help.h"
#include "orchestrator/cli/warnings.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* What a command's options make of the arguments after its path. */
struct parsed {
    void *arguments;
    const char **operands;
    size_t operand_count;
    const char **options; /* their names, in the order in which they were given */
    size_t option_count;
    bool wants_help, wants_json, allows_swap;
    bool has_split_list; /* an argument begins or ends with a comma */
    struct err repeat;   /* about the last option that has lost a value; or code 0 */
};

static void parsed_done(struct parsed *p)
{
    free(p->arguments);
    free((void *)p->operands);
    free((void *)p->options);
}

static struct cli_option bind_option(const struct command_option *option, void *arguments)
{
    struct cli_option bound = {
        .name = option->name, .letter = option->letter, .implied = option->implied, .keys = option->keys};
    void *member = (char *)arguments + option->offset;
    if (option->kind == OPTION_KIND_FLAG)
        bound.flag = member;
    else if (option->kind == OPTION_KIND_TEXT)
        bound.value = member;
    else if (option->kind == OPTION_KIND_LIST)
        bound.list = member;
    else
        bound.long_list = member;
    return bound;
}

static int count_before_dashes(int argc, char **argv)
{
    int count = 0;
    while (count < argc && !str_equal(argv[count], "--"))
        count++;
    return count;
}

/* These run with the value that counts, and fail afterwards. */
static bool is_for_emergencies(const struct command_row *row)
{
    static const char *const paths[] = {"revoke", "halt", "secret restore", "node backup", "document status", "renew"};
    return row->topic == TOPIC_RECOVERY || word_list_has(paths, COUNT_OF(paths), row->path);
}

/* A service must still start if a unit or a wrapper overrides one of its options. */
static bool may_override_options(const struct command_row *row)
{
    return row->kind == COMMAND_WORKLOAD ? !str_equal(row->path, "enroll") : str_equal(row->path, "signer");
}

struct repeats {
    bool only_warns;
    struct err *err;
};

/* Whoever writes `--workloads a --workloads b` means both. */
static void on_repeat(const void *arg, const char *text)
{
    const struct repeats *r = arg;
    if (r->only_warns)
        warnings_add("%s", text);
    else
        (void)err_set(r->err, ERR_USAGE, "%s", text);
}

static void find_dropped_values(const struct command_row *row, const struct options *parser, struct parsed *p)
{
    if (p->wants_json)
        warnings_hold();

    option_repeats_report(parser, on_repeat, &(struct repeats){p->wants_help || may_override_options(row), &p->repeat});
}

static bool has_comma_at_edge(const char *text)
{
    return text != NULL && text[0] != '\0' && (text[0] == ',' || text[strlen(text) - 1] == ',');
}

/* Stops at --help. Without a row, it reports no dropped values. The caller calls parsed_done, also after an error. */
static int parse(const struct command_row *row, const struct command *command, int argc, char **argv, struct parsed *p,
                 struct err *err)
{
    *p = (struct parsed){.arguments = calloc(1, command->arguments_size + 1),
                         .operands = calloc((size_t)argc + 1, sizeof(const char *)),
                         .options = calloc((size_t)argc + 1, sizeof(const char *))};
    if (p->arguments == NULL || p->operands == NULL || p->options == NULL)
        return err_nomem(err);
    if (command->defaults != NULL)
        memcpy(p->arguments, command->defaults, command->arguments_size);

    struct cli_option table[COMMAND_OPTIONS_MAX + 2];
    ABORT_UNLESS(command->option_count <= COMMAND_OPTIONS_MAX);
    for (size_t i = 0; i < command->option_count; i++)
        table[i] = bind_option(&command->options[i], p->arguments);
    table[command->option_count] = (struct cli_option){"help", .flag = &p->wants_help, .letter = 'h'};
    table[command->option_count + 1] = (struct cli_option){"allow-swap", .flag = &p->allows_swap};

    const int own = command->keeps_dashes ? count_before_dashes(argc, argv) : argc;
    struct options parser = {.argc = own, .argv = argv, .table = table, .count = command->option_count + 2};
    while (!p->wants_help) {
        const int rc = options_next(&parser, err);
        if (rc < 0)
            return rc;
        if (rc != OPTIONS_MORE)
            break;
        p->has_split_list |= has_comma_at_edge(parser.text);
        if (parser.option == NULL) {
            p->operands[p->operand_count++] = parser.text;
            continue;
        }
        if (p->option_count < (size_t)argc)
            p->options[p->option_count++] = parser.option->name;
        if (str_equal(parser.option->name, "json"))
            p->wants_json = true;
    }
    for (int i = own; i < argc; i++)
        p->operands[p->operand_count++] = argv[i];

    if (row != NULL)
        find_dropped_values(row, &parser, p);
    return 0;
}

static struct {
    bool wants_json, is_evaluated;
    const char *const *options;
} running;

const char *const *dispatch_given_options(void)
{
    return running.options;
}

static int check_and_run(const struct command_row *row, const struct command *command, const struct parsed *p,
                         struct err *err)
{
    /* The message does not repeat an argument, because the user may have typed a secret there. */
    const bool has_too_many = p->operand_count > command->operands_max;
    if (has_too_many && p->has_split_list)
        return err_set(err, ERR_USAGE, "%s: too many arguments; write a list without spaces, as in alice,bob",
                       row->path);
    if (has_too_many || p->operand_count < command->operands_min)
        return err_set(err, ERR_USAGE, "%s: %s; the usage is `enfilade %s%s%s` (see --help)", row->path,
                       has_too_many ? "too many arguments" : "an argument is missing", row->path,
                       command->operands != NULL ? " " : "", command->operands != NULL ? command->operands : "");
    if (p->repeat.code != 0 && !is_for_emergencies(row))
        return err_set(err, ERR_USAGE, "%s: %.*s, so nothing was done. Give it once, with commas if it takes a list",
                       row->path, (int)strcspn(p->repeat.text, ";"), p->repeat.text);
    if (p->allows_swap)
        secret_allow_swap();
    if (command->locks_memory && secret_setup(err) != 0)
        return err_wrap(err, err->code, "unless --allow-swap lets secrets be swapped out, this needs locked memory");

    running.options = p->options;
    const int result = command->run(p->arguments, (struct operands){p->operands, p->operand_count}, err);
    if (result == EXIT_DONE && p->repeat.code != 0)
        return err_set(err, ERR_USAGE, "%s has run without one of your values: %s", row->path, p->repeat.text);
    if (p->repeat.code != 0)
        warnings_add("%s", p->repeat.text);
    return result;
}

int dispatch_finish(int result, const struct err *err)
{
    if (result < 0)
        result = cli_fail(err, running.wants_json);
    if (result != EXIT_DONE && running.is_evaluated && !running.wants_json && !isatty(STDOUT_FILENO))
        (void)puts("false");

    warnings_flush();
    return result;
}

static int run_command(const struct command_row *row, const struct command *command, int argc, char **argv)
{
    CLEANUP(parsed_done) struct parsed p;
    struct err err = {0};

    int result = parse(row, command, argc, argv, &p, &err);
    running.wants_json = p.wants_json;
    running.is_evaluated = command->is_evaluated;

    if (result == ERR_USAGE)
        result = cli_usage("%s", err.text);
    else if (result == 0 && p.wants_help)
        help_command(stdout, row, command);
    else if (result == 0)
        result = check_and_run(row, command, &p, &err);

    return dispatch_finish(result, &err);
}

/* Options may also precede the last words of a path, as in `approve --key FILE yes ID`. Only a command's own options
 * tell such a word from an option's value, so this parses the arguments as `command` would. If its operands then begin
 * with `words`, the function removes these from argv and returns true. */
static bool take_words(const struct command *command, const char *words, int *argc, char **argv)
{
    CLEANUP(parsed_done) struct parsed p;
    size_t count = 0;
    (void)parse(NULL, command, *argc, argv, &p, &(struct err){0}); /* the command itself reports wrong options */

    for (; count < p.operand_count && words[0] != '\0'; count++) {
        const size_t len = strcspn(words, " ");
        if (strlen(p.operands[count]) != len || memcmp(p.operands[count], words, len) != 0)
            break;
        words += words[len] == ' ' ? len + 1 : len;
    }

    const bool matches = words[0] == '\0';
    if (matches) {
        int kept = 0;
        size_t removed = 0;
        for (int i = 0; i < *argc; i++) {
            if (removed < count && argv[i] == p.operands[removed])
                removed++;
            else
                argv[kept++] = argv[i];
        }
        argv[kept] = NULL;
        *argc = kept;
    }
    return matches;
}

static const struct command *command_of(const struct dispatch_program *program, const struct command_row *row)
{
    return program->commands[row - command_rows];
}

static bool is_help(const char *word)
{
    return str_equal(word, "--help") || str_equal(word, "-h") || str_equal(word, "help");
}

/* Runs the row that the first `used` arguments after the program's name have named, or one below it. */
static int run_row(const struct dispatch_program *program, const struct command_row *row, int used, int all_count,
                   char **all)
{
    int argc = all_count - 1 - used;
    char **argv = all + 1 + used;
    if (row->kind == COMMAND_GROUP && (argc == 0 || is_help(argv[0]))) {
        help_group(argc == 0 ? stderr : stdout, row);
        return argc == 0 ? EXIT_USAGE : EXIT_DONE;
    }

    const bool begins_with_option = argc > 0 && argv[0][0] == '-';
    bool has_commands_elsewhere = false;
    if (begins_with_option) {
        for (size_t i = 0; i < command_row_count; i++) {
            const char *words = command_rows_below(&command_rows[i], row);
            const struct command *below = program->commands[i];
            if (words != NULL && below != NULL && take_words(below, words, &argc, argv))
                return run_command(&command_rows[i], below, argc, argv);
            if (words != NULL && below == NULL && command_rows[i].kind == COMMAND_ADMIN)
                has_commands_elsewhere = true;
        }
    }

    if (command_of(program, row) != NULL)
        return run_command(row, command_of(program, row), argc, argv);
    if (row->kind != COMMAND_GROUP || has_commands_elsewhere)
        return program->hand_over(all);
    if (begins_with_option)
        return cli_usage("%s: name one of its commands before the options", row->path);
    return cli_usage("%s: unknown command '%s'", row->path, argv[0]);
}

static int run(const struct dispatch_program *program, int argc, char **argv)
{
    if (argc < 2) {
        help_short(stderr);
        return EXIT_USAGE;
    }
    if (str_equal(argv[1], "--version")) {
        (void)printf("%s " ENFILADE_VERSION "\n", program->name);
        return EXIT_DONE;
    }

    if (is_help(argv[1])) {
        if (argc == 2 || is_help(argv[2])) {
            help_short(stdout);
            return EXIT_DONE;
        }
        if (help_subject(stdout, argv[2]))
            return EXIT_DONE;
        static char help_option[] = "--help"; /* `help secret put` means `secret put --help` */
        memmove((void *)(argv + 1), (void *)(argv + 2), (size_t)(argc - 2) * sizeof(argv[0]));
        argv[argc - 1] = help_option;
    }

    int used;
    const struct command_row *row = command_rows_find(argc - 1, argv + 1, &used);
    if (row == NULL)
        return cli_usage("unknown command '%s'", argv[1]);
    return run_row(program, row, used, argc, argv);
}

int dispatch_main(const struct dispatch_program *program, int argc, char **argv)
{
    struct err err = {0};
    if (file_hold_standard(&err) != 0)
        return cli_fail(&err, false);

    openssl_exit_keep_state();
    secret_choose_heap(&locked_heap_openssl);         /* also for the commands that call enf_open */
    const char *swap = getenv("ENFILADE_ALLOW_SWAP"); /* for all commands, and for scripts that call them */
    if (swap != NULL && str_equal(swap, "1"))
        secret_allow_swap();

    const int exit_code = run(program, argc, argv);
    if (fflush(stdout) == 0 && ferror(stdout) == 0)
        return exit_code;
    (void)fputs("enfilade: the output could not be written\n", stderr);
    return exit_code != EXIT_DONE ? exit_code : EXIT_INTERNAL;
}
