/* help: prints the help texts, which all come from the table of commands. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_HELP_H
#define ENFILADE_ORCHESTRATOR_CLI_HELP_H

#include "orchestrator/cli/command.h"
#include "orchestrator/cli/command_rows.h"
#include <stdio.h>

/* The commands that most people need, by task. */
void help_short(FILE *out);
/* Answers `enfilade help WORD` for a topic, "options", "--all" or "--list". Returns false for any other word. */
bool help_subject(FILE *out, const char *word);
/* The commands below a group. */
void help_group(FILE *out, const struct command_row *group);
/* One command with its options and example. */
void help_command(FILE *out, const struct command_row *row, const struct command *command);

#endif
