/* repair_command: `enfilade repair` finds out which nodes are being replaced, and runs passes until nothing changes. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/subprocess.h"
#include "common/documents/former_nodes.h"
#include "common/documents/restore_floor.h"
#include "common/documents/roster_successors.h"
#include "common/documents/write.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/change/change_pending.h"
#include "orchestrator/admin/change/change_repair.h"
#include "orchestrator/admin/change/change_waiting.h"
#include "orchestrator/admin/commands/secret/repair/repair_files.h"
#include "orchestrator/admin/commands/secret/repair/repair_pass.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/publish/issuing.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/publish/renew.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote_config.h"
#include <string.h>
#include <unistd.h>

#define PASSES_MAX 32u
#define OUTDATED_PASSES_MAX 3u
/* So many passes in a row may repair nothing, because a member that lacked an envelope asks for consent later. */
#define CONSENT_PASSES_MAX 3u
#define SETTLE_US 700000u /* for documents to reach all nodes */

struct invocation {
    struct remote_source source;
    const char *network, *update;
    struct cli_list replacements;
    bool json;
    struct repair_wishes wishes;
    struct repair_report report;
    struct path test_config; /* the client.yaml for --network */
    struct remote *remote;
    struct description advice;    /* about a replacement that waits for this repair */
    struct description unremoved; /* the replaced nodes that no change is about to remove */
    struct description unasked;   /* the options for the roster's lines that this run leaves alone */
};

/* ---- the nodes that are being replaced */

static int add_named(struct invocation *c, const char *word, struct err *err)
{
    struct repair_replacement *r = &c->wishes.replacements[c->wishes.replacement_count++];
    const struct document *roster = shelf_roster(c->remote->shelf);
    const char *equals = strchr(word, '=');
    const struct bytes node = BYTES(word, equals != NULL ? (size_t)(equals - word) : strlen(word));
    *r = (struct repair_replacement){.is_preferred = false};
    if (!name_ok(node))
        return err_set(err, ERR_USAGE, "--replace: give the name of a node, or OLD=NEW");

    memcpy(r->node, node.p, node.len);
    if (roster_find(roster, node) == NULL && !former_nodes_include(&roster->roster, r->node) &&
        !status_revokes(shelf_last_status(c->remote->shelf), REVOKED_NODE, node))
        return err_set(err, ERR_USAGE, "--replace: the network has no node %s, and has not removed one", r->node);

    if (equals == NULL)
        return 0;
    const struct roster_node *successor = roster_find(roster, bytes_str(equals + 1));
    if (successor == NULL || (successor->roles & NODE_HSM) == 0 || str_equal(successor->name, r->node))
        return err_set(err, ERR_USAGE, "--replace %s: the successor must be another HSM node of the roster", r->node);
    WORDS_COPY(r->successor, successor->name);
    return 0;
}

static void add_planned(struct repair_wishes *wishes, const struct change *change)
{
    const struct roster *before = &change_find(change, 0, DOCUMENT_ROSTER, "")->roster;
    for (size_t i = 0; i < before->count && wishes->replacement_count < REPAIR_REPLACEMENTS_MAX; i++) {
        const struct roster_node *successor = change_repair_successor(change, before->nodes[i].name);
        if (successor == NULL)
            continue;

        struct repair_replacement *r = &wishes->replacements[wishes->replacement_count++];
        WORDS_COPY(r->node, before->nodes[i].name);
        WORDS_COPY(r->successor, successor->name);
        r->is_preferred = true;
    }
}

static void add_applying(struct invocation *c, const struct change_pending *pending)
{
    for (size_t i = 0; i < pending->count; i++) {
        if (pending->at[i].progress.state != CHANGE_APPLYING)
            continue;
        add_planned(&c->wishes, pending->at[i].change);
        c->advice = change_waiting_advice(c->remote, &pending->at[i]);
    }
}

static bool is_replaced(const struct repair_wishes *wishes, const char *node)
{
    for (size_t i = 0; i < wishes->replacement_count; i++)
        if (str_equal(wishes->replacements[i].node, node))
            return true;
    return false;
}

/* A successor that is revoked or leaves gives its shares back, so a later line counts before an earlier one.
 * A restore drops the change that would have named the replacement. In other networks, a line may name a spare node
 * that is meant to take over only after a failure. */
static void add_unfinished(struct invocation *c, const struct change_pending *pending)
{
    const struct document *roster = shelf_roster(c->remote->shelf), *status = shelf_last_status(c->remote->shelf);
    struct repair_wishes *wishes = &c->wishes;
    for (size_t i = roster->roster.successor_count; i-- > 0 && wishes->replacement_count < REPAIR_REPLACEMENTS_MAX;) {
        const struct successor_pair *line = &roster->roster.successors[i];
        const bool successor_stays =
            !is_replaced(wishes, line->successor) && !status_revokes(status, REVOKED_NODE, bytes_str(line->successor));
        if (!successor_stays || is_replaced(wishes, line->replaced) ||
            !change_waiting_is_unfinished(pending, roster, line))
            continue;

        if (restore_floor_of(roster->version) == 0) {
            description_add(&c->unasked, " ", "--replace %s=%s", line->replaced, line->successor);
            continue;
        }

        struct repair_replacement *r = &wishes->replacements[wishes->replacement_count++];
        *r = (struct repair_replacement){.is_preferred = true};
        WORDS_COPY(r->node, line->replaced);
        WORDS_COPY(r->successor, line->successor);
        description_add(&c->unremoved, " ", "%s", line->replaced);
    }
}

static int find_replacements(struct invocation *c, struct err *err)
{
    c->wishes.replacement_count = 0;
    c->unremoved = c->unasked = (struct description){};
    for (size_t i = 0; i < c->replacements.count; i++)
        TRY(add_named(c, c->replacements.at[i], err));

    CLEANUP(change_pending_done) struct change_pending pending = {.count = 0};
    TRY(change_pending_read(c->remote, c->remote->shelf, &pending, err));
    add_applying(c, &pending);
    if (c->replacements.count == 0)
        add_unfinished(c, &pending);
    return 0;
}

/* ---- a test network */

static int connect_to_test_network(const char *network, struct path *ret_config, struct err *err)
{
    CLEANUP(loader_close) struct loader documents = {0};
    *ret_config = path_in(network, "repair/client.yaml");
    TRY(loader_open(&(struct loader_source){.mode = LOADER_STRICT, .network = network}, &documents, err));
    return remote_config_write(
        &(struct remote_config){.path = ret_config->text, .shelf = documents.shelf, .key = "../keys/status.pem"}, err);
}

/* The nodes would find the roster, the status and its policies in their directories only after some seconds. A failure
 * shows in the passes. */
static void send_documents(struct remote *r)
{
    struct document *status = shelf_status(r->shelf);
    if (status == NULL)
        return;

    struct document *sent[2 + SHELF_POLICIES_MAX];
    struct bytes notes[2 + SHELF_POLICIES_MAX];
    size_t count = 0;
    sent[count++] = shelf_roster(r->shelf);
    sent[count++] = status;
    for (size_t i = 0; i < status->status.document_count && count < 2 + SHELF_POLICIES_MAX; i++) {
        const struct status_entry *e = &status->status.documents[i];
        sent[count] = e->type == DOCUMENT_POLICY ? shelf_policy_in_force(r->shelf, bytes_str(e->name)) : NULL;
        count += sent[count] != NULL;
    }

    for (size_t i = 0; i < count; i++)
        notes[i] = document_ref(sent[i])->note;
    (void)!remote_publish(r, &(struct remote_batch){.notes = notes, .count = count, .wait = REMOTE_WAIT_ALL}, NULL,
                          &(struct err){0});
    for (size_t i = 0; i < count; i++)
        document_unref(sent[i]);
}

static int give_consent(const char *network, const struct wanted_consent *consent, struct err *err)
{
    const struct path host = path_in("nodes", consent->node); /* a development network's tokend must run in `network` */
    const struct path config = path_in(host.text, "tokend.yaml");
    char program[CLI_PROGRAM_MAX];
    const char *argv[4 + CONSENT_ARGUMENTS_MAX + 1] = {cli_program("enfilade-tokend", program), "consent", "--config",
                                                       config.text};
    (void)consent_list_arguments(consent, &argv[4]);
    int rc = subprocess_run(argv, network, err);
    if (rc != 0)
        return err_wrap(err, rc, "cannot consent for %s", consent->node);
    return 0;
}

static int give_consents(const struct invocation *c, bool *ret_has_given, struct err *err)
{
    const struct consent_list *consents = &c->report.consents;
    for (size_t i = 0; i < consents->count; i++) {
        if (!consents->at[i]->is_missing)
            continue;
        TRY(give_consent(c->network, consents->at[i], err));
        *ret_has_given = true;
    }
    return 0;
}

static int issue(struct loader *l, const struct keyring *keys, struct buf *text, struct err *err)
{
    CLEANUP(buf_done) struct buf missing = {0};
    TRY(issuing_sign(l, keys, text, &missing, err));
    if (missing.len > 0)
        return err_set(err, ERR_NOT_FOUND, "%s/keys lacks the key of %.*s", l->network, PRINTF_BYTES(missing));

    const struct document *held;
    return issuing_publish(l, NULL, buf_view(text), &held, err);
}

/* Signs the next roster with the lines that the report lacks, and then the next status. */
static int name_successors(const struct invocation *c, struct err *err)
{
    CLEANUP(loader_close) struct loader l = {0};
    CLEANUP(keyring_close) struct keyring keys = {0};
    TRY(loader_open(&(struct loader_source){.mode = LOADER_STRICT, .network = c->network, .locks = true}, &l, err));
    TRY(keyring_open(path_in(c->network, "keys").text, &keys, err));

    const struct document *last = shelf_roster(l.shelf);
    if (last == NULL)
        return err_set(err, ERR_DOCUMENTS, "%s/config has no roster: copy the newest one there", c->network);

    CLEANUP(arena_done) struct arena memory = {0};
    struct document next = *last;
    next.version++;
    next.issued_ms = max_u64(cli_now_s_ms(), last->issued_ms);
    TRY(roster_successors_inherit(&last->roster, c->report.unnamed, c->report.unnamed_count, &next.roster, &memory,
                                  err));

    CLEANUP(buf_done) struct buf roster = {0}, status = {0};
    TRY(document_write(&next, &roster, err));
    TRY(issue(&l, &keys, &roster, err));
    TRY(renew_status(&l, &(struct renew_changes){0}, now_ms(), STATUS_SPAN_MS, &status, err));
    TRY(issue(&l, &keys, &status, err));
    return issuing_serve_active(&l, err);
}

/* ---- the passes */

static int open_remote(struct invocation *c, struct err *err)
{
    struct remote_source source = c->source;
    remote_close(c->remote);
    c->remote = NULL;

    if (c->network != NULL)
        TRY(connect_to_test_network(c->network, &c->test_config, err));
    source.config = c->network != NULL ? c->test_config.text : cli_config(source.config);
    TRY(remote_login_open(&source, &c->remote, err));
    if (c->network != NULL)
        send_documents(c->remote);
    return 0;
}

/* In a test network, does what the report asks of the roster role and the operators. */
static int act_for_others(struct invocation *c, bool *ret_has_acted, struct err *err)
{
    TRY(give_consents(c, ret_has_acted, err));
    if (c->report.unnamed_count == 0)
        return 0;

    TRY(name_successors(c, err));
    *ret_has_acted = true;
    return open_remote(c, err);
}

static int run_passes(struct invocation *c, struct err *err)
{
    for (unsigned pass = 0, outdated_count = 0, fruitless_count = 0; pass < PASSES_MAX; pass++) {
        const size_t repaired_before = c->report.counts[REPAIR_DONE];
        repair_report_clear(&c->report);
        TRY(remote_sync(c->remote, err));
        TRY(find_replacements(c, err));
        TRY(repair_pass_run(c->remote, &c->wishes, &c->report, err));
        if (c->wishes.is_dry_run)
            break;

        outdated_count += c->report.may_be_outdated;
        if (c->report.may_be_outdated && outdated_count <= OUTDATED_PASSES_MAX) {
            (void)usleep(SETTLE_US);
            continue;
        }

        bool has_given = false;
        fruitless_count = c->report.counts[REPAIR_DONE] > repaired_before ? 0 : fruitless_count + 1;
        if (c->network != NULL && fruitless_count <= CONSENT_PASSES_MAX)
            TRY(act_for_others(c, &has_given, err));
        if (!has_given)
            break;
    }
    return 0;
}

static int repair(struct invocation *c, struct err *err)
{
    TRY(open_remote(c, err));
    TRY(run_passes(c, err));
    if (c->unasked.text[0] != '\0')
        warnings_add("the counts leave out the shares of nodes that have a successor, but that no change is about to "
                     "remove. To move those, repeat this command with `%s`",
                     c->unasked.text);

    if (c->network != NULL && !c->wishes.is_dry_run)
        TRY(repair_files_update(c->remote, path_in(c->network, "config").text, err));
    if (c->update != NULL)
        TRY(repair_files_update(c->remote, c->update, err));
    return 0;
}

static int run(void *arguments, struct operands, struct err *err)
{
    struct invocation *c = arguments;
    if (c->wishes.is_dry_run && c->update != NULL)
        return err_set(err, ERR_USAGE, "repair: --dry-run changes no files, so it takes no --update");
    if (c->update != NULL && !path_is_directory(c->update))
        return err_set(err, ERR_USAGE, "repair: --update needs a directory");
    if (c->network != NULL && c->source.config != NULL)
        return err_set(err, ERR_USAGE, "repair: give --network or --config, not both");

    int result = repair(c, err);
    if (result == 0)
        result = repair_report_print(&c->report, c->wishes.is_dry_run, c->json);

    const size_t *counts = c->report.counts;
    const bool is_stuck = counts[REPAIR_NEEDS_CONSENT] == 0 && counts[REPAIR_FAILED] + counts[REPAIR_IMPOSSIBLE] > 0;
    if (is_stuck && !c->json && c->advice.text[0] != '\0')
        printf("\n%s.\n", c->advice.text);

    const bool has_finished = result == EXIT_DONE && !c->wishes.is_dry_run;
    if (has_finished && !c->json && c->network == NULL && c->unremoved.text[0] != '\0')
        printf("To finish the replacement, the administrators run `enfilade remove %s`.\n", c->unremoved.text);
    repair_report_clear(&c->report);
    remote_close(c->remote);
    return result;
}

static const struct command_option options[] = {
    OPTION_LIST(struct invocation, replacements, "replace", "OLD[=NEW]",
                "Also move the shares of OLD, and with =NEW only to that node. Can be repeated. It is not needed for a "
                "node that is revoked or removed, that a signed change is about to remove, or that has a "
                "successor in a network that was restored.",
                .keys = &cli_first_of_each_key),
    OPTION_FLAG(struct invocation, wishes.is_dry_run, "dry-run",
                "Only report what would be repaired, and what is missing."),
    OPTION_TEXT(struct invocation, update, "update", "DIR",
                "Afterwards, add the repair records to the envelope files in this directory of documents."),
    OPTION_TEXT(struct invocation, network, "network", "DIR",
                "Work on a test network from `network init`, consent for all its operators, and name successors in its "
                "roster."),
    OPTION_TEXT(struct invocation, source.key, "key", "KEY",
                "The key of any role holder or owner (default: the one in client.yaml)."),
    OPTION_CONFIG(struct invocation, source.config),
    OPTION_JSON(struct invocation, json),
};

static const char description[] =
    "The command needs no owner key and opens no secret. The policy must allow repair, and the operators of the "
    "members must consent on their own hosts. It prints what they must run, and lists what it cannot repair. It keeps "
    "no state, so you can interrupt it and run it again.\n"
    "\n"
    "It sees only envelopes that the nodes hold, including removed and withdrawn versions. While workloads use a "
    "token, a repair takes about a tenth of its time.\n"
    "\n"
    "--json prints `dry_run`, `needs_level` (always false), `envelopes`, and the number of shares for each outcome: "
    "`repaired`, "
    "`waiting`, `failed`, `impossible` and `needs_consent`. The list `consents` has `node`, `operator`, `replaced`, "
    "`successor` and `command`. The list `shares` has the waiting, failed and impossible ones, with `outcome`, `id`, "
    "`secret`, `generation`, `owner`, `owner_name`, `stage`, `node`, `code` and `reason`. Shares of removed or "
    "withdrawn versions that cannot be repaired are counted under `closed` and listed in `closed_shares`, and do not "
    "change the exit code. Nor do those of versions that are set aside, which are counted under `set_aside`.";
static const char exit_codes[] = "0 nothing is left to repair, 1 internal, 2 usage, 3 consent is missing, a waiting "
                                 "time runs, or a share cannot be repaired, 4 a node has failed.";

const struct command command_repair = {
    COMMAND_OPTIONS(struct invocation, options),
    .description = description,
    .notes = USER_KEY_HELP,
    .example = "enfilade repair --replace n4=n5 --dry-run",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .run = run,
};
