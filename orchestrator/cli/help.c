/* help: prints the help texts, which all come from the table of commands. */
#include "orchestrator/cli/help.h"
#include <ctype.h>
#include <string.h>

#define WIDTH 100
#define SHORT_COLUMN 20  /* where summaries begin in the short help */
#define LONG_COLUMN 27   /* and in the other lists, which have longer paths */
#define OPTION_COLUMN 26 /* where the descriptions of options begin */
#define ALLOW_SWAP_HELP "Continue if memory cannot be locked. Secrets may then be written to swap."
#define USUAL_EXIT_CODES "0 done, 1 internal, 2 usage or configuration, 3 denied, 4 unavailable, 5 integrity."

static const struct {
    const char *name, *heading;
} topics[TOPIC_COUNT] = {
    [TOPIC_WORKLOADS] = {"workloads", "Use secrets on a workload"},
    [TOPIC_SECRETS] = {"secrets", "Store secrets"},
    [TOPIC_POLICIES] = {"policies", "Write policies"},
    [TOPIC_JOINING] = {"joining", "Start or join a network"},
    [TOPIC_CHANGES] = {"changes", "Change a network"},
    [TOPIC_OPERATING] = {"operating", "Operate a network"},
    [TOPIC_APPROVING] = {"approving", "Approve requests"},
    [TOPIC_AUDITING] = {"auditing", "Audit"},
    [TOPIC_TRYING] = {"trying", "Try it out"},
    [TOPIC_NODES] = {"nodes", "Maintain a node and its keys"},
    [TOPIC_RECOVERY] = {"recovery", "Recover from a loss"},
    [TOPIC_EVIDENCE] = {"attesting", "Work with evidence, builds and tokens"},
    [TOPIC_FILES] = {"files", "Work with files, without a connection to the nodes"},
};

static const char common_options[] =
    "Options and operands may come in any order. Write a value as `--name VALUE` or `--name=VALUE`. Names cannot be "
    "abbreviated. Everything after `--` is an operand.\n"
    "\n"
    "A list such as `--workloads a,b` is one value. A command refuses two different values for an option that takes "
    "one, or for one KEY of an option that can be repeated. `revoke`, `halt`, backups, restores and renewals of the "
    "status use the last one, and fail afterwards. `signer` and the commands that use secrets on a workload use the "
    "last one, and warn.\n"
    "\n"
    "--config FILE names the client.yaml, which says how to reach a network and whom to trust. The default is "
    "$ENFILADE_CONFIG. If that is not set, a workload's commands use /etc/enfilade/client.yaml. The other commands "
    "use the first of these files that exists:\n"
    "  ~/.config/enfilade/client.yaml  which `connect` writes; $XDG_CONFIG_HOME replaces ~/.config\n"
    "  /etc/enfilade/client.yaml       which `enroll` writes\n"
    "  /etc/enfilade/operator.yaml     on a node's host\n"
    "\n"
    "Every command accepts --allow-swap, and then continues if memory cannot be locked.\n"
    "\n"
    "A KEY that signs is an Ed25519 key in a PEM file, an SSH key file, ssh-agent (give the .pub file) or a PKCS#11 "
    "token. It may be in a FIDO2 device or a smart card, if the network has the marked line that `enfilade connect` "
    "prints. Passphrases and PINs are read from the terminal. Whoever can use your ssh-agent can sign, so do not "
    "forward it. An unmarked key in ssh-agent signs only texts below 256 KiB. A token's "
    "URI, as in 'pkcs11:token=LABEL;object=LABEL?module-path=LIBRARY', needs libp11-kit0 and has these attributes:\n"
    "  token, serial, manufacturer, model  select exactly one token\n"
    "  object, id                          select exactly one key, whose public key is in the token too\n"
    "  module-path                         the token's library; required\n"
    "  pin-source                          a file with the PIN, which only its owner can read\n"
    "A KEY may also be a file with such a URI. It must have mode 0600, and belong to you or to root.\n"
    "\n"
    "On a connected machine, a command signs only if a majority of the nodes answers and has the same root. A command "
    "that only reads warns and continues. Exit code 0 after publishing means that a majority has the document. With "
    "--offline, a command uses the documents that it fetched last, and writes its result to a file.\n"
    "\n"
    "--json prints the result as JSON on stdout, unless the result is a secret or a signature. An error becomes an "
    "object on stderr, with the keys `error`, `text` and `exit_code`. Warnings about options are in its list "
    "`warnings`. After a success they are in an object on stderr too.\n"
    "\n"
    "Exit codes: " USUAL_EXIT_CODES " A command's help names any others that it has.";

/* Returns how much of the line fits into `room` columns without splitting a word. A longer first word is kept whole. */
static size_t fitting_len(const char *line, size_t len, size_t room)
{
    if (len <= room)
        return len;
    const char *space = memrchr(line, ' ', room + 1);
    return space != NULL ? (size_t)(space - line) : strcspn(line, " \n");
}

/* Prints the text and a newline. The output is at `column` now, and further lines begin at `indent`. */
static void print_wrapped(FILE *out, const char *text, size_t column, size_t indent)
{
    for (;;) {
        size_t len = strcspn(text, "\n");
        if (text[0] != ' ')
            len = fitting_len(text, len, WIDTH - column);
        (void)fprintf(out, "%.*s\n", (int)len, text);
        if (text[len] == '\0' || text[len + 1] == '\0')
            return;

        text += len + 1;
        column = indent;
        (void)fprintf(out, "%*s", (int)indent, "");
    }
}

static void print_paragraphs(FILE *out, const char *text)
{
    if (text == NULL)
        return;
    (void)fputc('\n', out);
    print_wrapped(out, text, 0, 0);
}

static void print_row(FILE *out, const struct command_row *row, int column)
{
    (void)fprintf(out, "  %-*s%s\n", column - 2, row->path, row->summary);
}

/* Prints nothing if the topic has no such command. */
static void print_topic(FILE *out, enum command_topic topic, bool is_short)
{
    bool has_heading = false;
    for (size_t i = 0; i < command_row_count; i++) {
        const struct command_row *row = &command_rows[i];
        if (row->topic != topic || row->kind == COMMAND_GROUP || (is_short && row->visibility != SHOWN))
            continue;
        if (!has_heading)
            (void)fprintf(out, "\n%s:\n", topics[topic].heading);
        has_heading = true;
        print_row(out, row, is_short ? SHORT_COLUMN : LONG_COLUMN);
    }
}

static void print_topics(FILE *out, bool is_short)
{
    (void)fputs("enfilade COMMAND ...: use and manage secrets that HSMs release only to attested workloads\n", out);
    for (enum command_topic topic = 0; topic < TOPIC_COUNT; topic++)
        print_topic(out, topic, is_short);
}

void help_short(FILE *out)
{
    print_topics(out, true);
    (void)fputs("\n`enfilade COMMAND --help` explains a command, and `enfilade help options` the common options.\n"
                "`enfilade help --all` lists all commands, and `enfilade help TOPIC` those of one topic:",
                out);
    for (size_t i = 0; i < TOPIC_COUNT; i++)
        (void)fprintf(out, "%s%s", i % 7 == 0 ? "\n  " : "  ", topics[i].name);
    (void)fputs("\n`enfilade --version` prints the version.\nExit codes: " USUAL_EXIT_CODES "\n", out);
}

bool help_subject(FILE *out, const char *word)
{
    if (strcmp(word, "--all") == 0) {
        print_topics(out, false);
        return true;
    }

    if (strcmp(word, "--list") == 0) { /* the man page and the completion are generated from this */
        for (size_t i = 0; i < command_row_count; i++)
            (void)fprintf(out, "%s\n", command_rows[i].path);
        return true;
    }

    if (strcmp(word, "options") == 0) {
        (void)fputs("enfilade help options: what all commands have in common\n", out);
        print_paragraphs(out, common_options);
        return true;
    }

    for (enum command_topic topic = 0; topic < TOPIC_COUNT; topic++) {
        if (strcmp(word, topics[topic].name) == 0) {
            (void)fprintf(out, "enfilade help %s: `enfilade COMMAND --help` explains each of these\n", word);
            print_topic(out, topic, false);
            return true;
        }
    }
    return false;
}

static void print_usage_line(FILE *out, const struct command_row *row, const char *operands)
{
    (void)fprintf(out, "enfilade %s", row->path);
    if (operands != NULL)
        (void)fprintf(out, " %s", operands);
    (void)fprintf(out, ": %c%s\n", tolower((unsigned char)row->summary[0]), row->summary + 1);
}

static void print_commands_below(FILE *out, const struct command_row *parent, bool are_rare)
{
    bool has_heading = false;
    for (size_t i = 0; i < command_row_count; i++) {
        const struct command_row *row = &command_rows[i];
        if (row->kind == COMMAND_GROUP || command_rows_below(row, parent) == NULL ||
            (row->visibility == RARE) != are_rare)
            continue;
        if (!has_heading)
            (void)fputs(are_rare ? "\nRarely needed:\n" : "\nCommands, each with its own --help:\n", out);
        has_heading = true;
        print_row(out, row, LONG_COLUMN);
    }
}

void help_group(FILE *out, const struct command_row *group)
{
    print_usage_line(out, group, "COMMAND");
    print_commands_below(out, group, false);
    print_commands_below(out, group, true);
}

static void print_option(FILE *out, const struct command_option *option)
{
    int len = fprintf(out, "  --%s", option->name);
    if (option->implied != NULL)
        len += fprintf(out, "[=%s]", option->value);
    else if (option->value != NULL)
        len += fprintf(out, " %s", option->value);
    if (option->letter != '\0')
        len += fprintf(out, ", -%c", option->letter);

    if (len > OPTION_COLUMN - 2) {
        (void)fputc('\n', out);
        len = 0;
    }
    (void)fprintf(out, "%*s", OPTION_COLUMN - len, "");
    print_wrapped(out, option->help, OPTION_COLUMN, OPTION_COLUMN);
}

static void print_example(FILE *out, const char *lines)
{
    (void)fputs("\nExample:\n", out);
    while (lines[0] != '\0') {
        const size_t len = strcspn(lines, "\n");
        (void)fprintf(out, "  %.*s\n", (int)len, lines);
        lines += lines[len] == '\n' ? len + 1 : len;
    }
}

void help_command(FILE *out, const struct command_row *row, const struct command *command)
{
    static const char exit_heading[] = "Exit codes: ";
    print_usage_line(out, row, command->operands);
    print_paragraphs(out, command->description);

    if (command->option_count > 0 || command->locks_memory)
        (void)fputs("\nOptions:\n", out);
    for (size_t i = 0; i < command->option_count; i++)
        print_option(out, &command->options[i]);
    if (command->locks_memory)
        print_option(out, &(struct command_option){.name = "allow-swap", .help = ALLOW_SWAP_HELP});

    print_paragraphs(out, command->notes);
    print_commands_below(out, row, false);
    print_example(out, command->example);

    (void)fprintf(out, "\n%s", exit_heading);
    print_wrapped(out, command->exit_codes != NULL ? command->exit_codes : USUAL_EXIT_CODES, strlen(exit_heading), 0);
}
