/* capacity: one table with each count, its limit and the remedy. deploy/manual/reference/limits.md explains them. */
#include "orchestrator/admin/publish/capacity.h"
#include "common/base/macros.h"
#include "common/documents/revoked.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/printed.h"
#include <stdio.h>
#include <string.h>

#define POLICIES_REMEDY "remove unused policies with `enfilade plan`, which frees their places for the next change"
#define REVOCATIONS_REMEDY                                                                                             \
    "have the root role sign `enfilade document status --compact`, and run `enfilade plan --lift-revocation NAME "     \
    "--lose-log` for nodes that left long ago"

/* Upper bounds, in bytes. */
#define GRANT_LEN 136u        /* the signature of a grant */
#define SSHSIG_GRANT_LEN 188u /* the same from a hardware key */
#define REMOVAL_LINE_LEN 208u /* without the prefix and the key's name */
#define EMPTY_LIST_LEN 256u   /* of a removal, with the hash of one policy */
#define POLICY_LINES_LEN 96u  /* that a change has for each policy */
#define LONGEST_SHOWN 3u

bool capacity_is_low(uint64_t count, uint64_t limit)
{
    return count >= limit / 4 * 3;
}

size_t capacity_count_policies(const struct status *s)
{
    return s->document_count - 3; /* the root, the roster and the inventory */
}

/* Rows are spread evenly, so one part gives an estimate without loading them all. */
static size_t estimate_rows(const struct document *d)
{
    if (d == NULL || d->parts == NULL)
        return 0;
    if (parts_load_index(d->parts, NULL) != 0 || d->parts->count == 0 || parts_load(d->parts, 0, NULL) != 0)
        return 0;
    return d->parts->row_count * d->parts->count / d->parts->held;
}

static void warn_of_members(const struct document *root, capacity_warn warn, void *arg)
{
    const size_t count = root != NULL ? team_count_needed_lines(&root->root) : 0;
    if (!capacity_is_low(count, ROOT_TEAM_LINES_MAX))
        return;

    const struct description text = printed_text(
        "the root's list of members needs %zu of at most %u lines, and `plan` adds no member beyond that. "
        "Each new key takes two lines for ever in each of its prefixes, so replace keys less often, and put "
        "new teams into another network",
        count, ROOT_TEAM_LINES_MAX);
    warn(arg, text.text);
}

/* ---- the longest change that must stay possible */

size_t capacity_root_len(const struct document *d)
{
    const struct root *root = &d->root;
    size_t len = d->text.len;
    for (size_t i = 0; i < root->team_line_count; i++) {
        const struct team_line *line = &root->team_lines[i];
        if (line->role != TEAM_REMOVED && (!line->has_grant || line->is_grant_in_note))
            len += root->forms == SIGNATURE_ANY_FORM ? SSHSIG_GRANT_LEN : GRANT_LEN;
    }

    const struct note_key *members[TEAM_MEMBERS_MAX];
    for (size_t i = 0; i < root->owner_count; i++)
        for (enum team_role role = TEAM_HOLDER; role <= TEAM_WRITER; role++)
            for (size_t k = team_members(root, &root->owners[i], role, members); k-- > 0;)
                len += REMOVAL_LINE_LEN + strlen(root->owners[i].prefix) + strlen(members[k]->name);
    return len;
}

static const struct document *policy_at(const struct shelf *s, size_t index)
{
    const struct status_entry *e = &shelf_last_status(s)->status.documents[index];
    return e->type == DOCUMENT_POLICY ? shelf_find(s, DOCUMENT_POLICY, bytes_str(e->name)) : NULL;
}

size_t capacity_policies_len(const struct shelf *s)
{
    size_t len = 0;
    for (size_t i = 0; i < shelf_last_status(s)->status.document_count; i++) {
        const struct document *policy = policy_at(s, i);
        len += policy != NULL ? policy->note.len + POLICY_LINES_LEN : 0;
    }
    return len;
}

/* The change has each document before and after. It also has the baseline twice, which is about as long as the status.
 * It repeats a policy by its name. */
size_t capacity_change_len(const struct shelf *s, const struct document *root, const struct document *roster)
{
    const size_t inventory_len = shelf_inventory(s) != NULL ? shelf_inventory(s)->note.len : 0;
    return 2 * (capacity_root_len(root) + roster->text.len + inventory_len) + 3 * shelf_last_status(s)->note.len +
           root->root.owner_count * EMPTY_LIST_LEN + capacity_policies_len(s);
}

static bool is_longer(const struct document *a, const struct document *b)
{
    return a->note.len != b->note.len ? a->note.len > b->note.len : strcmp(a->name, b->name) < 0;
}

/* Returns the longest policy that comes after `last`, which may be NULL; or NULL. */
static const struct document *find_longest(const struct shelf *s, const struct document *last)
{
    const struct document *longest = NULL;
    for (size_t i = 0; i < shelf_last_status(s)->status.document_count; i++) {
        const struct document *d = policy_at(s, i);
        if (d != NULL && (last == NULL || is_longer(last, d)) && (longest == NULL || is_longer(d, longest)))
            longest = d;
    }
    return longest;
}

struct description capacity_change_advice(const struct shelf *s)
{
    struct description names = {""};
    const struct document *d = NULL;
    for (size_t i = 0; i < LONGEST_SHOWN && (d = find_longest(s, d)) != NULL; i++)
        description_add(&names, ", ", "%s (%zu KiB)", d->name, d->note.len / 1024);

    return printed_text(
        "The policies have %zu KiB, and the longest are %s. Remove unused ones with `enfilade remove "
        "policy/NAME`, or replace long lists of workloads in a policy's file with a pattern such as web-*, "
        "which also admits later workloads. Put new "
        "applications into another network",
        capacity_policies_len(s) / 1024, names.text);
}

static void warn_of_change(const struct shelf *s, capacity_warn warn, void *arg)
{
    const size_t len = capacity_change_len(s, shelf_root(s), shelf_roster(s));
    if (!capacity_is_low(len, CAPACITY_CHANGE_MAX))
        return;

    const struct description text =
        printed_text("a change that removes an administrator may need %zu of at most %u KiB, and `plan` and `add` add "
                     "nothing beyond that. %s",
                     len / 1024, CAPACITY_CHANGE_MAX / 1024, capacity_change_advice(s).text);
    warn(arg, text.text);
}

/* ---- all counts */

void capacity_each_warning(const struct shelf *s, capacity_warn warn, void *arg)
{
    const struct document *status = shelf_last_status(s), *roster = shelf_roster(s);
    if (status == NULL || roster == NULL)
        return;

    const struct {
        const char *what;
        size_t count, limit;
        const char *remedy;
    } counts[] = {
        {"revocations in the text of the status", status->status.revocation_count, STATUS_LISTED_MAX,
         REVOCATIONS_REMEDY},
        {"revocations and withdrawals in the parts of the status", estimate_rows(status), PARTS_ROWS_MAX,
         "run `enfilade plan --drop-revoked '*'`, and `enfilade document status --compact`"},
        {"devices", estimate_rows(shelf_inventory(s)), PARTS_ROWS_MAX,
         "run `enfilade device compact --issued DIR`, which removes the revoked ones"},
        {"halts", status->status.halt_count, HALTS_MAX,
         "run `enfilade plan --lift-halt node/NAME` for nodes that have left the roster"},
        {"policies", capacity_count_policies(&status->status), SHELF_POLICIES_MAX, POLICIES_REMEDY},
    };

    for (size_t i = 0; i < COUNT_OF(counts); i++) {
        if (!capacity_is_low(counts[i].count, counts[i].limit))
            continue;
        const struct description text = printed_text("the network has %zu of at most %zu %s: %s", counts[i].count,
                                                     counts[i].limit, counts[i].what, counts[i].remedy);
        warn(arg, text.text);
    }
    warn_of_members(shelf_root(s), warn, arg);
    warn_of_change(s, warn, arg);
}

void capacity_warn_of_root(const struct document *before, const struct document *next, capacity_warn warn, void *arg)
{
    if (!capacity_is_low(team_count_needed_lines(&before->root), ROOT_TEAM_LINES_MAX))
        warn_of_members(next, warn, arg);
}

int capacity_check_policies(const struct shelf *s, size_t new_count, struct err *err)
{
    const struct status *status = &shelf_last_status(s)->status;
    const size_t count = capacity_count_policies(status), max = SHELF_POLICIES_MAX;
    if (new_count == 0 || count + new_count <= max)
        return 0;
    return err_set(err, ERR_FULL,
                   "the status names %zu of at most %zu policies, and has no room for %zu more: add fewer now, and %s",
                   count, max, new_count, POLICIES_REMEDY);
}

int capacity_check_roster(const struct shelf *s, const struct document *next, struct err *err)
{
    const struct document *status = shelf_last_status(s), *roster = shelf_roster(s);
    size_t added = 0;
    for (size_t i = 0; i < next->roster.count; i++)
        added += roster_find(roster, bytes_str(next->roster.nodes[i].name)) == NULL;

    if (added == 0 || status->status.revocation_count + roster->roster.count + added <= STATUS_LISTED_MAX)
        return 0;
    return err_set(err, ERR_FULL, "the status would have no room to revoke a new node: first %s", REVOCATIONS_REMEDY);
}
