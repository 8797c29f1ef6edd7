/* approval_verify: verifies each signature, and then compares single lines of its text, without a parser for YAML.
 *
 * An approver's program writes each key once, and no value has a line break (common/documents/approval.h). */
#include "node/tokend/approval_verify.h"
#include "common/base/clock.h"
#include "common/base/mutant.h"
#include "common/crypto/signature.h"
#include "common/walk/approval_rule.h"
#include <string.h>

struct demand { /* what every approval of one request must say */
    struct approval_rule rule;
    struct bytes workload;
    char secret[2 * ENVELOPE_ID_LEN + 1], session[2 * HASH_LEN + 1], earliest_expiry[CLOCK_TEXT_LEN + 1];
    other_secrets_text others;
};

static bool starts_with(struct bytes text, const char *start)
{
    return text.len >= strlen(start) && bytes_is(BYTES(text.p, strlen(start)), start);
}

/* Returns the rest of the first line that starts with `key`, or no bytes. */
static struct bytes value_of(struct bytes text, const char *key)
{
    struct bytes line;
    for (struct cursor c = {text}; cursor_line(&c, &line) == 0;)
        if (starts_with(line, key))
            return BYTES(line.p + strlen(key), line.len - strlen(key));
    return BYTES_NONE;
}

/* Returns why the text does not count, or NULL. */
static const char *text_problem(const struct demand *d, struct bytes text)
{
    if (!starts_with(text, "enfilade: approval/v1\n") && !mutant("TOKEND_KIND"))
        return "is a text of another kind";
    if (!bytes_is(value_of(text, "session: "), d->session) && !mutant("TOKEND_SESSION"))
        return "is for another walk";

    if (!bytes_equal(value_of(text, "policy: "), d->rule.policy) && !mutant("TOKEND_POLICY"))
        return "is for another policy";
    if (!bytes_equal(value_of(text, "stage: "), d->rule.stage_name) && !mutant("TOKEND_STAGE"))
        return "is for another stage";
    if (!bytes_equal(value_of(text, "device: "), d->workload) && !mutant("TOKEND_WORKLOAD"))
        return "is for another workload";

    /* The chain names secrets only by the hashes of their envelopes, so the session does not fix the shares. */
    if (!bytes_is(value_of(text, "secret: "), d->secret) && !mutant("TOKEND_SECRET"))
        return "is for another secret";
    const bool names_others = d->others[0] == '\0' || starts_with(value_of(text, "comment: '"), d->others);
    if (!names_others && !mutant("TOKEND_OTHERS"))
        return "is not for the further secrets of the walk";

    /* Times have a fixed width, so they sort as texts. */
    if (bytes_compare(value_of(text, "expires: "), bytes_str(d->earliest_expiry)) < 0 && !mutant("TOKEND_EXPIRY"))
        return "has expired";
    return NULL;
}

static const char *signer_problem(const struct demand *d, const struct msg_token_release *m, size_t index)
{
    const struct msg_token_approval *a = &m->approvals.at[index];
    if (a->key.len != ED25519_PUBLIC_LEN || !approval_rule_admits(&d->rule, a->key, d->workload))
        return "is from somebody who may not approve this request";

    for (size_t i = 0; i < index; i++)
        if (bytes_equal(m->approvals.at[i].key, a->key) && !mutant("TOKEND_DISTINCT"))
            return "is from the same approver as an earlier one";

    const int rc = signature_verify(SIGNATURE_ANY_FORM, a->key.p, a->text, a->signature, NULL);
    return rc != 0 && !mutant("TOKEND_SIGNATURE") ? "has a wrong signature" : NULL;
}

/* Without a TPM, the approvals must at least agree on the workload. Otherwise the requester could name another one in
 * an approval of their own. */
static void fill_demand(const struct approval_facts *f, const struct msg_token_release *m, const struct release *r,
                        struct demand *d)
{
    d->workload = f->workload;
    if (d->workload.len == 0 && m->approvals.count > 0)
        d->workload = value_of(m->approvals.at[0].text, "device: ");

    hex_encode(m->envelope_id, d->secret);
    hex_encode(BYTES_OF(r->session.sid), d->session);
    clock_text(f->now_ms > APPROVAL_VERIFY_SLACK_MS ? f->now_ms - APPROVAL_VERIFY_SLACK_MS : 0, d->earliest_expiry);

    const uint8_t *ids[CHAIN_ENVELOPES_MAX];
    for (size_t i = 0; i < m->others.count; i++)
        ids[i] = m->others.at[i].envelope_id.p;
    context_other_secrets(ids, m->others.count, d->others);
}

int approval_verify(const struct approval_facts *f, const struct msg_token_release *m, const struct release *r,
                    struct err *err)
{
    struct demand d;
    const int rc = approval_rule_find(f->rules, m->policy_name, bytes_str(r->template), &d.rule);
    if (rc == ERR_NOT_FOUND)
        return 0;
    if (rc != 0)
        return err_set(err, rc, "the list has no rule for the chain's template");

    /* A key's id names no stage, so a node could claim any stage for its use. */
    const bool uses_key = r->input.use != KEY_USE_NONE && !mutant("TOKEND_KEY_USE");
    if (m->stage < d.rule.stage && !uses_key)
        return 0;

    if (m->approvals.count < d.rule.count && !mutant("TOKEND_COUNT"))
        return err_set(err, ERR_APPROVALS, "the request has %zu of the %u approvals that its policy needs",
                       m->approvals.count, d.rule.count);

    fill_demand(f, m, r, &d);
    for (size_t i = 0; i < m->approvals.count; i++) {
        const char *problem = signer_problem(&d, m, i);
        if (problem == NULL)
            problem = text_problem(&d, m->approvals.at[i].text);
        if (problem != NULL)
            return err_set(err, ERR_APPROVALS, "approval %zu %s", i + 1, problem);
    }
    return 0;
}
