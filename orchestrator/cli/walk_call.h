/* walk_call: runs a walk for `open`, `run`, `sign` and `decrypt`, with their common options. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_WALK_CALL_H
#define ENFILADE_ORCHESTRATOR_CLI_WALK_CALL_H

#include "orchestrator/cli/cli.h"

struct walk_call {
    const char *config, *chain, *report, *wait, *reason, *approval_wait, *version;
    struct cli_list needs;
    struct key_operation key_operation; /* of `sign` and `decrypt` */
    bool explain, table, json, allows_swap;
    bool waits_while_busy;
    bool needs_report;  /* failing to write the report fails the command */
    struct err refused; /* the sink stores here why it failed */
};

/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): `c` is a member's name */
#define WALK_CALL_ROWS(type, c) \
    OPTION_TEXT(type, c.version, "version", "N", "Use this version of the secret, not the current one."), \
    OPTION_TEXT(type, c.chain, "chain", "FILE", "Use this chain. By default the command generates one from the " \
                "policy and the needs. Only for an entry of `operations` in client.yaml, it first tries a chain " \
                "that the configuration server stores."), \
    OPTION_LIST(type, c.needs, "need", "KEY=VALUE", "A requirement for the chain. Can be repeated: class=NAME, " \
                "regions=A,B, avoid_regions=A,B, near=REGION, min_regions=N, min_operators=N, min_vendors=N, " \
                "latency_ms=N", .keys = &cli_last_of_each_key), \
    OPTION_FLAG(type, c.explain, "explain", "Print on stderr why this chain was chosen."), \
    OPTION_TEXT(type, c.wait, "wait", "SPAN", "Retry while the network, clock, TPM or nodes are not ready, either " \
                "forever or for a duration such as 90s, 10m or 2h.", .implied = "forever"), \
    OPTION_TEXT(type, c.reason, "reason", "TEXT", "Your reason for the request, which approvers see."), \
    OPTION_TEXT(type, c.approval_wait, "wait-for-approval", "SPAN", "How long each stage waits for approvers " \
                "(default: as long as the policy allows). With 0, no approver is asked."), \
    OPTION_TEXT(type, c.report, "report", "FILE", "Write a JSON report with the session, each visit's link, log " \
                "entry and receipt, and failures."), \
    OPTION_FLAG(type, c.table, "table", "Print the visits as a table on stderr."), \
    OPTION_ALLOW_SWAP(type, c.allows_swap), OPTION_CONFIG(type, c.config), OPTION_JSON(type, c.json)
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

/* Converts the options that apply to every walk. *ret_wait_ms is that of --wait. ERR_USAGE, ERR_FORMAT. */
MUST_CHECK int walk_call_check(const struct walk_call *c, struct open_order *ret_order, uint64_t *ret_wait_ms,
                               struct err *err);
/* Returns ERR_CONFIG if this machine has only a person's or a node's configuration. */
MUST_CHECK int walk_call_check_workload(const struct walk_call *c, struct err *err);
/* Returns for how long busy nodes are waited for, or 0 if the deadline holds. wait_ms is from walk_call_check. */
uint64_t walk_call_busy_wait_ms(const struct walk_call *c, const struct enf *e, uint64_t wait_ms);
/* Opens the named secret and passes it to the sink (see walk/open.h). Prints progress and errors, and closes all
 * connections. Returns the exit code. */
int walk_call_run(struct walk_call *c, const char *name, open_begin begin, open_sink sink, void *arg);

#endif
