/* audit_export: enfilade audit export: a ledger's tiles, with a policy that judges them and a page that reads them. */
#include "common/ledger/checkpoint_set.h"
#include "common/ledger/tiles.h"
#include "orchestrator/admin/admin.h"
#include "orchestrator/admin/audit/assets.h"
#include "orchestrator/admin/audit/audit_trust.h"
#include "orchestrator/admin/audit/ledger_export.h"
#include <inttypes.h>
#include <limits.h>
#include <string.h>

#define MIRRORS_QUORUM "quorum mirrors\n"

struct exporting {
    const struct audit_given *given;
    const char *node, *folder;
    struct buf text; /* of the policy; empty: there is none, and `lack` says why */
    struct policy_file policy;
    struct checkpoint head;
    uint64_t witnessed_size;
    unsigned cosigned;
    struct err lack;         /* why the checkpoint is not confirmed */
    struct err newer_roster; /* than the one that the policy was made from */
};

static int read_file(const struct exporting *x, const char *name, struct buf *ret, struct err *err)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", x->folder, name);
    return file_read(path, CHECKPOINT_ANY_MAX, ret, err);
}

/* ---- the policy */

static bool demands_witness(const struct exporting *x)
{
    return x->given->until != NULL && strcmp(x->given->until, "witnessed") == 0;
}

/* In place of the last line: the mirrors' quorum, and one of the witnesses from index `first` on. */
static void demand_witness(struct exporting *x, size_t first, size_t quorum_len)
{
    const struct quorum *q = &x->policy.quorum;
    x->text.len -= quorum_len;
    buf_str(&x->text, "group witnesses any");
    for (size_t i = first; i < q->witness_count; i++)
        buf_printf(&x->text, " %s", q->witness[i].name);
    buf_str(&x->text, first > 0 ? "\ngroup both all mirrors witnesses\nquorum both\n" : "\nquorum witnesses\n");
}

/* The node's witnesses go between the roster's lines and their last one, the quorum. */
static int add_witnesses(struct exporting *x, struct bytes lines, struct err *err)
{
    TRY(policy_file_parse(buf_view(&x->text), &x->policy, err));
    size_t mirror_count = x->policy.quorum.witness_count;
    const char *quorum = mirror_count > 0 ? MIRRORS_QUORUM : "quorum none\n";
    x->text.len -= strlen(quorum);
    buf_put(&x->text, lines);
    buf_str(&x->text, quorum);
    TRY(policy_file_parse(buf_view(&x->text), &x->policy, err));
    if (x->policy.log_count != 1)
        return err_set(err, ERR_FORMAT, "the node names a log among its witnesses");
    if (demands_witness(x) && x->policy.quorum.witness_count > mirror_count)
        demand_witness(x, mirror_count, strlen(quorum));
    return policy_file_parse(buf_view(&x->text), &x->policy, err);
}

/* Tiles need no documents; without a roster there is just no policy. */
static int make_policy(struct exporting *x, struct err *err)
{
    struct loader shelf;
    struct history history;
    struct buf witnesses;
    buf_init(&x->text, POLICY_FILE_MAX);
    if (loader_open(&(struct loader_source){.config = cli_config(x->given->config)}, &shelf, &x->lack) != 0)
        return 0;
    int rc = history_load(&shelf, &history, &x->lack);
    if (rc == 0) {
        const struct document *roster = history_roster_of(&history, x->node);
        x->newer_roster = history.newer_roster;
        rc = audit_trust_roster(roster != NULL ? roster : history.roster, x->node, &x->text, &x->lack);
    }
    history_done(&history);
    loader_close(&shelf);
    if (rc != 0 && rc != ERR_QUORUM) {
        x->text.len = 0;
        return 0;
    }
    rc = read_file(x, CHECKPOINT_SET_WITNESSES_FILE, &witnesses, err);
    if (rc == 0 || rc == ERR_NOT_FOUND)
        rc = add_witnesses(x, buf_view(&witnesses), err);
    buf_done(&witnesses);
    if (x->policy.quorum.top.need > 0)
        x->lack.code = 0;
    return rc;
}

/* ---- does the checkpoint meet it? */

static int judge(struct exporting *x, struct bytes note, struct err *err)
{
    const struct policy_file *p = &x->policy;
    size_t i = 0;
    while (i < p->log_count && strcmp(p->log[i].name, x->head.origin) != 0)
        i++;
    if (i == p->log_count)
        return err_set(err, ERR_NOT_FOUND, "the policy has no log %s", x->head.origin);
    TRY(checkpoint_open_any(note, &p->log[i], x->head.origin, &x->head, err));
    TRY(quorum_verify(&p->quorum, note, &x->cosigned, err));
    return p->quorum.top.need > 0 ? 0 : err_set(err, ERR_QUORUM, "the policy says quorum none");
}

static int read_heads(struct exporting *x, struct err *err)
{
    struct buf note;
    struct checkpoint witnessed;
    if (read_file(x, CHECKPOINT_SET_WITNESSED_FILE, &note, NULL) == 0 &&
        checkpoint_peek(buf_view(&note), &witnessed, NULL) == 0)
        x->witnessed_size = witnessed.size;
    buf_done(&note);
    int rc = read_file(x, "checkpoint", &note, err);
    if (rc == 0)
        rc = checkpoint_peek(buf_view(&note), &x->head, err);
    if (rc == 0 && x->lack.code == 0)
        (void)judge(x, buf_view(&note), &x->lack);
    buf_done(&note);
    return rc;
}

/* By an outdated roster nothing can be said against the cosignatures. */
static bool is_unchecked(const struct exporting *x)
{
    return x->lack.code != 0 && x->newer_roster.code != 0;
}

static void tell(const struct exporting *x, struct json *j)
{
    const char *why = is_unchecked(x) ? x->newer_roster.text : x->lack.text;
    if (x->lack.code == 0 && x->newer_roster.code != 0)
        (void)fprintf(stderr, "enfilade: the exported policy may be outdated: %s\n", x->newer_roster.text);
    if (j != NULL) {
        json_open(j, NULL, '{');
        json_text(j, "log", x->head.origin);
        json_number(j, "entries", x->head.size);
        json_flag(j, "confirmed", x->lack.code == 0);
        json_number(j, "cosignatures", x->cosigned);
        json_number(j, "witnessed", x->witnessed_size);
        if (x->lack.code != 0)
            json_text(j, "text", why);
        json_close(j, '}');
        return;
    }
    printf("%s: %" PRIu64 " entries of %s, ", x->folder, x->head.size, x->head.origin);
    if (x->lack.code == 0)
        printf("confirmed by %u cosignatures", x->cosigned);
    else
        printf("%s: %s", is_unchecked(x) ? "NOT CHECKED" : "NOT CONFIRMED", why);
    if (x->witnessed_size > 0)
        printf("; witnesses have cosigned %" PRIu64, x->witnessed_size);
    printf("\n");
}

/* ---- the command */

/* What the codes of denials mean, by their numbers in entries. */
#define REASON(name, wire, advice, exit_, words) #wire ":" #words ",\n"
static const char reasons[] = "const reasons = {\n" ERR_TABLE(REASON) "};\n";
#undef REASON

static int export_all(struct exporting *x, const struct client_node *n, struct err *err)
{
    const struct cli_list *policies = &x->given->policies;
    if (policies->count > 1)
        return err_set(err, ERR_USAGE, "audit export: an export has one --policy");
    if (policies->count == 1)
        TRY(audit_trust_read(policies->at[0], &x->text, &x->policy, err));
    TRY(ledger_export(n, x->folder, x->given->until, err));
    if (policies->count == 0)
        TRY(make_policy(x, err));
    if (x->text.len > 0)
        TRY(tiles_put(x->folder, "policy", buf_view(&x->text), err));
    TRY(tiles_put(x->folder, "reasons.js", bytes_str(reasons), err));
    TRY(tiles_put(x->folder, "tlog.js", asset_tlog_js(), err));
    TRY(tiles_put(x->folder, "page.js", asset_page_js(), err));
    TRY(tiles_put(x->folder, "page.css", asset_page_css(), err));
    TRY(tiles_put(x->folder, "index.html", asset_index_html(), err));
    return read_heads(x, err);
}

static int export_work(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                       struct err *err)
{
    const struct client_node *n = audit_node(shelf->config, g->words.at[0]);
    if (n == NULL)
        return err_set(err, ERR_NOT_FOUND, "no node '%s' is configured", g->words.at[0]);
    struct exporting x = {.given = g, .node = n->node, .folder = g->words.at[1]};
    int rc = export_all(&x, n, err);
    if (rc == 0)
        tell(&x, j);
    bool is_demanded = g->policies.count > 0 || (g->until != NULL && strcmp(g->until, "signed") != 0);
    if ((x.lack.code != 0 && is_demanded) || is_unchecked(&x))
        *ret_exit = EXIT_UNAVAILABLE;
    buf_done(&x.text);
    return rc;
}

int audit_export(int argc, char **argv)
{
    static const struct audit_frame frame = {
        2, 2, "audit export: name a node and a folder", AUDIT_until | AUDIT_policies, false, false, export_work};
    return audit_run(argc, argv, &frame);
}
