/* audit_verify: `enfilade audit verify`, which recomputes exported logs, or the nodes' own logs and then their copies.
 */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/value_text.h"
#include "common/documents/restore_floor.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/audit/ledger_export.h"
#include "orchestrator/admin/commands/audit/proof_commands.h"
#include "orchestrator/admin/commands/audit/verifying.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/ledger/progress.h"
#include "orchestrator/client/path.h"
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- one exported ledger */

/* Finds the log that the directory's checkpoint names. Call buf_done(ret_note) afterwards, also after an error. */
static int log_owner(const struct verifying *v, const char *folder, struct buf *ret_note, const struct audit_log **ret,
                     struct err *err)
{
    char path[PATH_MAX];
    struct checkpoint c;
    int n = snprintf(path, sizeof(path), "%s/checkpoint", folder);
    if (n < 0 || (size_t)n >= sizeof(path))
        return err_set(err, ERR_USAGE, "path too long");

    TRY(file_read(path, NOTE_MAX, ret_note, err)); /* longer than any checkpoint: an altered one is judged */
    TRY(checkpoint_peek(buf_view(ret_note), &c, err));

    if (audit_trust_find(&v->trust, c.origin, ret, NULL) == 0)
        return 0;
    return err_set(err, ERR_NOT_FOUND, "%s: no %s has the log %s", folder,
                   v->roster != NULL ? "roster known here" : "policy given here", c.origin);
}

/* The folder may have been exported anew between the two readings of its checkpoint. */
static int check_same(struct bytes note, const struct checkpoint *verified, struct err *err)
{
    struct checkpoint c;
    TRY(checkpoint_peek(note, &c, err));
    if (c.size != verified->size || !hash_equal(c.root, verified->root))
        return err_set(err, ERR_IO, "its checkpoint changed during verification; verify it again");
    return 0;
}

/* Errors from a node's connection begin with the node's name, which the line has already. */
static void print_failure(FILE *out, const char *node, const struct err *err)
{
    const size_t len = strlen(node);
    const char *result = "BROKEN", *text = err->text;
    if (err->code == ERR_QUORUM)
        result = "NOT CONFIRMED";
    else if (err->code == ERR_UNAVAILABLE)
        result = "NOT READ";

    while (strncmp(text, node, len) == 0 && strncmp(text + len, ": ", 2) == 0)
        text += len + 2;
    (void)fprintf(out, "%s: %s: %s\n", node, result, text);
}

static void put_verdict(struct json *j, const char *node, const struct tiles_report *r, const struct err *err)
{
    json_open(j, NULL, '{');
    json_text(j, "node", node);
    json_text(j, "result", err_name(err->code));
    json_number(j, "entries", r->checkpoint.size);
    json_number(j, "minimum", r->minimum);
    json_hex(j, "root", BYTES_OF(r->checkpoint.root));

    if (r->resumed > 0)
        json_number(j, "resumed", r->resumed);
    if (err->code != 0)
        json_text(j, "text", err->text);
    if (r->is_difference) {
        json_number(j, "level", r->difference.level);
        json_number(j, "index", r->difference.index);
        json_hex(j, "stored", BYTES_OF(r->difference.stored));
        json_hex(j, "recomputed", BYTES_OF(r->difference.recomputed));
    }
    json_close(j, '}');
}

static void print_difference(FILE *out, const char *node, const struct tiles_report *r)
{
    const struct tiles_difference *d = &r->difference;

    const char *part = d->level == 0 ? "entry" : "tree node";
    (void)fprintf(out, "%s: ALTERED: %s %" PRIu64 ": stored hash %s, recomputed %s\n", node,
                  d->is_root ? "root at size" : part, d->is_root ? r->checkpoint.size : d->index,
                  hex_text(BYTES_OF(d->stored)).text, hex_text(BYTES_OF(d->recomputed)).text);
}

static void tell_verdict(struct verifying *v, const char *node, const struct tiles_report *r, const struct err *err)
{
    if (v->json != NULL) {
        put_verdict(v->json, node, r, err);
    } else if (err->code == 0) {
        (void)fprintf(v->out, "%s: ok, ", node);
        verifying_print_count(v->out, r->checkpoint.size, r->minimum);
    } else if (r->is_difference) {
        print_difference(v->out, node, r);
    } else {
        print_failure(v->out, node, err);
    }
}

struct following {
    struct verify_resume resumed;
    const struct tiles_report *report;
    const char *name;
};

static void on_place(void *arg, const struct tiles_place *place, bool is_first)
{
    struct following *f = arg;
    if (is_first)
        verify_resume_begin(&f->resumed, place, f->report->minimum);
    else
        verify_resume_step(&f->resumed, place, f->report->checkpoint.size);
    progress_report("verifying", f->name, place->range.size, f->report->checkpoint.size);
}

/* Without is_kept, the directory is deleted after this run, so no progress is saved. */
static int verify_tiles(struct verifying *v, const char *folder, bool is_kept, const struct audit_log *log,
                        struct bytes note, struct tiles_report *ret, struct err *err)
{
    char path[PATH_MAX];
    struct verify_state nothing = {.skipped = 0};
    struct following f = {.report = ret, .name = is_kept ? folder : log->log.name};
    struct tiles_place from;
    is_kept = is_kept && realpath(folder, path) != NULL;
    verify_resume_open(&f.resumed, is_kept ? &v->verified : &nothing, &log->log, is_kept ? path : "", &from);

    int rc = tiles_resume(folder, &log->log, &from, on_place, &f, ret, err);
    if (rc == 0 && (log->demanded || verify_state_is_enabled(f.resumed.verified)))
        rc = check_same(note, &ret->checkpoint, err);
    if (rc == 0)
        rc = verify_resume_finish(&f.resumed, note, ret->minimum, err);

    if (rc != 0)
        verify_resume_forget(&f.resumed);
    return rc;
}

static void verify_folder(struct verifying *v, const char *folder, bool is_kept)
{
    const struct audit_log *log = NULL;
    struct tiles_report report = {0};
    CLEANUP(buf_done) struct buf note = {0};
    struct bytes network, node;
    struct err err = {0};
    char name[NOTE_NAME_MAX + 1];
    unsigned cosigned = 0;

    int rc = log_owner(v, folder, &note, &log, &err);
    if (rc == 0)
        rc = verify_tiles(v, folder, is_kept, log, buf_view(&note), &report, &err);
    if (rc == 0 && log->demanded)
        rc = quorum_verify(&log->quorum, buf_view(&note), &cosigned, &err);
    (void)err_complete(&err, rc);

    node = bytes_str(log != NULL ? log->log.name : "");
    (void)checkpoint_origin_split(node, &network, &node);
    (void)snprintf(name, sizeof(name), "%.*s", PRINTF_BYTES(node));
    tell_verdict(v, log != NULL ? name : folder, &report, &err);

    if (rc == 0)
        coverage_mark_read(&v->coverage, name, report.checkpoint.size);
    else if (rc == ERR_IO || rc == ERR_NOT_FOUND || rc == ERR_CONFIG)
        verifying_worse(v, (int)err_exit(rc));
    else
        verifying_worse(v, EXIT_INTEGRITY);
}

/* An export cannot be resumed, so a long log is read from its running node. Returns false if that is not possible or
 * finds a fault. The caller then exports the log, which shows the altered entry. */
static bool verify_long(struct verifying *v, const struct client_node *n, const struct roster_node *author)
{
    struct tiles_report report;
    if (author == NULL || !node_access_exists(n) || !verify_state_is_enabled(&v->verified) || v->verified.rereads_all)
        return false;

    CLEANUP_POINTER(message_free) struct message *status = node_access_get(n, MESSAGE_STATUS_GET, MESSAGE_STATUS, NULL);
    bool is_long = status != NULL && status->status.tree_size >= VERIFY_STATE_LONG;

    if (!is_long || !verify_running(v, n, author, &report))
        return false;
    tell_verdict(v, n->node, &report, &(struct err){0});
    return true;
}

static void verify_node(struct verifying *v, const struct client_node *n)
{
    const char *tmp = getenv("TMPDIR");
    char folder[PATH_MAX];
    struct err err = {0};

    snprintf(folder, sizeof(folder), "%.4000s/enfilade-audit-XXXXXX", tmp != NULL ? tmp : "/tmp");
    if (mkdtemp(folder) == NULL) {
        fprintf(stderr, "enfilade: cannot create a temporary directory for the export of %s\n", n->node);
        verifying_worse(v, EXIT_INTERNAL);
        return;
    }

    alloc_remove_on_exit(folder);
    if (ledger_export(n, folder, "signed", &err) == 0) {
        verify_folder(v, folder, false);
    } else if (err.code != ERR_NOT_FOUND || n->config != NULL) { /* pruned: its copy is read below */
        struct tiles_report none = {.is_difference = false};
        tell_verdict(v, n->node, &none, &err);
        verifying_worse(v, (int)err_exit(err.code));
    }
    file_remove_tree(folder);
}

/* A log that continues after a restore has no tiles, and is verified only through its copies. */
static bool continues_after_gap(const struct verifying *v, const struct message *status)
{
    const uint64_t index = restore_floor_log_index(restore_floor_of(v->roster->version));
    return index > 0 && status != NULL && status->status.tree_size > index;
}

static void verify_logs(struct verifying *v, const struct client_config *config)
{
    for (size_t i = 0; i < config->node_count; i++) {
        const struct covered_log *log = coverage_find(&v->coverage, bytes_str(config->nodes[i].node));
        const struct message *status = v->coverage.history->nodes[i].status;
        bool is_listed = roster_find(v->roster, bytes_str(config->nodes[i].node)) != NULL;
        bool lacks_key = log != NULL && log->author == NULL;
        bool has_no_log = log == NULL && (is_listed || status != NULL);
        if (lacks_key || has_no_log)
            continue; /* a missing key is reported as a gap */

        if (continues_after_gap(v, status))
            continue;
        if (!verify_long(v, &config->nodes[i], log != NULL ? log->author : NULL))
            verify_node(v, &config->nodes[i]);
    }

    for (size_t i = 0; i < v->coverage.keyed_count; i++)
        verify_copies(v, config, v->coverage.logs[i].author);
}

static void tell_gaps(struct verifying *v)
{
    struct gap gap;
    for (size_t place = 0; coverage_next_gap(&v->coverage, &place, &gap);) {
        if (gap.is_missing)
            verifying_tell(v, gap.node != NULL ? gap.node : "", EXIT_UNAVAILABLE, gap.text);
        else if (v->json == NULL)
            printf("note: %s\n", gap.text);
        else
            (void)fprintf(stderr, "enfilade: note: %s\n", gap.text);
    }
}

/* Scripts read the line of each copy, so only a terminal gets the summary in their place. */
static bool prints_summary(const struct verifying *v, const struct cli_list *without)
{
    const bool is_intact = v->exit_code == EXIT_DONE && v->incomplete_count == 0 && v->intact_count > 1;
    return is_intact && without->count == 0 && isatty(STDOUT_FILENO) == 1;
}

/* The lines about the copies wait in memory, because what is missing is known last and printed first. */
static int verify_nodes(struct verifying *v, struct history *h, const struct cli_list *without, struct err *err)
{
    char *lines = NULL;
    size_t len = 0;
    v->out = open_memstream(&lines, &len);
    if (v->out == NULL)
        return err_nomem(err);

    v->silent = alloc_zeroed(h->shelf->config->node_count + 1, sizeof(*v->silent));
    coverage_init(&v->coverage, h, without);
    verify_continuity_begin(v, h);
    verify_logs(v, h->shelf->config);
    verify_continuity_finish(v);
    tell_gaps(v);

    const int rc = fclose(v->out) == 0 ? 0 : err_nomem(err);
    if (rc == 0 && prints_summary(v, without))
        printf("ok: all %zu copies of the logs are intact%s.\n", v->intact_count,
               v->is_pruned ? ", apart from old entries that the nodes have pruned" : "");
    else if (rc == 0)
        (void)fwrite(lines, 1, len, stdout);

    coverage_done(&v->coverage);
    free(lines);
    free(v->silent);
    free(v->continuity.sizes);
    return rc;
}

static void tell_skipped(const struct verify_state *v)
{
    if (v->skipped == 0)
        return;
    printf("resumed: %" PRIu64 " entries were skipped because earlier runs have verified them, the first at %s.\n"
           "  The checkpoints are consistent with them, but later changes to their stored copies are not detected. Use "
           "--all to read everything.\n",
           v->skipped, time_text(v->oldest_ms).text);
}

/* `connect` writes no key `state`, and policy files need no client.yaml at all. */
static const char *find_state(const struct audit_given *g, const struct client_config *config, char path[PATH_MAX])
{
    if (g->state != NULL)
        return g->state;
    if (config != NULL && config->state != NULL)
        return config->state;

    const char *file =
        config != NULL && path_is_file(cli_config(g->config)) ? cli_config(g->config) : cli_user_config();
    if (file == NULL)
        return NULL;
    (void)snprintf(path, PATH_MAX, "%s", file);
    return dirname(path);
}

static int verify_work(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                       struct err *err)
{
    struct verifying v = {.json = j, .out = stdout};
    CLEANUP(history_done) struct history history = {0};
    CLEANUP(audit_trust_done) struct audit_trust trust = {0};
    char state[PATH_MAX];
    if (g->policies.count > 0 && g->words.count == 0)
        return err_set(err, ERR_USAGE, "audit verify: --policy applies to exported directories; name one");
    if (g->without.count > 0 && g->words.count > 0)
        return err_set(err, ERR_USAGE, "audit verify: --without does not apply to exported directories");

    TRY(audit_trust_gather(g, shelf, &history, &trust, err));
    v.trust = trust;
    v.roster = history.roster;
    verify_state_open(&v.verified, find_state(g, shelf->config, state), g->all);

    for (size_t i = 0; i < g->words.count; i++)
        verify_folder(&v, g->words.at[i], true);
    int rc = 0;
    if (g->words.count == 0 && v.roster != NULL)
        rc = verify_nodes(&v, &history, &g->without, err);
    if (j == NULL)
        tell_skipped(&v.verified);

    *ret_exit = v.exit_code == EXIT_DONE && v.verified.is_unsaved ? EXIT_USAGE : v.exit_code;
    return rc;
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct audit_given *g = arguments;
    const bool has_period = g->since != NULL || g->until != NULL;
    const bool asks_about_proof = g->root != NULL || g->roster != NULL || has_period;
    if (!asks_about_proof && !(operands.count == 1 && path_is_file(operands.at[0]))) /* an export is a directory */
        return audit_run(arguments, operands, AUDIT_NEEDS_TRUST, verify_work, err);

    if (operands.count != 1 || g->policies.count > 1 || g->without.count > 0)
        return err_set(err, ERR_USAGE,
                       "audit verify: --root, --roster, --since and --until are for a proof, which is one file, has "
                       "one --policy, and takes no --without");
    return proof_verify_file(operands.at[0], g, err);
}

static const struct command_option options[] = {
    OPTION_TEXT(
        struct audit_given, root, "root", "HASH",
        "Verify the proof in FILE offline, and list its walks. HASH is the root that you trust, or an invitation."),
    OPTION_TEXT(struct audit_given, roster, "roster", "HASH",
                "The proof's newest roster must be this one, which the nodes' operators have confirmed."),
    OPTION_TEXT(struct audit_given, since, "since", "TIME", "The proof's period must begin at this date or time."),
    OPTION_TEXT(struct audit_given, until, "until", "TIME", "It must end at this time. A date includes that day."),
    OPTION_LIST(struct audit_given, policies, "policy", "FILE",
                "Verify offline against this C2SP tlog-policy and its quorum. Can be repeated. For a proof, give the "
                "name of the policy that it must be about."),
    OPTION_FLAG(struct audit_given, all, "all", "Also read the entries that an earlier run has verified."),
    OPTION_TEXT(struct audit_given, state, "state", "DIR",
                "Remember the run here. Default: the `state` of client.yaml, or else that file's directory."),
    AUDIT_WITHOUT_ROW,
    AUDIT_ROWS,
};

const struct command command_audit_verify = {
    .operands = "[DIR...] | FILE --root HASH",
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct audit_given, options),
    .description = "Recomputes the logs that were exported to each DIR, and compares them with their checkpoints. "
                   "Without DIR, it compares all copies of all logs that the configured nodes hold, including the logs "
                   "of removed nodes. For an altered log, the output names the node, the entry and both hashes. A copy "
                   "that ends early is INCOMPLETE, and a log without a complete copy is MISSING. If all copies are "
                   "intact, a terminal gets one line, and a file or a pipe gets a line for each copy.\n"
                   "\n"
                   "It remembers what it has verified, so a later run notices a log that was rolled back or rewritten. "
                   "For a long log, a run resumes where the last one ended or was interrupted, and skips the older "
                   "entries for 30 days.\n"
                   "\n"
                   "With --root, it verifies a proof from `audit report --proof`, and prints its walks and the period "
                   "that it covers. That needs no configuration. Each operator prints both hashes with `enfilade "
                   "network status --local`.",
    .notes = audit_notes,
    .example = "enfilade audit verify\n"
               "enfilade audit verify export/n1 --policy n1.policy",
    .exit_codes = "0 verified, 2 usage, or the run cannot be remembered, 4 a log is missing, a node does not answer, "
                  "or the network was restored since the last run, or a proof has a gap or other hashes, policy or "
                  "period than you gave, 5 a log or a proof was altered or rolled back.",
    .run = run,
};
