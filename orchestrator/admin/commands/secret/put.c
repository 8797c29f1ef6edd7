/* put: `enfilade secret put`, which reserves a version, seals the value and publishes the envelope. */
#include "common/base/clock.h"
#include "orchestrator/admin/analysis/secret_tolerance.h"
#include "orchestrator/admin/change/change_leaving.h"
#include "orchestrator/admin/commands/secret/fence.h"
#include "orchestrator/admin/commands/secret/put_plan.h"
#include "orchestrator/admin/commands/secret/value.h"
#include "orchestrator/admin/join/attestation_source.h"
#include "orchestrator/admin/remote/bridge_keys.h"
#include "orchestrator/admin/remote/remote_payload.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/cli/transfer_progress.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define PLAN_FRESH_MS 2000  /* after a longer wait for the value, the documents are fetched again */
#define CONTENTION_MS 30000 /* for how long it tries again while other commands change the secret */
#define OUTPUT_MAX ((size_t)256 * 1024)

enum stored { STORED_NO, STORED_YES, STORED_UNKNOWN };
enum { EXIT_STORED = 6, EXIT_UNKNOWN = 7 };

struct put {
    struct named_options options;
    struct put_choices choices;
    const char *name, *from, *expires, *if_version, *key_reference;
    struct token_key token_key; /* from key_reference */
    uint64_t lifetime_ms, version;
    uint64_t expected; /* the version that must be current, or 0 */
    bool if_absent;
    uint64_t found; /* the current version, if the condition has failed because of it */
    struct fence fence;
    enum stored stored;
    uint64_t unconfirmed; /* the last version of an earlier attempt that some nodes may have stored */
    struct remote *remote;
    struct put_plan plan;
    struct value value;
    struct bridge_keys_put bridge_key;
    struct buf note;
    struct document *envelope;
    struct secret_tolerance tolerance;
    size_t copy_count; /* of a payload outside the envelope; otherwise 0 */
};

static int plan_again(struct put *p, struct err *err)
{
    TRY(remote_sync(p->remote, err));
    return put_plan_make(p->remote, p->name, &p->choices, &p->plan, err);
}

/* An earlier attempt of this command may have become current, and then takes the place of the expected version. */
static int check_condition(struct put *p, const struct remote_secret *held, struct err *err)
{
    const uint64_t current = held->current != NULL ? held->current->version : 0;
    if (p->if_version == NULL || (current > 0 && (current == p->expected || current == p->unconfirmed)))
        return 0;
    if (p->expected == 0 && held->count == 0)
        return 0;
    p->found = current;
    if (current > 0)
        return err_set(err, ERR_STALE, "--if-version %" PRIu64 ": the current version of '%s' is %" PRIu64, p->expected,
                       p->name, current);
    (void)named_absent(p->name, held, err);
    if (p->if_absent)
        return err_wrap(err, ERR_STALE, "--if-absent needs a name that is new");
    return err_wrap(err, ERR_STALE, "--if-version %" PRIu64, p->expected);
}

static int reserve(struct put *p, struct err *err)
{
    const struct named *n = &p->plan.secret;
    const struct remote_reservation plain = {.owner = n->owner, .id = n->id, .least = p->plan.held.highest + 1};
    struct remote_secret held = {.count = 0};
    if (p->if_version == NULL)
        return fence_retry_if_stale(remote_reserve(p->remote, &plain, &p->version, err), err);
    int rc = fence_reserve(&p->fence, p->remote, n, plain.least, &p->version, &held, err);
    if (rc == 0)
        rc = check_condition(p, &held, err);
    remote_secret_done(&held);
    return rc;
}

static int seal_value(struct put *p, struct err *err)
{
    const struct put_plan *plan = &p->plan;
    struct attestation_source source = {.config = p->remote->config, .remote = p->remote};
    struct seal_order order = {.operation = plan->operation,
                               .policy = plan->policy,
                               .roster = plan->roster,
                               .status = plan->status,
                               .secret_name = p->name,
                               .bridge_key = p->bridge_key.mark,
                               .generation = p->version,
                               .issued_ms = cli_now_s_ms(),
                               .key = p->token_key.key,
                               .stages = plan->stages,
                               .stage_count = plan->stage_count,
                               .owner = p->remote->key->signer,
                               .verifier = attestation_source_verifier(&source),
                               .read = value_read,
                               .write = p->value.payload != NULL ? value_write : NULL,
                               .arg = &p->value};
    order.expires_ms = order.issued_ms + p->lifetime_ms;
    if (p->bridge_key.is_key && p->expires == NULL)
        order.expires_ms = SECRET_KIND_NEVER_MS;
    memcpy(order.id, plan->secret.id, sizeof(order.id));
    TRY(seal(&order, &p->note, err));
    TRY(value_finish(&p->value, err));
    return document_open(buf_view(&p->note), (struct document_trust){.policy = plan->policy}, "the new envelope",
                         &p->envelope, err);
}

/* ---- publishing */

/* Returns whether the node has the envelope and can use its token. A node that has refused it because of a later
 * command's fence copies it from the others at once. */
static bool can_serve(const void *arg, const char *name)
{
    const struct put *p = arg;
    const struct remote_node *node = remote_find(p->remote, name);
    const struct roster_node *entry = roster_find(p->plan.roster, bytes_str(name));
    return node != NULL && node->is_voter && (node->err.code == 0 || fence_was_hit_at(node)) && entry != NULL &&
           !p->plan.has_failed_token[entry - p->plan.roster->roster.nodes];
}

/* Returns whether a member that answered the last sync still lacks the envelope. */
static bool has_slow_member(const struct put *p)
{
    for (const struct seal_stage *s = p->plan.stages; s < p->plan.stages + p->plan.stage_count; s++)
        for (size_t i = 0; i < s->count; i++) {
            const struct remote_node *node = remote_find(p->remote, s->nodes[i]);
            if (node != NULL && node->view != NULL && node->err.code != 0 && !fence_was_hit_at(node))
                return true;
        }
    return false;
}

static int count_tolerance(struct put *p, struct err *err)
{
    const struct secret_tolerance_question question = {.policy = p->plan.policy,
                                                       .roster = p->plan.roster,
                                                       .envelope = p->envelope,
                                                       .can_serve = can_serve,
                                                       .arg = p,
                                                       .copy_count = p->copy_count};
    return secret_tolerance_count(&question, &p->tolerance, err);
}

static bool is_refused_by_all(const struct remote *r)
{
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *node = r->nodes[i];
        if (node->is_voter && (node->answer == NULL || node->err.code == 0 || node->err.code == ERR_BUSY))
            return false;
    }
    return true;
}

static int publish(struct put *p, struct err *err)
{
    const struct bytes note = buf_view(&p->note);
    struct remote_batch batch = {.notes = &note, .count = 1, .wait = REMOTE_WAIT_MAJORITY};
    int rc = remote_publish(p->remote, &batch, NULL, err);
    if (rc != 0 && !is_refused_by_all(p->remote)) {
        p->stored = STORED_UNKNOWN;
        p->unconfirmed = p->version;
    }
    if (rc != 0)
        return fence_was_hit(p->remote) ? fence_retry(err) : rc;
    p->stored = STORED_YES;
    batch.wait = REMOTE_WAIT_ALL;
    if (has_slow_member(p))
        (void)!remote_publish(p->remote, &batch, NULL, &(struct err){0}); /* the nodes' errors count below */
    TRY(count_tolerance(p, err));
    if (p->tolerance.nodes.bears < 0)
        return err_set(err, ERR_UNAVAILABLE,
                       "version %" PRIu64 " is stored, but cannot be opened until more nodes are up: %s", p->version,
                       p->tolerance.nodes.why);
    return change_leaving_check(p->remote, p->plan.roster, p->envelope, err);
}

/* ERR_BUSY: another command was in the way. */
static int attempt(struct put *p, struct err *err)
{
    const struct bytes head = BYTES(secret_borrow(p->value.head).p, p->value.len);
    TRY(check_condition(p, &p->plan.held, err));
    if (p->unconfirmed == 0) /* otherwise it has passed, and would now find its own key in the way */
        TRY(bridge_keys_check_put(p->remote, p->name, &p->plan.held, head, &p->bridge_key, err));
    TRY(reserve(p, err));
    TRY(seal_value(p, err));
    if (p->value.payload != NULL)
        TRY(remote_payload_upload(p->remote, p->envelope, p->value.payload,
                                  p->options.json ? NULL : transfer_progress_print, &p->copy_count, err));
    return publish(p, err);
}

static int put(struct put *p, struct err *err)
{
    TRY(named_connect(&p->options, &p->remote, err));
    if (p->if_version != NULL)
        TRY(named_require_records(p->remote, p->if_absent ? "--if-absent" : "--if-version", err));
    TRY(put_plan_make(p->remote, p->name, &p->choices, &p->plan, err)); /* before anybody types a value */
    TRY(check_condition(p, &p->plan.held, err));
    uint64_t planned_ms = clock_system_monotonic_ms();
    TRY(p->key_reference != NULL ? token_key_value(&p->token_key, &p->value, err)
                                 : value_open(p->name, p->from, &p->value, err));
    if (clock_system_monotonic_ms() - planned_ms > PLAN_FRESH_MS)
        TRY(plan_again(p, err));
    fence_init(&p->fence, RESERVE_FENCE_VALUES, CONTENTION_MS);
    for (;;) {
        int rc = attempt(p, err);
        if (rc != ERR_BUSY || !value_rewind(&p->value) || !fence_pause(&p->fence))
            return rc;
        *err = (struct err){0};
        p->note.len = 0;
        document_unref(p->envelope);
        p->envelope = NULL;
        TRY(plan_again(p, err));
    }
}

/* ---- the result */

static void write_json(const struct put *p, struct buf *out)
{
    struct json j;
    json_start(&j, out);
    json_open(&j, NULL, '{');
    json_text(&j, "name", p->name);
    json_number(&j, "version", p->version);
    json_flag(&j, "changed", true);
    json_hex(&j, "envelope", BYTES_OF(p->plan.secret.id));
    json_text(&j, "policy", p->plan.policy->name);
    secret_tolerance_write_json(&p->tolerance, &j);
    json_open(&j, "stages", '[');
    for (const struct seal_stage *s = p->plan.stages; s < p->plan.stages + p->plan.stage_count; s++) {
        json_open(&j, NULL, '{');
        json_text(&j, "template", s->template);
        json_text(&j, "name", s->name);
        json_number(&j, "need", s->need);
        json_open(&j, "members", '[');
        for (size_t i = 0; i < s->count; i++)
            json_text(&j, NULL, s->nodes[i]);
        json_close(&j, ']');
        json_close(&j, '}');
    }
    json_close(&j, ']');
    named_report_missing(p->remote, "the new version", &j);
    json_close(&j, '}');
}

static void write_text(const struct put *p, struct buf *out)
{
    named_report_missing(p->remote, "the new version", NULL);
    buf_printf(out, "Stored %s, version %" PRIu64 ", under policy %s. ", p->name, p->version, p->plan.policy->name);
    secret_tolerance_write(&p->tolerance, out);
}

static void write_kept(const struct put *p, struct buf *out)
{
    struct json j;
    if (!p->options.json) {
        buf_printf(out, "%s has version %" PRIu64 " already. Nothing was stored.\n", p->name, p->found);
        return;
    }
    json_start(&j, out);
    json_open(&j, NULL, '{');
    json_text(&j, "name", p->name);
    json_number(&j, "version", p->found);
    json_flag(&j, "changed", false);
    json_close(&j, '}');
    buf_str(out, "\n");
}

static int fail(const struct put *p, struct err *err)
{
    if (p->stored == STORED_NO)
        return named_fail(err, p->options.json, (int)err_exit(err->code), "stored", "no");
    if (p->stored == STORED_YES)
        return named_fail(err, p->options.json, EXIT_STORED, "stored", "yes");
    (void)err_wrap(err, err->code,
                   "version %" PRIu64 " reached too few nodes, but may still take effect; see `enfilade secret "
                   "history`, or put it again",
                   p->unconfirmed);
    return named_fail(err, p->options.json, EXIT_UNKNOWN, "stored", "unknown");
}

static int read_token_key(struct put *p, struct err *err)
{
    if (p->from != NULL || p->choices.policy != NULL)
        return err_set(err, ERR_USAGE, "secret put: --token-key takes the place of --from and --policy");
    TRY(token_key_parse(p->key_reference, p->name, &p->token_key, err));
    p->choices.token_key = &p->token_key;
    p->choices.policy = p->token_key.policy;
    return 0;
}

/* An extra operand is usually the value, so this counts the operands and says where the value belongs. */
static int read_arguments(struct put *p, struct operands operands, struct err *err)
{
    if (operands.count != 1)
        return err_set(err, ERR_USAGE,
                       "secret put: give exactly one name; the value is read from stdin or from a prompt");
    p->name = operands.at[0];
    TRY(named_check_name(p->name, err));
    if (p->key_reference != NULL)
        TRY(read_token_key(p, err));
    TRY(cli_span(p->expires != NULL ? p->expires : "3650d", "expires", &p->lifetime_ms, err));
    if (p->if_absent && p->if_version != NULL)
        return err_set(err, ERR_USAGE, "secret put: give either --if-absent or --if-version");
    if (p->if_absent)
        p->if_version = "0";
    if (p->if_version == NULL)
        return 0;
    return cli_value(text_u64(p->if_version, "--if-version", 0, INT64_MAX, &p->expected, err), err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct put *p = arguments;
    struct buf out;
    TRY(read_arguments(p, operands, err));
    buf_init(&p->note, NOTE_MAX);
    buf_init(&out, OUTPUT_MAX);
    int rc = put(p, err);
    if (rc == 0)
        (p->options.json ? write_json : write_text)(p, &out);
    if (rc == 0 && p->tolerance.nodes.bears == 0 && p->key_reference == NULL)
        (void)fprintf(stderr,
                      "enfilade: warning: the failure of one node can close %s: %s. `enfilade network status` shows "
                      "whether nodes are down; otherwise add nodes or change the policy, and store it again\n",
                      p->name, p->tolerance.nodes.why);
    if (p->stored != STORED_NO && p->plan.warning != NULL)
        (void)fprintf(stderr, "enfilade: warning: %s\n", p->plan.warning);
    const bool is_kept = rc == ERR_STALE && p->if_absent && p->found > 0 && p->stored == STORED_NO;
    if (is_kept)
        write_kept(p, &out);
    int exit_code = rc == 0 || is_kept ? cli_print(&out) : fail(p, err);
    if (rc == 0 && exit_code != EXIT_DONE) /* only the output has failed */
        exit_code = EXIT_STORED;
    buf_done(&out);
    buf_done(&p->note);
    document_unref(p->envelope);
    value_close(&p->value);
    put_plan_done(&p->plan);
    remote_close(p->remote);
    return exit_code;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct put, from, "from", "PATH",
                "Read the value from this file, or store this directory. `secret get --to` unpacks it."),
    OPTION_TEXT(struct put, key_reference, "token-key", "LINE",
                "In place of a value, store the reference to a key in an HSM that `enfilade node key` printed."),
    OPTION_TEXT(struct put, choices.policy, "policy", "NAME",
                "The policy that protects the secret. It is needed only if you have several."),
    OPTION_TEXT(struct put, choices.operation, "operation", "NAME",
                "The policy's operation that opens the secret (default: its first)."),
    OPTION_TEXT(struct put, choices.weakest, "weakest", "TEMPLATE",
                "Seal only for this template of the policy and the stronger ones (default: for all)."),
    OPTION_TEXT(struct put, expires, "expires", "SPAN", "How long the version can be opened (default: 3650d)."),
    OPTION_TEXT(struct put, if_version, "if-version", "N",
                "Store the value only if N is the current version. With 0, only if the name is new."),
    OPTION_FLAG(struct put, if_absent, "if-absent",
                "Like --if-version 0, but succeed without storing anything if the secret exists."),
    NAMED_ROWS(struct put, options),
};

static const char description[] =
    "The value is read from stdin byte for byte, including any final newline. If stdin is a terminal, the command asks "
    "for one line and does not show it. It chooses nodes that satisfy the policy, with spares, and returns when they "
    "have the new version. Older versions stay readable until you withdraw them. A new version keeps the policy, "
    "operation and weakest template of the previous one, unless you give others.\n"
    "\n"
    "A NAME such as shop/db has up to 128 of the characters a-z 0-9 . _ - and /. Names are not secret. The command "
    "needs the configuration that `enfilade connect` writes.";
static const char exit_codes[] =
    "0 stored, or it exists with --if-absent. Not stored: 1 internal, 2 usage, 3 the name or policy is not yours, or "
    "--if-version does not match, 4 "
    "too few nodes answer, 5 integrity. 6 stored, but too few nodes are up to open it, or a change removes nodes that "
    "it needs. 7 unknown: too few nodes confirmed it, but it may take effect.";

const struct command command_secret_put = {
    .operands = "NAME",
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct put, options),
    .description = description,
    .notes = USER_KEY_HELP,
    .example = "enfilade secret put shop/db --if-version 4 < password",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .run = run,
};
