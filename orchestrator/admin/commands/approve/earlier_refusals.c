/* earlier_refusals: compares each signed refusal with each request. */
#include "orchestrator/admin/commands/approve/earlier_refusals.h"
#include "common/base/mutant.h"
#include <string.h>

static bool opens(const struct inbox_item *m, const uint8_t secret[ENVELOPE_ID_LEN])
{
    bool is_found = memcmp(m->c.asked.secret, secret, ENVELOPE_ID_LEN) == 0;
    for (size_t i = 0; i < m->other_count && !is_found; i++)
        is_found = memcmp(m->others[i].id, secret, ENVELOPE_ID_LEN) == 0;
    return is_found;
}

static const struct ended_report *report_about(const struct ended_list *list, const struct approval *no)
{
    for (size_t i = 0; i < list->count; i++)
        if (hash_equal(list->at[i]->session, no->subject))
            return list->at[i];
    return NULL;
}

/* A refusal names only the first secret of its request. The report, which may be NULL, has the others. */
static bool shares_secret(const struct inbox_item *m, const struct approval *no, const struct ended_report *report)
{
    bool is_shared = opens(m, no->secret);
    for (size_t i = 0; report != NULL && i < report->secret_count && !is_shared; i++)
        is_shared = opens(m, report->secrets[i]);
    return is_shared;
}

/* Otherwise the approver of any other policy, or the thief of a revoked key, could write on this request's screen. */
static bool may_refuse(const struct inbox_item *m, const struct document *status, const struct note_key *signer)
{
    const struct approver *who = approval_find_approver(m->policy, signer->public);
    if ((who == NULL || !str_equal(who->key.name, signer->name)) && !mutant("REFUSAL_OF_POLICY"))
        return false;
    return !status_revokes(status, REVOKED_APPROVER, BYTES_OF(signer->public)) || mutant("REFUSAL_REVOKED");
}

static void add_if_related(struct inbox_item *m, const struct approval *no, const struct ended_report *report)
{
    const struct inbox_refusal refusal = {
        .note = no,
        .is_same_workload = no->device[0] != '\0' && str_equal(no->device, m->c.asked.device),
        .is_same_secret = shares_secret(m, no, report),
        .is_same_input = no->input[0] != '\0' && str_equal(no->input, m->c.asked.input)};
    if (!refusal.is_same_workload && !refusal.is_same_secret)
        return;

    if (m->refusal_count < INBOX_REFUSALS_MAX)
        m->refusals[m->refusal_count++] = refusal;
    else
        m->omitted_refusal_count++;
}

void earlier_refusals_find(struct inbox *d, const struct document *status)
{
    for (size_t i = 0; i < d->note_count; i++) {
        const struct approval *no = d->notes[i];
        if (no->kind != APPROVAL_NO)
            continue;

        const struct ended_report *report = report_about(&d->ended, no);
        for (size_t k = 0; k < d->count; k++) {
            struct inbox_item *m = d->items[k];
            const bool is_other_request = !inbox_item_is_standing(m) && !hash_equal(no->subject, m->c.asked.subject);
            if (is_other_request && may_refuse(m, status, &no->signer))
                add_if_related(m, no, report);
        }
    }
}
