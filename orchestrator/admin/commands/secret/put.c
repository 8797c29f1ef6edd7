/* put: `enfilade secret put`, which reads its options and the value, and reports what was stored. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/value_text.h"
#include "common/documents/lifetime.h"
#include "orchestrator/admin/commands/secret/show.h"
#include "orchestrator/admin/commands/secret/sole_readers.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/client/remote/remote_policies.h"
#include "orchestrator/client/terminal.h"
#include <inttypes.h>

#define PLAN_FRESH_MS 2000 /* after a longer wait for the value, the documents are fetched again */
#define RANDOM_MIN 16u
#define RANDOM_MAX 4096u
#define OUTPUT_MAX ((size_t)256 * 1024)

enum { EXIT_STORED = 6, EXIT_UNKNOWN = 7 };

struct put_command {
    struct named_options options;
    const char *from, *expires, *if_version, *key_reference, *random;
    bool if_absent, is_text, is_dry_run;
    uint64_t random_len;        /* from random */
    struct token_key token_key; /* from key_reference */
    struct put put;
};

/* A script that runs twice must not replace a key in silence, so --random replaces only a version that is named. */
static int require_new_name(struct put *p, struct err *err)
{
    const struct remote_secret *held = &p->plan.held;
    if (held->current != NULL)
        return err_set(
            err, ERR_STALE,
            "'%s' exists, so nothing was stored. To replace it with a random value, add --if-version %" PRIu64
            "; to keep it, add --if-absent",
            p->name, held->current->version);

    if (held->count > 0)
        return put_version_check_set_aside(p, held, err);
    p->condition = PUT_IF_VERSION; /* with 0, so that only one of two such commands succeeds */
    return 0;
}

/* This happens once, so every attempt of put_version_store seals the same value. */
static int get_value(struct put_command *c, struct err *err)
{
    struct put *p = &c->put;
    if (c->key_reference != NULL)
        return token_key_value(&c->token_key, &p->value, err);
    if (c->random != NULL)
        return value_generate((size_t)c->random_len, c->is_text, &p->value, err);
    return value_open(p->name, c->from, &p->value, err);
}

/* Only somebody who is about to type the value is asked, so that no script meets a question. */
static int confirm_other_prefix(const struct put_command *c, struct err *err)
{
    const bool is_typed = c->from == NULL && c->random == NULL && c->key_reference == NULL && terminal_has_input();
    if (!is_typed || c->is_dry_run)
        return 0;

    warnings_flush();
    if (terminal_declines("Put it under that policy? [y/N] "))
        return err_set(err, ERR_USAGE, "nothing was stored; without --policy, a new name gets its prefix's policy");
    return 0;
}

static int store(struct put_command *c, struct err *err)
{
    struct put *p = &c->put;
    c->options.is_selective = true;
    TRY(named_open(&c->options, &p->remote, err));
    if (p->choices.policy != NULL && name_ok(bytes_str(p->choices.policy)))
        remote_policies_select(p->remote, p->choices.policy);

    TRY(put_version_plan(p, err)); /* before anybody types a value */
    if (c->random != NULL && p->condition == PUT_ALWAYS)
        TRY(require_new_name(p, err));
    TRY(put_version_check_condition(p, err));
    TRY(put_version_check_rules(p, err));

    uint64_t planned_ms = clock_system_monotonic_ms();
    if (inherited_warn_of_policy(p->remote, &p->plan, &p->choices))
        TRY(confirm_other_prefix(c, err));
    TRY(inherited_confirm(&p->notice.needs_answer, err));
    if (c->key_reference != NULL && c->if_version == NULL)
        TRY(token_key_confirm(&c->token_key, p->remote, p->name, &p->plan.held, err));
    if (c->is_dry_run)
        return 0;

    TRY(get_value(c, err));
    if (clock_system_monotonic_ms() - planned_ms > PLAN_FRESH_MS)
        TRY(put_version_plan(p, err));
    return put_version_store(p, err);
}

/* ---- the result */

static void write_json(const struct put *p, struct buf *out)
{
    struct json j = json_begin(out);
    json_text(&j, "name", p->name);
    json_number(&j, "version", p->version);
    json_flag(&j, "changed", true);
    json_hex(&j, "envelope", BYTES_OF(p->plan.secret.id));
    json_text(&j, "policy", p->plan.policy->name);
    json_text(&j, "expires", time_text(p->envelope->expires_ms).text);
    secret_tolerance_write_json(&p->tolerance, &j);

    show_write_stages(&p->envelope->envelope, &j);

    named_report_missing(p->remote, "the new version", &j);
    json_end(&j);
}

static void write_rules(const struct put *p, struct buf *out)
{
    const struct policy *policy = &p->plan.policy->policy;
    struct json j = json_begin(out);
    json_text(&j, "policy", policy->name);
    json_text(&j, "operation", p->plan.operation);
    json_text(&j, "weakest", policy->templates[0].name[0] != '\0' ? p->plan.stages[0].template : "");
    json_end(&j);
}

/* Returns why no workload can open the new version now, or NULL. */
static const char *why_closed(const struct put *p)
{
    if (p->closed.why[0] != '\0')
        return p->closed.why;
    return p->tolerance.nodes.margin < 0 ? p->tolerance.nodes.why : NULL;
}

static void write_text(const struct put_command *c, struct buf *out)
{
    const struct put *p = &c->put;
    const int failures = p->tolerance.nodes.margin;
    named_report_missing(p->remote, "the new version", NULL);

    buf_printf(out, "Stored %s, version %" PRIu64 ", under policy %s.", p->name, p->version, p->plan.policy->name);
    if (failures >= 0)
        buf_printf(out, " It tolerates %d node failure%s.", failures, description_plural((size_t)failures));
    if (p->envelope->expires_ms < LIFETIME_ENDLESS)
        buf_printf(out, " It %s.", named_expiry(p->envelope->expires_ms).text);
    if (earlier_is_withdrawn(p->choices.earlier) && p->plan.held.current != NULL)
        buf_str(out, " The earlier versions are withdrawn.");
    if (c->random != NULL && !c->is_text)
        buf_str(out, " The value is binary, as for a key. A password or a variable needs --text.");
    buf_str(out, "\n");

    if (p->is_weakened && failures > 0 && p->tolerance.loses_shares)
        secret_tolerance_write_losses(&p->tolerance, out);

    struct access_findings readers = {.count = 0};
    sole_readers_add(&readers, p);
    sole_readers_write(&readers, c->key_reference != NULL ? "use it" : "read it", out);
}

static void write_kept(const struct put *p, bool is_json, struct buf *out)
{
    if (!is_json) {
        buf_printf(out, "%s has version %" PRIu64 " already. Nothing was stored.\n", p->name, p->found);
        return;
    }

    struct json j = json_begin(out);
    json_text(&j, "name", p->name);
    json_number(&j, "version", p->found);
    json_flag(&j, "changed", false);
    json_end(&j);
}

static int fail(const struct put *p, bool is_json, struct err *err)
{
    if (p->stored == PUT_STORED_NO)
        return named_fail(err, is_json, (int)err_exit(err->code), "stored", "no");
    if (p->stored == PUT_STORED_YES)
        return named_fail(err, is_json, EXIT_STORED, "stored", "yes");

    (void)err_wrap(err, err->code,
                   "version %" PRIu64 " reached too few nodes, but may still take effect; see `enfilade secret "
                   "history`, or put it again",
                   p->unconfirmed);
    return named_fail(err, is_json, EXIT_UNKNOWN, "stored", "unknown");
}

static void warn_after_success(const struct put_command *c)
{
    const struct put *p = &c->put;
    if (why_closed(p) != NULL)
        (void)fprintf(stderr,
                      "enfilade: warning: no workload can open %s now, because %s. See `enfilade network status`\n",
                      p->name, why_closed(p));

    if (p->choices.token_key != NULL)
        return;
    if (p->is_weakened && p->tolerance.nodes.margin == 0)
        (void)fprintf(stderr,
                      "enfilade: warning: the failure of one node can close %s: %s. `enfilade network status` shows "
                      "which nodes or links are unavailable. If `enfilade secret show` says the same once they work, "
                      "store it again\n",
                      p->name, p->tolerance.nodes.why);
    if (c->random == NULL)
        value_warn(&p->value);
}

/* ---- the command */

static int read_token_key(struct put_command *c, struct err *err)
{
    struct put *p = &c->put;
    if (c->from != NULL)
        return err_set(err, ERR_USAGE, "secret put: --token-key takes the place of --from");

    TRY(token_key_parse(c->key_reference, p->name, &c->token_key, err));
    if (p->choices.policy != NULL && !str_equal(p->choices.policy, c->token_key.policy))
        return err_set(err, ERR_USAGE, "--policy: this key works only under the policy %s, which `node key` was given",
                       c->token_key.policy);

    p->choices.token_key = &c->token_key;
    p->choices.policy = c->token_key.policy;
    return 0;
}

static int read_random(struct put_command *c, struct err *err)
{
    if (c->random == NULL && c->is_text)
        return err_set(err, ERR_USAGE, "secret put: --text needs --random");
    if (c->random == NULL)
        return 0;
    if (c->from != NULL || c->key_reference != NULL)
        return err_set(err, ERR_USAGE, "secret put: give only one of --random, --from and --token-key");
    return cli_value(text_u64(c->random, "--random", RANDOM_MIN, RANDOM_MAX, &c->random_len, err), err);
}

/* An extra operand is usually the value, so this counts the operands and says where the value belongs. */
static int read_arguments(struct put_command *c, struct operands operands, struct err *err)
{
    struct put *p = &c->put;
    if (operands.count != 1)
        return err_set(err, ERR_USAGE,
                       "secret put: give exactly one name; the value is read from stdin or from a prompt");

    p->name = operands.at[0];
    p->is_quiet = c->options.json;
    TRY(named_check_name(p->name, err));
    TRY(read_random(c, err));
    if (c->key_reference != NULL)
        TRY(read_token_key(c, err));

    TRY(lifetimes_parse(c->expires != NULL ? c->expires : "never", &p->lifetime_ms, err));
    if (c->if_absent && c->if_version != NULL)
        return err_set(err, ERR_USAGE, "secret put: give either --if-absent or --if-version");

    if (c->if_absent)
        p->condition = PUT_IF_ABSENT;
    if (c->if_version == NULL)
        return 0;
    p->condition = PUT_IF_VERSION;
    return cli_value(text_u64(c->if_version, "--if-version", 0, INT64_MAX, &p->expected, err), err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct put_command *c = arguments;
    struct put *p = &c->put;
    TRY(read_arguments(c, operands, err));

    CLEANUP(buf_done) struct buf out;
    buf_init(&out, OUTPUT_MAX);
    int rc = store(c, err);
    if (rc == 0 && c->is_dry_run) {
        write_rules(p, &out);
    } else if (rc == 0) {
        if (c->options.json)
            write_json(p, &out);
        else
            write_text(c, &out);
        warn_after_success(c);
    }
    if (p->stored != PUT_STORED_NO && p->plan.warning != NULL)
        (void)fprintf(stderr, "enfilade: warning: %s\n", put_plan_warning(&p->plan, p->version).text);

    const bool exists = rc == ERR_STALE && c->if_absent && p->found > 0 && p->stored == PUT_STORED_NO;
    const bool is_kept = exists && p->difference.code == 0;
    if (exists && !is_kept && p->plan.held.current != NULL && p->plan.held.current->expires_ms <= now_ms())
        (void)err_set(err, rc,
                      "'%s' exists, but %s. To replace it, give --if-version %" PRIu64 " instead of --if-absent",
                      p->name, p->difference.text, p->found);
    else if (exists && !is_kept)
        (void)err_set(err, rc, "%s. Leave out that option to keep the secret as it is, or --if-absent to replace it",
                      p->difference.text);
    if (is_kept)
        write_kept(p, c->options.json, &out);

    int exit_code = rc == 0 || is_kept ? cli_print(&out) : fail(p, c->options.json, err);
    if (rc == 0 && exit_code != EXIT_DONE && !c->is_dry_run) /* only the output has failed */
        exit_code = EXIT_STORED;

    put_version_done(p);
    remote_close(p->remote);
    return exit_code;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct put_command, from, "from", "PATH",
                "Store this file, whatever its bytes are, or this directory, which `secret get --to` unpacks. With "
                "/dev/stdin, nothing that comes from stdin is refused for its form."),
    OPTION_TEXT(
        struct put_command, random, "random", "BYTES",
        "Store 16 to 4096 random bytes, which are never shown, and do not read stdin. If the secret exists, this "
        "needs --if-version or --if-absent."),
    OPTION_FLAG(struct put_command, is_text, "text", "With --random, use only letters and digits, as for a password."),
    OPTION_TEXT(struct put_command, key_reference, "token-key", "LINE",
                "In place of a value, store the reference to a key in an HSM that `enfilade node key` printed. "
                "Separate the lines of several nodes by spaces. Giving a name another key, or leaving a node out, "
                "needs --if-version."),
    OPTION_TEXT(struct put_command, put.choices.policy, "policy", "NAME",
                "The policy that protects the secret (default: that of its prefix). It is needed only if a policy that "
                "belongs to no prefix could serve this name too. Another prefix's policy is refused if the name's own "
                "demands approvals."),
    OPTION_TEXT(struct put_command, put.choices.operation, "operation", "NAME",
                "The policy's operation that opens the secret (default: its first)."),
    OPTION_TEXT(struct put_command, put.choices.weakest, "weakest", "TEMPLATE",
                "Only this template of the policy and the stronger ones open it (default: all)."),
    EARLIER_ROW(struct put_command, put.choices.earlier),
    OPTION_TEXT(struct put_command, expires, "expires", "SPAN",
                "How long the version can be opened, such as 90d (default: never expires)."),
    OPTION_TEXT(struct put_command, if_version, "if-version", "N",
                "Store the value only if N is the current version. With 0, only if the name is new."),
    OPTION_FLAG(struct put_command, if_absent, "if-absent",
                "Like --if-version 0, but succeed without storing anything if the secret exists. It fails if that has "
                "expired, or has "
                "another --policy, --operation or --weakest than you give."),
    OPTION_FLAG(
        struct put_command, is_dry_run, "dry-run",
        "Read and store no value. Print the policy, operation and weakest template that it would get, as JSON."),
    NAMED_OUTAGE_ROW(struct put_command, put.choices.allows_outage),
    NAMED_ROWS(struct put_command, options),
};

static const char description[] =
    "The value is read from stdin byte for byte. Below 256 KiB, the command refuses white space alone, one line of "
    "text with a final newline unless that is a JSON object or array or KEY=VALUE, and a dotenv text with a newline "
    "that `secret import` would refuse. --from stores those too. If stdin is a terminal, the "
    "command asks for one line and does not show it. It chooses nodes that satisfy the policy, with spares, and "
    "returns when they have the new version. Older versions stay readable until you withdraw them. A new version keeps "
    "the policy, operation and weakest template of the previous one, unless you give others. An owner's version moves "
    "from an old policy to the fitted one. The command asks for the option if it is unclear whether you mean that "
    "rule: after `rm` or a rollback, or if another member has chosen it.\n"
    "\n"
    "Two commands that run at once get different version numbers, and the higher one is current. A policy is used only "
    "if you or another holder of the prefix has signed its current version. A writer can store no version with weaker "
    "rules than the current one. The JSON has expires, tolerated_failures, which counts only the nodes that serve "
    "now, and the critical_regions and critical_operators without which the secret does not open. In an error, "
    "`stored` is no, yes or unknown.\n"
    "\n"
    "A NAME such as shop/db has up to 128 of the characters a-z 0-9 . _ - and /. Names are not secret. The command "
    "needs the configuration that `enfilade connect` writes.";
static const char exit_codes[] =
    "0 stored, or it exists with --if-absent. Not stored: 1 internal, 2 usage, 3 the name or policy is not yours, "
    "a pending removal of your key needs --allow-outage, a present reader could not open the new version, or "
    "the secret is not as --if-version, --if-absent or --random requires, 4 too few nodes answer, 5 integrity. 6 "
    "stored, but too few nodes are up to open it, a change removes nodes that it needs, or the earlier versions are "
    "not withdrawn. 7 unknown: too few nodes confirmed it, but it may take effect.";

const struct command command_secret_put = {
    .operands = "NAME",
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct put_command, options),
    .description = description,
    .notes = USER_KEY_HELP,
    .example = "printf %s \"$password\" | enfilade secret put shop/db --if-version 4",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .run = run,
};
