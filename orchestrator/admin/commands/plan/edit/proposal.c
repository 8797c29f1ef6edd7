/* proposal: compares bytes, so that a field which a later release adds is compared too. Words only explain the result.
 */
#include "orchestrator/admin/commands/plan/edit/proposal.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/access_people.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/change_names.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/describe/describe.h"
#include "orchestrator/cli/shell_word.h"
#include <stdio.h>
#include <string.h>

#define AGE_MAX_MS (30 * DAY_MS)
#define DIFFERENCES_SHOWN 12u

/* ---- is it for these names? */

struct search {
    const json_t *names;
    const struct root *root; /* if it is not NULL, a further role for one of its people does not count */
    bool is_found;
};

static void search_name(void *search, struct change_name n)
{
    struct search *s = search;
    const bool is_further_role = s->root != NULL && str_equal(n.verb, "add") && access_people_root_has(s->root, n.name);
    s->is_found |= json_object_get(s->names, n.name) != NULL && !is_further_role;
}

static bool has_names(const struct change *proposal, json_t *names, const struct root *root)
{
    struct search s = {names, root, false};
    (void)!change_names_each(proposal, search_name, &s, &(struct err){0});
    for (EACH_MEMBER(i, names))
        for (size_t k = 0; json_is_true(json_object_iter_value(i)) && k < proposal->document_count; k++)
            s.is_found = s.is_found || change_names_in_policy(&proposal->documents[k], json_object_iter_key(i));
    return s.is_found;
}

bool proposal_concerns(const struct change *proposal, json_t *names)
{
    return has_names(proposal, names, NULL);
}

bool proposal_alters(const struct change *proposal, json_t *names)
{
    return has_names(proposal, names, &proposal->base_root->root);
}

/* ---- does it have the same effect? */

/* The status may have been renewed since. Its version decides whether the change can be applied again after a lift. */
const char *proposal_check_base(const struct change *proposal, const struct shelf *live, uint64_t now_ms)
{
    const struct document *theirs = proposal->base_status, *ours = shelf_last_status(live);
    if (proposal->created_ms > now_ms + CLOCK_SKEW_MS || proposal->created_ms + AGE_MAX_MS < now_ms)
        return "it is dated in the future or more than 30 days ago";
    if (proposal->restore_since_ms != 0)
        return "it restores the network from backups";

    const bool is_earlier = theirs == shelf_status(proposal->base) && theirs->version < ours->version;
    if (hash_equal(theirs->hash, ours->hash) || is_earlier)
        return NULL;
    return "it starts from a status that the network does not have";
}

/* Both lists are sorted. */
static bool closes_no_more(const struct change *proposal, const struct change *own)
{
    if (change_guard_allows_earlier(own))
        return true;
    if (change_guard_allows_earlier(proposal))
        return false;

    struct cursor theirs = {proposal->may_close}, ours = {own->may_close};
    struct bytes wanted, line;
    while (cursor_line(&theirs, &wanted) == 0)
        do {
            if (cursor_line(&ours, &line) != 0)
                return false;
        } while (!bytes_equal(line, wanted));
    return theirs.left.len == 0;
}

static bool has_holder(const struct policy *p, const struct team_line *holder)
{
    for (size_t i = 0; i < p->holder_count; i++)
        if (team_line_is_of(&p->holders[i], holder->team, holder->prefix) &&
            change_keys_include(&p->holders[i].key, 1, holder->key.public))
            return true;
    return false;
}

/* The notes may still differ, because not every machine has learned of an objection to repairs. */
static bool has_same_signers(const struct document *theirs, const struct document *ours)
{
    if (theirs == NULL || !hash_equal(theirs->hash, ours->hash))
        return false;

    const struct policy *a = &theirs->policy, *b = &ours->policy;
    for (size_t i = 0; i < b->owner_count; i++)
        if (a->owner_signed[i] != b->owner_signed[i])
            return false;
    for (size_t i = 0; i < b->holder_count; i++)
        if (!has_holder(a, &b->holders[i]))
            return false;
    return a->holder_count == b->holder_count;
}

const char *proposal_compare(const struct change *proposal, const struct change *own)
{
    if (mutant("SAME_EFFECT"))
        return NULL;
    if (proposal->phase_count != own->phase_count)
        return "it has another number of steps, which can also happen if a node has stopped or started since";
    if (!bytes_equal(proposal->steps, own->steps))
        return "its documents or revocations differ from those that your arguments and lines give";
    if (!closes_no_more(proposal, own))
        return "it allows more secrets to close than your arguments do";

    /* The owners' signatures on a policy in the base decide who must sign it, and are published again. */
    for (size_t i = 0; i < own->document_count; i++) {
        const struct document *theirs = proposal->documents[i].before, *ours = own->documents[i].before;
        if (ours != NULL && ours->type == DOCUMENT_POLICY && !has_same_signers(theirs, ours))
            return "it starts from a policy with other signatures";
    }
    return NULL;
}

/* ---- how does it differ? */

static bool is_in_other_order(const struct note_key **theirs, const struct note_key **ours, size_t count)
{
    size_t found_count = 0, in_place_count = 0;
    for (size_t i = 0; i < count; i++) {
        in_place_count += change_keys_include(theirs[i], 1, ours[i]->public);
        for (size_t k = 0; k < count; k++)
            found_count += change_keys_include(theirs[i], 1, ours[k]->public);
    }
    return found_count == count && in_place_count < count;
}

struct description proposal_compare_order(const struct change *proposal, const struct change *own)
{
    const struct root *a = &change_last_root(proposal)->root;
    const struct root *b = &change_last_root(own)->root;
    struct description text = {""};
    for (size_t i = 0; i < a->owner_count && i < b->owner_count && text.text[0] == '\0'; i++) {
        const struct note_key *theirs[TEAM_MEMBERS_MAX], *ours[TEAM_MEMBERS_MAX];
        const size_t count = team_members(a, &a->owners[i], TEAM_HOLDER, theirs);
        if (!str_equal(a->owners[i].prefix, b->owners[i].prefix) ||
            team_members(b, &b->owners[i], TEAM_HOLDER, ours) != count || !is_in_other_order(theirs, ours, count))
            continue;

        description_add(&text, "",
                        "it has the owners in another order. The order matters, because the first owner's key "
                        "identifies a new team. To agree with it, give --team %s",
                        a->owners[i].prefix);
        for (size_t k = 0; k < count; k++)
            description_add(&text, k == 0 ? "=" : ",", "%s", shell_word(change_key_name(own->network, theirs[k])).text);
    }
    return text;
}

static void print_unmatched(const char *heading, const struct change_words *words, const struct change_words *others)
{
    size_t count = 0;
    for (size_t i = WORDS_CHANGES; i <= WORDS_WEAKER; i++) {
        const struct bytes other = buf_view(&others->lines[i]);
        struct bytes line;
        for (struct cursor c = {buf_view(&words->lines[i])}; cursor_line(&c, &line) == 0;) {
            if (count == DIFFERENCES_SHOWN ||
                (other.len > 0 && memmem(other.p, other.len, line.p, line.len + 1) != NULL))
                continue;
            (void)fprintf(stderr, "%s  %.*s\n", count == 0 ? heading : "", PRINTF_BYTES(line));
            count++;
        }
    }
}

static void describe(const struct change *c, const struct loader *live, struct change_words *ret)
{
    change_words_init(ret);
    ret->is_brief = true;
    (void)!describe_change(c, live->shelf, live->remote, ret, &(struct err){0});
}

void proposal_print_differences(const struct change *proposal, const struct change *own, const struct loader *live)
{
    CLEANUP(change_words_done) struct change_words theirs;
    CLEANUP(change_words_done) struct change_words ours;
    describe(proposal, live, &theirs);
    describe(own, live, &ours);
    print_unmatched("Only in the proposed change:\n", &theirs, &ours);
    print_unmatched("Only in what you have asked for:\n", &ours, &theirs);
}
