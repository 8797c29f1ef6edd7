/* describe_access: compares who can open what before and after a change, and adds lint's warnings. */
#include "common/base/macros.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_parts.h"
#include "orchestrator/admin/analysis/access_findings.h"
#include "orchestrator/admin/analysis/access_subjects.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/lint.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_base.h"
#include "orchestrator/admin/change/change_devices.h"
#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/change/change_repair.h"
#include "orchestrator/admin/change/change_rows.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/describe_inside.h"
#include "orchestrator/admin/change/describe_pcrs.h"
#include "orchestrator/admin/remote/remote_listed.h"
#include <stdlib.h>
#include <string.h>

#define ENVELOPES_MAX 1024u /* that differ in who holds them */
#define WARNINGS_SHOWN 16u  /* of one policy */

enum side { BEFORE, AFTER, SIDES };

enum gain { GAIN_NAMED, GAIN_UNMEASURED, GAIN_UNNAMED, GAIN_OTHER_PCRS, GAINS };

struct compared_policy {
    const struct document *version[SIDES]; /* NULL where it is not in force */
    bool has_new_rules;
    struct access_names gained[GAINS], lost; /* workloads whose names it newly admits, and no longer admits */
};

struct comparison {
    const struct change *change;
    const struct shelf *live;
    struct access_network network[SIDES];
    struct change_document inventories; /* from change_rows_compared */
    struct compared_policy *policies;
    size_t policy_count;
    struct access_names unused; /* new workloads that no policy admits */
    struct document *envelopes[ENVELOPES_MAX];
    size_t envelope_count;
    bool has_more_envelopes;
    struct access_findings findings[SIDES];
    struct access_findings unrepaired; /* after the change, but before the shares of dead nodes are repaired */
    struct posted_requests requests;
    size_t folded_count; /* warnings that the change does not affect, and that a brief description only counts */
};

/* ---- the two states */

/* A change has only the parts that it replaces or adds. Parts are found by their hash, so `live` cannot alter them. */
static void open_network(const struct change *c, size_t phases, const struct shelf *live, struct access_network *ret)
{
    ret->root = change_find(c, phases, DOCUMENT_ROOT, "");
    ret->roster = &change_find(c, phases, DOCUMENT_ROSTER, "")->roster;
    ret->inventory = change_find(c, phases, DOCUMENT_INVENTORY, "");
    ret->status = change_find(c, phases, DOCUMENT_STATUS, "");

    shelf_share_parts(live, ret->inventory->parts);
    shelf_share_parts(live, ret->status->parts);
    if (ret->status != c->base_status && ret->status->parts != NULL)
        parts_share(ret->status->parts, c->base_status->parts);

    access_network_open(ret);
}

static bool is_halted(const struct document *status, const char *policy)
{
    for (size_t i = 0; i < status->status.halt_count; i++)
        if (str_equal(status->status.halts[i].policy, policy))
            return true;
    return false;
}

static void add_policy(struct comparison *k, const char *name, const struct document *before)
{
    const struct change *c = k->change;
    const struct document *after = change_find(c, c->phase_count, DOCUMENT_POLICY, name);
    if (after == NULL) /* the base leaves it out */
        after = before;
    if (is_halted(k->network[BEFORE].status, name))
        before = NULL;
    if (is_halted(k->network[AFTER].status, name) || change_has_edit(c, CHANGE_HALT_POLICY, name))
        after = NULL;

    struct compared_policy *p = &k->policies[k->policy_count];
    *p = (struct compared_policy){.version = {before, after}, .has_new_rules = before != after};
    if (before != NULL && after != NULL && before != after)
        p->has_new_rules = !policy_body_is_same(before->text, after->text);
    k->policy_count += before != NULL || after != NULL;
}

static bool has_policy(const struct comparison *k, const char *name)
{
    for (const struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++)
        for (enum side side = BEFORE; side < SIDES; side++)
            if (p->version[side] != NULL && str_equal(p->version[side]->name, name))
                return true;
    return false;
}

static void add_current_policies(struct comparison *k, struct change_words *w)
{
    const struct status *status = &k->change->base_status->status;
    const bool needs_all = change_needs_all_policies(k->change);
    size_t missing_count = 0;
    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++) {
        const struct document *policy = change_draft_policy(k->change->base, e);
        if (policy == NULL && needs_all && e->type == DOCUMENT_POLICY) {
            policy = shelf_find_hash(k->live, DOCUMENT_POLICY, e->hash);
            missing_count += policy == NULL && !is_halted(k->network[AFTER].status, e->name);
        }
        if (policy != NULL)
            add_policy(k, e->name, policy);
    }

    if (missing_count > 0)
        change_words_add(w, WORDS_ACCESS,
                         "This machine lacks %zu of the policies that the change starts from, so more workloads may "
                         "gain or lose access.",
                         missing_count);
}

static void find_policies(struct comparison *k, struct change_words *w)
{
    const struct change *c = k->change;
    const struct status *status = &c->base_status->status;
    k->policies = alloc_zeroed(status->document_count + c->document_count + 1, sizeof(*k->policies));

    add_current_policies(k, w);
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next->type == DOCUMENT_POLICY && !has_policy(k, c->documents[i].next->name))
            add_policy(k, c->documents[i].next->name, NULL);
}

/* ---- workloads */

static bool admits_unenrolled(const struct document *policy)
{
    return policy != NULL && access_workloads_admission(&policy->policy, NULL, NULL) != ACCESS_REFUSED;
}

/* If a token is needed and enrolment is not, the change names the tokens' subjects instead of every workload. */
static enum access_admission admission_of(const struct document *policy, const struct device *d)
{
    if (policy == NULL || d == NULL)
        return ACCESS_REFUSED;

    const enum access_admission admission = access_workloads_admission(&policy->policy, NULL, d);
    if (admission == ACCESS_BY_FACTORS && admits_unenrolled(policy) && access_subjects_are_required(&policy->policy))
        return ACCESS_REFUSED;
    return admission;
}

static enum gain gain_of(enum access_admission admission, enum access_match match)
{
    if (match == MATCH_REFUSED)
        return GAIN_OTHER_PCRS;
    if (admission != ACCESS_BY_NAME)
        return GAIN_UNNAMED;
    return match == MATCH_ADMITTED ? GAIN_NAMED : GAIN_UNMEASURED;
}

/* `before` and `after` are NULL where the workload is not enrolled. */
static void compare_workload(struct comparison *k, const char *name, const struct device *before,
                             const struct device *after)
{
    const bool is_new = before == NULL;
    const bool was_revoked = revoked_check_device(k->network[BEFORE].status, bytes_str(name), NULL) == ERR_REVOKED;
    if (was_revoked)
        before = NULL;
    if (was_revoked && revoked_check_device(k->network[AFTER].status, bytes_str(name), NULL) != 0)
        after = NULL;
    if (change_has_edit(k->change, CHANGE_REVOKE_DEVICE, name))
        after = NULL;

    bool is_used = false;
    const bool is_same = before != NULL && after != NULL && hash_equal(before->ak_hash, after->ak_hash);
    for (struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++) {
        if (is_same && !p->has_new_rules)
            continue;

        const enum access_admission was = admission_of(p->version[BEFORE], before);
        const enum access_admission is = admission_of(p->version[AFTER], after);
        is_used |= is != ACCESS_REFUSED;
        if (was == ACCESS_REFUSED && is != ACCESS_REFUSED)
            access_names_add(&p->gained[gain_of(is, describe_pcrs_match(&k->requests, p->version[AFTER], after))],
                             name);
        if (was != ACCESS_REFUSED && is == ACCESS_REFUSED)
            access_names_add(&p->lost, name);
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

/* "pay/ (policy pay)", from the prefixes of the policy's owners. */
static struct description secrets_of(const struct document *root, const struct document *policy)
{
    struct description text = {""};

    for (size_t i = 0; i < policy->policy.owner_count; i++) {
        const struct note_key *owner = &policy->policy.owners[i];
        bool has_prefix = false;
        for (size_t k = 0; k < root->root.owner_count; k++) {
            const struct root_owner *o = &root->root.owners[k];
            if (o->prefix[0] == '\0' || !change_keys_include(&o->key, 1, owner->public))
                continue;
            description_add(&text, ", ", "%s", o->prefix);
            has_prefix = true;
        }

        if (!has_prefix)
            description_add(&text, ", ", "the secrets of %s", change_key_name(root->network, owner));
    }

    const bool is_divided = access_subjects_check_name(&policy->policy, "", NULL) != 0;
    description_add(&text, " ", "(policy %s%s)", policy->name, is_divided ? ", only below its own name" : "");
    return text;
}

struct subject_comparison {
    const struct document *other; /* the other version of the policy, or NULL */
    const char *when, *secrets;
    struct change_words *words;
};

static void describe_subject(void *arg, const char *subject)
{
    const struct subject_comparison *c = arg;
    if (c->other == NULL || !access_subjects_include(&c->other->policy, subject))
        change_words_add(c->words, WORDS_ACCESS, "%s can %s open %s.", access_subjects_describe(subject).text, c->when,
                         c->secrets);
}

static void describe_gains(const struct comparison *k, const struct compared_policy *p, struct change_words *w)
{
    const struct description secrets = secrets_of(k->network[AFTER].root, p->version[AFTER]);
    const bool is_opened = admits_unenrolled(p->version[AFTER]) && !admits_unenrolled(p->version[BEFORE]);

    static const char *const phrases[GAINS][2] = {
        [GAIN_NAMED] = {"can now open", ""},
        [GAIN_UNMEASURED] = {"may open", ", but only with evidence that the policy accepts"},
        [GAIN_UNNAMED] = {"can now open", ", by meeting its factors"},
        [GAIN_OTHER_PCRS] = {"will be refused access to", ", which requires other PCR values than those enrolled"},
    };
    size_t gained_count = 0; /* with the refused ones, because they may boot other software */
    for (enum gain g = 0; g < GAINS; g++) {
        gained_count += p->gained[g].count;
        if (p->gained[g].count > 0)
            change_words_add(w, WORDS_ACCESS, "%s %s %s%s.", access_names_describe(&p->gained[g]).text, phrases[g][0],
                             secrets.text, phrases[g][1]);
    }

    access_subjects_each(&p->version[AFTER]->policy, NULL, describe_subject,
                         &(struct subject_comparison){p->version[BEFORE], "now", secrets.text, w});
    if (is_opened && !access_subjects_are_required(&p->version[AFTER]->policy))
        change_words_add(w, WORDS_ACCESS, "Callers that are not enrolled can now open %s, by meeting its factors.",
                         secrets.text);
    if (gained_count > 0 || is_opened)
        change_words_add(w, WORDS_WEAKER, "More workloads can open %s.", secrets.text);
}

static void describe_losses(const struct comparison *k, const struct compared_policy *p, struct change_words *w)
{
    const struct description secrets = secrets_of(k->network[BEFORE].root, p->version[BEFORE]);
    if (p->lost.count > 0)
        change_words_add(w, WORDS_ACCESS, "%s can no longer open %s.", access_names_describe(&p->lost).text,
                         secrets.text);
    access_subjects_each(&p->version[BEFORE]->policy, NULL, describe_subject,
                         &(struct subject_comparison){p->version[AFTER], "no longer", secrets.text, w});
    if (admits_unenrolled(p->version[BEFORE]) && !admits_unenrolled(p->version[AFTER]))
        change_words_add(w, WORDS_ACCESS, "Callers that are not enrolled can no longer open %s.", secrets.text);
}

/* Can a workload gain or lose access although its row stays the same? */
static bool concerns_workloads(const struct comparison *k)
{
    for (size_t i = 0; i < k->policy_count; i++)
        if (k->policies[i].has_new_rules)
            return true;
    return k->network[BEFORE].status != k->network[AFTER].status ||
           change_has_edit(k->change, CHANGE_REVOKE_DEVICE, NULL);
}

/* Returns false if a part is missing. */
static bool compare_workloads(struct comparison *k)
{
    const struct change *c = k->change;
    const struct document *before = k->network[BEFORE].inventory, *after = k->network[AFTER].inventory;
    k->inventories = (struct change_document){.next = (struct document *)after, .before = before};
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next == after && c->documents[i].before == before)
            k->inventories = change_rows_compared(&c->documents[i]);

    bool is_complete = !concerns_workloads(k) || devices_each(before, on_workload, k, NULL) == 0;
    if (before != after)
        is_complete &= change_devices_each(&k->inventories, on_changed_workload, k, NULL) == 0;
    return is_complete;
}

static void describe_workloads(struct comparison *k, struct change_words *w)
{
    const bool is_complete = compare_workloads(k);
    for (const struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++) {
        if (p->version[AFTER] != NULL)
            describe_gains(k, p, w);
        if (p->version[BEFORE] != NULL)
            describe_losses(k, p, w);
    }

    if (k->unused.count > 0)
        change_words_add(w, WORDS_ACCESS, "No policy admits %s yet.", access_names_describe(&k->unused).text);
    if (!is_complete)
        change_words_add(w, WORDS_ACCESS, "This machine lacks a part of the inventory, so workloads may be missing.");
}

/* ---- people */

static bool has_same_members(const struct envelope_sharing *a, const struct envelope_sharing *b)
{
    bool is_same = str_equal(a->template, b->template) && a->stage_count == b->stage_count;
    for (size_t i = 0; is_same && i < a->stage_count; i++) {
        const struct envelope_stage *x = &a->stages[i], *y = &b->stages[i];
        is_same = x->need == y->need && x->count == y->count;
        for (size_t k = 0; is_same && k < x->count; k++)
            is_same = str_equal(x->members[k].node, y->members[k].node);
    }
    return is_same;
}

/* Compares everything of an envelope that analysis/access_ways reads. */
static bool has_same_holders(const struct envelope *a, const struct envelope *b)
{
    bool is_same = memcmp(a->owner, b->owner, sizeof(a->owner)) == 0 && str_equal(a->policy_name, b->policy_name) &&
                   a->sharing_count == b->sharing_count && a->recovery.need == b->recovery.need &&
                   a->recovery.count == b->recovery.count;
    for (size_t i = 0; is_same && i < a->sharing_count; i++)
        is_same = has_same_members(&a->sharings[i], &b->sharings[i]);
    for (size_t i = 0; is_same && i < a->recovery.count; i++)
        is_same = str_equal(a->recovery.shares[i].name, b->recovery.shares[i].name);
    return is_same;
}

/* Most secrets of a policy have the same members, so one envelope stands for all of them. */
static int keep_envelope(void *arg, struct document *d, struct err *err)
{
    struct comparison *k = arg;
    (void)err;
    for (size_t i = 0; i < k->envelope_count; i++)
        if (has_same_holders(&k->envelopes[i]->envelope, &d->envelope))
            return 0;

    if (k->envelope_count < ENVELOPES_MAX)
        k->envelopes[k->envelope_count++] = document_ref(d);
    else
        k->has_more_envelopes = true;
    return 0;
}

/* Only the envelopes show who holds the shares. Under the same conditions the guard reads them too, and it reports if
 * that fails. */
static void fetch_envelopes(struct comparison *k, struct remote *r)
{
    const char *edited[CHANGE_DOCUMENTS_MAX];
    size_t count = 0;
    bool has_secrets = false;
    for (const struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++) {
        if (p->has_new_rules && count < COUNT_OF(edited))
            edited[count++] = p->version[p->version[AFTER] != NULL ? AFTER : BEFORE]->name;
        has_secrets |= p->version[BEFORE] != NULL;
    }

    const bool has_new_roster = k->network[BEFORE].roster != k->network[AFTER].roster;
    if (r == NULL || !has_secrets || (count == 0 && !has_new_roster))
        return;

    const bool concerns_all = has_new_roster || k->network[BEFORE].root != k->network[AFTER].root;
    struct err why = {0};
    if (remote_envelopes_each_layout(r, edited, concerns_all ? 0 : count, keep_envelope, k, &why) == 0)
        return;

    struct remote_envelopes list = {0};
    (void)!remote_envelopes_list(r, NULL, NULL, &list, &why);
    if (list.count > 0)
        (void)!remote_listed_fetch(r, list.at, list.count, keep_envelope, k, &why);
    remote_envelopes_done(&list);
}

static int find_people(struct comparison *k, enum side side, struct access_findings *found, struct err *err)
{
    for (const struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++) {
        struct access a;
        if (p->version[side] == NULL)
            continue;

        const int rc = access_open(&k->network[side], p->version[side], &a, err);
        if (rc == 0)
            access_findings_add(found, &a, NULL);
        for (size_t i = 0; rc == 0 && i < k->envelope_count; i++)
            if (str_equal(k->envelopes[i]->envelope.policy_name, p->version[side]->name))
                access_findings_add(found, &a, &k->envelopes[i]->envelope);
        access_close(&a);
        TRY(rc);
    }
    return 0;
}

static void describe_people(struct comparison *k, struct change_words *w)
{
    const struct access_findings *before = &k->findings[BEFORE], *after = &k->findings[AFTER];
    for (const struct access_finding *f = after->at; f < after->at + after->count; f++) {
        const struct access_finding *old = access_findings_match(before, f);
        const bool is_new = old == NULL || old->policy_count < f->policy_count;
        if (!is_new && w->is_brief) {
            k->folded_count++;
            continue;
        }
        change_words_add(w, is_new ? WORDS_WEAKER : WORDS_WARNINGS, "%s, %s. %s.", is_new ? "From now on" : "As before",
                         access_findings_describe(f).text, f->way->fix);
    }

    for (const struct access_finding *f = k->unrepaired.at; f < k->unrepaired.at + k->unrepaired.count; f++)
        if (access_findings_match(after, f) == NULL)
            change_words_add(w, WORDS_WEAKER, "Until the repair is done, %s.", access_findings_describe(f).text);

    if (k->has_more_envelopes)
        change_words_add(w, WORDS_WARNINGS,
                         "The secrets have more than %u different sets of members, and only those were checked for "
                         "people who can read or destroy them alone.",
                         ENVELOPES_MAX);

    if (after->has_more || k->unrepaired.has_more) {
        change_words_add(w, WORDS_WEAKER, "More people than these can read or destroy a secret alone.");
        return;
    }

    for (const struct access_finding *f = before->at; f < before->at + before->count; f++)
        if (access_findings_match(after, f) == NULL)
            change_words_add(w, WORDS_ACCESS, "It is no longer true that %s.", access_findings_describe(f).text);
}

/* ---- lint */

struct warnings {
    const char *policy;
    struct change_words *words;
    struct buf old; /* a line for each warning about the current version */
    size_t count, folded_count;
};

static void remember_warning(void *arg, const char *heading, struct bytes text)
{
    struct warnings *k = arg;
    (void)heading;
    buf_printf(&k->old, "%.*s\n", PRINTF_BYTES(text));
}

static void add_warning(void *arg, const char *heading, struct bytes text)
{
    struct warnings *k = arg;
    bool is_old = false;
    struct bytes line;
    for (struct cursor c = {buf_view(&k->old)}; cursor_line(&c, &line) == 0;)
        is_old |= bytes_equal(line, text);

    k->folded_count += is_old;
    k->count += !is_old;
    if (!is_old && k->count <= WARNINGS_SHOWN)
        change_words_add(k->words, WORDS_WARNINGS, "Policy %s: %s: %.*s.", k->policy, heading, PRINTF_BYTES(text));
}

static int each_warning(const struct access_network *n, const struct document *policy, diagnostics_visit visit,
                        struct warnings *k, struct err *err)
{
    const struct policy_context context = {.policy = policy,
                                           .roster = n->roster,
                                           .root = (struct document *)n->root,
                                           .inventory = (struct document *)n->inventory,
                                           .status = (struct document *)n->status};
    struct diagnostics found = {.first = NULL};
    lint_policy(&context, policy->name, &found);
    const int rc = diagnostics_each_warning(&found, visit, k, err);
    diagnostics_done(&found);
    return rc;
}

static int describe_warnings(struct comparison *k, const struct compared_policy *p, struct change_words *w,
                             struct err *err)
{
    struct warnings found = {.policy = p->version[AFTER]->name, .words = w};
    buf_init(&found.old, DOCUMENT_MAX);
    if (w->is_brief && p->version[BEFORE] != NULL) /* after a failure, fewer warnings are folded */
        (void)!each_warning(&k->network[BEFORE], p->version[BEFORE], remember_warning, &found, NULL);
    const int rc = each_warning(&k->network[AFTER], p->version[AFTER], add_warning, &found, err);
    buf_done(&found.old);

    k->folded_count += found.folded_count;
    if (found.count > WARNINGS_SHOWN)
        change_words_add(w, WORDS_WARNINGS, "Policy %s has %zu more warnings, which `enfilade policy lint` shows.",
                         found.policy, found.count - WARNINGS_SHOWN);
    return rc;
}

static int compare(struct comparison *k, struct remote *r, struct change_words *w, struct err *err)
{
    find_policies(k, w);
    describe_workloads(k, w);
    for (const struct compared_policy *p = k->policies; r != NULL && p < k->policies + k->policy_count; p++)
        if (p->has_new_rules && p->version[BEFORE] != NULL && p->version[AFTER] != NULL)
            describe_pcrs_refusals(p->version[BEFORE], p->version[AFTER], r, w);

    describe_certificates(k->change, &k->network[BEFORE], &k->network[AFTER], r, w);
    for (const struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++)
        if (p->version[AFTER] != NULL)
            describe_certificates_of_policy(&k->network[BEFORE].root->root, &k->network[AFTER].root->root,
                                            p->version[AFTER], w);

    fetch_envelopes(k, r);
    TRY(find_people(k, BEFORE, &k->findings[BEFORE], err));
    if (k->network[AFTER].inventory->parts != NULL)
        parts_share(k->network[AFTER].inventory->parts, k->network[BEFORE].inventory->parts);
    if (k->network[AFTER].roster != k->network[BEFORE].roster)
        TRY(find_people(k, AFTER, &k->unrepaired, err));
    k->network[AFTER].before_repairs = k->network[BEFORE].roster;
    TRY(find_people(k, AFTER, &k->findings[AFTER], err));
    describe_people(k, w);

    for (const struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++)
        if (p->has_new_rules && p->version[AFTER] != NULL)
            TRY(describe_warnings(k, p, w, err));

    if (k->folded_count > 0)
        change_words_add(w, WORDS_WARNINGS, "This change does not affect %zu earlier warning%s, which --full shows.",
                         k->folded_count, description_plural(k->folded_count));
    return 0;
}

int describe_access(const struct change *c, const struct shelf *live, struct remote *r, struct change_words *w,
                    struct err *err)
{
    struct comparison k = {.change = c, .live = live, .requests.remote = r};
    open_network(c, 0, live, &k.network[BEFORE]);
    open_network(c, c->phase_count, live, &k.network[AFTER]);
    k.network[AFTER].before_repairs = &change_find(c, change_repair_phase(c), DOCUMENT_ROSTER, "")->roster;
    const int rc = compare(&k, r, w, err);

    while (k.envelope_count > 0)
        document_unref(k.envelopes[--k.envelope_count]);
    free(k.policies);
    remote_items_done(&k.requests.items);
    access_network_close(&k.network[BEFORE]);
    access_network_close(&k.network[AFTER]);
    return rc;
}
