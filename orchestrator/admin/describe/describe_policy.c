/* describe_policy: reports what the next version of a policy allows, and which of its conditions and lines differ. */
#include "orchestrator/admin/describe/describe_policy.h"
#include "common/admission/tpm_policy.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/documents/policy_owners.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/diff.h"
#include "orchestrator/admin/analysis/diff_conditions.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define COMPARED_LINES_MAX 2000u /* a longer policy is printed whole */
#define CONTEXT_LINES 2u

struct lines {
    struct draft body;
    struct bytes at[COMPARED_LINES_MAX];
    size_t count;
};

struct comparison {
    struct lines a, b;
    /* common[i][k]: the length of the longest common subsequence of a from line i and b from line k */
    uint16_t common[COMPARED_LINES_MAX + 1][COMPARED_LINES_MAX + 1];
};

static bool read_lines(const struct document *d, struct lines *ret)
{
    struct err why = {0};
    if (policy_body_convert(d->text, &ret->body, &why) != 0)
        return false;

    struct cursor c = {buf_view(&ret->body.text)};
    while (ret->count < COMPARED_LINES_MAX && cursor_line(&c, &ret->at[ret->count]) == 0)
        ret->count++;
    return c.left.len == 0;
}

static void add_line(struct change_words *w, char mark, struct bytes line)
{
    change_words_add(w, WORDS_POLICIES, "%c %.*s", mark, PRINTF_BYTES(line));
}

static void count_common(struct comparison *t)
{
    for (size_t i = t->a.count; i-- > 0;)
        for (size_t k = t->b.count; k-- > 0;) {
            uint16_t longer = t->common[i + 1][k] > t->common[i][k + 1] ? t->common[i + 1][k] : t->common[i][k + 1];
            t->common[i][k] = bytes_equal(t->a.at[i], t->b.at[k]) ? (uint16_t)(t->common[i + 1][k + 1] + 1) : longer;
        }
}

static void write_differences(const struct comparison *t, struct change_words *w)
{
    size_t i = 0, k = 0, shown = 0; /* the lines of b before `shown` are printed or skipped */
    while (i < t->a.count || k < t->b.count) {
        if (i < t->a.count && k < t->b.count && bytes_equal(t->a.at[i], t->b.at[k])) {
            i++;
            k++;
            continue;
        }

        if (k > shown + CONTEXT_LINES) {
            add_line(w, ' ', bytes_str("..."));
            shown = k - CONTEXT_LINES;
        }
        while (shown < k)
            add_line(w, ' ', t->b.at[shown++]);

        if (k == t->b.count || (i < t->a.count && t->common[i + 1][k] >= t->common[i][k + 1]))
            add_line(w, '-', t->a.at[i++]);
        else
            add_line(w, '+', t->b.at[k++]);
        shown = k;
    }
}

/* Returns false if the texts could not be compared. */
static bool add_differences(const struct change_document *d, struct change_words *w)
{
    struct comparison *t = alloc_zeroed(1, sizeof(*t));

    bool is_compared = read_lines(d->before, &t->a) && read_lines(d->next, &t->b);
    if (is_compared && !bytes_equal(buf_view(&t->a.body.text), buf_view(&t->b.body.text))) {
        change_words_add(w, WORDS_POLICIES, "Policy %s:", d->next->name);
        count_common(t);
        write_differences(t, w);
    }

    draft_done(&t->a.body);
    draft_done(&t->b.body);
    free(t);
    return is_compared;
}

static void add_whole(const struct document *policy, const char *reason, struct change_words *w)
{
    struct bytes line;
    change_words_add(w, WORDS_POLICIES, "Policy %s in full, because %s:", policy->name, reason);
    for (struct cursor c = {policy->text}; cursor_line(&c, &line) == 0;)
        add_line(w, ' ', line);
}

/* The policy role alone can publish a version. Differences from such a version would hide what it has changed. */
static const char *reason_to_show_all(const struct change *c, const struct change_document *d)
{
    if (mutant("SHOWS_WHOLE_POLICY"))
        return NULL;

    const struct status *status = &c->base_status->status;
    const struct policy *next = &d->next->policy;
    bool is_current = false;
    for (size_t i = 0; i < status->document_count; i++)
        is_current = is_current || status_entry_names(&status->documents[i], d->before);
    if (!is_current)
        return "the version before it is not the current one";

    for (size_t i = 0; i < next->owner_count; i++) {
        if (!policy_owners_has_signed(d->before, next->owners[i].public, NULL) &&
            !policy_first_is_empty(d->before, &c->base_root->root, shelf_roster(c->base)))
            return "one of its owners has not signed the version before it";
    }
    return NULL;
}

struct findings {
    const char *policy; /* its label, to begin a sentence */
    struct change_words *words;
};

static void add_finding(void *arg, bool is_weaker, struct bytes sentence)
{
    const struct findings *f = arg;
    change_words_add(f->words, is_weaker ? WORDS_WEAKER : WORDS_CHANGES, "%s: %.*s.", f->policy,
                     PRINTF_BYTES(sentence));
}

/* If the policy is weaker, so is each line that may admit more, because one edit can change what another one means.
 * A brief description names the workloads with new entries instead, whose hashes would bury the other lines. */
static enum words_section section_of(unsigned marks, bool is_weaker, const struct change_words *w)
{
    if (w->is_brief && (marks & CONDITION_OF_NAMED) != 0)
        return WORDS_CHANGES;
    if (w->is_published && (marks & CONDITION_NARROWS) == CONDITION_NARROWS)
        return WORDS_STRONGER;
    return is_weaker && (marks & CONDITION_ADMITS_NO_MORE) == 0 ? WORDS_WEAKER : WORDS_CHANGES;
}

static void describe_new_entries(const char *policy, json_t *named, struct change_words *w)
{
    struct access_names names = {.count = 0};
    for (EACH_MEMBER(i, named))
        access_names_add(&names, json_object_iter_key(i));
    if (names.count > 0)
        change_words_add(w, WORDS_WEAKER, "%s has a new entry for %s.", policy, access_names_describe(&names).text);
}

static int add_changed_conditions(const struct prefix_policies *labels, const struct change_document *d,
                                  struct change_words *w, struct err *err)
{
    const struct description policy = policy_label_capital(labels, d->next->name);
    CLEANUP(diff_conditions_done) struct conditions changed = {};
    TRY(diff_conditions(d->before, d->next, &changed, err));

    bool is_weaker = true;
    TRY(diff_each(d->before, d->next, w->is_brief && json_object_size(changed.lines) > 0, add_finding,
                  &(struct findings){policy.text, w}, &is_weaker, err));
    if (is_weaker)
        describe_new_entries(policy.text, changed.named, w);

    for (EACH_MEMBER(i, changed.lines)) {
        const char *line = json_object_iter_key(i);
        const unsigned marks = (unsigned)json_integer_value(json_object_iter_value(i));
        change_words_add(w, section_of(marks, is_weaker, w), "%s: %s", policy.text, line);

        /* No inventory lists these callers, and their claims and issuers are no part of a reader's name. */
        if ((marks & CONDITION_OF_CALLERS) != 0 && !w->is_published)
            change_words_add(w, WORDS_ACCESS, "The callers that %s accepts change: %s",
                             policy_label(labels, d->next->name).text, line);
    }
    return 0;
}

int describe_policy_in_full(const struct document *policy, const char *reason, struct change_words *w, struct err *err)
{
    CLEANUP(diff_conditions_done) struct conditions all = {};
    TRY(diff_conditions(NULL, policy, &all, err));

    change_words_add(w, WORDS_CHANGES, "Policy %s in full, because %s:", policy->name, reason);
    for (EACH_MEMBER(i, all.lines))
        change_words_add(w, WORDS_CHANGES, "  %s", json_object_iter_key(i));
    return 0;
}

static void describe_claim(const struct document *policy, struct change_words *w)
{
    const struct policy_prefix claim = policy_prefix_of(policy);
    if (claim.is_old)
        change_words_add(w, WORDS_CHANGES, "Policy %s becomes an old policy of the names %s*.", policy->name,
                         claim.text);
    else if (claim.is_claimed)
        change_words_add(w, WORDS_CHANGES, "Policy %s %sserves the names %s*.", policy->name,
                         claim.is_further ? "also " : "", claim.text);
    else
        change_words_add(w, WORDS_CHANGES, "Policy %s no longer says which names it serves.", policy->name);
}

const struct document *describe_find_policy(const struct shelf *base, const struct shelf *live,
                                            const struct status_entry *e)
{
    const struct document *policy = change_draft_policy(base, e);
    return policy != NULL ? policy : shelf_find_hash(live, DOCUMENT_POLICY, e->hash);
}

void describe_policy_unchecked(const struct document *policy, struct change_words *w)
{
    change_words_add(w, WORDS_WEAKER,
                     "The TPM check no longer protects any secret of policy %s, because a stage can be passed "
                     "without an enrolled TPM.",
                     policy->name);
}

/* tokend demands approvals from the last stage on, and a value that was sealed earlier has no share in a new one. */
static bool has_further_stage(const struct policy *before, const struct policy *next)
{
    for (const struct policy_template *t = before->templates; t < before->templates + before->template_count; t++) {
        const struct policy_template *successor = policy_template(next, t->name);
        if (successor != NULL && successor->stage_count > t->stage_count)
            return true;
    }
    return false;
}

static void describe_lost_checks(const struct change_document *d, struct change_words *w)
{
    const struct policy *before = &d->before->policy, *next = &d->next->policy;
    if (tpm_policy_is_checked(before, NULL, NULL) && !tpm_policy_is_checked(next, NULL, NULL))
        describe_policy_unchecked(d->next, w);
    if (!tpm_policy_needs_approvals(before))
        return;

    if (!tpm_policy_needs_approvals(next))
        change_words_add(w, WORDS_WEAKER,
                         "tokend no longer verifies approvals for any secret of policy %s, because its last stage can "
                         "be passed without them, or takes standing ones.",
                         next->name);
    else if (has_further_stage(before, next))
        change_words_add(w, WORDS_WEAKER,
                         "tokend no longer verifies approvals for the values that policy %s has now, because they have "
                         "no share in its new last stage.",
                         next->name);
}

bool describe_policy_needs_conditions(const struct change *c, const struct change_document *d)
{
    if (d->before == NULL)
        return false;

    /* A halted policy admits nobody, so only its conditions show what an edit will do once the halt is lifted. */
    const bool is_halted = status_halts(c->base_status, BYTES_NONE, bytes_str(d->next->name));
    return reason_to_show_all(c, d) != NULL || (is_halted && !bytes_equal(d->before->text, d->next->text));
}

void describe_policy_open_labels(const struct shelf *shelf, const struct document *policy, struct prefix_policies *ret)
{
    prefix_policies_init(ret, shelf, shelf_root(shelf));
    if (policy_prefix_of(policy).is_claimed)
        prefix_policies_add(ret, policy, false);
}

int describe_policy_rules(const struct prefix_policies *labels, const struct change_document *d, struct change_words *w,
                          struct err *err)
{
    describe_lost_checks(d, w);
    return add_changed_conditions(labels, d, w, err);
}

void describe_policy_claim(const struct document *before, const struct document *next, struct change_words *w)
{
    if (!policy_prefix_is_same(before, next))
        describe_claim(next, w);
}

int describe_policy(const struct change *c, const struct change_document *d, struct change_words *w, struct err *err)
{
    const char *reason = d->before != NULL ? reason_to_show_all(c, d) : "it is new";
    const bool is_edited = d->before != NULL && !bytes_equal(d->before->text, d->next->text);
    w->edits_unaccepted_policy |= is_edited && reason != NULL;
    describe_policy_claim(reason == NULL ? d->before : NULL, d->next, w);

    /* The new version has no signatures yet, and anybody could have written its claim. */
    CLEANUP(prefix_policies_done) struct prefix_policies labels = {};
    describe_policy_open_labels(c->base, policy_prefix_is_same(d->before, d->next) ? d->before : NULL, &labels);
    if (is_edited)
        TRY(describe_policy_rules(&labels, d, w, err));
    if (reason != NULL)
        TRY(describe_policy_in_full(d->next, reason, w, err));
    if (w->is_brief)
        return 0;

    if (reason == NULL && !add_differences(d, w))
        reason = "it could not be compared line by line";
    if (reason != NULL)
        add_whole(d->next, reason, w);
    return 0;
}
