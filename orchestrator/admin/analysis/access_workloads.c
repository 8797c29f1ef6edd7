/* access_workloads: evaluates the factor trees with and without the workload's name. */
#include "orchestrator/admin/analysis/access_workloads.h"
#include "common/base/prefix.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/factors/approvals.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/own_secrets.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_fleet.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include <stdio.h>
#include <strings.h>

struct caller {
    const struct device *device; /* or NULL */
    bool uses_name;
    const char *secret_name; /* NULL for any secret */
    const json_t *pcrs;
    bool needs_certainty;         /* evidence counts only if `pcrs` alone meets it */
    const uint32_t *less_than;    /* unless NULL, evidence counts only if it lists a part of these PCRs */
    access_workloads_lacks lacks; /* NULL: every approval is given */
    void *arg;
};

static bool may_have_value(const struct caller *c, const char *bank, const struct value_list *wanted)
{
    name_text key;
    (void)snprintf(key, sizeof(key), "%s.%u", bank, wanted->index);
    const char *value = json_string_value(json_object_get(c->pcrs, key));
    if (value == NULL)
        return !c->needs_certainty;

    for (size_t i = 0; i < wanted->count; i++)
        if (strcasecmp(wanted->texts[i], value) == 0)
            return true;
    return false;
}

static bool may_have_evidence(const struct caller *c, const struct reference *want)
{
    if (want->known == NULL || !str_equal(want->format, "tpm2"))
        return !c->needs_certainty;

    for (size_t i = 0; want->known->rules[i].key != NULL; i++)
        for (size_t k = 0; k < want->terms[i].count; k++)
            if (!may_have_value(c, want->known->rules[i].key, &want->terms[i].lists[k]))
                return false;
    return want->builds == NULL || !c->needs_certainty;
}

static bool lists_part_of(const struct reference *want, uint32_t pcrs)
{
    if (want->known == NULL || !str_equal(want->format, "tpm2") || want->builds != NULL)
        return false;

    uint32_t listed = 0;
    for (size_t i = 0; want->known->rules[i].key != NULL; i++)
        for (size_t k = 0; k < want->terms[i].count; k++) {
            if (str_starts_with(want->known->rules[i].key, "pcrs_")) /* another bank */
                return false;
            if (str_equal(want->known->rules[i].key, "pcrs"))
                listed |= UINT32_C(1) << want->terms[i].lists[k].index;
        }
    return listed != pcrs && (listed & ~pcrs) == 0;
}

static bool may_own(const struct own_secrets_terms *t, const struct caller *c)
{
    const struct own_secrets_caller only = own_secrets_caller(t, c->secret_name);
    if (t->token != NULL)
        return only.text[0] != '\0';
    return c->device != NULL && c->uses_name && str_equal(only.text, c->device->id);
}

static bool may_meet(const struct factor *leaf, const void *arg)
{
    const struct caller *c = arg;
    if (leaf->type == &approvals_factor && c->lacks != NULL && c->lacks(c->arg, leaf->terms))
        return false;
    if (own_secrets_of(leaf) != NULL && c->secret_name != NULL)
        return may_own(leaf->terms, c);

    if (policy_fleet_is_factor(leaf)) /* an enrolled workload's TPM has no such certificate */
        return c->device == NULL && policy_fleet_each_key(leaf, NULL, NULL) > 0;

    if (c->less_than != NULL && leaf->type == &evidence_factor && !lists_part_of(leaf->terms, *c->less_than))
        return false;

    const bool compares_evidence = c->pcrs != NULL || c->needs_certainty;
    if (compares_evidence && leaf->type == &evidence_factor && !may_have_evidence(c, leaf->terms))
        return false;
    if (factors_strength(leaf).needs != NEEDS_ENROLMENT)
        return true;
    if (c->device == NULL)
        return false;

    if (leaf->type == &evidence_factor)
        return evidence_of(leaf) != NULL && !bytes_is_zero(BYTES_OF(c->device->ak_hash));
    if (leaf->type->admits_id != NULL)
        return c->uses_name && leaf->type->admits_id(leaf->terms, c->device->id);
    return true;
}

static bool admits(const struct policy *p, const struct envelope *envelope, struct caller caller)
{
    caller.secret_name = envelope != NULL ? envelope->secret_name : NULL;
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++)
        if ((envelope == NULL || envelope_sharing(envelope, t->name) != NULL) &&
            policy_leaves_pass_template(t, may_meet, &caller))
            return true;
    return false;
}

enum access_admission access_workloads_admission(const struct policy *p, const struct envelope *envelope,
                                                 const struct device *d)
{
    if (!admits(p, envelope, (struct caller){.device = d, .uses_name = true}))
        return ACCESS_REFUSED;
    return admits(p, envelope, (struct caller){.device = d, .uses_name = false}) ? ACCESS_BY_FACTORS : ACCESS_BY_NAME;
}

bool access_workloads_can_be_approved(const struct policy *p, const struct envelope *envelope, const struct device *d,
                                      access_workloads_lacks lacks, void *arg)
{
    return admits(p, envelope, (struct caller){.device = d, .uses_name = true, .lacks = lacks, .arg = arg});
}

enum access_match access_workloads_match(const struct policy *p, const struct device *d, const json_t *pcrs)
{
    struct caller caller = {.device = d, .uses_name = true, .pcrs = pcrs};
    if (!admits(p, NULL, caller))
        return MATCH_REFUSED;

    caller.needs_certainty = true;
    return admits(p, NULL, caller) ? MATCH_ADMITTED : MATCH_UNKNOWN;
}

bool access_workloads_passes_with_less(const struct policy *p, const struct device *d, uint32_t pcrs)
{
    return admits(p, NULL, (struct caller){.device = d, .uses_name = true, .less_than = &pcrs});
}

struct listing {
    const struct document *status;
    const struct policy *policy;
    const struct envelope *envelope;
    access_workloads_visit visit;
    void *arg;
};

static int visit_if_admitted(void *arg, const struct device *d)
{
    const struct listing *l = arg;
    if (admits(l->policy, l->envelope, (struct caller){.device = d, .uses_name = true}) &&
        revoked_check_device(l->status, bytes_str(d->id), NULL) != ERR_REVOKED)
        l->visit(l->arg, d->id);
    return 0;
}

bool access_workloads_each(const struct access_network *n, const struct policy *p, const struct envelope *envelope,
                           access_workloads_visit visit, void *arg)
{
    struct listing l = {n->status, p, envelope, visit, arg};
    return n->inventory != NULL && devices_each(n->inventory, visit_if_admitted, &l, NULL) == 0;
}

void access_names_add(void *names, const char *name)
{
    struct access_names *list = names;
    if (list->count < ACCESS_NAMES_SHOWN)
        words_copy(list->at[list->count], sizeof(name_text), name);
    list->count++;
}

struct description access_names_describe(const struct access_names *names)
{
    struct description text = {""};
    for (size_t i = 0; i < names->count && i < ACCESS_NAMES_SHOWN; i++)
        description_add(&text, i + 1 == names->count ? " and " : ", ", "%s", names->at[i]);
    if (names->count > ACCESS_NAMES_SHOWN)
        description_add(&text, " and ", "%zu more", names->count - ACCESS_NAMES_SHOWN);
    return text;
}
