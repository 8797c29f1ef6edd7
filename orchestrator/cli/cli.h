/* cli: helpers that all commands share, to find the configuration, convert arguments, and print output and errors. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_H
#define ENFILADE_ORCHESTRATOR_CLI_H

#include "common/base/bytes.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/walk/open.h"
#include <stdio.h>

const char *cli_named_config(const char *given); /* --config, else $ENFILADE_CONFIG, else NULL */
/* Returns the path of a workload's configuration: --config, else $ENFILADE_CONFIG, else /etc/enfilade/client.yaml. */
const char *cli_workload_config(const char *given);
/* Returns the path of a person's configuration: --config, else $ENFILADE_CONFIG, else the first that exists of
 * cli_user_config, /etc/enfilade/client.yaml and /etc/enfilade/operator.yaml. */
const char *cli_config(const char *given);
/* Returns the path of enfilade/client.yaml in $XDG_CONFIG_HOME or ~/.config, even if the file does not exist. Returns
 * NULL if there is no home directory. */
const char *cli_user_config(void);

/* Prints the error on stderr, as "enfilade: text" or as a JSON object, and returns its exit code. */
int cli_fail(const struct err *err, bool json);
int cli_fail_with(int code, const char *message, bool json); /* the same for a text of any length */
/* Prints the message on stderr with a reference to --help, and returns EXIT_USAGE. */
int cli_usage(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Prints b to stdout and frees it. If b has failed, it prints an error instead. Returns the exit code. */
int cli_print(struct buf *b);

/* Takes the result of parsing an option or argument, for example with text_u64. It turns ERR_FORMAT into ERR_USAGE,
 * also in *err, because the user has mistyped and no file is damaged. Any other code is returned unchanged. */
MUST_CHECK int cli_value(int rc, struct err *err);
/* Parses a positive duration such as "30d", "12h", "90m" or "20s". Errors: ERR_USAGE, which names the option. */
MUST_CHECK int cli_span(const char *text, const char *option, uint64_t *ret_ms, struct err *err);
/* Returns the current time in milliseconds, rounded down to a second, because documents hold whole seconds. */
uint64_t cli_now_s_ms(void);

#endif
