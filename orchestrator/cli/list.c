/* list: `enfilade list`, which reports whether each secret of client.yaml would open. */
#include "common/admission/guest.h"
#include "common/base/cleanup.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/dry_run.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/seal/payload_file.h"
#include <string.h>
#include <unistd.h>

static const char *const states[] = {
    [DRY_RUN_READY] = "ready", [DRY_RUN_APPROVAL] = "approval", [DRY_RUN_MISSING] = "missing"};

struct listing {
    struct enf *e;
    struct attesters *attesters;
    struct json *json; /* NULL: text, printed secret by secret */
    bool has_missing;
};

/* The check that `open` makes before it visits a node. */
static bool has_payload(const struct listing *l, const struct document *envelope, struct diagnostics *r)
{
    struct payload_source source;
    struct err why = {.code = 0};
    int rc = payload_find(envelope, l->e->config->payload, &source, &why);
    payload_source_done(&source);

    if (rc == ERR_NOT_FOUND && payload_is_on_nodes(&envelope->envelope))
        return true; /* `open` downloads it */
    if (rc != 0)
        diagnostics_warn(r, TOPIC_DRY_RUN, "payload", "", "%s", why.text);
    return rc == 0;
}

static enum dry_run_state check_secret(struct listing *l, const struct client_operation *op, struct gather_result *p,
                                       struct diagnostics *r)
{
    struct err why = {.code = 0};
    (void)depot_need_inventory(l->e->depot); /* it says whether this device is enrolled */
    if (open_gather_documents(l->e, config_secret_name(op), NULL, p, &why) != 0 ||
        (depot_is_guest(l->e->depot) && guest_check_policy(&p->policy->policy, &why) != 0)) {
        diagnostics_warn(r, TOPIC_DRY_RUN, err_name(why.code), "", "%s", why.text);
        return DRY_RUN_MISSING;
    }

    if (p->fetch_error.code == ERR_REVOKED) { /* the stored status may not say so */
        diagnostics_warn(r, TOPIC_DRY_RUN, "device", "", "the workload is revoked");
        return DRY_RUN_MISSING;
    }

    bool is_whole = has_payload(l, p->envelope, r);
    enum dry_run_state nodes =
        dry_run_template(l->e, l->attesters, policy_template(&p->policy->policy, p->chain->chain.template), r);
    return is_whole ? nodes : DRY_RUN_MISSING;
}

static void list_one(struct listing *l, const struct client_operation *op)
{
    CLEANUP(gather_result_done) struct gather_result p = {.chain = NULL};
    CLEANUP(diagnostics_done) struct diagnostics r = {.first = NULL};

    bool shows_progress = isatty(STDERR_FILENO);
    if (shows_progress)
        fprintf(stderr, "checking %s ...", config_secret_name(op));
    enum dry_run_state state = check_secret(l, op, &p, &r);
    const char *operation = p.envelope != NULL ? p.envelope->envelope.operation : op->name;
    if (shows_progress)
        fputs("\r\033[K", stderr);

    l->has_missing |= state == DRY_RUN_MISSING;
    if (l->json != NULL) {
        json_open(l->json, NULL, '{');
        json_text(l->json, "name", config_secret_name(op));
        json_text(l->json, "operation", operation);
        json_hex(l->json, "envelope", BYTES_OF(op->envelope));
        json_text(l->json, "policy", p.policy != NULL ? p.policy->name : "");
        json_text(l->json, "template", p.chain != NULL ? p.chain->chain.template : "");
        json_text(l->json, "state", states[state]);
        diagnostics_write_json(&r, l->json);
        json_close(l->json, '}');
    } else {
        struct buf out = {.max = DIAGNOSTICS_OUTPUT_MAX};
        buf_printf(&out, "%-8s  %s", states[state], config_secret_name(op));
        if (p.policy != NULL)
            buf_printf(&out, " (operation %s, policy %s)", operation, p.policy->name);
        buf_str(&out, "\n");
        diagnostics_write(&r, &out);
        (void)cli_print(&out); /* main reports a failure to write */
    }
}

static int prepare(struct listing *l, const char *config, struct operands names, struct err *err)
{
    TRY(open_new(config, &l->e, err));
    notices_observe(&l->e->notices, warnings_on_notice, NULL);

    for (size_t i = 0; i < names.count; i++)
        TRY(open_order_init(l->e, names.at[i], &(struct open_order){.chain_path = NULL}, err));

    TRY(attesters_new(&l->attesters, err));
    for (size_t i = 0; i < l->e->config->attester_count; i++)
        TRY(attesters_add(l->attesters, (const char *const *)l->e->config->attesters[i], err));
    return 0;
}

static int list_all(struct listing *l, struct operands names, bool json)
{
    const struct client_config *c = l->e->config;
    struct diagnostics_output o;
    diagnostics_output_begin(&o, json);
    l->json = o.json;
    if (json)
        json_open(o.json, "secrets", '[');

    for (size_t i = 0; i < (names.count > 0 ? names.count : c->operation_count); i++) {
        struct client_operation op;
        if (config_resolve(c, names.count > 0 ? names.at[i] : config_secret_name(&c->operations[i]), &op, NULL) == 0)
            list_one(l, &op);
    }

    if (names.count == 0 && c->owner_count > 0 && !json)
        (void)fputs("enfilade: to check a secret that is found through `owners`, run `enfilade list NAME`\n", stderr);

    if (json)
        json_close(o.json, ']');
    l->json = NULL;
    int code = diagnostics_output_print(&o);
    return code == EXIT_DONE && names.count > 0 && l->has_missing ? EXIT_DENIED : code;
}

struct arguments {
    const char *config;
    bool json;
};

static int run(void *arguments, struct operands names, struct err *err)
{
    const struct arguments *a = arguments;
    struct listing l = {.e = NULL};
    int result = prepare(&l, cli_workload_config(a->config), names, err);
    if (result == 0)
        result = list_all(&l, names, a->json);
    attesters_free(l.attesters);
    open_free(l.e);
    return result;
}

static const struct command_option options[] = {
    OPTION_CONFIG(struct arguments, config),
    OPTION_JSON(struct arguments, json),
};

const struct command command_list = {
    .operands = "[NAME...]",
    .operands_max = CLI_LIST_MAX,
    COMMAND_OPTIONS(struct arguments, options),
    .description = "For each NAME, or else for each entry of `operations` in client.yaml, the command fetches the "
                   "documents, chooses a chain and produces evidence as `secret get` would. It then checks them and "
                   "the payload locally. It visits no stage, so nothing is logged, no quota is used and no approver is "
                   "asked. Each secret is shown as `ready`, `approval` (it needs one) or `missing`. A workload cannot "
                   "list the secrets that it finds through `owners`, so give their names.",
    .example = "enfilade list shop/db shop/tls",
    .exit_codes = "0 done, 1 internal, 2 usage or configuration, 3 one of the named secrets lacks something, 4 "
                  "unavailable, 5 integrity.",
    .run = run,
};
