/* describe_lint: adds lint's warnings about the policies that a change writes.
 *
 * A brief description has only those that the change causes, and one sentence for each cause. They follow from the
 * change alone, so every signer reads the same. */
#include "common/admission/rules.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/secret_name.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "orchestrator/admin/analysis/lint.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/admin/analysis/policy_shape.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/describe/describe_compared.h"
#include "orchestrator/cli/description.h"
#include <stdlib.h>

#define WARNINGS_SHOWN 16u /* of one policy, beside those about groups of nodes in a brief description */

struct warnings {
    const char *policy;
    const struct roster *roster;
    const struct diagnostic **at; /* in the order of their topics. One that a sentence has covered becomes NULL */
    size_t count;
    json_t *sentences; /* {SENTENCE: {POLICY: true}}, or NULL to write each one at once */
    struct change_words *words;
};

static void say(const struct warnings *k, const char *sentence)
{
    if (k->sentences == NULL) {
        change_words_add(k->words, WORDS_WARNINGS, "Policy %s: %s.", k->policy, sentence);
        return;
    }

    json_auto_t *part = json_pack("{s{sb}}", sentence, k->policy, true);
    k->words->lines[WORDS_WARNINGS].failed |= json_object_update_recursive(k->sentences, part) != 0;
}

/* ---- warnings about an approver, a node, or the nodes of one region, operator or vendor */

static bool is_of_group(const struct diagnostic *m)
{
    return m != NULL && m->cause != LINT_OTHER;
}

static bool is_of_node(const struct diagnostic *m)
{
    return str_equal(m->code, "node");
}

static bool is_in_group(const struct roster_node *n, const struct diagnostic *m)
{
    for (enum trait t = 0; t < TRAIT_COUNT; t++)
        if (str_equal(m->code, trait_name(t)))
            return str_equal(rules_trait(n, t), m->subject);
    return str_equal(n->name, m->subject);
}

static bool has_all_hsm_nodes(const struct roster *all, const struct diagnostic *m)
{
    for (const struct roster_node *n = all->nodes; n < all->nodes + all->count; n++)
        if ((n->roles & NODE_HSM) != 0 && !is_in_group(n, m))
            return false;
    return true;
}

static bool is_alike(const struct diagnostic *m, const struct diagnostic *like)
{
    return is_of_group(m) && m->topic == like->topic && str_equal(m->template, like->template);
}

/* What is true of one node is also true of its region, operator and vendor. */
static void drop_implied(const struct warnings *k, const struct diagnostic *node)
{
    for (const struct roster_node *n = k->roster->nodes; n < k->roster->nodes + k->roster->count; n++)
        for (size_t i = 0; str_equal(n->name, node->subject) && i < k->count; i++)
            if (is_alike(k->at[i], node) && !is_of_node(k->at[i]) && is_in_group(n, k->at[i]))
                k->at[i] = NULL;
}

/* Drops the warnings with this code and subject, and returns whether there was one. */
static bool drop(const struct warnings *k, const char *code, const char *subject)
{
    bool has_dropped = false;
    for (size_t i = 0; i < k->count; i++)
        if (k->at[i] != NULL && str_equal(k->at[i]->code, code) && str_equal(k->at[i]->subject, subject)) {
            k->at[i] = NULL;
            has_dropped = true;
        }
    return has_dropped;
}

static bool has_other_mirror(const struct roster *all, const char *node)
{
    for (const struct roster_node *n = all->nodes; n < all->nodes + all->count; n++)
        if ((n->roles & NODE_MIRROR) != 0 && !str_equal(n->name, node))
            return true;
    return false;
}

/* A group that has all HSM nodes has all shares, and is needed for every secret. */
static void say_whole_network(const struct warnings *k, const struct diagnostic *m)
{
    struct description text = {""};
    (void)drop(k, m->code, m->subject);
    if (!is_of_node(m)) {
        description_add(&text, "", "all HSM nodes have the %s %s, which could therefore open or stop every secret",
                        m->code, m->subject);
    } else if (!has_other_mirror(k->roster, m->subject) && drop(k, "unconfirmed", "")) {
        description_add(&text, "", "the only HSM node, %s, opens secrets alone, must not fail, and has no mirror",
                        m->subject);
    } else {
        description_add(&text, "", "the only HSM node, %s, opens secrets alone, and must not fail", m->subject);
    }
    say(k, text.text);
}

static struct description describe_group(const struct diagnostic *m)
{
    struct description text = {""};
    if (m->topic == TOPIC_FAILURE)
        description_add(&text, "", "without%s", is_of_node(m) || m->cause == LINT_APPROVER ? "" : " a node of");
    description_add(&text, " ", "%s %s", m->code, m->subject);
    return text;
}

static void say_groups(const struct warnings *k, const struct diagnostic *first)
{
    json_auto_t *groups = json_object();
    for (size_t i = 0; i < k->count; i++) {
        if (!is_alike(k->at[i], first))
            continue;
        k->words->lines[WORDS_WARNINGS].failed |=
            json_object_set(groups, describe_group(k->at[i]).text, json_true()) != 0;
        k->at[i] = NULL;
    }

    struct description where = {""};
    if (first->template[0] != '\0')
        description_add(&where, "", "template %s: ", first->template);
    json_auto_t *list = change_words_list(groups, " or ");
    json_auto_t *sentence = NULL;
    if (list != NULL && first->topic == TOPIC_ALONE)
        sentence =
            json_sprintf("%s%s could hold enough shares to open a secret alone", where.text, json_string_value(list));
    else if (list != NULL)
        sentence = json_sprintf("%sno secret opens %s", where.text, json_string_value(list));
    say(k, json_string_value(sentence));
}

static void say_nodes(const struct warnings *k)
{
    for (size_t i = 0; i < k->count; i++) {
        const struct diagnostic *m = k->at[i];
        if (!is_of_group(m) || !is_of_node(m))
            continue;
        drop_implied(k, m);
        if (m->topic == TOPIC_FAILURE)
            (void)drop(k, "no-spare", "");
    }

    for (size_t i = 0; i < k->count; i++)
        if (is_of_group(k->at[i]) && k->at[i]->cause == LINT_SHARES && has_all_hsm_nodes(k->roster, k->at[i]))
            say_whole_network(k, k->at[i]);
    for (size_t i = 0; i < k->count; i++)
        if (is_of_group(k->at[i]))
            say_groups(k, k->at[i]);
}

/* ---- the other warnings */

static bool differs_at_most_in_stage(const struct diagnostic *a, const struct diagnostic *b)
{
    return a->topic == b->topic && str_equal(a->template, b->template) && str_equal(a->text, b->text);
}

static struct description take_stages(const struct warnings *k, const struct diagnostic *m)
{
    struct description stages = {""};
    for (size_t i = 0; i < k->count; i++) {
        if (k->at[i] == NULL || !differs_at_most_in_stage(k->at[i], m))
            continue;
        description_add(&stages, ", ", "%s", k->at[i]->stage);
        k->at[i] = NULL;
    }
    return stages;
}

static void say_other(const struct warnings *k, const struct diagnostic *m)
{
    CLEANUP(buf_done) struct buf text = {.max = DOCUMENT_MAX};
    if (!k->words->is_brief || m->topic != TOPIC_WEAKEST)
        buf_printf(&text, "%s: ", diagnostics_heading(m->topic));
    diagnostics_write_one(m, k->words->is_brief ? take_stages(k, m).text : m->stage, &text);

    if (buf_cstr(&text) != NULL)
        say(k, buf_cstr(&text));
    k->words->lines[WORDS_WARNINGS].failed |= !buf_ok(&text);
}

static void say_others(const struct warnings *k)
{
    size_t count = 0;
    for (size_t i = 0; i < k->count; i++)
        if (k->at[i] != NULL && count++ < WARNINGS_SHOWN)
            say_other(k, k->at[i]);

    if (count > WARNINGS_SHOWN)
        change_words_add(k->words, WORDS_WARNINGS,
                         "Policy %s has %zu more warnings, which `enfilade policy lint` shows.", k->policy,
                         count - WARNINGS_SHOWN);
}

/* ---- which warnings the change causes */

static void run_lint(const struct access_network *n, const struct document *policy, struct diagnostics *found)
{
    const struct policy_context context = {.policy = policy,
                                           .roster = n->roster,
                                           .root = (struct document *)n->root,
                                           .inventory = (struct document *)n->inventory,
                                           .status = (struct document *)n->status};
    lint_policy(&context, policy->name, found);
}

static bool is_among(const struct diagnostic *m, const struct diagnostics *others)
{
    for (const struct diagnostic *other = others->first; other != NULL; other = other->next)
        if (other->is_warning && differs_at_most_in_stage(other, m) && str_equal(other->stage, m->stage))
            return true;
    return false;
}

/* No new policy can avoid a label that all nodes have, and a new prefix depends on the mirrors as the others do. */
static bool is_property_of_network(const struct compared *both, const struct compared_policy *p,
                                   const struct diagnostic *m)
{
    const struct root *root = &both->network[BEFORE].root->root;
    const struct roster *roster = both->network[AFTER].roster;
    const bool has_same_nodes = !root->is_founding && roster == both->network[BEFORE].roster;
    if (p->version[BEFORE] != NULL || !has_same_nodes || !is_of_group(m) || is_of_node(m))
        return false;

    const struct policy_prefix claim = policy_prefix_of(p->version[AFTER]);
    const bool has_new_prefix = claim.is_claimed && root_find_prefix(root, claim.text) == NULL;
    return has_all_hsm_nodes(roster, m) || (m->cause == LINT_MIRRORS && has_new_prefix);
}

static bool is_met_without_evidence(const struct factor *leaf, const void *status)
{
    if (leaf->type != &device_name_factor || device_name_is_spiffe(leaf))
        return leaf->type != &evidence_factor;

    const struct device_name_terms *t = leaf->terms;
    for (const struct device_pattern *p = t->patterns; p < t->patterns + t->count; p++)
        if (p->has_star || !status_revokes(status, REVOKED_DEVICE, bytes_str(p->head)))
            return true;
    return false;
}

/* Has describe_evidence named the workloads that pass without evidence, or are they all revoked? */
static bool is_settled(const struct compared *both, const struct compared_policy *p, const struct diagnostic *m)
{
    const struct document *status = both->network[AFTER].status;
    const struct policy *policy = &p->version[AFTER]->policy;
    if (status == NULL || !str_equal(m->code, "no-evidence"))
        return false;
    return p->has_named_unchecked || !policy_leaves_pass(policy, NULL, is_met_without_evidence, status);
}

static int describe_one(const struct compared *both, const struct compared_policy *p, struct warnings k,
                        struct err *err)
{
    CLEANUP(diagnostics_done) struct diagnostics before = {.first = NULL};
    CLEANUP(diagnostics_done) struct diagnostics after = {.first = NULL};
    const bool is_brief = k.words->is_brief;
    if (is_brief && p->version[BEFORE] != NULL) /* after a failure, more warnings count as new */
        run_lint(&both->network[BEFORE], p->version[BEFORE], &before);
    run_lint(&both->network[AFTER], p->version[AFTER], &after);
    if (after.is_out_of_memory)
        return err_nomem(err);

    k.policy = p->version[AFTER]->name;
    k.at = alloc_zeroed(after.warning_count + 1, sizeof(const struct diagnostic *));
    for (enum topic t = 0; t < TOPIC_COUNT; t++)
        for (const struct diagnostic *m = after.first; m != NULL; m = m->next) {
            if (m->topic != t || !m->is_warning)
                continue;
            if (!is_brief || !(is_among(m, &before) || is_property_of_network(both, p, m) || is_settled(both, p, m)))
                k.at[k.count++] = m;
        }

    if (is_brief)
        say_nodes(&k);
    say_others(&k);
    free(k.at);
    return 0;
}

/* The warning about the only HSM node has said this already. */
static void describe_small_network(const struct compared *both, struct change_words *w)
{
    const struct document *roster = change_last_roster(both->change);
    if (w->is_brief && members_count_nodes(&roster->roster, NODE_HSM) == 1)
        return;

    struct policy_shape best;
    if (policy_shape_choose(roster, both->network[AFTER].status, &best, &(struct err){0}) == 0 &&
        !policy_shape_is_safe(&best))
        change_words_add(w, WORDS_WARNINGS, "The network is too small for a safe policy, which needs %s.",
                         POLICY_SHAPE_SAFE_NETWORK);
}

int describe_lint(const struct compared *both, struct change_words *w, struct err *err)
{
    json_auto_t *sentences = w->is_brief ? json_object() : NULL;
    const struct warnings k = {.roster = both->network[AFTER].roster, .sentences = sentences, .words = w};
    bool has_new_policy = false;
    for (const struct compared_policy *p = both->policies; p < both->policies + both->policy_count; p++) {
        if (!p->has_new_rules || p->version[AFTER] == NULL)
            continue;
        TRY(describe_one(both, p, k, err));
        has_new_policy |= p->version[BEFORE] == NULL;
    }

    for (EACH_MEMBER(i, sentences)) {
        json_auto_t *policies = change_words_list(json_object_iter_value(i), " and ");
        if (policies == NULL)
            return err_nomem(err);
        change_words_add(w, WORDS_WARNINGS, "%s %s: %s.",
                         json_object_size(json_object_iter_value(i)) == 1 ? "Policy" : "Policies",
                         json_string_value(policies), json_object_iter_key(i));
    }
    if (has_new_policy)
        describe_small_network(both, w);
    return 0;
}
