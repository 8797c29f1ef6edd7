/* survey_expiries: names each finding by the type of what expires. */
#include "orchestrator/admin/commands/status/survey_expiries.h"
#include "common/base/macros.h"
#include "common/documents/policy_end.h"
#include "orchestrator/admin/commands/status/findings.h"
#include <string.h>

/* Returns the secret whose envelope expires, or NULL. */
static const struct survey_secret *secret_of(const struct survey *s, const struct expiry_item *item)
{
    if (!str_equal(item->type, "envelope"))
        return NULL;

    for (size_t i = 0; i < s->secret_count; i++)
        if (str_equal(s->secrets[i].envelope->name, item->name))
            return &s->secrets[i];
    return NULL;
}

/* No renewal postpones a policy's end date, so it needs other advice than an expiry. */
static struct expiry_item item_of(const struct survey *s, const struct survey_expiry *e)
{
    const bool is_policy = str_equal(e->type, "policy");
    const struct document *policy = is_policy ? shelf_policy_in_force(s->remote->shelf, bytes_str(e->name)) : NULL;
    if (policy != NULL && policy_end_ms(policy) == e->expires_ms)
        return expiry_item_of(policy);
    return (struct expiry_item){e->type, e->name, e->version, e->expires_ms};
}

/* A removed policy stays in the status as a halted one, and nobody needs to renew it. */
static bool is_halted_policy(const struct survey *s, const struct survey_expiry *e)
{
    return str_equal(e->type, "policy") && s->status != NULL && status_halts(s->status, BYTES_NONE, bytes_str(e->name));
}

static enum finding_name name_of(const struct survey *s, const struct expiry_item *item)
{
    static const struct {
        const char *type;
        enum finding_name name;
    } names[] = {
        {"status", FINDING_STATUS_EXPIRY},
        {EXPIRY_POLICY_END, FINDING_POLICY_END_DATE},
        {EXPIRY_ENVELOPE_MORE, FINDING_SECRET_EXPIRY},
        {"device", FINDING_WORKLOAD_CERTIFICATE_EXPIRY},
        {"device-ca", FINDING_DEVICE_CA_EXPIRY},
        {EXPIRY_COLLATERAL, FINDING_COLLATERAL_EXPIRY},
        {EXPIRY_COLLATERAL_MORE, FINDING_COLLATERAL_EXPIRY},
        {EXPIRY_COLLATERAL_MISSING, FINDING_COLLATERAL_MISSING},
        {EXPIRY_TCB_RECOVERY, FINDING_COLLATERAL_TCB_RECOVERY},
    };
    if (str_equal(item->type, "envelope"))
        return item->expires_ms <= s->now_ms ? FINDING_SECRET_EXPIRED : FINDING_SECRET_EXPIRY;

    const bool is_collateral =
        str_equal(item->type, EXPIRY_COLLATERAL) || str_equal(item->type, EXPIRY_COLLATERAL_MISSING);
    if (is_collateral && strncmp(item->name, "jwt", strlen("jwt")) == 0)
        return FINDING_ISSUER_KEYS_EXPIRY;

    for (size_t i = 0; i < COUNT_OF(names); i++)
        if (str_equal(item->type, names[i].type))
            return names[i].name;
    return FINDING_DOCUMENT_EXPIRY;
}

static void find(struct survey *s, const struct survey_expiry *e)
{
    const struct expiry_item item = item_of(s, e);
    const struct survey_secret *secret = secret_of(s, &item);
    char words[EXPIRY_MESSAGE_MAX];
    expiry_connected_message(&item, s->now_ms, words);

    struct finding f = {.name = name_of(s, &item)};
    if (secret != NULL) {
        f.subject = secret->name;
        f.cause = secret->owner;
    } else if (str_equal(e->type, "policy")) {
        f.policy = e->name;
    } else {
        f.subject = e->name[0] != '\0' ? e->name : e->type;
    }

    if (secret != NULL && secret->has_expired && secret->envelope->envelope.secret_name[0] != '\0')
        findings_add_with(s, f, "%s of owner %s: %s, or remove it with `enfilade secret rm %s`", secret->name,
                          secret->owner, words, secret->name);
    else if (secret != NULL)
        findings_add_with(s, f, "%s of owner %s: %s", secret->name, secret->owner, words);
    else if (e->step != EXPIRY_FAR && !is_halted_policy(s, e))
        findings_add_with(s, f, "%s", words);
}

void survey_expiries_find(struct survey *s)
{
    for (size_t i = 0; i < s->expiry_count; i++)
        find(s, &s->expiries[i]);
}
