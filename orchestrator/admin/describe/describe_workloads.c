/* describe_workloads: says which workloads gain and lose which prefixes.
 *
 * A workload gains a prefix if a policy newly admits it, or if a policy that admits it newly protects that prefix. */
#include "common/admission/tpm_policy.h"
#include "common/base/cleanup.h"
#include "common/documents/devices.h"
#include "common/documents/policy_owners.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/access_subjects.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_fleet.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "orchestrator/admin/analysis/prefix_list.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_devices.h"
#include "orchestrator/admin/change/change_rows.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/describe/describe_compared.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/admin/describe/describe_pcrs.h"
#include "orchestrator/admin/describe/describe_readers.h"
#include "orchestrator/admin/guard/guard_root.h"
#include <stdlib.h>
#include <string.h>

enum gain { GAIN_NAMED, GAIN_UNMEASURED, GAIN_UNNAMED, GAIN_WITH_TOKEN, GAIN_NO_TOKEN, GAIN_OTHER_PCRS, GAINS };

struct difference {                            /* the workloads of one policy */
    struct admission_question question[SIDES]; /* without a policy where none is in force */
    bool has_unenrolled[SIDES];
    bool concerns_all; /* a workload can gain or lose access although its row and its revocation stay the same */
    struct access_names gained[GAINS], lost;
    struct access_names limited[LIMITS];
    struct access_names need_token; /* they were admitted without one */
    size_t carried_count;           /* of `gained`: those that a new policy takes over from its prefix's former one */
    struct access_names kept;       /* listed only if the policy's prefixes change */
    struct access_names granted;    /* of `gained`: those that are admitted because they are enrolled */
    struct access_names enrolled;   /* of `gained`: those that were enrolled before */
};

struct comparison {
    const struct compared *both;
    struct change_document inventories; /* from change_rows_compared */
    struct difference *differences;     /* for each policy */
    struct access_names unused;         /* new workloads that no policy admits */
    json_t *stricter;                   /* for describe_stricter */
    struct posted_requests requests;
    struct note_key *keys; /* those that the change revokes */
    size_t key_count;
};

/* ---- comparing */

static bool admits(const struct admission_question *q, const struct device *d)
{
    return q->policy != NULL && d != NULL && admission_may_open(q, d);
}

static enum gain gain_of(bool is_named, enum admitted match)
{
    if (match == ADMITTED_NO)
        return GAIN_OTHER_PCRS;
    if (!is_named)
        return GAIN_UNNAMED;
    return match == ADMITTED_YES ? GAIN_NAMED : GAIN_UNMEASURED;
}

/* A fitted policy has the workloads of the one that it replaces, so it gives nobody a further prefix. */
static bool is_carried_over(const struct compared *both, const struct compared_policy *p, const struct device *d)
{
    const struct policy_prefix claim = policy_prefix_of(p->version[AFTER]);
    if (p->version[BEFORE] != NULL || !claim.is_claimed)
        return false;

    const struct document *former = prefix_policies_own_of(&both->in_force[BEFORE], claim.text);
    if (former == NULL)
        return false;
    const struct admission_question q = access_workloads_question(&both->network[BEFORE], &former->policy, NULL);
    return admission_may_open(&q, d);
}

static void add_gain(struct comparison *k, struct compared_policy *p, const struct device *before,
                     const struct device *d)
{
    const bool was_enrolled = before != NULL;
    const struct document *policy = p->version[AFTER];
    const bool is_named = access_workloads_needs_name(&policy->policy, d);
    const bool has_source = was_enrolled && describe_evidence_source(k->both, p, d->id) != NULL;
    const enum admitted match = has_source ? ADMITTED_YES : describe_pcrs_match(&k->requests, policy, d);

    struct difference *to = &k->differences[p - k->both->policies];
    const bool needs_token = match != ADMITTED_NO && admission_needs_token(&to->question[AFTER], d);
    access_names_add(&to->gained[needs_token ? GAIN_WITH_TOKEN : gain_of(is_named, match)], d->id);
    to->carried_count += was_enrolled && is_carried_over(k->both, p, d);

    /* A workload that only regains its approvers or its certificate was granted this access earlier. */
    const bool was_granted = was_enrolled && p->version[BEFORE] != NULL &&
                             access_workloads_match(&p->version[BEFORE]->policy, before, NULL) != ADMITTED_NO;
    if (match == ADMITTED_NO || was_granted)
        return;

    if (!to->has_unenrolled[AFTER] && (is_named || match == ADMITTED_YES))
        access_names_add(&to->granted, d->id);
    if (was_enrolled)
        access_names_add(&to->enrolled, d->id);
}

static struct readers_versions versions_of(const struct difference *d, const char *secrets)
{
    return (struct readers_versions){d->question[BEFORE], d->question[AFTER], secrets};
}

static void compare_conditions(struct difference *to, const struct device *before, const struct device *after)
{
    const bool needed_token = admission_needs_token(&to->question[BEFORE], before);
    if (needed_token != admission_needs_token(&to->question[AFTER], after))
        access_names_add(needed_token ? &to->gained[GAIN_NO_TOKEN] : &to->need_token, after->id);

    const struct readers_versions versions = versions_of(to, NULL);
    const struct requester was = {REQUESTER_ENROLLED, .device = before}, is = {REQUESTER_ENROLLED, .device = after};
    access_names_add(&to->limited[describe_readers_compare_limit(&versions, &was, &is)], after->id);
}

static bool has_other_prefixes(const struct compared_policy *p)
{
    return !json_equal(p->prefixes[BEFORE], p->prefixes[AFTER]);
}

static bool has_tpm(const struct device *d)
{
    return !bytes_is_zero(BYTES_OF(d->ak_hash));
}

/* `before` and `after` are NULL where the workload is not enrolled. */
static void compare_workload(struct comparison *k, const char *name, const struct device *before,
                             const struct device *after)
{
    const struct compared *both = k->both;
    const bool is_new = before == NULL;
    const bool was_revoked = revoked_check_device(both->network[BEFORE].status, bytes_str(name), NULL) == ERR_REVOKED;
    if (was_revoked)
        before = NULL;
    if (was_revoked && revoked_check_device(both->network[AFTER].status, bytes_str(name), NULL) != 0)
        after = NULL;
    if (change_has_edit(both->change, CHANGE_REVOKE_DEVICE, name))
        after = NULL;

    if (before != NULL && after != NULL && has_tpm(after) && !has_tpm(before))
        (void)json_object_set_new(k->stricter, name, json_array());

    bool is_used = false;
    const bool is_same = before != NULL && after != NULL && change_devices_have_same_keys(before, after);
    for (size_t i = 0; i < both->policy_count; i++) {
        struct difference *d = &k->differences[i];
        if (is_same && !d->concerns_all)
            continue;

        const bool was = admits(&d->question[BEFORE], before);
        const bool is = admits(&d->question[AFTER], after);
        is_used |= is;
        if (was && is)
            compare_conditions(d, before, after);
        if (was)
            access_names_add(is ? &d->kept : &d->lost, name);
        else if (is)
            add_gain(k, &both->policies[i], before, after);
    }

    if (is_new && after != NULL && !is_used)
        access_names_add(&k->unused, name);
}

static int on_changed_workload(void *arg, const struct device *before, const struct device *after)
{
    compare_workload(arg, after != NULL ? after->id : before->id, before, after);
    return 0;
}

static bool has_row(const struct document *inventory, const struct device *d)
{
    struct device found;
    return devices_by_key(inventory, d->key_hash, &found, NULL) == 0 && str_equal(found.id, d->id) &&
           change_devices_have_same_keys(&found, d);
}

static int on_workload(void *arg, const struct device *d)
{
    struct comparison *k = arg;
    const struct change_document *both = &k->inventories;
    const bool is_changed = both->before != both->next && has_row(both->before, d) && !has_row(both->next, d);
    if (!is_changed)
        compare_workload(k, d->id, d, d);
    return 0;
}

static bool concerns_workloads(const struct comparison *k)
{
    const struct compared *both = k->both;
    for (size_t i = 0; i < both->policy_count; i++)
        if (k->differences[i].concerns_all)
            return true;
    return both->network[BEFORE].status != both->network[AFTER].status ||
           change_has_edit(both->change, CHANGE_REVOKE_DEVICE, NULL);
}

static void find_revoked_keys(struct comparison *k)
{
    const struct change *c = k->both->change;
    k->keys = alloc_zeroed(c->phase_count * CHANGE_EDITS_MAX, sizeof(*k->keys));
    for (const struct change_phase *phase = c->phases; phase < c->phases + c->phase_count; phase++)
        for (const struct change_edit *e = phase->edits; e < phase->edits + phase->edit_count; e++)
            if (e->kind == CHANGE_REVOKE_KEY)
                k->keys[k->key_count++] = *e->key;
}

static bool loses_key(const struct comparison *k, const struct document *policy)
{
    for (const struct note_key *key = k->keys; policy != NULL && key < k->keys + k->key_count; key++)
        if (policy_approvers_find(policy, key->public) != NULL || policy_approvers_has_other_use(policy, key))
            return true;
    return false;
}

static void prepare_difference(const struct comparison *k, const struct compared_policy *p, struct difference *d)
{
    for (enum side side = BEFORE; side < SIDES; side++)
        if (p->version[side] != NULL)
            d->question[side] = access_workloads_question(&k->both->network[side], &p->version[side]->policy, NULL);
    d->question[AFTER].revoking = k->keys;
    d->question[AFTER].revoking_count = k->key_count;

    for (enum side side = BEFORE; side < SIDES; side++)
        d->has_unenrolled[side] = p->version[side] != NULL && readers_include_unenrolled(&d->question[side]);

    const struct root *before = &k->both->network[BEFORE].root->root, *after = &k->both->network[AFTER].root->root;
    const bool has_other_certificates = guard_root_admits_less(before, after) || guard_root_admits_less(after, before);
    d->concerns_all =
        p->has_new_rules || has_other_prefixes(p) || has_other_certificates || loses_key(k, p->version[AFTER]);
}

/* Returns false if a part is missing. */
static bool compare_workloads(struct comparison *k)
{
    const struct change *c = k->both->change;
    const struct document *before = k->both->network[BEFORE].inventory, *after = k->both->network[AFTER].inventory;
    k->inventories = (struct change_document){.next = (struct document *)after, .before = before};
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next == after && c->documents[i].before == before)
            k->inventories = change_rows_compared(&c->documents[i]);

    bool is_complete = !concerns_workloads(k) || devices_each(before, on_workload, k, NULL) == 0;
    if (before != after)
        is_complete &= change_devices_each(&k->inventories, on_changed_workload, k, NULL) == 0;
    return is_complete;
}

/* ---- sentences */

/* Returns the prefixes that the policy protects only on this side. */
static json_t *prefixes_only_on(const struct compared_policy *p, enum side side)
{
    json_t *only = json_copy(p->prefixes[side]);
    for (EACH_MEMBER(i, p->prefixes[side == BEFORE ? AFTER : BEFORE]))
        (void)json_object_del(only, json_object_iter_key(i));
    return only;
}

/* Such as "pay/ (policy pay)". */
static struct description secrets_of(const struct document *policy, json_t *prefixes)
{
    struct description text = {""};
    for (EACH_MEMBER(i, prefixes))
        if (json_object_iter_key(i)[0] != '\0')
            description_add(&text, ", ", "%s", json_object_iter_key(i));

    const bool has_none = json_object_size(prefixes) == 0;
    for (size_t i = 0; (has_none || json_object_get(prefixes, "") != NULL) && i < policy->policy.owner_count; i++)
        description_add(&text, ", ", "the secrets of %s", change_key_name(policy->network, &policy->policy.owners[i]));
    if (has_none)
        description_add(&text, " ", "that are put under it");

    const bool is_divided = access_subjects_are_divided(&policy->policy);
    description_add(&text, " ", "(policy %s%s)", policy->name, is_divided ? ", only below its own name" : "");
    return text;
}

/* A new policy protects no stored version yet. */
static void note_grants(const struct compared_policy *p, json_t *prefixes, const struct access_names *workloads,
                        struct change_words *w)
{
    if (p->version[BEFORE] == NULL || workloads->count == 0)
        return;

    for (EACH_MEMBER(i, prefixes))
        change_words_add_grant(w, access_names_describe(workloads).text, json_object_iter_key(i),
                               p->version[AFTER]->name);
}

/* describe_afterwards names this step for a prefix that the change itself adds, or gives to a new owner. */
static void describe_step(const struct compared *both, const struct compared_policy *p,
                          const struct access_names *workloads, struct change_words *w)
{
    if (workloads->count == 0 || !w->is_short || both->in_force[AFTER].root->owner_count < 2)
        return;

    for (EACH_MEMBER(i, p->prefixes[AFTER])) {
        const struct root_owner *o = root_find_prefix(both->in_force[BEFORE].root, json_object_iter_key(i));
        if (o != NULL && policy_owners_find(p->version[AFTER], o->key.public) != NULL)
            change_words_add(w, WORDS_AFTERWARDS,
                             "If the prefix %s* was added after the enrolment of %s, run `enfilade enroll` there, so "
                             "that it learns the owner.",
                             json_object_iter_key(i), access_names_describe(workloads).text);
    }
}

/* No present workload may gain anything, although the policy stops asking for names. */
static bool describe_later_workloads(const struct difference *d, const char *secrets, struct change_words *w)
{
    const struct device unnamed = {.id = "*", .ak_hash = {1}};
    if (d->question[BEFORE].policy == NULL || admits(&d->question[BEFORE], &unnamed) ||
        !admits(&d->question[AFTER], &unnamed))
        return false;

    change_words_add(w, WORDS_ACCESS, "Any workload that is enrolled later can open %s, by meeting its factors.",
                     secrets);
    return true;
}

static void describe_gains(const struct compared *both, const struct compared_policy *p, const struct difference *d,
                           struct change_words *w)
{
    const struct description secrets = secrets_of(p->version[AFTER], p->prefixes[AFTER]);

    static const char *const phrases[GAINS][2] = {
        [GAIN_NAMED] = {"can now open", ""},
        [GAIN_UNMEASURED] = {"may open", ", but only with evidence that the policy accepts"},
        [GAIN_UNNAMED] = {"can now open", ", by meeting its factors"},
        [GAIN_WITH_TOKEN] = {"can now open", ", but only with a token that the policy accepts"},
        [GAIN_NO_TOKEN] = {"can now open", " without a token"},
        [GAIN_OTHER_PCRS] = {"will be refused access to", ", which requires other PCR values than those enrolled"},
    };
    size_t gained_count = 0; /* with the refused ones, because they may boot other software */
    for (enum gain g = 0; g < GAINS; g++) {
        gained_count += d->gained[g].count;
        if (d->gained[g].count > 0)
            change_words_add(w, WORDS_ACCESS, "%s %s %s%s.", access_names_describe(&d->gained[g]).text, phrases[g][0],
                             secrets.text, phrases[g][1]);
    }
    note_grants(p, p->prefixes[AFTER], &d->granted, w);

    const struct readers_versions versions = versions_of(d, secrets.text);
    for (enum readers_limit limit = LIMIT_BEGINS; limit < LIMITS; limit++)
        if (d->limited[limit].count > 0)
            describe_readers_limit(&versions, access_names_describe(&d->limited[limit]).text, limit, w);
    gained_count += d->limited[LIMIT_ENDS].count;

    const bool admits_later = describe_later_workloads(d, secrets.text, w);
    const bool is_opened = describe_readers_gains(&versions, w) || admits_later;

    /* Any edit of a policy may admit more, unless it takes workloads out. */
    w->gives_access |= gained_count > 0 || is_opened || (p->has_new_rules && d->lost.count == 0);

    /* The first change has no earlier state to weaken. */
    const bool is_expected = w->is_grouped && both->change->base_root->root.is_founding;
    const size_t typed_count = is_expected ? d->gained[GAIN_NAMED].count + d->gained[GAIN_UNMEASURED].count : 0;
    if (gained_count > typed_count + d->carried_count || is_opened)
        change_words_add(w, WORDS_WEAKER, "More workloads can open %s.", secrets.text);
    if (p->has_new_rules && policy_devices_admits_nobody(p->version[AFTER]))
        change_words_add(w, WORDS_ACCESS, "No workload can open %s until one is added to it.", secrets.text);
}

struct left_behind {
    const struct access_network *network;
    struct device workload;
};

static bool admits_lost(void *comparison, const struct prefix_entry *e, const struct document *envelope)
{
    const struct left_behind *k = comparison;
    const struct admission_question q =
        access_workloads_question(k->network, &e->policy->policy, envelope != NULL ? &envelope->envelope : NULL);
    return admission_may_open(&q, &k->workload);
}

/* `remove --for PREFIX` reaches all policies, but an edited file and `--for policy/NAME` reach only one. */
static void describe_left_behind(const struct compared *both, const struct compared_policy *p,
                                 const struct access_names *lost, struct change_words *w)
{
    const struct root_owner *o = prefix_policies_prefix_of(&both->in_force[AFTER], p->version[AFTER]);
    if (o == NULL || policy_prefix_of(p->version[AFTER]).is_old)
        return;

    for (size_t i = 0; i < lost->count && i < ACCESS_NAMES_SHOWN; i++) {
        struct left_behind k = {.network = &both->network[AFTER]};
        if (change_has_edit(both->change, CHANGE_REVOKE_DEVICE, lost->at[i]) ||
            devices_by_id(k.network->inventory, bytes_str(lost->at[i]), &k.workload, NULL) != 0)
            continue;

        CLEANUP(prefix_list_done) struct prefix_list l = {};
        prefix_list_init(&l, &both->in_force[AFTER], o, (struct prefix_filter){admits_lost, &k});
        (void)!prefix_list_search(&l, both->remote, PREFIX_SEARCH_VERSIONS, &(struct err){});
        for (const struct prefix_entry *e = l.at; e < l.at + l.count; e++)
            if (json_object_size(e->secrets) > 0)
                change_words_add(w, WORDS_WARNINGS,
                                 "%s keeps its access under %s. `enfilade remove %s --for policy/%s` ends that.",
                                 lost->at[i], prefix_list_describe(&l, e).text, lost->at[i], e->policy->name);
    }
}

static void describe_losses(const struct compared_policy *p, const struct difference *d, struct change_words *w)
{
    const struct description secrets = secrets_of(p->version[BEFORE], p->prefixes[BEFORE]);
    const bool is_old = policy_prefix_of(p->version[BEFORE]).is_old;
    if (d->lost.count > 0)
        change_words_add(w, WORDS_ACCESS, "%s can no longer open %s%s.", access_names_describe(&d->lost).text,
                         secrets.text, is_old ? ", as far as values are still under that old policy" : "");
    if (d->need_token.count > 0)
        change_words_add(w, WORDS_ACCESS, "%s can no longer open %s without a token.",
                         access_names_describe(&d->need_token).text, secrets.text);

    const struct readers_versions versions = versions_of(d, secrets.text);
    describe_readers_losses(&versions, w);
}

static bool has_new_owner(const struct compared *both, const struct document *policy, json_t *prefixes)
{
    const struct root *root = both->in_force[AFTER].root;
    for (EACH_MEMBER(i, prefixes)) {
        const struct root_owner *o = root_owner_of(root, json_object_iter_key(i));
        if (o == NULL || policy_owners_find(policy, o->key.public) == NULL)
            return true;
    }
    return false;
}

struct pinned {
    const char *secrets;
    struct change_words *words;
};

static void describe_pinned_guest(void *pinned, const struct requester *who, enum admitted)
{
    const struct pinned *k = pinned;
    if (who->kind != REQUESTER_ENROLLED)
        change_words_add(k->words, WORDS_ACCESS, "%s can still open %s.", access_subjects_describe(who).text,
                         k->secrets);
}

/* Nodes apply the policy that a version names, whoever owns its prefix now. */
static void describe_pinned_guests(const struct admission_question *q, const char *secrets, struct change_words *w)
{
    readers_each_other(q, describe_pinned_guest, &(struct pinned){secrets, w});
    change_words_add(w, WORDS_ACCESS,
                     "Callers that are not enrolled keep the former owner's key in client.yaml, and so their access to "
                     "%s. `enfilade remove policy/%s` ends it.",
                     secrets, q->policy->name);
}

/* Describes the callers that stay admitted while the policy gains or loses a prefix. */
static void describe_moved(const struct compared *both, const struct compared_policy *p, const struct difference *d,
                           enum side side, struct change_words *w)
{
    json_auto_t *prefixes = prefixes_only_on(p, side);
    const bool keeps_guests = d->has_unenrolled[BEFORE] && d->has_unenrolled[AFTER];
    if (json_object_size(prefixes) == 0 || (d->kept.count == 0 && !keeps_guests))
        return;

    const struct description secrets = secrets_of(p->version[side], prefixes);
    const char *when = side == AFTER ? "now" : "no longer";
    const bool is_pinned = side == BEFORE && has_new_owner(both, p->version[side], prefixes);
    if (d->kept.count > 0)
        change_words_add(
            w, WORDS_ACCESS, "%s can %s open %s%s.", access_names_describe(&d->kept).text, when, secrets.text,
            is_pinned ? ", except with the former owner's key, which enrolled workloads keep in client.yaml" : "");
    if (keeps_guests && is_pinned)
        describe_pinned_guests(&d->question[AFTER], secrets.text, w);
    else if (keeps_guests)
        change_words_add(w, WORDS_ACCESS, "The policy's callers that are not enrolled can %s open %s.", when,
                         secrets.text);
    if (side == BEFORE)
        return;

    change_words_add(w, WORDS_WEAKER, "More workloads can open %s.", secrets.text);
    note_grants(p, prefixes, &d->kept, w);
    w->gives_access = true;
}

/* The signatures that a change needs follow from its documents alone, so the list of signers lacks these owners. */
static void describe_further_signers(const struct compared *both, const struct compared_policy *p,
                                     struct change_words *w)
{
    const struct policy_prefix claim = policy_prefix_of(p->version[AFTER]);
    for (EACH_MEMBER(i, p->prefixes[AFTER]))
        if (claim.is_claimed && !str_equal(claim.text, json_object_iter_key(i)))
            change_words_add(
                w, WORDS_WARNINGS, "An owner of %s* must sign too, because %s protects versions of that prefix.",
                json_object_iter_key(i), policy_label(&both->in_force[AFTER], p->version[AFTER]->name).text);
}

static bool is_checked(const struct compared *both, const struct compared_policy *p, enum side side)
{
    return tpm_policy_is_checked(&p->version[side]->policy, both->network[side].inventory, both->network[side].status);
}

/* describe_policy checks only the text, in which the name of a removed workload without a TPM still counts. Lifting
 * its revocation, or enrolling another under that name, ends the protection without any edit. */
static void describe_returning_name(const struct compared *both, const struct compared_policy *p,
                                    struct change_words *w)
{
    if (!tpm_policy_is_checked(&p->version[BEFORE]->policy, NULL, NULL) && is_checked(both, p, BEFORE) &&
        !is_checked(both, p, AFTER))
        describe_policy_unchecked(p->version[AFTER], w);
}

/* Where the check has protected the policy until now, the change says that it no longer does. */
static void describe_unchecked_fleet(const struct compared *both, const struct compared_policy *p,
                                     struct change_words *w)
{
    const bool was_checked = p->version[BEFORE] != NULL && is_checked(both, p, BEFORE);
    if (policy_fleet_is_in(&p->version[AFTER]->policy) && p->has_new_rules && !was_checked)
        change_words_add(w, WORDS_ACCESS, "The TPM check does not protect %s, because it admits a fleet.",
                         policy_label(&both->in_force[AFTER], p->version[AFTER]->name).text);
}

static void describe_policy_difference(const struct compared *both, struct compared_policy *p,
                                       const struct difference *d, struct change_words *w)
{
    if (p->version[AFTER] != NULL) {
        describe_gains(both, p, d, w);
        describe_step(both, p, &d->enrolled, w);
        describe_unchecked_fleet(both, p, w);
    }
    if (p->version[AFTER] != NULL && p->has_new_rules)
        describe_evidence(both, p, w);
    if (p->version[BEFORE] != NULL)
        describe_losses(p, d, w);
    if (p->version[BEFORE] == NULL || p->version[AFTER] == NULL)
        return;

    if (p->has_new_rules && readers_exception(&d->question[AFTER])[0] != '\0')
        change_words_add(w, WORDS_WARNINGS, "%s. That is true of %s.", readers_exception(&d->question[AFTER]),
                         policy_label(&both->in_force[AFTER], p->version[AFTER]->name).text);
    if (p->has_new_rules)
        describe_left_behind(both, p, &d->lost, w);
    describe_returning_name(both, p, w);
    if (p->version[AFTER] != p->version[BEFORE])
        describe_further_signers(both, p, w);
    for (enum side side = BEFORE; side < SIDES; side++)
        describe_moved(both, p, d, side, w);
}

void describe_workloads(const struct compared *both, struct change_words *w)
{
    json_auto_t *stricter = json_object();
    struct comparison k = {.both = both, .stricter = stricter, .requests.remote = both->remote};
    k.differences = alloc_zeroed(both->policy_count + 1, sizeof(*k.differences));
    find_revoked_keys(&k);
    for (size_t i = 0; i < both->policy_count; i++)
        prepare_difference(&k, &both->policies[i], &k.differences[i]);
    const bool is_complete = compare_workloads(&k);

    const size_t said_len = w->lines[WORDS_ACCESS].len;
    for (size_t i = 0; i < both->policy_count; i++)
        describe_policy_difference(both, &both->policies[i], &k.differences[i], w);
    describe_stricter(both, stricter, w);

    w->has_unlisted_versions &= w->lines[WORDS_ACCESS].len > said_len;
    if (w->has_unlisted_versions)
        change_words_add(w, WORDS_ACCESS,
                         "The stored versions could not be listed, so these policies may protect further prefixes.");
    if (k.unused.count > 0)
        change_words_add(w, WORDS_ACCESS, "No policy admits %s yet.", access_names_describe(&k.unused).text);
    if (!is_complete)
        change_words_add(w, WORDS_ACCESS, "This machine lacks a part of the inventory, so workloads may be missing.");

    free(k.keys);
    free(k.differences);
    remote_items_done(&k.requests.items);
}
