/* audit_policy: enfilade audit policy: the C2SP tlog-policy of a log, by the roster in force or by one of those before
 * it. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/audit/audit_trust.h"
#include "orchestrator/documents/rosters.h"
#include <limits.h>
#include <string.h>

struct choice { /* one roster, or all of them */
    uint64_t version;
    bool all;
    enum audit_level level; /* whose quorum the policy requires */
};

static int print_policy(const struct document *roster, const char *node, enum audit_level level, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, POLICY_FILE_MAX);
    TRY(audit_trust_write_policy(roster, node, level, &text, err));
    fwrite(text.p, 1, text.len, stdout);
    return 0;
}

/* ---- which roster */

static bool shares_version(const struct rosters *r, size_t i)
{
    size_t count = 0;
    for (size_t k = 0; k < r->count; k++)
        count += r->at[k]->version == r->at[i]->version;
    return count > 1;
}

static int find(const struct rosters *r, uint64_t version, const struct document **ret, struct err *err)
{
    for (size_t i = 0; i < r->count; i++) {
        if (r->at[i]->version != version)
            continue;
        if (shares_version(r, i))
            return err_set(err, ERR_USAGE,
                           "several rosters have version %llu, under different roots; use --out DIR to write the "
                           "policies of all of them",
                           (unsigned long long)version);
        *ret = r->at[i];
        return 0;
    }

    return err_set(
        err, ERR_NOT_FOUND,
        "roster version %llu was not found in the state directory, among the documents, or at a configured node",
        (unsigned long long)version);
}

/* ---- files: NODE-VERSION.policy */

static int write_policy(const struct rosters *r, size_t i, const char *node, enum audit_level level, const char *folder,
                        struct err *err)
{
    const struct document *roster = r->at[i];
    char path[PATH_MAX], suffix[16] = "";
    const struct value_text hex = hex_text(BYTES_OF(roster->hash));
    if (shares_version(r, i))
        (void)snprintf(suffix, sizeof(suffix), "-%.8s", hex.text);

    int n =
        snprintf(path, sizeof(path), "%s/%s-%llu%s.policy", folder, node, (unsigned long long)roster->version, suffix);
    if (n < 0 || (size_t)n >= sizeof(path))
        return err_set(err, ERR_USAGE, "--out: path too long");

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, POLICY_FILE_MAX);
    buf_printf(&text, "# %s by roster version %llu, SHA-256 %s\n", node, (unsigned long long)roster->version, hex.text);
    TRY(audit_trust_write_policy(roster, node, level, &text, err));

    TRY(file_write(path, buf_view(&text), 0644, err));
    printf("%s\n", path);
    return 0;
}

/* Writes one file for each roster in which the node's log has mirrors. */
static int write_all(const struct rosters *r, const struct choice *c, const char *node, const char *folder,
                     struct err *err)
{
    struct err why = {.code = ERR_NOT_FOUND};
    size_t written = 0;
    TRY(file_make_folder(folder, 0755, err));

    for (size_t i = 0; i < r->count; i++) {
        if (!c->all && r->at[i]->version != c->version)
            continue;
        int rc = write_policy(r, i, node, c->level, folder, &why);
        if (rc != 0 && rc != ERR_NOT_FOUND && rc != ERR_QUORUM)
            return err_set(err, rc, "%s", why.text);
        written += rc == 0;
    }

    if (written == 0)
        return err_set(err, why.code, "%s", why.text[0] != '\0' ? why.text : "no such roster is known here");
    return 0;
}

static int output_chosen(const struct rosters *r, const struct audit_given *g, const struct choice *c, struct err *err)
{
    const struct document *roster = NULL;
    if (g->out != NULL)
        return write_all(r, c, g->words.at[0], g->out, err);
    TRY(find(r, c->version, &roster, err));
    return print_policy(roster, g->words.at[0], c->level, err);
}

/* For a removed node, this uses the last roster that listed it. */
static int print_newest(const struct history *h, const char *node, enum audit_level level, struct err *err)
{
    const struct document *roster = history_roster_of(h, node);
    if (h->newer_roster.code != 0)
        return err_set(err, h->newer_roster.code, "%s", h->newer_roster.text);
    if (roster != NULL && roster != h->roster)
        (void)fprintf(stderr, "enfilade: %s was removed; this is its policy under roster version %llu\n", node,
                      (unsigned long long)roster->version);
    return print_policy(roster != NULL ? roster : h->roster, node, level, err);
}

static int policy_work(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                       struct err *err)
{
    struct choice c = {.all = g->roster == NULL, .level = AUDIT_CONFIRMED};
    if (j != NULL)
        return err_set(err, ERR_USAGE, "audit policy: prints a C2SP tlog-policy, and does not support --json");

    if (g->quorum != NULL && str_equal(g->quorum, "majority"))
        c.level = AUDIT_MAJORITY;
    else if (g->quorum != NULL && !str_equal(g->quorum, "confirmed"))
        return err_set(err, ERR_USAGE, "--quorum: '%s' is not one of confirmed, majority", g->quorum);

    if (g->roster != NULL)
        TRY(cli_value(text_u64(g->roster, "--roster", 1, UINT64_MAX, &c.version, err), err));
    if (!name_ok(bytes_str(g->words.at[0])))
        return err_set(err, ERR_USAGE, "audit policy: '%s' is not a valid node name", g->words.at[0]);

    CLEANUP(history_done) struct history h = {0};
    TRY(history_load(shelf, &h, err));
    if (c.all && g->out == NULL)
        TRY(print_newest(&h, g->words.at[0], c.level, err));
    else
        TRY(output_chosen(&h.rosters, g, &c, err));

    if (c.all && h.newer_roster.code != 0) {
        (void)fprintf(stderr, "enfilade: MISSING: %s\n", h.newer_roster.text);
        *ret_exit = EXIT_UNAVAILABLE;
    }
    return 0;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct audit_given, roster, "roster", "VERSION",
                "Use this roster. An old receipt needs the policy of its time."),
    OPTION_TEXT(struct audit_given, out, "out", "DIR", "Write a file NODE-VERSION.policy for every known roster."),
    OPTION_TEXT(struct audit_given, quorum, "quorum", "KIND",
                "confirmed or majority. Receipts of a stage with `audit: majority` need majority."),
    AUDIT_ROWS,
};

const struct command command_audit_policy = {
    .operands = "NODE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct audit_given, options),
    .description = "Prints the C2SP tlog-policy of NODE's log under the current roster.",
    .notes = audit_notes,
    .example = "enfilade audit policy n1 > n1.policy",
    .defaults = &(const struct audit_given){.needs = AUDIT_NEEDS_DOCUMENTS, .work = policy_work},
    .run = audit_run_command,
};
