/* returning_node: a starting node fetches the longest copy of its log from the first quorum of mirrors that answers.
 *
 * Nodes that joined after its removal have no copy, and the others delete theirs after the retention period. So the
 * mirrors that lack the longest copy must be too few to be that quorum. */
#include "orchestrator/admin/commands/plan/returning_node.h"
#include "common/base/minmax.h"
#include "common/crypto/note_keys.h"
#include "common/documents/former_nodes.h"
#include "orchestrator/admin/remote/remote_rosters.h"
#include <inttypes.h>
#include <string.h>

static uint64_t held_size(const struct remote_node *node, const char *author)
{
    if (node == NULL || node->answer == NULL)
        return 0;

    for (size_t i = 0; i < node->answer->history.logs.count; i++)
        if (bytes_is(node->answer->history.logs.at[i].node, author))
            return node->answer->history.logs.at[i].size;
    return 0;
}

struct mirror_counts {
    size_t all, lacking;
    size_t silent; /* these count as lacking too */
};

static struct mirror_counts count_mirrors(const struct remote *r, const struct document *roster, const char *author,
                                          uint64_t size)
{
    struct note_key mirrors[ROSTER_MIRRORS_MAX];
    struct mirror_counts counts = {.all = roster_mirrors(roster, bytes_str(author), mirrors)};
    for (size_t i = 0; i < roster->roster.count; i++) {
        const struct roster_node *n = &roster->roster.nodes[i];
        const struct remote_node *asked = remote_find(r, n->name);
        if (note_keys_find(mirrors, counts.all, n->mirror.public) == NULL)
            continue;
        counts.lacking += held_size(asked, author) < size;
        counts.silent += asked == NULL || asked->answer == NULL;
    }
    return counts;
}

/* ERR_BUSY: enough mirrors answer, but they have not copied the whole log from each other yet. Otherwise ERR_CONFIG. */
static int check_log(struct remote *r, const struct document *roster, const char *author, struct err *err)
{
    const struct message question = {.type = MESSAGE_HISTORY_GET};
    uint64_t longest = 0;
    if (r == NULL)
        return err_set(
            err, ERR_CONFIG,
            "without a connection, nobody can tell which nodes hold the log of %s, so it could fork that log", author);

    (void)remote_ask_all(r, &question, MESSAGE_HISTORY, REMOTE_WAIT_ALL);
    for (size_t i = 0; i < r->count; i++)
        longest = max_u64(held_size(r->nodes[i], author), longest);
    const struct mirror_counts mirrors = count_mirrors(r, roster, author, longest);
    const size_t quorum = committee_start_quorum(mirrors.all);

    if (longest == 0)
        return err_set(err, ERR_CONFIG,
                       "no node that answers holds the log of %s, so it would start over and contradict its old "
                       "receipts",
                       author);
    if (mirrors.lacking >= quorum)
        return err_set(err, mirrors.silent < quorum ? ERR_BUSY : ERR_CONFIG,
                       "%zu of the %zu mirrors of %s do not show all %" PRIu64 " entries of its log, so it could start "
                       "without them and fork it",
                       mirrors.lacking, mirrors.all, author, longest);
    return 0;
}

static int report_risk(struct remote *r, const struct document *roster, const char *author, struct change_words *w,
                       struct err *err)
{
    struct err why = {0};
    const int rc = check_log(r, roster, author, &why);
    if (rc == 0)
        return 0;

    const char *remedy = rc == ERR_BUSY ? "Try again in a few seconds, when they have copied it from each other"
                                        : "Start the nodes that mirrored it";
    if (w == NULL)
        return err_set(err, ERR_CONFIG, "%s. %s, or accept that with --lose-log", why.text,
                       r != NULL ? remedy : "Plan on a connected machine");

    change_words_add(w, WORDS_WEAKER, "Node %s may lose entries of its log, and be excluded for that: %s.", author,
                     why.text);
    return 0;
}

/* Returns an error for the first log that is at risk. If `w` is not NULL, it gets a line for each such log instead. */
static int check_logs(const struct change *c, struct remote *r, struct change_words *w, struct err *err)
{
    const struct document *before = change_roster(c, 0);
    const struct document *after = change_last_roster(c);
    if (before == NULL || after == NULL)
        return 0;

    const size_t edit_count = c->phase_count > 0 ? c->phases->edit_count : 0;
    for (size_t i = 0; i < edit_count; i++) {
        const struct change_edit *e = &c->phases->edits[i];
        if (e->kind == CHANGE_LIFT_REVOCATION && roster_find(before, bytes_str(e->name)) == NULL)
            TRY(report_risk(r, after, e->name, w, err));
    }

    for (size_t i = 0; i < after->roster.count; i++) {
        const struct roster_node *n = &after->roster.nodes[i];
        if (roster_find(before, bytes_str(n->name)) == NULL && former_nodes_include(&before->roster, n->name))
            TRY(report_risk(r, after, n->name, w, err));
    }
    return 0;
}

int returning_node_check(const struct change *c, struct remote *r, bool accepts_risk, struct err *err)
{
    const struct document *before = change_roster(c, 0);
    const struct document *after = change_last_roster(c);
    struct err why = {.code = 0};
    if (after != before && remote_rosters_check_log_keys(r, before, after, &why) != 0)
        return err_set(err, ERR_CONFIG, "%s", why.text);

    return accepts_risk ? 0 : check_logs(c, r, NULL, err);
}

void returning_node_describe(const struct change *c, struct remote *r, struct change_words *w)
{
    (void)check_logs(c, r, w, NULL);
}
