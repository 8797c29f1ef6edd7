/* access_subjects: puts the readers that are not enrolled into words. */
#include "orchestrator/admin/analysis/access_subjects.h"
#include "common/base/prefix.h"
#include "common/factors/evidence.h"
#include "common/factors/fleet.h"
#include "common/factors/own_secrets.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/admin/base/printed.h"
#include <string.h>

#define SERVICE_ACCOUNT "system:serviceaccount:"

struct description access_subjects_name(const struct requester *who)
{
    if (who->subject == NULL)
        return (struct description){""};
    return printed_text("%s%s", fleet_is_factor(who->evidence) ? "the fleet of key " : "", who->subject);
}

static struct description describe_subject(const char *subject)
{
    const bool is_account = str_starts_with(subject, SERVICE_ACCOUNT);
    const char *namespace = is_account ? subject + strlen(SERVICE_ACCOUNT) : "";
    const int len = (int)strcspn(namespace, ":");

    if (namespace[len] == '\0')
        return printed_text("A caller with a token for %s", subject);
    if (str_equal(namespace + len, ":*"))
        return printed_text("Each service account of the namespace %.*s", len, namespace);
    return printed_text("The service account %s of the namespace %.*s", namespace + len + 1, len, namespace);
}

static struct description describe_evidence(const struct requester *who)
{
    if (who->subject == NULL)
        return printed_text("A machine with %s evidence", evidence_asked(who->evidence));
    if (fleet_is_factor(who->evidence))
        return printed_text("The holder of the provisioning key %s and each machine that it has certified",
                            who->subject);
    return describe_subject(who->subject);
}

struct description access_subjects_describe(const struct requester *who)
{
    if (who->evidence == NULL)
        return printed_text("Callers that are not enrolled, but have a certificate from a device CA,");

    struct description text = describe_evidence(who);
    if (who->kind == REQUESTER_CERTIFIED)
        description_add(&text, ", ", "but only with a certificate from a device CA,");
    return text;
}

struct description access_subjects_explain_refusal(const struct requester *who)
{
    struct description evidence = printed_text("%s evidence", evidence_asked(who->evidence));
    if (who->subject != NULL)
        evidence = printed_text(fleet_is_factor(who->evidence) ? "a certificate from the provisioning key %s"
                                                               : "a token for %s",
                                who->subject);
    return printed_text(
        "The nodes refuse a job, pod or machine that has only %s, because the policy admits only enrolled workloads",
        evidence.text);
}

static bool ignores_secret(const struct factor *leaf, const void *)
{
    return own_secrets_of(leaf) == NULL;
}

bool access_subjects_are_divided(const struct policy *p)
{
    return policy_leaves_pass(p, NULL, NULL, NULL) && !policy_leaves_pass(p, NULL, ignores_secret, NULL);
}

bool access_subjects_is_limited(const struct admission_question *q, const struct requester *who)
{
    struct admission_question without = *q;
    without.filter = ignores_secret;
    return admission_of(&without, who, NULL) == ADMITTED_NO && admission_of(q, who, NULL) != ADMITTED_NO;
}

int access_subjects_check_name(const struct policy *p, const char *secret_name, struct err *err)
{
    const struct admission_question q = {p, .secret_name = secret_name, .assumes_conditions = true};
    struct err why = {};
    if (admission_of(&q, REQUESTER_ANYBODY, &why) != ADMITTED_NO || why.code == ERR_NOT_FOUND)
        return 0;

    for (size_t i = 0; i < p->stage_count; i++) {
        const struct explanation places = own_secrets_places(&p->stages[i].factors, "CALLER/db");
        if (places.expected[0] != '\0')
            return err_set(err, ERR_POLICY,
                           "no caller could open '%s' under policy %s: name it like %s, or give another --policy",
                           secret_name, p->name, places.expected);
    }
    return 0;
}
