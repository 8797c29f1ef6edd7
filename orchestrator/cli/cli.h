/* cli: what all verbs of the program share: options, errors and output. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_H
#define ENFILADE_ORCHESTRATOR_CLI_H

#include "common/base/bytes.h"
#include "common/base/options.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/walk/open.h"
#include <stdio.h>

/* Each verb gets the arguments after its own name and returns an exit code. These are the verbs that
 * a workload runs. The administration tools declare theirs in their own directory. */
typedef int (*cli_verb)(int argc, char **argv);
int verb_run(int argc, char **argv);
int verb_list(int argc, char **argv);
int verb_agent(int argc, char **argv);
int verb_sign(int argc, char **argv);
int verb_decrypt(int argc, char **argv);

struct cli_sub {
    const char *name;
    cli_verb run;
};
/* Finds argv[0] among the subverbs and runs it; --help or none prints help. */
int cli_dispatch(int argc, char **argv, const struct cli_sub *subs, size_t count, const char *help);

#define CLI_ALLOW_SWAP_HELP                                                                                            \
    "  --allow-swap     Continue if memory cannot be locked. Secrets may then be written to swap.\n"

#define CLI_GO (-1)
#define CLI_OPTIONS_MAX 48 /* in the table of one command */
/* Options anywhere before "--"; the rest goes to words in order, also "-". Returns CLI_GO, or the exit code to leave
 * with (help was printed, or an error that names the option and the remedy). */
int cli_parse(int argc, char **argv, const struct cli_option *options, size_t count, const char *help,
              struct cli_list *words);
/* The same for a command that takes more than CLI_LIST_MAX operands. They are appended to operands[..operand_max]. */
int cli_parse_many(int argc, char **argv, const struct cli_option *options, size_t count, const char *help,
                   const char **operands, size_t operand_max, size_t *operand_count);

const char *cli_named_config(const char *given); /* --config, else $ENFILADE_CONFIG, else NULL */
/* The configuration of a workload: --config, else $ENFILADE_CONFIG, else /etc/enfilade/client.yaml. */
const char *cli_workload_config(const char *given);
/* The configuration of a person: --config, else $ENFILADE_CONFIG, else the first that exists of cli_user_config,
 * /etc/enfilade/client.yaml and /etc/enfilade/operator.yaml. */
const char *cli_config(const char *given);
/* enfilade/client.yaml in $XDG_CONFIG_HOME or ~/.config, whether it exists or not. NULL if there is no home directory.
 */
const char *cli_user_config(void);
/* Prints "enfilade: text" (or with json an object) on stderr; returns the exit code of the error. */
int cli_fail(const struct err *err, bool json);
int cli_usage(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Prints b to stdout, or its failure. Returns the exit code. */
int cli_print(struct buf *b);
/* What a converter (text_u64, …) said of an option or argument: its ERR_FORMAT is wrong use, no altered file. Returns
 * the code. */
MUST_CHECK int cli_value(int rc, struct err *err);
/* "30d", "12h", "90m", "20s": a span in ms. ERR_USAGE. */
MUST_CHECK int cli_span(const char *text, const char *option, uint64_t *ret_ms, struct err *err);
/* Seconds, not milliseconds, stand in documents. */
uint64_t cli_now_s_ms(void);

#endif
