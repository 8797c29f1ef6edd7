/* walk_call: what `enfilade open` and `enfilade run` share: from their options to a secret, or to an exit code. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_WALK_CALL_H
#define ENFILADE_ORCHESTRATOR_CLI_WALK_CALL_H

#include "orchestrator/cli/cli.h"

struct walk_call {
    const char *config, *chain, *report, *wait, *reason, *approval_wait;
    struct cli_list needs;
    struct usage key_operation; /* of `sign` and `decrypt` */
    bool explain, table, json;
    bool needs_report;  /* a report that cannot be written is a failure, and not only said */
    struct err refused; /* for the sink to say why it failed */
};

/* clang-format off */
#define WALK_CALL_OPTIONS(c) \
    {"config", .value = &(c).config}, {"chain", .value = &(c).chain}, {"need", .list = &(c).needs}, \
    {"explain", .flag = &(c).explain}, {"wait", .value = &(c).wait, .implied = "forever"}, \
    {"report", .value = &(c).report}, \
    {"reason", .value = &(c).reason}, {"wait-for-approval", .value = &(c).approval_wait}, \
    {"table", .flag = &(c).table}, {"json", .flag = &(c).json}

#define WALK_CALL_HELP \
    "  --config FILE    client.yaml (default: $ENFILADE_CONFIG, else /etc/enfilade/client.yaml)\n" \
    "  --chain FILE     use this chain definition; else the configuration server's, else one that the policy admits\n" \
    "  --need KEY=VALUE  what the chain must be like, several times: class=NAME, regions=A,B, avoid_regions=A,B,\n" \
    "                   near=REGION, min_regions=N, min_operators=N, min_vendors=N, latency_ms=N\n" \
    "  --explain        say on stderr why this chain was chosen\n" \
    "  --wait[=SPAN]    try again while network, clock, TPM or nodes are not ready: for ever, or for 90s, 10m, 2h\n" \
    "  --reason TEXT    why you ask, for approvers to read\n" \
    "  --wait-for-approval SPAN  at each stage (default: as long as the policy allows); 0: ask nobody\n" \
    "  --report FILE    write the walk as JSON: session, visits with link, entry and receipt, failures\n" \
    "  --table          print the walk as a table on stderr\n" \
    "  --json           errors as JSON on stderr\n"
/* clang-format on */

/* Opens the secret of that name into the sink (walk/open.h), says what there is to say, and closes all connections.
 * Returns the exit code. */
int walk_call_run(struct walk_call *c, const char *name, open_begin begin, open_sink sink, void *arg);

#endif
