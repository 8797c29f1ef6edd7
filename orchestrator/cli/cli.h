/* cli: what all commands share: the default configuration, errors and output. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_H
#define ENFILADE_ORCHESTRATOR_CLI_H

#include "common/base/bytes.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/walk/open.h"
#include <stdio.h>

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
int cli_fail_with(int code, const char *message, bool json); /* the same for a text of any length */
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
