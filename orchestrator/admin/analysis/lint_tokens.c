/* lint_tokens: reports what a policy's signed tokens and SPIFFE ids do not prove, and who could forge them. */
#include "common/crypto/note_keys.h"
#include "common/documents/approval_check.h"
#include "common/documents/policy_owners.h"
#include "common/documents/team.h"
#include "common/evidence/issuer_signers.h"
#include "common/evidence/token_rules.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/own_secrets.h"
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/cli/description.h"
#include <ctype.h>
#include <string.h>

#define CONFIDENTIAL_SPACE "https://confidentialcomputing.googleapis.com"
#define GITHUB_ACTIONS "https://token.actions.githubusercontent.com"

static bool lists_issuer(const struct reference *want, const char *prefix)
{
    for (size_t i = 0; want->known->rules[i].key != NULL; i++) {
        if (!str_equal(want->known->rules[i].key, "issuer"))
            continue;

        for (size_t j = 0; j < want->terms[i].lists->count; j++)
            if (strncmp(want->terms[i].lists->texts[j], prefix, strlen(prefix)) == 0)
                return true;
    }
    return false;
}

static bool restricts(const struct reference *want, const char *const *path)
{
    return token_rules_find(want->token, path) != NULL;
}

static bool requires_confidential_vm(const struct reference *want)
{
    const struct token_rule *rule = token_rules_find(want->token, LIST_OF("hwmodel"));
    if (rule == NULL)
        return false;

    for (size_t i = 0; i < rule->patterns.count; i++)
        if (strncmp(rule->patterns.at[i], "GCP_AMD_SEV", strlen("GCP_AMD_SEV")) != 0 &&
            strncmp(rule->patterns.at[i], "GCP_INTEL_TDX", strlen("GCP_INTEL_TDX")) != 0)
            return false;
    return true;
}

static bool restricts_pod_or_node(const struct reference *want)
{
    for (size_t i = 0; i < want->token->count; i++) {
        const struct token_texts *path = &want->token->at[i].path;
        if (path->count > 1 && str_equal(path->at[0], "kubernetes.io") &&
            (str_equal(path->at[1], "node") || str_equal(path->at[1], "pod")))
            return true;
    }
    return false;
}

static void report_missing_claims(const struct reference *want, struct diagnostics *r)
{
    bool restricts_image = restricts(want, LIST_OF("submods", "container", "image_digest")) ||
                           restricts(want, LIST_OF("submods", "container", "image_signatures", "key_id"));
    bool restricts_vm = restricts(want, LIST_OF("swname")) && restricts(want, LIST_OF("dbgstat"));
    if (lists_issuer(want, CONFIDENTIAL_SPACE) && !(restricts_vm && restricts_image))
        diagnostics_warn(r, TOPIC_FACTORS, "token-claims", "confidential-space",
                         "any container or debug VM in the project passes: add `claims` for swname, dbgstat and the "
                         "container's image_digest");

    if (lists_issuer(want, CONFIDENTIAL_SPACE) && !requires_confidential_vm(want))
        diagnostics_warn(r, TOPIC_FACTORS, "token-hwmodel", "confidential-space",
                         "a Shielded VM passes, whose memory is not encrypted: add `claims` for hwmodel, with only "
                         "GCP_AMD_SEV, GCP_AMD_SEV_ES or GCP_INTEL_TDX");

    if (restricts_pod_or_node(want))
        diagnostics_warn(r, TOPIC_FACTORS, "token-claims", "kubernetes",
                         "a pod that requests its own token chooses the pod and node that the token names: give each "
                         "workload its own service account instead");

    if (lists_issuer(want, GITHUB_ACTIONS) && !restricts(want, LIST_OF("repository_id")) &&
        !restricts(want, LIST_OF("repository_owner_id")))
        diagnostics_warn(r, TOPIC_FACTORS, "token-claims", "github",
                         "a stranger can register the name of a deleted or renamed GitHub account: add `claims` for "
                         "repository_id");

    if (restricts(want, LIST_OF("x-ms-sevsnpvm-hostdata")) && !restricts(want, LIST_OF("x-ms-sevsnpvm-is-debuggable")))
        diagnostics_warn(r, TOPIC_FACTORS, "token-claims", "azure",
                         "a VM that its host can debug passes: add `claims` for x-ms-sevsnpvm-is-debuggable");
}

static void report_subjects(const struct token_rule *subject, struct diagnostics *r)
{
    for (size_t i = 0; i < subject->patterns.count; i++) {
        const char *pattern = subject->patterns.at[i], *star = strchr(pattern, '*');
        if (star == NULL)
            continue;

        size_t separators = 0;
        for (const char *c = pattern; c < star; c++)
            separators += *c == ':' || *c == '/';

        bool is_in_a_word = isalnum((unsigned char)star[-1]); /* no subject begins with a star */
        if (is_in_a_word || separators < 2 || strncmp(pattern, "system:serviceaccount:*", 23) == 0)
            diagnostics_warn(r, TOPIC_FACTORS, "token-subject", pattern,
                             "the subject %s also matches other owners: write the whole account, namespace or "
                             "project and its separator before the *",
                             pattern);
    }
}

static void report_signers(const struct issuer_signers *s, const struct document *status, struct diagnostics *r)
{
    struct description names = {""};
    for (size_t i = 0; i < s->count; i++)
        description_add(&names, ", ", "%s", s->signers[i].name);

    (s->threshold > 1 ? diagnostics_note : diagnostics_warn)(
        r, TOPIC_FACTORS, "issuer-signers", s->name,
        "%u of the signers of the issuer keys %s can publish a key of their own, and then forge any token: %s%s",
        s->threshold, s->name, names.text,
        s->threshold > 1
            ? ""
            : ". Keep such a key only inside the issuer's own cluster, or require two under different operators");

    if (status == NULL)
        return;

    for (size_t i = 0; i < s->count; i++)
        if (status_revokes(status, REVOKED_APPROVER, BYTES_OF(s->signers[i].public)))
            diagnostics_warn(r, TOPIC_FACTORS, "revoked", s->signers[i].name,
                             "%s is revoked, and no longer counts as a signer of the issuer keys %s",
                             s->signers[i].name, s->name);
}

/* Returns the first role that the policy or the root gives to the key, or NULL. */
static const char *role_of(const struct policy_context *s, const uint8_t *key)
{
    if (policy_owners_find(s->policy, key) != NULL)
        return "owner";
    if (approval_find_approver(s->policy, key) != NULL)
        return "approver";
    if (s->root == NULL)
        return NULL;

    const struct root *root = &s->root->root;
    for (enum role role = 0; role < ROLE_COUNT; role++)
        if (note_keys_find(root->role[role].keys, root->role[role].count, key) != NULL)
            return role_name(role);

    if (team_has_member(root, NULL, key, TEAM_HOLDER))
        return "owner";
    if (team_has_member(root, NULL, key, TEAM_WRITER))
        return "writer";
    return note_keys_find(root->auditors, root->auditor_count, key) != NULL ? "auditor" : NULL;
}

static void report_roles(const struct policy_context *s, const struct issuer_signers *issuer, struct diagnostics *r)
{
    for (const struct note_key *key = issuer->signers; key < issuer->signers + issuer->count; key++) {
        const char *role = role_of(s, key->public);
        if (role != NULL)
            diagnostics_warn(r, TOPIC_FACTORS, "issuer-role", key->name,
                             "%s signs the issuer keys %s and also has the %s role, which a timer would expose: "
                             "list a key without a role instead",
                             key->name, issuer->name, role);
    }
}

static void report_token(const struct policy_context *s, const struct reference *want, struct diagnostics *r)
{
    report_missing_claims(want, r);
    report_subjects(&want->token->at[0], r);
    if (want->issuer == NULL)
        return;

    report_signers(want->issuer, s->status, r);
    report_roles(s, want->issuer, r);
}

static bool needs_no_hardware(const struct factor *leaf, const void *)
{
    return evidence_of(leaf) == NULL || evidence_of(leaf)->subject == OF_CALLER;
}

static bool is_not_a_ca(const struct factor *leaf, const void *)
{
    return leaf->type != &device_ca_factor;
}

static void report_own_subject(const struct own_secrets_terms *own, struct diagnostics *r)
{
    const struct token_texts *patterns = &own->token->token->at[0].patterns;
    for (size_t i = 0; i < patterns->count; i++)
        if (own_secrets_has_caller_among(own, patterns->at[i]))
            return;
    diagnostics_warn(r, TOPIC_FACTORS, "own-subject", own->subject,
                     "no caller can meet own_secrets: its subject %s, with a name for the *, matches none of the "
                     "token's subjects, such as %s",
                     own->subject, patterns->at[0]);
}

/* Of the factors that need a device, only `own` counts as met. */
static bool is_met_with_token(const struct factor *leaf, const void *own)
{
    if (own_secrets_of(leaf) != NULL)
        return leaf->terms == own;
    return factors_strength(leaf).needs < NEEDS_CERTIFICATE;
}

static bool is_met_without_token(const struct factor *leaf, const void *own)
{
    return is_met_with_token(leaf, own) && (evidence_of(leaf) == NULL || evidence_of(leaf)->subject != OF_CALLER);
}

/* A missing subject is taken for a mistake if nothing else asks the bearer of a token to be enrolled. */
static void report_own_secrets(const struct own_secrets_terms *own, struct diagnostics *r)
{
    if (own->token != NULL)
        report_own_subject(own, r);
    else if (policy_leaves_pass_stage(r->stage, is_met_with_token, own) &&
             !policy_leaves_pass_stage(r->stage, is_met_without_token, own))
        diagnostics_warn(r, TOPIC_FACTORS, "own-subject", "",
                         "own_secrets has no `subject`, so only an enrolled workload can meet it, and no pod or job "
                         "with just a token: add the token's subject, with a * for the caller's name");
}

void lint_tokens(const struct policy_context *s, const struct policy_template *t, struct diagnostics *r)
{
    bool has_token = false;
    for (r->stage = t->stages; r->stage < t->stages + t->stage_count; r->stage++) {
        const struct factor *leaves[FACTOR_LEAVES_MAX];
        size_t count = factors_leaves(&r->stage->factors, leaves);
        bool has_spiffe = false;
        for (size_t i = 0; i < count; i++) {
            has_spiffe |= device_name_is_spiffe(leaves[i]);
            if (own_secrets_of(leaves[i]) != NULL)
                report_own_secrets(leaves[i]->terms, r);
            if (evidence_of(leaves[i]) == NULL || evidence_of(leaves[i])->subject != OF_CALLER)
                continue;
            has_token = true;
            report_token(s, leaves[i]->terms, r);
        }

        if (has_spiffe && policy_leaves_pass_stage(r->stage, is_not_a_ca, NULL))
            diagnostics_warn(r, TOPIC_FACTORS, "spiffe-ca", "",
                             "every device CA can issue a certificate with any SPIFFE id: add `device_ca`");
    }

    r->stage = NULL;
    if (has_token && policy_leaves_pass(&s->policy->policy, t, needs_no_hardware, NULL))
        diagnostics_warn(r, TOPIC_WEAKEST, "token-only", "",
                         "a signed token proves no TEE: nodes rely on its issuer, and on everybody who can ask the "
                         "issuer for a token with that subject");
}
