/* describe_access: compares who can open what before and after a change. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/repair.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/access_findings.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_base.h"
#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/change/change_repair.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/describe/describe_compared.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/admin/describe/describe_pcrs.h"
#include "orchestrator/admin/versions/versions.h"
#include <stdlib.h>
#include <string.h>

#define ENVELOPES_MAX 1024u /* that differ in who holds them */

struct comparison {
    struct compared both;
    struct compared_policy *all; /* the policies without regard to halts, which take no share from anybody */
    size_t all_count;
    struct document *envelopes[ENVELOPES_MAX];
    size_t envelope_count;
    bool has_more_envelopes;
    bool lacks_envelopes; /* the change can affect who has shares, but the nodes have not sent them */
    struct access_history history;
    struct change_repairs repairs;
    struct access_findings gained, lost, remaining; /* the last has all that is true after the change */
    struct access_findings unrepaired; /* after the change, but before the shares of dead nodes are repaired */
};

/* ---- the two states */

/* A change has only the parts that it replaces or adds. Parts are found by their hash, so `live` cannot alter them. */
static void open_network(const struct change *c, size_t phases, const struct shelf *live, struct access_network *ret)
{
    ret->root = change_find(c, phases, DOCUMENT_ROOT, "");
    ret->roster = &change_roster(c, phases)->roster;
    ret->inventory = change_find(c, phases, DOCUMENT_INVENTORY, "");
    ret->status = change_find(c, phases, DOCUMENT_STATUS, "");

    shelf_share_parts(live, ret->inventory->parts);
    shelf_share_parts(live, ret->status->parts);
    if (ret->status != c->base_status && ret->status->parts != NULL)
        parts_share(ret->status->parts, c->base_status->parts);

    access_network_open(ret);
}

static struct compared_policy pair_of(const struct document *before, const struct document *after, bool is_left_out)
{
    struct compared_policy p = {
        .version = {before, after}, .has_new_rules = before != after, .is_left_out = is_left_out};
    if (before != NULL && after != NULL && before != after)
        p.has_new_rules = !policy_body_is_same(before->text, after->text) || !policy_prefix_is_same(before, after);
    return p;
}

static void add_policy(struct comparison *k, const char *name, const struct document *before, bool is_left_out)
{
    const struct change *c = k->both.change;
    const struct document *after = change_find(c, c->phase_count, DOCUMENT_POLICY, name);
    if (after == NULL || (before != NULL && hash_equal(after->hash, before->hash))) /* it stays */
        after = before;
    k->all[k->all_count++] = pair_of(before, after, is_left_out);

    if (status_lists_policy_halt(k->both.network[BEFORE].status, name))
        before = NULL;
    if (status_lists_policy_halt(k->both.network[AFTER].status, name) || change_has_edit(c, CHANGE_HALT_POLICY, name))
        after = NULL;
    if (before != NULL || after != NULL)
        k->both.policies[k->both.policy_count++] = pair_of(before, after, is_left_out);
}

static bool has_policy(const struct comparison *k, const char *name)
{
    for (size_t i = 0; i < k->all_count; i++)
        if (str_equal(k->all[i].version[AFTER]->name, name))
            return true;
    return false;
}

static void add_current_policies(struct comparison *k, struct change_words *w)
{
    const struct status *status = &k->both.change->base_status->status;
    const bool needs_all = change_needs_all_policies(k->both.change);
    size_t missing_count = 0;
    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++) {
        const struct document *policy = change_draft_policy(k->both.change->base, e);
        const bool is_left_out = policy == NULL && !needs_all;
        if (e->type != DOCUMENT_POLICY)
            continue;

        /* The proposer could have removed signatures from the copy in the base. */
        const struct document *held =
            shelf_find_hash(k->both.live, DOCUMENT_POLICY, policy != NULL ? policy->hash : e->hash);
        if (held != NULL)
            policy = held;
        missing_count +=
            policy == NULL && needs_all && !status_lists_policy_halt(k->both.network[AFTER].status, e->name);
        if (policy != NULL)
            add_policy(k, e->name, policy, is_left_out);
    }

    if (missing_count > 0)
        change_words_add(w, WORDS_ACCESS,
                         "This machine lacks %zu of the policies that the change starts from, so more workloads may "
                         "gain or lose access.",
                         missing_count);
}

static void find_policies(struct comparison *k, struct change_words *w)
{
    const struct change *c = k->both.change;
    const struct status *status = &c->base_status->status;
    const size_t most = status->document_count + c->document_count + 1;
    k->both.policies = alloc_zeroed(most, sizeof(*k->both.policies));
    k->all = alloc_zeroed(most, sizeof(*k->all));

    add_current_policies(k, w);
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next->type == DOCUMENT_POLICY && !has_policy(k, c->documents[i].next->name))
            add_policy(k, c->documents[i].next->name, NULL, false);
}

/* The owners sign each new version, but not an unchanged one that the policy role signs again. */
static bool is_planned(const struct change *c, const struct document *policy)
{
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next == policy)
            return c->documents[i].before == NULL || c->documents[i].before->version != policy->version;
    return false;
}

static void list_in_force(struct compared *both, enum side side)
{
    prefix_policies_init(&both->in_force[side], both->live, both->network[side].root);
    for (const struct compared_policy *p = both->policies; p < both->policies + both->policy_count; p++)
        if (p->version[side] != NULL)
            prefix_policies_add(&both->in_force[side], p->version[side], is_planned(both->change, p->version[side]));
}

/* ---- people */

static bool is_same_member(const struct envelope_member *a, const struct envelope_member *b)
{
    return str_equal(a->node, b->node) && memcmp(a->seal, b->seal, sizeof(a->seal)) == 0;
}

static bool has_same_members(const struct envelope_sharing *a, const struct envelope_sharing *b)
{
    bool is_same = str_equal(a->template, b->template) && a->stage_count == b->stage_count;
    for (size_t i = 0; is_same && i < a->stage_count; i++) {
        const struct envelope_stage *x = &a->stages[i], *y = &b->stages[i];
        is_same = x->need == y->need && x->count == y->count;
        for (size_t k = 0; is_same && k < x->count; k++)
            is_same = is_same_member(&x->members[k], &y->members[k]);
    }
    return is_same;
}

/* Compares everything of an envelope that analysis/access_ways reads. */
static bool has_same_holders(const struct envelope *a, const struct envelope *b)
{
    bool is_same = memcmp(a->owner, b->owner, sizeof(a->owner)) == 0 && str_equal(a->policy_name, b->policy_name) &&
                   a->sharing_count == b->sharing_count && a->recovery.need == b->recovery.need &&
                   a->recovery.count == b->recovery.count && a->key.use == b->key.use;
    for (size_t i = 0; is_same && i < a->sharing_count; i++)
        is_same = has_same_members(&a->sharings[i], &b->sharings[i]);
    for (size_t i = 0; is_same && i < a->recovery.count; i++)
        is_same = str_equal(a->recovery.shares[i].name, b->recovery.shares[i].name);
    return is_same;
}

static bool has_same_former_holders(const struct document *a, const struct document *b)
{
    const struct envelope *x = &repair_original(a)->envelope, *y = &repair_original(b)->envelope;
    bool is_same = x->repairs.count == y->repairs.count && has_same_holders(x, y);
    for (size_t i = 0; is_same && i < x->repairs.count; i++) {
        const struct repair_record *r = &x->repairs.records[i], *s = &y->repairs.records[i];
        is_same = r->stage == s->stage && r->member.slot == s->member.slot && is_same_member(&r->member, &s->member);
    }
    return is_same;
}

/* One key can be the first owner of several prefixes, each with its own team. */
static bool is_alike(const struct root *root, const struct document *a, const struct document *b)
{
    return has_same_holders(&a->envelope, &b->envelope) && has_same_former_holders(a, b) &&
           root_owner_of(root, a->envelope.secret_name) == root_owner_of(root, b->envelope.secret_name);
}

/* Most secrets of a policy have the same members, so one envelope stands for all of them. */
static int keep_envelope(void *arg, struct document *d, struct err *)
{
    struct comparison *k = arg;
    for (size_t i = 0; i < k->envelope_count; i++)
        if (is_alike(&k->both.network[AFTER].root->root, k->envelopes[i], d))
            return 0;

    if (k->envelope_count < ENVELOPES_MAX)
        k->envelopes[k->envelope_count++] = document_ref(d);
    else
        k->has_more_envelopes = true;
    return 0;
}

/* Only the envelopes show who holds the shares. */
static void fetch_envelopes(struct comparison *k, struct remote *r)
{
    const char *edited[CHANGE_DOCUMENTS_MAX];
    size_t count = 0;
    bool has_secrets = false;
    for (const struct compared_policy *p = k->all; p < k->all + k->all_count; p++) {
        if (p->has_new_rules && count < COUNT_OF(edited))
            edited[count++] = p->version[AFTER]->name;
        has_secrets |= p->version[BEFORE] != NULL && !p->is_left_out;
    }

    const bool has_new_roster = k->both.network[BEFORE].roster != k->both.network[AFTER].roster;
    const bool concerns_all = has_new_roster || k->both.network[BEFORE].root != k->both.network[AFTER].root;
    if (!has_secrets || (count == 0 && !concerns_all))
        return;

    /* After a later roster, the shares have moved to nodes that this change does not know. */
    const struct document *last = change_last_roster(k->both.change);
    if (r != NULL && last != NULL && shelf_roster(r->shelf)->version > last->version)
        r = NULL;

    k->lacks_envelopes = r == NULL && concerns_all;
    const struct versions_query q = {r, .policies = edited, .policy_count = concerns_all ? 0 : count, .arg = k};
    if (r != NULL)
        k->lacks_envelopes = versions_each_layout(&q, keep_envelope, &(struct err){0}) != 0;
}

enum moment { BEFORE_CHANGE, BEFORE_REPAIRS, AFTER_REPAIRS, MOMENTS };

struct policy_comparison {
    const struct document *version[MOMENTS]; /* NULL where the policy does not exist, or the moment does not occur */
    struct access access[MOMENTS];
    struct access_findings before, after; /* about the policy and all its secrets */
};

/* A repair may choose another new node than the successor. If none is predicted, for example because of a halt, the
 * analysis gives the share to the successor that the roster names, unless the policy's rules forbid that. */
static const struct envelope *predict_repairs(struct comparison *k, const struct document *policy,
                                              const struct document *envelope, bool *ret_is_forbidden)
{
    const struct change *c = k->both.change;
    const struct chain_world w = {policy, envelope, change_roster(c, change_repair_phase(c)),
                                  k->both.network[AFTER].status};
    const struct document *repaired = NULL;
    struct err why = {0};
    if (change_repair_predict(&k->repairs, &w, &repaired, &why, &why) != 0)
        return &envelope->envelope;

    *ret_is_forbidden = why.code == ERR_CHAIN;
    return &repaired->envelope;
}

/* A NULL secret stands for any secret of the policy. */
static int find_people(struct comparison *k, struct policy_comparison *p, const struct document *secret,
                       enum moment when, struct access_findings *found, struct err *err)
{
    const struct change *c = k->both.change;
    const size_t phases = when == BEFORE_REPAIRS ? change_repair_phase(c) : 0;
    k->both.network[AFTER].before_repairs = &change_roster(c, phases)->roster;

    *found = (struct access_findings){.count = 0};
    if (p->version[when] == NULL)
        return 0;
    if (secret == NULL) {
        access_findings_add_policy(found, &p->access[when]);
        return 0;
    }

    bool is_forbidden = false;
    const struct envelope *repaired = &secret->envelope;
    if (when != BEFORE_CHANGE)
        repaired = predict_repairs(k, p->version[when], secret, &is_forbidden);

    /* A forbidden repair leaves nothing to wait for. */
    if (is_forbidden)
        k->both.network[AFTER].before_repairs = NULL;
    const struct envelope *e = when == AFTER_REPAIRS || is_forbidden ? repaired : &secret->envelope;
    return access_findings_add_secret(found, &p->access[when], secret, e, err);
}

/* `except` may be NULL. */
static void add_findings(struct access_findings *list, const struct access_findings *added,
                         const struct access_findings *except)
{
    for (const struct access_finding *f = added->at; f < added->at + added->count; f++)
        if (except == NULL || access_findings_match(except, f) == NULL)
            access_findings_add(list, f);
    list->has_more |= added->has_more;
}

/* Each secret is compared by itself, so that a way to one secret does not hide a new way to another. */
static int compare_secret(struct comparison *k, struct policy_comparison *p, const struct document *secret,
                          struct err *err)
{
    struct access_findings found[MOMENTS];
    for (enum moment when = 0; when < MOMENTS; when++)
        TRY(find_people(k, p, secret, when, &found[when], err));

    add_findings(&k->gained, &found[AFTER_REPAIRS], &found[BEFORE_CHANGE]);
    add_findings(&k->unrepaired, &found[BEFORE_REPAIRS], &found[AFTER_REPAIRS]);
    add_findings(&p->before, &found[BEFORE_CHANGE], NULL);
    add_findings(&p->after, &found[AFTER_REPAIRS], NULL);
    return 0;
}

static void policy_comparison_done(struct policy_comparison *p)
{
    for (enum moment when = 0; when < MOMENTS; when++)
        access_close(&p->access[when]);
}

static int compare_people(struct comparison *k, const struct compared_policy *policy, struct err *err)
{
    const struct document *before = policy->version[BEFORE], *after = policy->version[AFTER];
    const bool has_new_roster = k->both.network[AFTER].roster != k->both.network[BEFORE].roster;
    CLEANUP(policy_comparison_done)
    struct policy_comparison p = {.version = {before, has_new_roster ? after : NULL, after}};
    for (enum moment when = 0; when < MOMENTS; when++)
        if (p.version[when] != NULL)
            TRY(access_open(&k->both.network[when == BEFORE_CHANGE ? BEFORE : AFTER], p.version[when], &p.access[when],
                            err));

    TRY(compare_secret(k, &p, NULL, err));
    for (size_t i = 0; i < k->envelope_count; i++)
        if (str_equal(k->envelopes[i]->envelope.policy_name, after->name))
            TRY(compare_secret(k, &p, k->envelopes[i], err));

    add_findings(&k->remaining, &p.after, NULL);
    add_findings(&k->lost, &p.before, &p.after);
    return 0;
}

static bool differ_only_in_person(const struct access_finding *a, const struct access_finding *b)
{
    return a->way == b->way && a->fix == b->fix && a->policy_count == b->policy_count &&
           str_equal(a->first_policy, b->first_policy);
}

/* Makes one finding of those that differ only in the person, as long as the names fit. */
static void join_people(struct access_findings *list)
{
    size_t count = 0;
    for (const struct access_finding *f = list->at; f < list->at + list->count; f++) {
        struct access_finding *to = list->at;
        const size_t added_len = strlen(" or ") + strlen(f->who);
        while (to < list->at + count &&
               !(differ_only_in_person(to, f) && strlen(to->who) + added_len < sizeof(to->who)))
            to++;

        const struct description who = printed_text("%s or %s", to->who, f->who);
        if (to < list->at + count)
            WORDS_COPY(to->who, who.text);
        else
            list->at[count++] = *f;
    }
    list->count = count;
}

/* Names in one line all who could read alone before the change, and still can. */
static void describe_known_readers(const struct comparison *k, struct change_words *w)
{
    json_auto_t *now = json_object(), *later = json_object();
    for (const struct access_finding *f = k->remaining.at; f < k->remaining.at + k->remaining.count; f++)
        if (f->way->effect <= ACCESS_READS_LATER && access_findings_match(&k->gained, f) == NULL)
            w->lines[WORDS_WARNINGS].failed |=
                json_object_set(f->way->effect == ACCESS_READS ? now : later, f->who, json_true()) != 0;

    const char *when = json_object_size(later) > 0 ? " that is stored later" : "";
    if (json_object_size(now) > 0 && json_object_size(later) > 0)
        when = ", or one that is stored later";
    (void)json_object_update(now, later);
    if (json_object_size(now) == 0)
        return;

    json_auto_t *names = change_words_list(now, " or ");
    change_words_add(w, WORDS_WARNINGS, "As before, %s alone can read a secret%s. --full says how.",
                     names != NULL ? json_string_value(names) : "somebody", when);
}

static void describe_known_people(const struct comparison *k, struct change_words *w)
{
    if (w->is_brief && w->gives_access)
        describe_known_readers(k, w);

    for (const struct access_finding *f = k->remaining.at; f < k->remaining.at + k->remaining.count; f++)
        if (!w->is_brief && access_findings_match(&k->gained, f) == NULL)
            change_words_add(w, WORDS_WARNINGS, "As before, %s. %s.", access_findings_describe(f).text, f->fix);
}

static void describe_people(struct comparison *k, struct change_words *w)
{
    describe_known_people(k, w);
    if (w->is_grouped) {
        join_people(&k->gained);
        join_people(&k->unrepaired);
        join_people(&k->lost);
    }

    for (const struct access_finding *f = k->gained.at; f < k->gained.at + k->gained.count; f++)
        change_words_add(w, WORDS_WEAKER, "From now on, %s. %s.", access_findings_describe(f).text, f->fix);
    for (const struct access_finding *f = k->unrepaired.at; f < k->unrepaired.at + k->unrepaired.count; f++)
        change_words_add(w, WORDS_WEAKER, "Until the repair is done, %s.", access_findings_describe(f).text);

    if (k->has_more_envelopes)
        change_words_add(w, WORDS_WARNINGS,
                         "The secrets have more than %u different sets of members, and only those were checked for "
                         "people who can read or destroy them alone.",
                         ENVELOPES_MAX);
    if (k->lacks_envelopes)
        change_words_add(w, WORDS_WARNINGS,
                         "Without the nodes' secrets, it was not checked who has enough shares to read one alone.");

    if (k->remaining.has_more || k->unrepaired.has_more) {
        change_words_add(w, WORDS_WEAKER, "More people than these can read or destroy a secret alone.");
        return;
    }

    for (const struct access_finding *f = k->lost.at; f < k->lost.at + k->lost.count; f++)
        change_words_add(w, change_words_stronger(w), "It is no longer true that %s.",
                         access_findings_describe(f).text);
}

static bool loses_person(const struct document *before, const struct document *after)
{
    const struct role_keys *administrators = &before->root.role[ROLE_ROOT];
    bool loses = false;
    for (size_t i = 0; i < administrators->count; i++)
        loses |= !access_people_root_has(&after->root, change_key_name(before->network, &administrators->keys[i]));

    for (size_t j = 0; j < before->root.owner_count; j++) {
        const struct root_owner *o = &before->root.owners[j];
        const struct note_key *holders[TEAM_MEMBERS_MAX];
        const size_t count = team_members(&before->root, o, TEAM_HOLDER, holders);
        for (size_t i = 0; i < count; i++)
            loses |= !access_people_root_has(&after->root, change_key_name(before->network, holders[i]));
    }
    return loses;
}

/* Any unknown operator may be a person who leaves, so all are named then. The temporary key of the founding leaves with
 * the first change. */
static void describe_unknown_operators(const struct access_network *before, const struct access_network *after,
                                       struct change_words *w)
{
    const bool names_all = before->root != after->root && loses_person(before->root, after->root);
    const struct description text =
        access_findings_unknown_operators(&after->root->root, after->roster, names_all ? NULL : before->roster);
    if (text.text[0] != '\0')
        change_words_add(w, WORDS_WARNINGS, "%s", text.text);
}

/* ---- the whole comparison */

static int compare(struct comparison *k, struct remote *r, struct change_words *w, struct err *err)
{
    find_policies(k, w);
    list_in_force(&k->both, BEFORE);
    list_in_force(&k->both, AFTER);
    describe_prefixes_find(&k->both, w);
    describe_prefixes_for_put(&k->both, w);
    describe_workloads(&k->both, w);
    describe_old_policies(&k->both, w);
    describe_new_values(&k->both, w);
    for (const struct compared_policy *p = k->both.policies; r != NULL && p < k->both.policies + k->both.policy_count;
         p++)
        if (p->has_new_rules && p->version[BEFORE] != NULL && p->version[AFTER] != NULL)
            describe_pcrs_refusals(p->version[BEFORE], p->version[AFTER], r, w);
    describe_pcrs_left(&k->both, w);

    describe_certificates(k->both.change, &k->both.network[BEFORE], &k->both.network[AFTER], r, w);
    for (const struct compared_policy *p = k->both.policies; p < k->both.policies + k->both.policy_count; p++)
        if (p->version[AFTER] != NULL && !p->is_left_out)
            describe_certificates_of_policy(&k->both.network[BEFORE].root->root, &k->both.network[AFTER].root->root,
                                            p->version[AFTER], w);

    fetch_envelopes(k, r);
    if (k->both.network[AFTER].inventory->parts != NULL)
        parts_share(k->both.network[AFTER].inventory->parts, k->both.network[BEFORE].inventory->parts);
    for (const struct compared_policy *p = k->all; p < k->all + k->all_count; p++)
        if (!p->is_left_out)
            TRY(compare_people(k, p, err));
    describe_people(k, w);
    describe_unknown_operators(&k->both.network[BEFORE], &k->both.network[AFTER], w);
    for (size_t i = 0; i < k->both.policy_count; i++)
        describe_approvers(&k->both, &k->both.policies[i], w);
    return describe_lint(&k->both, w, err);
}

static void close_side(struct compared *both, enum side side)
{
    for (struct compared_policy *p = both->policies; p < both->policies + both->policy_count; p++) {
        json_decref(p->prefixes[side]);
        json_decref(p->entries[side]);
        json_decrefp(&p->old_versions);
    }
    prefix_policies_done(&both->in_force[side]);
    access_network_close(&both->network[side]);
}

int describe_access(const struct change *c, const struct shelf *live, struct remote *r, struct change_words *w,
                    struct err *err)
{
    struct comparison k = {.both = {.change = c, .live = live, .remote = r}, .repairs = {.change = c, .remote = r}};
    open_network(c, 0, live, &k.both.network[BEFORE]);
    open_network(c, c->phase_count, live, &k.both.network[AFTER]);

    access_history_fetch(r, &k.history);
    access_history_add(&k.history, k.both.network[BEFORE].roster);
    k.both.network[BEFORE].history = k.both.network[AFTER].history = &k.history;
    const int rc = compare(&k, r, w, err);

    while (k.envelope_count > 0)
        document_unref(k.envelopes[--k.envelope_count]);
    close_side(&k.both, BEFORE);
    close_side(&k.both, AFTER);
    free(k.both.policies);
    free(k.all);
    change_repair_done(&k.repairs);
    access_history_done(&k.history);
    return rc;
}
