/* survey_prefixes: reports the versions that are under another policy than their prefix's own. */
#include "orchestrator/admin/commands/status/survey_prefixes.h"
#include "common/base/cleanup.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/analysis/policy_prefixes.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/commands/status/survey_fitting.h"
#include "orchestrator/cli/shell_word.h"
#include <jansson.h>

#define SEPARATING "see \"Separate two prefixes\" in the manual's reference/earlier-releases.md"

struct sharing {
    struct survey *survey;
    const struct prefix_policies *policies;
    json_t *versions; /* {POLICY: {PREFIX: the number of versions}} */
};

/* ---- collecting */

static bool is_wanted(void *sharing, const struct document *policy, const struct root_owner *o)
{
    const struct prefix_policies *s = ((const struct sharing *)sharing)->policies;
    size_t prefix_count = 0;
    for (size_t i = 0; i < policy->policy.owner_count; i++)
        prefix_count += prefix_policies_count_prefixes(s, policy->policy.owners[i].public);

    const struct policy_prefix claim = policy_prefix_of(policy);
    return prefix_count > 1 || prefix_policies_is_old(s, policy, o) ||
           (claim.is_claimed && !str_equal(claim.text, o->prefix));
}

static json_int_t count_versions(const struct sharing *k, const char *policy, const char *prefix)
{
    return json_integer_value(json_object_get(json_object_get(k->versions, policy), prefix));
}

static void add_version(void *sharing, const struct prefix_version *v)
{
    const struct sharing *k = sharing;
    const char *policy = v->policy->name;
    json_auto_t *part = json_pack("{s{sI}}", policy, v->prefix, count_versions(k, policy, v->prefix) + 1);
    (void)json_object_update_recursive(k->versions, part);
}

/* Lists the prefix's secrets whose current version is under the policy. */
static struct description list_current(const struct sharing *k, const struct document *policy,
                                       const struct root_owner *o)
{
    struct description names = {""};
    size_t count = 0;
    for (const struct survey_secret *s = k->survey->secrets;
         s != NULL && s < k->survey->secrets + k->survey->secret_count; s++) {
        const struct envelope *e = &s->envelope->envelope;
        const bool is_found = s->policy == policy && e->secret_name[0] != '\0' && root_owner_has_key(o, e->owner) &&
                              root_owner_of(k->policies->root, e->secret_name) == o;
        if (is_found && count++ < ACCESS_NAMES_SHOWN)
            description_add(&names, ", ", "%s", s->name);
    }

    if (count > ACCESS_NAMES_SHOWN)
        description_add(&names, " and ", "%zu more", count - ACCESS_NAMES_SHOWN);
    return names;
}

/* ---- a prefix's old policy */

static void note_old_policy(const struct sharing *k, const struct document *policy, const struct root_owner *o)
{
    const size_t count = (size_t)count_versions(k, policy->name, o->prefix);
    const struct description current = list_current(k, policy, o);
    const bool one_reads = count > 0 && survey_fitting_lets_one_read(k->survey, policy);
    if (current.text[0] != '\0')
        findings_add_with(
            k->survey, (struct finding){.name = FINDING_SECRET_UNDER_OLD_POLICY, .policy = policy->name},
            "%s* has %zu version%s under its old policy %s, including the current value of %s. An owner "
            "changes each value at its source, and runs `enfilade secret put NAME`. If no single person could "
            "read them, an owner can move them unchanged instead (manual: Fit a policy to the network)",
            o->prefix, count, description_plural(count), policy->name, current.text);
    else if (count > 0)
        findings_add_with(
            k->survey,
            (struct finding){.name = FINDING_SECRET_OLDER_UNDER_OLD_POLICY,
                             .state = one_reads ? SURVEY_WARNING : SURVEY_OK,
                             .policy = policy->name},
            "%s* has %zu earlier or removed version%s under its old policy %s%s. An owner runs `enfilade secret "
            "withdraw NAME --before VERSION` for each secret, with its current version, which closes the "
            "earlier ones",
            o->prefix, count, description_plural(count), policy->name,
            one_reads ? ", which lets one person read alone" : "");
    else if (json_object_get(k->versions, policy->name) == NULL)
        findings_add_with(k->survey, (struct finding){.name = FINDING_POLICY_OLD_UNUSED, .policy = policy->name},
                          "%s* has no version left under its old policy %s; the administrators run `enfilade remove "
                          "policy/%s`",
                          o->prefix, policy->name, policy->name);
}

/* ---- a policy that protects several prefixes */

static struct description describe_readers(const struct sharing *k, const struct document *policy)
{
    struct access_names names = {.count = 0};
    (void)access_workloads_each(&k->survey->network, &policy->policy, NULL, access_names_add, &names);
    struct description who = access_names_describe(&names);
    const struct admission_question q = access_workloads_question(&k->survey->network, &policy->policy, NULL);
    if (readers_include_unenrolled(&q))
        description_add(&who, ", and ", "any caller that meets its factors");
    return who;
}

static void warn_of_current(const struct sharing *k, const struct document *policy, const struct root_owner *o,
                            const char *home, const char *secrets)
{
    const struct document *own = prefix_policies_own(k->policies, o);
    const struct description who = describe_readers(k, policy);
    struct description advice = {""};
    if (own != NULL)
        description_add(&advice, "",
                        "An owner changes each value at its source, and runs `enfilade secret put NAME --policy %s "
                        "--earlier keep --allow-outage`. For the earlier versions",
                        own->name);
    else
        description_add(&advice, "", "To give %s* its own policy", o->prefix);

    findings_add(k->survey, FINDING_SECRET_UNDER_OTHER_PREFIX, NULL,
                 "the current value of %s is under policy %s, which belongs to %s*, so it opens for %s%severy workload "
                 "that is added for those names. %s, " SEPARATING,
                 secrets, policy->name, home, who.text, who.text[0] != '\0' ? ", and for " : "", advice.text);
}

/* `home` is the prefix to which the policy belongs, or belonged under an earlier owner, or NULL. */
static void note_sharing(const struct sharing *k, const struct document *policy, const char *home)
{
    const struct root *root = k->policies->root;
    struct description shared = {""};
    size_t count = 0;
    bool has_warned = false;
    for (const struct root_owner *o = root->owners; o != NULL && o < root->owners + root->owner_count; o++) {
        const bool is_home = home != NULL && str_equal(o->prefix, home);
        if (!is_home && count_versions(k, policy->name, o->prefix) == 0)
            continue;
        description_add(&shared, " and ", "%s*", o->prefix);
        count++;

        const struct description current = list_current(k, policy, o);
        if (home != NULL && !is_home && current.text[0] != '\0') {
            warn_of_current(k, policy, o, home, current.text);
            has_warned = true;
        }
    }
    if (count < 2 || has_warned)
        return;

    const struct description who = describe_readers(k, policy);
    if (who.text[0] != '\0')
        findings_add(k->survey, FINDING_POLICY_SHARED, NULL,
                     "%s share policy %s, so %s can open secrets of each%s. If that is not intended, " SEPARATING,
                     shared.text, policy->name, who.text,
                     home != NULL ? ", if only in earlier or removed versions" : "");
}

/* ---- a prefix whose owner has not signed its first policy */

static void note_unsigned(struct survey *s, const struct prefix_policies *policies, const struct prefix_policy *p)
{
    const struct root_owner *o = root_find_prefix(policies->root, p->claim.text);
    if (o == NULL || !policy_first_awaits_owner(p->document) || prefix_policies_own(policies, o) != NULL)
        return;

    const struct note_key *holders[TEAM_MEMBERS_MAX] = {&o->key};
    (void)team_members(policies->root, o, TEAM_HOLDER, holders);
    const char *name = change_key_name(policies->network, holders[0]);
    if (policy_first_is_empty(p->document, policies->root, s->roster))
        findings_add(s, FINDING_POLICY_UNSIGNED, NULL,
                     "nothing can be put under %s* until its owner has signed its first policy; %s runs `enfilade add "
                     "--team %s=%s`",
                     o->prefix, name, o->prefix, shell_word(name).text);
    else
        findings_add(
            s, FINDING_POLICY_UNSIGNED, NULL,
            "nothing can be put under %s*, because its owner has not signed its first policy. That no longer fits "
            "the nodes, so two administrators and %s each run `enfilade add --team %s=%s`",
            o->prefix, name, o->prefix, shell_word(name).text);
}

void survey_prefixes_find(struct survey *s)
{
    if (s->sync_error.code != 0 || s->secrets_error.code != 0)
        return;

    CLEANUP(prefix_policies_done) struct prefix_policies policies;
    prefix_policies_open(&policies, s->remote->shelf);
    survey_fitting_find(s, &policies);

    json_auto_t *versions = json_object();
    struct sharing k = {s, &policies, versions};
    const struct policy_prefixes_search search = {&policies, 1, false, is_wanted, add_version, &k};
    struct err why = {.code = 0};
    const bool is_complete = policy_prefixes_find(s->remote, &search, &why) == 0;
    if (!is_complete)
        findings_add(s, FINDING_REPORT_INCOMPLETE, NULL,
                     "it is unknown whether versions are under another prefix's policy: %s", why.text);

    for (const struct prefix_policy *p = policies.at; p != NULL && p < policies.at + policies.count; p++) {
        note_unsigned(s, &policies, p);
        const bool has_versions = json_object_get(versions, p->document->name) != NULL;
        if (!has_versions && !p->claim.is_old)
            continue;

        const struct root_owner *home = prefix_policies_prefix_of(&policies, p->document);
        if (p->claim.is_old && home != NULL && is_complete)
            note_old_policy(&k, p->document, home);

        const char *claimed = p->claim.is_claimed ? p->claim.text : NULL;
        note_sharing(&k, p->document, home != NULL ? home->prefix : claimed);
    }
}
