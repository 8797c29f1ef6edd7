/* audit_export: `enfilade audit export`, which writes a log's tiles, a policy to verify them with, and a web page. */
#include "common/base/cleanup.h"
#include "common/ledger/checkpoint_set.h"
#include "common/ledger/tiles.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/audit/assets.h"
#include "orchestrator/admin/commands/audit/audit_trust.h"
#include "orchestrator/admin/commands/audit/ledger_export.h"
#include "orchestrator/client/path.h"
#include <inttypes.h>
#include <limits.h>
#include <string.h>

#define MIRRORS_QUORUM "quorum mirrors\n"

struct export
{
    const struct audit_given *given;
    const char *node, *directory;
    struct buf text; /* of the policy; if it is empty, `problem` says why */
    struct policy_file policy;
    struct checkpoint head;
    uint64_t witnessed_size;
    unsigned cosigned;
    struct err problem;      /* why the checkpoint is not confirmed */
    struct err newer_roster; /* set if a node has a newer roster than the policy's */
};

static int read_file(const struct export *x, const char *name, struct buf *ret, struct err *err)
{
    return file_read(path_in(x->directory, name).text, CHECKPOINT_ANY_MAX, ret, err);
}

/* ---- the policy */

static bool requires_witness(const struct export *x)
{
    return x->given->until != NULL && str_equal(x->given->until, "witnessed");
}

/* Replaces the last line, so that the policy requires the mirrors' quorum and also one of the witnesses from index
 * `first` on. */
static void require_witness(struct export *x, size_t first, size_t quorum_len)
{
    const struct quorum *q = &x->policy.quorum;
    x->text.len -= quorum_len;
    buf_str(&x->text, "group witnesses any");
    for (size_t i = first; i < q->witness_count; i++)
        buf_printf(&x->text, " %s", q->witness[i].name);
    buf_str(&x->text, first > 0 ? "\ngroup both all mirrors witnesses\nquorum both\n" : "\nquorum witnesses\n");
}

/* Inserts the node's witnesses before the policy's last line, which names the quorum. */
static int add_witnesses(struct export *x, struct bytes lines, struct err *err)
{
    TRY(policy_file_parse(buf_view(&x->text), &x->policy, err));
    size_t mirror_count = x->policy.quorum.witness_count;
    const char *quorum = mirror_count > 0 ? MIRRORS_QUORUM : "quorum none\n";

    x->text.len -= strlen(quorum);
    buf_put(&x->text, lines);
    buf_str(&x->text, quorum);

    TRY(policy_file_parse(buf_view(&x->text), &x->policy, err));

    /* The node supplies these lines. A log key among them would make the exported policy trust a key that no roster
     * has. */
    if (x->policy.log_count != 1)
        return err_set(err, ERR_FORMAT, "the node's list of witnesses contains a log");

    if (requires_witness(x) && x->policy.quorum.witness_count > mirror_count)
        require_witness(x, mirror_count, strlen(quorum));
    return policy_file_parse(buf_view(&x->text), &x->policy, err);
}

/* The tiles need no documents, so a missing roster only means that no policy is exported. */
static int make_policy(struct export *x, struct err *err)
{
    struct loader shelf;
    struct history history;
    buf_init(&x->text, POLICY_FILE_MAX);
    if (loader_open(&(struct loader_source){.config = cli_config(x->given->config)}, &shelf, &x->problem) != 0)
        return 0;

    int rc = history_load(&shelf, &history, &x->problem);
    if (rc == 0) {
        const struct document *roster = history_roster_of(&history, x->node);
        x->newer_roster = history.newer_roster;
        rc = audit_trust_write_policy(roster != NULL ? roster : history.roster, x->node, AUDIT_CONFIRMED, &x->text,
                                      &x->problem);
    }
    history_done(&history);
    loader_close(&shelf);

    if (rc != 0 && rc != ERR_QUORUM) {
        x->text.len = 0;
        return 0;
    }

    CLEANUP(buf_done) struct buf witnesses = {0};
    rc = read_file(x, CHECKPOINT_SET_WITNESSES_FILE, &witnesses, err);
    if (rc == 0 || rc == ERR_NOT_FOUND)
        rc = add_witnesses(x, buf_view(&witnesses), err);
    if (x->policy.quorum.top.need > 0)
        x->problem.code = 0;
    return rc;
}

/* ---- verifying the checkpoint against the policy */

static int verify_checkpoint(struct export *x, struct bytes note, struct err *err)
{
    const struct policy_file *p = &x->policy;
    size_t i = 0;
    while (i < p->log_count && !str_equal(p->log[i].name, x->head.origin))
        i++;
    if (i == p->log_count)
        return err_set(err, ERR_NOT_FOUND, "the policy has no log %s", x->head.origin);

    TRY(checkpoint_open_any(note, &p->log[i], x->head.origin, &x->head, err));
    TRY(quorum_verify(&p->quorum, note, &x->cosigned, err));
    if (p->quorum.top.need == 0)
        return err_set(err, ERR_QUORUM, "the policy requires no cosignatures (quorum none)");
    return 0;
}

static int read_heads(struct export *x, struct err *err)
{
    CLEANUP(buf_done) struct buf note = {0};
    struct checkpoint witnessed;
    if (read_file(x, CHECKPOINT_SET_WITNESSED_FILE, &note, NULL) == 0 &&
        checkpoint_peek(buf_view(&note), &witnessed, NULL) == 0)
        x->witnessed_size = witnessed.size;
    buf_done(&note);

    TRY(read_file(x, "checkpoint", &note, err));
    TRY(checkpoint_peek(buf_view(&note), &x->head, err));
    if (x->problem.code == 0)
        (void)verify_checkpoint(x, buf_view(&note), &x->problem);
    return 0;
}

/* Cosignatures that fail under an outdated roster may still be valid. */
static bool is_unchecked(const struct export *x)
{
    return x->problem.code != 0 && x->newer_roster.code != 0;
}

static void print_result(const struct export *x, struct json *j)
{
    const char *why = is_unchecked(x) ? x->newer_roster.text : x->problem.text;
    if (x->problem.code == 0 && x->newer_roster.code != 0)
        (void)fprintf(stderr, "enfilade: the exported policy may be outdated: %s\n", x->newer_roster.text);

    if (j != NULL) {
        json_open(j, NULL, '{');
        json_text(j, "log", x->head.origin);
        json_number(j, "entries", x->head.size);
        json_flag(j, "confirmed", x->problem.code == 0);
        json_number(j, "cosignatures", x->cosigned);
        json_number(j, "witnessed", x->witnessed_size);
        if (x->problem.code != 0)
            json_text(j, "text", why);
        json_close(j, '}');
        return;
    }

    printf("%s: %" PRIu64 " entries of %s, ", x->directory, x->head.size, x->head.origin);
    if (x->problem.code == 0)
        printf("confirmed by %u cosignatures", x->cosigned);
    else
        printf("%s: %s", is_unchecked(x) ? "NOT CHECKED" : "NOT CONFIRMED", why);
    if (x->witnessed_size > 0)
        printf("; witnesses have cosigned %" PRIu64, x->witnessed_size);
    printf("\n");
}

/* ---- the command */

/* The web page's table of denial messages, by the code that log entries contain. */
#define REASON(name, wire, advice, exit_, words) #wire ":" #words ",\n"
static const char reasons[] = "const reasons = {\n" ERR_TABLE(REASON) "};\n";
#undef REASON

static int export_all(struct export *x, const struct client_node *n, struct err *err)
{
    const struct cli_list *policies = &x->given->policies;
    if (policies->count > 1)
        return err_set(err, ERR_USAGE, "audit export: --policy can be given only once");
    if (policies->count == 1)
        TRY(audit_trust_read(policies->at[0], &x->text, &x->policy, err));

    TRY(ledger_export(n, x->directory, x->given->until, err));
    if (policies->count == 0)
        TRY(make_policy(x, err));

    if (x->text.len > 0)
        TRY(tiles_put(x->directory, "policy", buf_view(&x->text), err));

    TRY(tiles_put(x->directory, "reasons.js", bytes_str(reasons), err));
    TRY(tiles_put(x->directory, "tlog.js", asset_tlog_js(), err));
    TRY(tiles_put(x->directory, "page.js", asset_page_js(), err));
    TRY(tiles_put(x->directory, "page.css", asset_page_css(), err));
    TRY(tiles_put(x->directory, "index.html", asset_index_html(), err));

    return read_heads(x, err);
}

static int export_work(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                       struct err *err)
{
    const struct client_node *n = node_access_find(shelf->config, g->words.at[0]);
    if (n == NULL)
        return err_set(err, ERR_NOT_FOUND, "no node '%s' is configured", g->words.at[0]);

    struct export x = {.given = g, .node = n->node, .directory = g->words.at[1]};
    int rc = export_all(&x, n, err);
    if (rc == 0)
        print_result(&x, j);

    bool is_required = g->policies.count > 0 || (g->until != NULL && !str_equal(g->until, "signed"));
    if ((x.problem.code != 0 && is_required) || is_unchecked(&x))
        *ret_exit = EXIT_UNAVAILABLE;
    buf_done(&x.text);
    return rc;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct audit_given, until, "until", "KIND",
                "Stop at the newest checkpoint that is signed, confirmed or witnessed. Default: signed."),
    OPTION_LIST(struct audit_given, policies, "policy", "FILE",
                "Export this C2SP tlog-policy instead of the one that the roster gives."),
    AUDIT_ROWS,
};

const struct command command_audit_export = {
    .operands = "NODE DIR",
    .operands_min = 2,
    .operands_max = 2,
    COMMAND_OPTIONS(struct audit_given, options),
    .description = "Exports NODE's log to DIR as C2SP tlog-tiles for a web server, with its policy and a web page that "
                   "finds and verifies entries.",
    .notes = audit_notes,
    .example = "enfilade audit export n1 /var/www/logs/n1 --until confirmed",
    .defaults = &(const struct audit_given){.needs = AUDIT_NEEDS_NODES, .work = export_work},
    .run = audit_run_command,
};
