/* evidence_admits: compares a factor with a row of the inventory, a token's subject, a fleet's key or an image. */
#include "common/factors/evidence_admits.h"
#include "common/base/word_list.h"
#include "common/evidence/fleet_roots.h"
#include "common/evidence/issuer_signers.h"
#include "common/evidence/reference.h"
#include "common/evidence/token_rules.h"
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static enum admitted least(enum admitted a, enum admitted b)
{
    return a < b ? a : b;
}

/* ---- what nobody can meet */

static enum admitted check_signers(const struct reference *want, const struct requester_facts *facts)
{
    const struct build_terms *b = want->builds;
    if (b != NULL && b->signer_count > 0 &&
        requester_facts_count_unrevoked(facts, b->signers, b->signer_count) < b->threshold)
        return requester_facts_refuse(
            facts, ERR_EVIDENCE, "too many signers of the build %s are revoked; name others in the policy", b->name);

    const struct issuer_signers *s = want->issuer;
    if (s != NULL && requester_facts_count_unrevoked(facts, s->signers, s->count) < s->threshold)
        return requester_facts_refuse(facts, ERR_EVIDENCE,
                                      "too many signers of the issuer keys %s are revoked; name others in the policy",
                                      s->name);
    return ADMITTED_YES;
}

/* ---- TPMs */

static enum admitted compare_pcr(const json_t *pcrs, const char *bank, const struct value_list *wanted)
{
    if (pcrs == NULL)
        return ADMITTED_PERHAPS;

    name_text key;
    (void)snprintf(key, sizeof(key), "%s.%u", bank, wanted->index);
    const char *value = json_string_value(json_object_get(pcrs, key));
    if (value == NULL)
        return ADMITTED_PERHAPS;

    for (size_t i = 0; i < wanted->count; i++)
        if (strcasecmp(wanted->texts[i], value) == 0)
            return ADMITTED_YES;
    return ADMITTED_NO;
}

/* The lists of the other keys, such as `ak_roots`, are never among the known values, and so give "perhaps". */
static enum admitted compare_pcrs(const struct reference *want, const json_t *pcrs)
{
    enum admitted result = want->builds != NULL ? ADMITTED_PERHAPS : ADMITTED_YES;
    for (size_t i = 0; want->known->rules[i].key != NULL; i++)
        for (size_t k = 0; k < want->terms[i].count; k++)
            result = least(result, compare_pcr(pcrs, want->known->rules[i].key, &want->terms[i].lists[k]));
    return result;
}

/* The inventory lists a workload's TPM and its chip. An enrolled TPM has no certificate from a fleet's key. */
static enum admitted admits_workload(const struct reference *want, const struct requester *who)
{
    const struct device *d = who->device;
    const bool has_tpm = d == NULL || !bytes_is_zero(BYTES_OF(d->ak_hash));
    if (!want->known->is_enrolled)
        return d != NULL && d->chip_id_len > 0 && want->known->chips != NULL ? ADMITTED_PERHAPS : ADMITTED_NO;

    return has_tpm && !fleet_roots_are_marked(want) ? compare_pcrs(want, who->pcrs) : ADMITTED_NO;
}

/* ---- tokens, fleets and images */

bool evidence_admits_issuer(const struct reference *want, const struct requester *who)
{
    const struct reference *own = who->evidence != NULL ? who->evidence->terms : NULL;
    if (own == NULL || own->token == NULL || want->token == NULL)
        return false;

    const struct value_list *issuers = reference_values(own, "issuer"), *trusted = reference_values(want, "issuer");
    for (size_t i = 0; issuers != NULL && trusted != NULL && i < issuers->count; i++)
        if (word_list_has(trusted->texts, trusted->count, issuers->texts[i]))
            return true;
    return false;
}

static enum admitted admits_token(const struct reference *want, const struct requester *who)
{
    if (!evidence_admits_issuer(want, who) || !token_rule_accepts(want->token->at, who->subject))
        return ADMITTED_NO;

    const struct token_rules *own = ((const struct reference *)who->evidence->terms)->token;
    const struct token_rules other_claims = {want->token->at + 1, want->token->count - 1};
    return token_rules_imply(own, &other_claims) ? ADMITTED_YES : ADMITTED_PERHAPS;
}

static enum admitted admits_holder(const struct reference *want, const struct requester *who)
{
    const struct reference *own = who->evidence->terms;
    if (own->known != want->known)
        return ADMITTED_NO;
    if (own->token != NULL)
        return admits_token(want, who);
    if (who->subject != NULL)
        return fleet_roots_include(want, who->subject) ? compare_pcrs(want, who->pcrs) : ADMITTED_NO;

    if (fleet_roots_are_marked(want))
        return ADMITTED_NO;
    return want->known->is_enrolled ? compare_pcrs(want, who->pcrs) : ADMITTED_PERHAPS;
}

static bool could_also_have(const struct reference *want, const struct requester *who)
{
    if (want->known->is_enrolled && compare_pcrs(want, who->pcrs) == ADMITTED_NO)
        return false;

    /* An image that also needs a token or a fleet's certificate is known by that. */
    if (who->evidence != NULL && who->subject == NULL)
        return want->token == NULL && !fleet_roots_are_marked(want);

    /* An issuer gives a job one subject. A pattern stands for many, some of which the factor may accept. */
    return !evidence_admits_issuer(want, who) || strchr(who->subject, '*') != NULL;
}

enum admitted evidence_admits(const void *terms, const struct requester_facts *facts)
{
    const struct reference *want = terms;
    const struct requester *who = &facts->who;
    if (want->known == NULL)
        return requester_facts_refuse(facts, ERR_EVIDENCE,
                                      "it asks for evidence of the unknown format %s; change the policy", want->format);
    if (check_signers(want, facts) == ADMITTED_NO)
        return ADMITTED_NO;
    if (reference_needs_enrolment(want))
        return admits_workload(want, who);

    enum admitted own = ADMITTED_NO;
    if (who->evidence != NULL)
        own = admits_holder(want, who);
    else if (who->device != NULL)
        own = admits_workload(want, who);

    if (own == ADMITTED_NO && who->has_any_evidence && could_also_have(want, who))
        return ADMITTED_PERHAPS;
    return own;
}
