/* plan_workload_owners: reports the workloads that their prefix's policies refuse, or that another prefix's policy
 * admits. */
#include "orchestrator/admin/commands/plan/plan_workload_owners.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/prefix.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/factors/device.h"
#include "common/factors/leaves.h"
#include "common/factors/requester.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/shell_word.h"
#include <stdio.h>
#include <string.h>

#define KEY "device_name"

struct owned { /* a policy of one prefix, as it is after the change */
    const struct document *policy;
    const char *path; /* NULL if the file does not manage the policies */
};

/* The prefix's own policy comes first. */
static size_t list_policies(const struct planning *p, const struct prefix_policies *s, const struct root_owner *o,
                            struct owned ret[SHELF_POLICIES_MAX])
{
    const struct document *own = prefix_policies_own(s, o);
    size_t count = 0;
    for (size_t i = 0; i < s->count && count < SHELF_POLICIES_MAX; i++) {
        if (!prefix_policies_may_serve(s, &s->at[i], o))
            continue;

        const struct planned_policy *draft = plan_find_policy(p, s->at[i].document->name);
        const struct owned found = {s->at[i].document, draft != NULL ? draft->path.text : NULL};
        ret[count++] = found;
        if (found.policy == own) {
            ret[count - 1] = ret[0];
            ret[0] = found;
        }
    }
    return count;
}

/* Such as "policies/pay.yaml, lines 14, 25". */
static struct description place_of(const struct owned *o)
{
    struct description place = {""}, lines = {""};
    CLEANUP(buf_done) struct buf text = {0};
    struct bytes line;
    if (o->path == NULL) {
        description_add(&place, "", "policy %s", o->policy->name);
        return place;
    }

    if (file_read(o->path, DOCUMENT_MAX, &text, NULL) == 0) {
        struct cursor c = {buf_view(&text)};
        for (unsigned number = 1; cursor_line(&c, &line) == 0; number++)
            if (bytes_contain(line, KEY))
                description_add(&lines, ", ", "%u", number);
    }

    description_add(&place, "", "%s", o->path);
    if (lines.text[0] != '\0')
        description_add(&place, ", ", "line%s %s", strchr(lines.text, ',') != NULL ? "s" : "", lines.text);
    return place;
}

struct checking { /* one prefix */
    struct planning *plan;
    const struct file_owner *owner;
    const char *holder;      /* how messages call the prefix */
    bool has_own_policy;     /* it is the first of `policies` */
    bool has_stopped_policy; /* it is halted or has expired, and is not among `policies` */
    struct owned policies[SHELF_POLICIES_MAX];
    size_t count;
};

static void report(const struct checking *c, const struct file_member *w, const struct description *difference)
{
    if (w->owners_count > 0)
        plan_cannot_apply(c->plan, "%s", difference->text);
    else
        (void)fprintf(stderr, "enfilade: warning: %s\n", difference->text);
}

/* Only a new workload's request counts, because an enrolled one may have been updated since. */
static bool refuses_request(const struct planning *p, const struct document *policy, const struct file_member *w)
{
    const struct join_request *q = &p->requests[w - p->file->workloads];
    struct device listed;
    if (q->body.len == 0 || devices_by_key(plan_current(p, DOCUMENT_INVENTORY), q->device.key_hash, &listed, NULL) == 0)
        return false;

    json_auto_t *values = pcr_factors_enrolled(buf_view(&q->evidence));
    return access_workloads_match(&policy->policy, &q->device, values) == ADMITTED_NO;
}

static void check_admitted(const struct checking *c, const struct file_member *w)
{
    const struct owned *naming = NULL;
    for (const struct owned *o = c->policies; o < c->policies + c->count; o++) {
        if (policy_devices_admission(o->policy, w->name) == DEVICE_REFUSED)
            continue;
        if (!refuses_request(c->plan, o->policy, w))
            return;
        naming = o;
    }

    const char *prefix = c->owner->parsed_prefix;
    struct description text = printed_text("%s will not be admitted to the secrets of %s, because", w->name, c->holder);
    const struct description command =
        printed_text("enfilade add --workloads %s%s%s", w->name, prefix[0] != '\0' ? " --for " : "", prefix);
    if (c->count == 0 && prefix[0] == '\0')
        description_add(&text, " ", "that owner has no policy. `enfilade policy new` writes one");
    else if (naming != NULL)
        description_add(&text, " ",
                        "it has not enrolled with the PCR values that policy %s requires. `%s` admits it with its own",
                        naming->policy->name, command.text);
    else if (!c->has_own_policy)
        description_add(&text, " ",
                        "no policy lists it, and that prefix has none of its own. `enfilade add --team %s=%s "
                        "--workloads %s --for %s` writes one",
                        prefix, shell_word(c->owner->members[0]).text, w->name, prefix);
    else
        description_add(&text, " ",
                        "no policy of that owner lists it. Add its name to " KEY " in %s. If it runs other "
                        "software, add its measurements too. `%s` does both",
                        place_of(&c->policies[0]).text, command.text);

    /* The file may be right once that policy works again, and a plan may be what makes it work. */
    if (c->has_stopped_policy && w->owners_count > 0)
        plan_not_applied(c->plan, "%s", text.text);
    else
        report(c, w, &text);
}

/* A further policy may admit the workloads of its owner's other prefixes on purpose. */
static bool may_serve_others(const struct document *policy)
{
    const struct policy_prefix claim = policy_prefix_of(policy);
    return !claim.is_claimed || claim.is_further;
}

/* A pattern may match the name of a workload that lacks the TPM which the policy demands. */
static bool refuses_row(const struct planning *p, const struct document *policy, const struct file_member *w)
{
    struct device listed;
    return p->requests[w - p->file->workloads].body.len == 0 &&
           devices_by_id(plan_current(p, DOCUMENT_INVENTORY), bytes_str(w->name), &listed, NULL) == 0 &&
           access_workloads_match(&policy->policy, &listed, NULL) == ADMITTED_NO;
}

static void check_refused(const struct checking *c, const struct file_member *w)
{
    for (size_t i = 0; i < c->count; i++) {
        const bool may_be_shared = may_serve_others(c->policies[i].policy);
        if (policy_devices_admission(c->policies[i].policy, w->name) != DEVICE_ADMITTED ||
            (may_be_shared && network_file_is_for(c->plan->file, w, c->owner)) ||
            refuses_row(c->plan, c->policies[i].policy, w))
            continue;
        struct description text =
            printed_text("%s stays admitted to the secrets of %s, although its `for` does not name that owner. "
                         "Add the owner there, or exclude the workload with " KEY " in %s. `enfilade remove %s --for "
                         "policy/%s` does the latter",
                         w->name, c->holder, place_of(&c->policies[i]).text, w->name, c->policies[i].policy->name);
        report(c, w, &text);
    }
}

static bool uses_key(const struct network_file *f)
{
    for (size_t i = 0; i < f->workloads_count; i++)
        if (f->workloads[i].owners_count > 0)
            return true;
    return false;
}

static void mark_names(const struct network_file *f, const char *head, bool *marks)
{
    const size_t len = strlen(head);
    for (size_t i = network_file_seek_workload(f, head); i < f->workloads_count; i++) {
        if (strncmp(f->sorted_workloads[i]->name, head, len) != 0)
            return;
        marks[f->sorted_workloads[i] - f->workloads] = true;
    }
}

static void mark_leaf(const struct network_file *f, const struct factor *leaf, bool *marks)
{
    if (leaf->type == &device_name_factor) {
        const struct device_name_terms *t = leaf->terms;
        for (size_t i = 0; i < t->count; i++)
            mark_names(f, t->patterns[i].head, marks);
    } else if (!requester_may_meet(leaf, "")) { /* another factor that depends on the name */
        mark_names(f, "", marks);
    }
}

/* Evaluating every policy for every workload would take seconds. A policy that needs a name can admit only the
 * workloads whose names begin like one of its patterns. */
static void mark_candidates(const struct network_file *f, const struct document *policy, bool *marks)
{
    if (policy_devices_admission(policy, "") == DEVICE_ADMITTED)
        mark_names(f, "", marks);

    const struct factor *leaves[POLICY_LEAVES_MAX];
    const size_t count = policy_leaves(&policy->policy, leaves);
    for (size_t i = 0; i < count; i++)
        mark_leaf(f, leaves[i], marks);
}

/* Returns whether `for` names this prefix in each of the owner's workloads that the policy admits. */
static bool serves_only(const struct network_file *f, const struct document *policy, const struct file_owner *o)
{
    for (size_t i = 0; i < f->workloads_count; i++) {
        const struct file_member *w = &f->workloads[i];
        if (!network_file_is_for_prefix(w, o) && network_file_is_for(f, w, o) &&
            policy_devices_admission(policy, w->name) == DEVICE_ADMITTED)
            return false;
    }
    return true;
}

static void check_teams_apart(const struct checking *c, const struct file_owner *owner, const struct owned *policy)
{
    const struct network_file *f = c->plan->file;
    for (size_t i = 0; i < f->owners_count; i++)
        if (network_file_is_same_owner(&f->owners[i], owner) && serves_only(f, policy->policy, &f->owners[i]))
            return;

    plan_cannot_apply(c->plan,
                      "policy %s admits workloads whose `for` names different teams, so each can open the other team's "
                      "secrets. `enfilade add --team PREFIX=OWNER --workloads NAME --for PREFIX` gives a team its own "
                      "policy; see \"Separate two prefixes\" in the manual's reference/earlier-releases.md. If the "
                      "teams are meant to share the policy, add %s to the `for` of each workload that it admits",
                      policy->policy->name, c->holder);
}

/* The empty prefix can only be named by its holder, which then means none of that holder's other prefixes. */
static bool is_for(const struct network_file *f, const struct file_member *w, const struct file_owner *owner)
{
    for (size_t i = 0; i < w->owners_count; i++)
        if (str_equal(w->owners[i], owner->parsed_prefix))
            return true;
    if (!network_file_is_for_prefix(w, owner))
        return false;

    for (size_t i = 0; i < f->owners_count; i++)
        if (&f->owners[i] != owner && f->owners[i].parsed_prefix[0] == '\0' &&
            network_file_is_for_prefix(w, &f->owners[i]))
            return false;
    return true;
}

static bool has_stopped_policy(const struct planning *p, const struct prefix_policies *held, const struct root_owner *o)
{
    for (size_t i = 0; i < held->count; i++) {
        const struct document *d = held->at[i].document;
        if ((d->expires_ms <= p->now_ms || plan_is_halted(p, "policy", d->name)) &&
            !revoked_is_removed_policy(p->status, bytes_str(d->name)) &&
            prefix_policies_may_serve(held, &held->at[i], o))
            return true;
    }
    return false;
}

/* `s` has the policies after the plan, and `held` all that the network has now. */
static void check_prefix(struct planning *p, const struct prefix_policies *s, const struct prefix_policies *held,
                         const struct file_owner *owner, const struct root_owner *o)
{
    const struct network_file *f = p->file;
    struct checking c = {.plan = p, .owner = owner, .has_own_policy = prefix_policies_own(s, o) != NULL};
    const bool is_only_prefix = prefix_policies_count_prefixes(s, o->key.public) == 1;
    c.holder = is_only_prefix || o->prefix[0] == '\0' ? owner->members[0] : owner->parsed_prefix;
    c.has_stopped_policy = has_stopped_policy(p, held, o);
    c.count = list_policies(p, s, o, c.policies);

    const bool is_shared = network_file_find_sharer(f, owner) != NULL && prefix_policies_is_oldest(s, o);
    bool may_be_admitted[NETWORK_FILE_WORKLOADS_MAX] = {false};
    for (size_t i = 0; i < c.count; i++) {
        if (is_shared && !policy_prefix_of(c.policies[i].policy).is_claimed)
            check_teams_apart(&c, owner, &c.policies[i]);
        mark_candidates(f, c.policies[i].policy, may_be_admitted);
    }

    const bool is_only_owner = !network_file_has_several_owners(f), has_key = uses_key(f);
    for (size_t i = 0; i < f->workloads_count; i++) {
        const struct file_member *w = &f->workloads[i];
        const bool is_for_all = is_only_owner && w->owners_count == 0;
        const bool has_just_enrolled = p->requests != NULL && p->requests[i].body.len > 0;
        if (is_for(f, w, owner) || (is_for_all && has_just_enrolled && c.count > 0))
            check_admitted(&c, w);
        else if (!is_for_all && has_key && may_be_admitted[i])
            check_refused(&c, w);
    }
}

void plan_workload_owners(struct planning *p)
{
    if (!plan_has_files(p))
        return;

    CLEANUP(prefix_policies_done) struct prefix_policies s;
    CLEANUP(prefix_policies_done) struct prefix_policies held;
    plan_targets_open_policies(p, &s);
    prefix_policies_open_with_halted(&held, p->live->shelf);
    held.root = s.root;

    for (size_t i = 0; i < p->file->owners_count; i++) {
        const struct root_owner *o = root_find_prefix(s.root, p->file->owners[i].parsed_prefix);
        if (o != NULL)
            check_prefix(p, &s, &held, &p->file->owners[i], o);
    }
}
