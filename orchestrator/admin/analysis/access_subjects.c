/* access_subjects: reads the patterns of a policy's token factors, and the keys of its fleet. */
#include "orchestrator/admin/analysis/access_subjects.h"
#include "common/base/prefix.h"
#include "common/evidence/token_rules.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/own_secrets.h"
#include "orchestrator/admin/analysis/policy_fleet.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/admin/base/printed.h"
#include <jansson.h>
#include <string.h>

#define SERVICE_ACCOUNT "system:serviceaccount:"
#define FLEET "the fleet of key "

/* Returns NULL unless the factor asks for a token. */
static const struct token_rule *subject_rule(const struct factor *f)
{
    const struct reference *want = f->terms;
    return evidence_of(f) != NULL && want->token != NULL ? &want->token->at[0] : NULL;
}

struct listing {
    const char *secret_name;
    access_workloads_visit visit;
    void *arg;
    json_t *seen; /* a set; without memory for it, a subject is merely repeated */
};

static void visit_once(const struct listing *l, const char *subject)
{
    if (json_object_get(l->seen, subject) == NULL)
        l->visit(l->arg, subject);
    (void)json_object_set_new(l->seen, subject, json_true());
}

static void visit_fleet_key(void *listing, const char *fingerprint)
{
    const struct description subject = printed_text(FLEET "%s", fingerprint);
    visit_once(listing, subject.text);
}

/* `own` is the factor that restricts the token f, or NULL. */
static void list_subjects(struct listing *l, const struct factor *f, const struct own_secrets_terms *own)
{
    const struct token_rule *rule = subject_rule(f);
    if (rule != NULL && own != NULL) {
        const struct own_secrets_caller only = own_secrets_caller(own, l->secret_name);
        if (token_rule_accepts(rule, only.text))
            visit_once(l, only.text);
    } else if (rule != NULL) {
        for (size_t i = 0; i < rule->patterns.count; i++)
            visit_once(l, rule->patterns.at[i]);
    }
    (void)policy_fleet_each_key(f, visit_fleet_key, l);

    const struct own_secrets_terms *among_children = NULL;
    for (size_t i = 0; i < f->child_count; i++) {
        const struct own_secrets_terms *t = own_secrets_of(&f->children[i]);
        if (l->secret_name != NULL && t != NULL && t->token != NULL)
            among_children = t;
    }
    for (size_t i = 0; i < f->child_count; i++)
        list_subjects(l, &f->children[i], among_children);
}

void access_subjects_each(const struct policy *p, const char *secret_name, access_workloads_visit visit, void *arg)
{
    struct listing l = {secret_name, visit, arg, json_object()};
    for (size_t i = 0; i < p->stage_count; i++)
        list_subjects(&l, &p->stages[i].factors, NULL);
    json_decref(l.seen);
}

static bool accepts(const struct factor *leaf, const char *subject)
{
    if (subject_rule(leaf) != NULL)
        return !str_starts_with(subject, FLEET) && token_rule_accepts(subject_rule(leaf), subject);

    return str_starts_with(subject, FLEET) && policy_fleet_has_key(leaf, subject + strlen(FLEET));
}

bool access_subjects_include(const struct policy *p, const char *subject)
{
    const struct factor *leaves[POLICY_LEAVES_MAX];
    const size_t count = policy_leaves(p, leaves);

    for (size_t i = 0; i < count; i++)
        if (accepts(leaves[i], subject))
            return true;
    return false;
}

static bool needs_no_subject(const struct factor *leaf, const void *)
{
    return subject_rule(leaf) == NULL && !policy_fleet_is_factor(leaf);
}

bool access_subjects_are_required(const struct policy *p)
{
    return !policy_leaves_pass(p, needs_no_subject, NULL);
}

struct description access_subjects_describe(const char *subject)
{
    struct description text = {""};
    const bool is_account = str_starts_with(subject, SERVICE_ACCOUNT);
    const char *namespace = is_account ? subject + strlen(SERVICE_ACCOUNT) : "";
    const int len = (int)strcspn(namespace, ":");

    if (str_starts_with(subject, FLEET))
        description_add(&text, "", "The holder of the provisioning key %s and each machine that it has certified",
                        subject + strlen(FLEET));
    else if (namespace[len] == '\0')
        description_add(&text, "", "A caller with a token for %s", subject);
    else if (str_equal(namespace + len, ":*"))
        description_add(&text, "", "Each service account of the namespace %.*s", len, namespace);
    else
        description_add(&text, "", "The service account %s of the namespace %.*s", namespace + len + 1, len, namespace);
    return text;
}

static bool has_caller(const struct factor *leaf, const void *secret_name)
{
    return own_secrets_of(leaf) == NULL || own_secrets_caller(leaf->terms, secret_name).text[0] != '\0';
}

int access_subjects_check_name(const struct policy *p, const char *secret_name, struct err *err)
{
    for (size_t i = 0; i < p->stage_count; i++) {
        const struct explanation places = own_secrets_places(&p->stages[i].factors, "CALLER/db");
        if (places.expected[0] != '\0' && !policy_leaves_pass(p, has_caller, secret_name))
            return err_set(err, ERR_POLICY,
                           "no caller could open '%s' under policy %s: name it like %s, or give another --policy",
                           secret_name, p->name, places.expected);
    }
    return 0;
}
