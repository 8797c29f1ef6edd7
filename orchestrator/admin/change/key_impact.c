/* key_impact: first finds the policies that need the keys, and then the versions under those. */
#include "orchestrator/admin/change/key_impact.h"
#include "orchestrator/admin/analysis/approver_shortage.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/versions/versions.h"

struct search {
    const struct key_impact_question *question;
    json_t *causes;  /* {POLICY: why it needs the keys} */
    json_t *secrets; /* {SECRET: true} */
};

/* Workloads that had too few approvers even with these keys lose nothing. `envelope` may be NULL. */
static struct approver_shortage find_shortage(const struct key_impact_question *q, const struct document *policy,
                                              const struct envelope *envelope)
{
    bool is_listed = false, is_revoked = false;
    for (const struct note_key *key = q->keys; key < q->keys + q->key_count; key++) {
        is_listed |= policy_approvers_find(policy, key->public) != NULL;
        is_revoked |= status_revokes(q->status, REVOKED_APPROVER, BYTES_OF(key->public));
    }

    const struct approver_shortage none = {.is_total = false};
    if (!is_listed)
        return none;

    struct approver_question asked = {shelf_inventory(q->documents->shelf), q->status, policy, envelope, q->keys, 0};
    const size_t earlier_count = is_revoked ? 0 : approver_shortage_find(&asked).requesters.count;
    asked.revoking_count = q->key_count;
    const struct approver_shortage shortage = approver_shortage_find(&asked);
    return shortage.requesters.count > earlier_count ? shortage : none;
}

/* Nobody knows here which vouchers and builds the workloads present, so any such use counts. */
static bool has_other_use(const struct key_impact_question *q, const struct document *policy)
{
    for (size_t i = 0; i < q->key_count; i++)
        if (policy_approvers_has_other_use(policy, &q->keys[i]))
            return true;
    return false;
}

static struct description find_cause(const struct key_impact_question *q, const struct document *policy)
{
    const struct approver_shortage shortage = find_shortage(q, policy, NULL);
    struct description cause = {""};
    if (shortage.requesters.count > 0)
        cause = approver_shortage_describe(q->root, policy, &shortage);
    if (has_other_use(q, policy))
        description_add(&cause, ". Also, ",
                        "policy %s refuses the vouchers, builds and issuer keys that a revoked key has signed",
                        policy->name);
    return cause;
}

static bool has_affected_policy(void *search, struct document *d)
{
    return json_object_get(((const struct search *)search)->causes, d->envelope.policy_name) != NULL;
}

static int check_version(void *search, const struct stored_version *v, struct err *err)
{
    const struct search *s = search;
    const struct document *d = v->envelope;
    const struct key_impact_question *q = s->question;
    const char *name = printed_secret(d);
    if (!versions_is_in_use(v) || !has_affected_policy(search, v->envelope) ||
        json_object_get(s->secrets, name) != NULL)
        return 0;

    const struct document *policy = prefix_policies_find(q->policies, d->envelope.policy_name);
    const struct approver_shortage shortage = find_shortage(q, policy, &d->envelope);
    struct description effect = {""};
    if (shortage.requesters.count > 0)
        description_add(&effect, "", "closed for %s", access_names_describe(&shortage.requesters).text);
    else if (has_other_use(q, policy))
        description_add(&effect, "", "closed for any workload that depends on a signature of the revoked key");
    else
        return 0;

    q->on_secret(q->arg, name, effect.text);
    return json_object_set_new(s->secrets, name, json_true()) == 0 ? 0 : err_nomem(err);
}

int key_impact_check(const struct key_impact_question *q, struct err *err)
{
    json_auto_t *causes = json_object(), *secrets = json_object();
    for (size_t i = 0; i < q->policies->count; i++) {
        const struct document *policy = q->policies->at[i].document;
        const struct description cause = find_cause(q, policy);
        if (cause.text[0] != '\0' && json_object_set_new(causes, policy->name, json_string(cause.text)) != 0)
            return err_nomem(err);
    }
    if (json_object_size(causes) == 0)
        return 0;

    struct search s = {q, causes, secrets};
    const struct versions_query versions = {q->documents->remote, .status = q->status, .scope = VERSIONS_NOT_SET_ASIDE,
                                            .wants_layout = has_affected_policy, .arg = &s};
    const int rc = q->documents->remote != NULL ? versions_each(&versions, check_version, err)
                                                : err_set(err, ERR_UNAVAILABLE, "there is no connection");

    for (EACH_MEMBER(i, causes))
        q->on_policy(q->arg, json_string_value(json_object_iter_value(i)));
    return rc;
}
