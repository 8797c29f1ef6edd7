/* admission: asks the factors of each template, and then applies what a node checks apart from them. */
#include "common/admission/admission.h"
#include "common/admission/guest.h"
#include "common/admission/measurement_pin.h"
#include "common/crypto/note_keys.h"
#include "common/documents/revoked.h"
#include "common/factors/approvals.h"
#include "common/factors/evidence.h"

static bool is_key_revoked(const void *question, const struct note_key *key)
{
    const struct admission_question *q = question;
    return (q->status != NULL && status_revokes(q->status, REVOKED_APPROVER, BYTES_OF(key->public))) ||
           note_keys_find(q->revoking, q->revoking_count, key->public) != NULL;
}

static bool has_device_ca(const void *question, const uint8_t *hash)
{
    const struct admission_question *q = question;
    if (q->root == NULL)
        return true;

    const struct root *root = &q->root->root;
    for (size_t i = 0; hash != NULL && i < root->device_ca_count; i++) {
        uint8_t listed[HASH_LEN];
        sha256(BYTES(root->device_cas[i].der, root->device_cas[i].len), listed);
        if (hash_equal(listed, hash))
            return true;
    }
    return hash == NULL && root->device_ca_count > 0;
}

static struct requester_facts facts_of(const struct admission_question *q, const struct requester *who, struct err *why)
{
    if (why != NULL)
        why->code = 0;

    return (struct requester_facts){
        .who = *who,
        .secret_name = q->envelope != NULL ? q->envelope->secret_name : q->secret_name,
        .assumes_conditions = q->assumes_conditions,
        .is_key_revoked = is_key_revoked,
        .has_device_ca = has_device_ca,
        .documents = q,
        .filter = q->filter,
        .filter_arg = q->filter_arg,
        .why = why,
    };
}

enum admitted admission_of_stage(const struct admission_question *q, const struct policy_stage *stage,
                                 const struct requester *who, struct err *why)
{
    const struct requester_facts facts = facts_of(q, who, why);
    return requester_meets((const struct factor *[]){&stage->factors}, 1, &facts);
}

static enum admitted try_template(const struct admission_question *q, const struct policy_template *t,
                                  const struct requester_facts *facts)
{
    const struct envelope_sharing *sharing = q->envelope != NULL ? envelope_sharing(q->envelope, t->name) : NULL;
    if ((q->envelope != NULL && sharing == NULL) || (q->template != NULL && q->template != t))
        return ADMITTED_NO;

    struct err unpinned = {};
    if (sharing != NULL && measurement_pin_check_template(sharing, q->policy, t, &unpinned) != 0)
        return requester_facts_refuse(facts, unpinned.code, "%s", unpinned.text);

    const struct factor *trees[STAGE_MAX];
    for (size_t i = 0; i < t->stage_count; i++)
        trees[i] = &t->stages[i].factors;
    return requester_meets(trees, t->stage_count, facts);
}

static int check_certificate(const struct admission_question *q, const struct requester *who, struct err *why)
{
    if (who->kind == REQUESTER_GUEST)
        return guest_check_policy(q->policy, why);

    const struct device *d = who->device;
    if (d != NULL && revoked_check_device(q->status, bytes_str(d->id), NULL) == ERR_REVOKED)
        return err_set(why, ERR_REVOKED, "workload %s is revoked", d->id);

    if (has_device_ca(q, NULL))
        return 0;
    if (who->kind == REQUESTER_CERTIFIED)
        return err_set(why, ERR_DEVICE, "the root lists no device CA");
    if (d != NULL && !q->root->root.admits_enrolled_keys)
        return err_set(why, ERR_DEVICE, "it admits only enrolled workloads, and the root lists no device CA; add one");
    return 0;
}

enum admitted admission_of(const struct admission_question *q, const struct requester *who, struct err *why)
{
    const struct requester_facts facts = facts_of(q, who, why);
    enum admitted best = ADMITTED_NO;
    for (size_t i = 0; i < q->policy->template_count && best != ADMITTED_YES; i++) {
        const enum admitted one = try_template(q, &q->policy->templates[i], &facts);
        best = one > best ? one : best;
    }

    if (best == ADMITTED_NO || check_certificate(q, who, why) != 0)
        return ADMITTED_NO;
    return best;
}

bool admission_may_open(const struct admission_question *q, const struct device *d)
{
    return admission_of(q, &(struct requester){REQUESTER_ENROLLED, .device = d}, NULL) != ADMITTED_NO;
}

bool admission_is_no_token(const struct factor *leaf, const void *)
{
    return evidence_of(leaf) == NULL || evidence_of(leaf)->subject != OF_CALLER;
}

bool admission_needs_token(const struct admission_question *q, const struct device *d)
{
    struct admission_question without = *q;
    without.filter = admission_is_no_token;
    return !admission_may_open(&without, d) && admission_may_open(q, d);
}

unsigned admission_count_approvers(const struct admission_question *q, const struct approvals_terms *t,
                                   const struct requester *who)
{
    const struct requester_facts facts = facts_of(q, who, NULL);
    return approvals_count_able(t, &facts);
}
