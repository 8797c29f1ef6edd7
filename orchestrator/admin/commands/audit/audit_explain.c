/* audit_explain: `enfilade audit explain`, which prints why a node has denied a request. */
#include "common/admission/refused_values.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/base/unicode_line.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/denials.h"
#include "orchestrator/admin/commands/audit/audit.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/client/boot_log.h"
#include <inttypes.h>
#include <string.h>

#define RECENT_MS (UINT64_C(3600) * 1000)
#define MESSAGE_TEXT_MAX 4096u

/* A node's message may quote an approver in any language. */
static void print_message(struct bytes message)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, MESSAGE_TEXT_MAX);
    unicode_line_message(message, true, &text);
    printf("%.*s", PRINTF_BYTES(buf_ok(&text) && text.len > 0 ? buf_view(&text) : message));
}

static void put_message(struct json *j, const char *key, struct bytes message)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, MESSAGE_TEXT_MAX);
    unicode_line_message(message, false, &text);
    json_bytes(j, key, buf_ok(&text) && text.len > 0 ? buf_view(&text) : message);
}

/* Returns one line for each component that the event logs hold responsible for the factor's failure. */
static int find_components(const struct audit_given *g, const struct msg_factor_result *f, const char *indent,
                           struct buf *ret, struct err *err)
{
    buf_init(ret, EVENT_LOG_MAX);
    return boot_log_explain(g->event_logs.at, f->met != 0 ? 0 : g->event_logs.count, f->expected, f->actual, indent,
                            ret, err);
}

static int print_components(const struct audit_given *g, const struct msg_factor_result *f, struct err *err)
{
    CLEANUP(buf_done) struct buf lines;
    int rc = find_components(g, f, "    ", &lines, err);
    if (lines.len > 0)
        printf("%.*s", PRINTF_BYTES(buf_view(&lines)));
    return rc;
}

static int put_components(struct json *j, const struct audit_given *g, const struct msg_factor_result *f,
                          struct err *err)
{
    CLEANUP(buf_done) struct buf lines;
    struct bytes line;
    int rc = find_components(g, f, "", &lines, err);
    if (lines.len > 0) {
        json_open(j, "components", '[');
        for (struct cursor c = {buf_view(&lines)}; cursor_line(&c, &line) == 0;)
            json_bytes(j, NULL, line);
        json_close(j, ']');
    }
    return rc;
}

static bool is_factor(const struct msg_factor_result *f)
{
    return !bytes_is(f->name, REFUSED_VALUES_DIFFERENCE) && !bytes_is(f->name, REFUSED_VALUES_QUOTED);
}

/* A node adds the quoted values only if they come from the workload's enrolled TPM, as `plan --admit` requires. */
static bool has_new_pcrs(const struct msg_explain *x)
{
    bool is_quoted = false, differs = false;
    for (size_t i = 0; i < x->factors.count; i++) {
        const struct msg_factor_result *f = &x->factors.at[i];
        is_quoted |= bytes_is(f->name, REFUSED_VALUES_QUOTED);
        differs |= f->met == 0 && bytes_start_with(f->actual, "PCR ");
    }
    return is_quoted && differs;
}

static int print_explain(const struct audit_given *g, const char *node, const struct msg_explain *x, struct err *err)
{
    printf("%s denied at %s, entry %" PRIu64 ": %s\n  ", node, time_text(x->time_ms).text, x->entry_index,
           err_name(err_from_wire((unsigned)x->code)));
    print_message(x->text);
    printf("\n  workload %s%.*s, from %.*s, stage %" PRIu64 " slot %" PRIu64 "\n",
           x->device.len == 0 ? "not enrolled" : "", PRINTF_BYTES(x->device), PRINTF_BYTES(x->address), x->stage,
           x->slot);

    for (size_t i = 0; i < x->factors.count; i++) {
        const struct msg_factor_result *f = &x->factors.at[i];
        if (bytes_is(f->name, REFUSED_VALUES_DIFFERENCE))
            printf("  also expected %.*s, got %.*s\n", PRINTF_BYTES(f->expected), PRINTF_BYTES(f->actual));
        if (!is_factor(f))
            continue;

        printf("  factor %.*s: %s; expected %.*s, got ", PRINTF_BYTES(f->name), f->met != 0 ? "met" : "NOT MET",
               PRINTF_BYTES(f->expected));
        print_message(f->actual);
        printf("\n");
        TRY(print_components(g, f, err));
    }

    if (has_new_pcrs(x) && name_ok(x->device))
        printf("If you know that an update has changed these PCRs, an owner runs `enfilade plan --admit %.*s` within a "
               "day of a refusal.\n",
               PRINTF_BYTES(x->device));
    return 0;
}

static void put_differences(struct json *j, const struct msg_explain *x)
{
    json_open(j, "further_differences", '[');
    for (size_t i = 0; i < x->factors.count; i++) {
        const struct msg_factor_result *f = &x->factors.at[i];
        if (!bytes_is(f->name, REFUSED_VALUES_DIFFERENCE))
            continue;

        json_open(j, NULL, '{');
        json_bytes(j, "expected", f->expected);
        json_bytes(j, "actual", f->actual);
        json_close(j, '}');
    }
    json_close(j, ']');
}

static int put_explain(struct json *j, const struct audit_given *g, const char *node, const struct msg_explain *x,
                       struct err *err)
{
    int rc = 0;
    json_open(j, NULL, '{');
    json_text(j, "node", node);
    json_hex(j, "denial_id", x->denial_id);
    json_number(j, "time_ms", x->time_ms);
    json_text(j, "code", err_name(err_from_wire((unsigned)x->code)));
    put_message(j, "text", x->text);
    json_bytes(j, "device", x->device);
    json_bytes(j, "address", x->address);
    json_number(j, "stage", x->stage);
    json_number(j, "slot", x->slot);
    json_number(j, "entry_index", x->entry_index);

    json_open(j, "factors", '[');
    for (size_t i = 0; i < x->factors.count; i++) {
        const struct msg_factor_result *f = &x->factors.at[i];
        if (!is_factor(f))
            continue;

        json_open(j, NULL, '{');
        json_bytes(j, "name", f->name);
        json_flag(j, "met", f->met != 0);
        json_bytes(j, "expected", f->expected);
        put_message(j, "actual", f->actual);
        if (rc == 0)
            rc = put_components(j, g, f, err);
        json_close(j, '}');
    }
    json_close(j, ']');
    put_differences(j, x);
    json_close(j, '}');
    return rc;
}

struct latest {
    const char *workload, *asked, *node; /* `node` is NULL until a denial is found */
    uint8_t id[DENIAL_ID_LEN];
};

static void keep_latest(void *latest, const struct msg_explain *x)
{
    struct latest *l = latest;
    if (bytes_is(x->device, l->workload) && memcmp(x->denial_id.p, l->id, DENIAL_ID_LEN) > 0) {
        memcpy(l->id, x->denial_id.p, DENIAL_ID_LEN);
        l->node = l->asked;
    }
}

static bool is_asked(const struct audit_given *g, const struct client_node *n)
{
    return node_access_exists(n) && (g->node == NULL || str_equal(g->node, n->node));
}

/* Returns whether any node has answered. */
static bool find_latest(const struct audit_given *g, const struct client_config *c, uint64_t since_ms, struct latest *l)
{
    bool has_answer = false;
    for (const struct client_node *n = c->nodes; n < c->nodes + c->node_count; n++) {
        l->asked = n->node;
        if (is_asked(g, n))
            has_answer |=
                denials_each(&(struct denials_reader){node_access_ask_denials, n, keep_latest, l}, since_ms, NULL) == 0;
    }
    return has_answer;
}

static int explain_none(const char *what, bool has_answer, struct err *err)
{
    const char *where = node_access_is_connected() ? "" : " on this host";
    if (node_access_was_refused())
        return err_set(err, ERR_REFUSED, NODE_ACCESS_REFUSED);
    if (!has_answer)
        return err_set(err, ERR_UNAVAILABLE, "no node%s answers", where);
    return err_set(err, ERR_NOT_FOUND, "no node%s has a record of %s%s", where[0] != '\0' ? where : " that answers",
                   what, node_access_owner() != NULL ? " for one of your secrets; an auditor can see the others" : "");
}

/* Sets l->id, and also l->node if the denial was searched for. */
static int choose_denial(const struct audit_given *g, const struct client_config *c, struct latest *l, struct err *err)
{
    if ((g->device != NULL) == (g->words.count > 0))
        return err_set(err, ERR_USAGE, "audit explain: give either ID or --workload NAME");
    if (g->device == NULL)
        return cli_value(text_hex(g->words.at[0], "ID", l->id, sizeof(l->id), err), err);
    TRY(cli_value(text_name(g->device, "--workload", err), err));

    /* A node may have 100,000 records, so the recent ones are searched first. */
    bool has_answer = find_latest(g, c, clock_system_now_ms() - RECENT_MS, l);
    if (l->node == NULL)
        has_answer = find_latest(g, c, 0, l);
    return l->node != NULL ? 0 : explain_none("a denial of that workload", has_answer, err);
}

static int explain_work(const struct audit_given *g, struct loader *shelf, struct json *j, int *, struct err *err)
{
    const struct client_config *c = shelf->config;
    struct latest l = {.workload = g->device};
    bool found = false, asked = false;
    if (g->node != NULL && node_access_find(c, g->node) == NULL)
        return err_set(err, ERR_USAGE,
                       "--node: there is no node '%.70s' to ask; `enfilade audit status` lists the nodes", g->node);
    TRY(choose_denial(g, c, &l, err));

    for (size_t i = 0; i < c->node_count; i++) {
        const struct client_node *n = &c->nodes[i];
        struct message question = {.type = MESSAGE_EXPLAIN_GET, .explain_get = {.denial_id = BYTES_OF(l.id)}};
        CLEANUP_POINTER(message_free) struct message *answer = NULL;
        if (!is_asked(g, n) || (l.node != NULL && l.node != n->node))
            continue;

        int rc = node_access_ask(n, &question, MESSAGE_EXPLAIN, &answer, err);
        asked = asked || rc == 0 || rc == ERR_NOT_FOUND;
        if (rc != 0)
            continue;

        found = true;
        if (j != NULL)
            TRY(put_explain(j, g, n->node, &answer->explain, err));
        else
            TRY(print_explain(g, n->node, &answer->explain, err));
    }

    return found ? 0 : explain_none("that denial", asked, err);
}

static const struct command_option explain_options[] = {
    OPTION_TEXT(struct audit_given, device, "workload", "NAME",
                "Explain this workload's latest denial, without an ID."),
    OPTION_TEXT(struct audit_given, node, "node", "NODE", "Ask only this node."),
    OPTION_LIST(struct audit_given, event_logs, "event-log", "LOG",
                "A machine's event log. Given two, the command names the component that changed a register."),
    AUDIT_ROWS,
};

const struct command command_audit_explain = {
    .operands = "[ID]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct audit_given, explain_options),
    .description = "ID is the denial id that the workload printed. Only auditors, the secret's owner and the "
                   "operator of the node that denied the request can see the reason.",
    .notes = audit_notes,
    .example = "enfilade audit explain 5f0c9a7be1d24c36a8b07e4d19f3c2a1\n"
               "enfilade audit explain --workload web-1",
    .defaults = &(const struct audit_given){.needs = AUDIT_NEEDS_NODES, .work = explain_work},
    .run = audit_run_command,
};
