/* plan_size: keeps a network small enough for the change that removes an administrator, which carries all policies. */
#include "common/base/prefix.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/team.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"
#include "orchestrator/admin/publish/capacity.h"
#include "orchestrator/cli/shell_word.h"

#define NEW_POLICY_LEN 1024u /* an estimate for its signatures, and for its entries in the statuses */

_Static_assert(CAPACITY_CHANGE_MAX < CHANGE_MAX, "a full network keeps a reserve");

static size_t current_len(const struct planning *p)
{
    return capacity_change_len(p->live->shelf, plan_current(p, DOCUMENT_ROOT), plan_current(p, DOCUMENT_ROSTER));
}

static size_t lists_len(const struct planning *p)
{
    size_t len = 0;
    for (size_t i = 0; i < p->removal_count; i++)
        len += p->removals[i].len;
    return len;
}

/* ---- shorter forms */

bool plan_size_is_low(const struct planning *p)
{
    return capacity_is_low(current_len(p), CAPACITY_CHANGE_MAX);
}

bool plan_size_repeats_by_name(const struct planning *p)
{
    return current_len(p) + capacity_policies_len(p->live->shelf) + lists_len(p) > CAPACITY_CHANGE_MAX;
}

/* One signature of a policy counts for all of the signer's prefixes with that first key, so the lists of a removal grow
 * with the square of the prefixes. Each leaves out the policies of other prefixes only if they do not fit, so that
 * people with release 0.11 plan the same change. */
bool plan_size_has_long_lists(const struct planning *p)
{
    return current_len(p) + lists_len(p) > CAPACITY_CHANGE_MAX;
}

/* ---- refusals */

/* The result is negative if they shrink. */
static int64_t growth_of_policies(const struct planning *p)
{
    int64_t len = 0;
    for (size_t i = 0; i < p->policy_count; i++) {
        const struct document *draft = p->policies[i].document;
        const struct document *held = shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(draft->name));
        if (plan_policy_differs(p, &p->policies[i]))
            len += (int64_t)draft->text.len + (held != NULL ? -(int64_t)held->text.len : NEW_POLICY_LEN);
    }
    return len;
}

/* A removal needs no line that was not counted before. A change that replaces a key may use the reserve,
 * and one that replaces an administrator only has to fit itself. */
int plan_size_check(const struct planning *p, struct err *err)
{
    const struct document *before = plan_current(p, DOCUMENT_ROOT), *root = plan_final_root(p);
    const struct document *roster = plan_final_roster(p);
    const bool adds_members = team_count_needed_lines(&root->root) > team_count_needed_lines(&before->root);
    const bool adds_nodes = roster->roster.count > plan_current(p, DOCUMENT_ROSTER)->roster.count;
    const int64_t growth = growth_of_policies(p);
    if (adds_members && capacity_root_len(root) > DOCUMENT_MAX)
        return err_set(err, ERR_FULL,
                       "a root has at most %u KiB, and keeps room to remove every member; put new teams into another "
                       "network",
                       DOCUMENT_MAX / 1024);

    const int64_t len = (int64_t)capacity_change_len(p->live->shelf, root, roster) + growth;
    const bool drops_key = change_guard_root_drops_key(&before->root, &root->root);
    const bool replaces_administrator = drops_key && !shelf_roots_have_same_role(before, root, ROLE_ROOT);
    const unsigned max = drops_key ? CHANGE_MAX : CAPACITY_CHANGE_MAX;
    if (len <= max || replaces_administrator || (!adds_members && !adds_nodes && growth <= 0))
        return 0;
    return err_set(err, ERR_FULL,
                   "after this change, one that removes an administrator could need %zu of at most %u KiB. %s",
                   (size_t)(len + 1023) / 1024, max / 1024, capacity_change_advice(p->live->shelf).text);
}

static int explain_lists(const struct planning *p, struct err *err)
{
    size_t longest = 0;
    for (size_t i = 0; i < p->removal_count; i++)
        if (p->removals[i].len > p->removals[longest].len)
            longest = i;

    const struct root *root = &p->root->root;
    const struct team_line *line = &root->team_lines[root->team_line_count - p->removal_count + longest];
    return err_set(err, ERR_FULL,
                   "a change may have at most %u KiB, and this one needs %zu KiB to list what its leavers have signed. "
                   "First take them out of some of their prefixes; the longest list is that of `enfilade remove "
                   "member/%s%s`",
                   CHANGE_MAX / 1024, lists_len(p) / 1024, line->prefix,
                   shell_word(change_key_name(p->root->network, &line->key)).text);
}

int plan_size_finish(const struct planning *p, const struct change_draft *d, struct change **ret, struct err *err)
{
    const int rc = change_draft_finish(d, p->now_ms, ret, err);
    if (rc != ERR_FULL)
        return rc;

    const bool changes_policy_role =
        p->root != NULL && !shelf_roots_have_same_role(plan_current(p, DOCUMENT_ROOT), p->root, ROLE_POLICY);
    if ((changes_policy_role || d->has_attestation) && current_len(p) > CHANGE_MAX)
        return err_set(
            err, ERR_FULL, "this change must carry the policies, and they are up to %zu KiB too long for that. %s",
            (current_len(p) - CAPACITY_CHANGE_MAX + 1023) / 1024, capacity_change_advice(p->live->shelf).text);
    return p->root != NULL && p->removal_count > 0 ? explain_lists(p, err) : rc;
}
