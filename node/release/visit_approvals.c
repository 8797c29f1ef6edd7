/* visit_approvals: collects the approvals for a visit, or files a request if some are missing. */
#include "node/release/visit_approvals.h"
#include "common/admission/tpm_policy.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "node/approvals/approval_state.h"
#include "node/approvals/standing_uses.h"
#include "node/release/visit_inside.h"
#include "node/store/salts.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PRESENTED_MAX 32u /* the most approvals that an Attest can carry */

struct visit_approvals {
    struct approval_context c;
    bool is_needed;             /* the other factors alone do not satisfy the policy */
    struct approval *presented; /* those in the Attest that a member of the approver set signed */
    size_t presented_count;
    struct err skip_reason;                  /* why the last skipped approval does not count */
    struct approval by[APPROVALS_COUNT_MAX]; /* the approvals, or the refusal, that decide the visit */
    struct msg_approver named[APPROVALS_COUNT_MAX];
    size_t count;
    struct buf texts; /* of `by`, for tokend */
    struct msg_token_approval passed[APPROVALS_COUNT_MAX];
    unsigned answered; /* how many approvers have approved so far */
    uint64_t used;     /* stored number of uses, if by[0] is a standing approval */
};

void visit_approvals_free(struct visit_approvals *p)
{
    if (p == NULL)
        return;

    free(p->presented);
    buf_done(&p->texts);
    free(p);
}

static bool is_standing(const struct visit_approvals *p)
{
    return p != NULL && p->count > 0 && p->by[0].kind == APPROVAL_STANDING;
}

bool visit_approvals_are_missing(const struct visit *v)
{
    return v->approved != NULL && v->approved->is_needed && v->approved->count == 0;
}

const struct approval *visit_approvals_refusal(const struct visit *v)
{
    return v->err.code == ERR_REFUSED && v->approved != NULL && v->approved->count > 0 ? v->approved->by : NULL;
}

uint64_t visit_approvals_expiry_ms(const struct visit *v)
{
    const struct visit_approvals *p = v->approved;
    if (p == NULL)
        return 0;

    uint64_t until_ms = 0;
    for (size_t i = 0; i < p->count; i++)
        until_ms = i == 0 ? p->by[i].expires_ms : min_u64(until_ms, p->by[i].expires_ms);
    return until_ms;
}

/* ---- worker */

int visit_approvals_verify(struct visit *v, bool is_needed)
{
    const struct msg_attest *a = v->attest;
    const struct approval_session s = {.chain = v->chain,
                                       .policy = v->policy,
                                       .envelope = v->envelopes[0],
                                       .stage = v->begin->begin.stage,
                                       .sid = v->sid,
                                       .device = bytes_str(v->device != NULL ? v->device->id : ""),
                                       .root = v->root,
                                       .reason = a->reason};

    size_t count = min_size(a->approvals.count, PRESENTED_MAX);
    struct visit_approvals *p = calloc(1, sizeof(*p));
    v->approved = p;
    if (p != NULL)
        p->presented = calloc(count + 1, sizeof(*p->presented));
    if (p == NULL || p->presented == NULL)
        return err_nomem(&v->err);

    if (v->visits->approvals == NULL || approval_context_init(&s, &p->c) != 0)
        return err_set(&v->err, ERR_APPROVALS, "approvals cannot be requested for this visit");
    p->is_needed = is_needed;

    for (size_t i = 0; i < count; i++)
        if (approval_open_in(a->approvals.at[i].text, p->c.terms->set, &p->presented[p->presented_count],
                             &p->skip_reason) == 0)
            p->presented_count++;
    return 0;
}

/* ---- who has approved */

static void set_deciders(struct visit_approvals *p, const struct approval *const *notes, size_t count)
{
    for (p->count = 0; p->count < count; p->count++) {
        p->by[p->count] = *notes[p->count];
        p->named[p->count] = approval_in_entry(&p->by[p->count]);
    }
}

/* Corrects the verdict for the denial record. It was computed on the assumption that the approvals are given. */
static void explain(struct visit *v, int code, const char *text)
{
    for (size_t i = 0; i < v->verdict->count; i++) {
        struct appraise_leaf *leaf = &v->verdict->leaf[i];
        if (!str_equal(leaf->name, approvals_factor.name))
            continue;
        leaf->met = false;
        leaf->code = code;
        (void)snprintf(leaf->actual, sizeof(leaf->actual), "%.255s", text);
    }
}

static int refused(struct visit *v, const struct approval *no)
{
    set_deciders(v->approved, &no, 1);
    (void)err_set(&v->err, ERR_REFUSED, "%s" UNICODE_LINE_QUOTE "%s", no->signer.name, no->comment);
    explain(v, ERR_REFUSED, v->err.text);
    return ERR_REFUSED;
}

/* tokend would refuse these approvals. After ERR_CHAIN, the workload asks for each secret in a walk of its own. */
static int check_others_are_named(struct visit *v)
{
    if (!tpm_policy_needs_approvals(&v->policy->policy) || v->secret_count == 1)
        return 0;

    const uint8_t *ids[CHAIN_ENVELOPES_MAX];
    for (size_t i = 1; i < v->secret_count; i++)
        ids[i - 1] = v->envelopes[i]->envelope.id;
    other_secrets_text others;
    context_other_secrets(ids, v->secret_count - 1, others);

    for (const struct approval *a = v->approved->by; a < v->approved->by + v->approved->count; a++)
        if (!str_equal(a->others, others))
            return err_set(&v->err, ERR_CHAIN,
                           "the approval of %s does not name all the secrets, so each needs its own request",
                           a->signer.name);
    return 0;
}

/* A standing approval counts only if this node has stored it, because the node's state also records withdrawals. */
int visit_approvals_collect(struct visit *v)
{
    struct visit_approvals *p = v->approved;
    if (p == NULL)
        return 0;

    struct approval_tally tally = {.count = 0};
    approval_state_tally(v->visits->approvals, &p->c, v->now_ms, &tally);
    for (size_t i = 0; i < p->presented_count; i++)
        if (p->presented[i].kind != APPROVAL_STANDING &&
            approval_check(&p->c, v->status, v->now_ms, &p->presented[i], &p->skip_reason) == 0)
            approval_tally_add(&p->c, v->status, v->now_ms, &p->presented[i], &tally);

    if (tally.no != NULL && !mutant("REFUSAL"))
        return refused(v, tally.no);

    p->answered = tally.count;
    if (!p->is_needed)
        return 0;
    if (tally.count == p->c.terms->count || approval_state_standing(v->visits->approvals, &p->c, v->now_ms, &tally))
        set_deciders(p, tally.yes, tally.count);
    return check_others_are_named(v);
}

int visit_approvals_recheck(struct visit *v)
{
    struct visit_approvals *p = v->approved;
    if (p == NULL)
        return 0;

    struct approval_tally tally = {.count = 0};
    approval_state_tally(v->visits->approvals, &p->c, v->now_ms, &tally);
    if (tally.no != NULL && !mutant("REFUSAL"))
        return refused(v, tally.no);

    for (size_t i = 0; i < p->count; i++)
        TRY(approval_check(&p->c, v->status, v->now_ms, &p->by[i], &v->err));
    if (is_standing(p) && approval_state_is_withdrawn(v->visits->approvals, p->by))
        return err_set(&v->err, ERR_APPROVALS, "the standing approval was withdrawn a moment ago");
    return 0;
}

int visit_approvals_pass_on(struct visit *v, struct msg_token_release *r)
{
    struct visit_approvals *p = v->approved;
    if (p == NULL || is_standing(p))
        return 0;

    size_t end[APPROVALS_COUNT_MAX + 1] = {0};
    buf_done(&p->texts); /* the token may be asked twice */
    buf_init(&p->texts, (size_t)APPROVALS_COUNT_MAX * APPROVAL_MAX);
    for (size_t i = 0; i < p->count; i++) {
        approval_text(&p->by[i], &p->texts);
        end[i + 1] = p->texts.len;
    }
    if (!buf_ok(&p->texts))
        return err_nomem(&v->err);

    for (size_t i = 0; i < p->count; i++)
        p->passed[i] = (struct msg_token_approval){.key = p->named[i].key,
                                                   .text = BYTES(p->texts.p + end[i], end[i + 1] - end[i]),
                                                   .signature = p->named[i].signature};
    r->approvals.at = p->passed;
    r->approvals.count = p->count;
    return 0;
}

/* ---- store thread */

int visit_approvals_check_uses(struct visit *v, struct store_txn *t, struct err *err)
{
    struct visit_approvals *p = v->approved;
    if (!is_standing(p))
        return 0;

    int rc = standing_uses_check(t, p->by, v->node->config->name, &p->used, &p->skip_reason);
    if (rc == ERR_APPROVALS)
        p->count = 0;
    else if (rc != 0)
        return err_set(err, rc, "%s", p->skip_reason.text);
    return 0;
}

void visit_approvals_add_to_entry(const struct visit *v, struct msg_entry *entry)
{
    entry->approvers.at = v->approved != NULL ? v->approved->named : NULL;
    entry->approvers.count = v->approved != NULL ? v->approved->count : 0;
}

/* Another visit may have taken the last use since the check. This one then gets Busy, and its retry asks approvers. */
int visit_approvals_store(struct visit *v, struct store_txn *t, uint64_t entry_index, struct err *err)
{
    struct visit_approvals *p = v->approved;
    if (p == NULL || p->count == 0)
        return 0;

    if (is_standing(p) && !v->grant_found) {
        int rc = standing_uses_take(t, p->by, v->node->config->name, &p->used, err);
        if (rc == ERR_APPROVALS)
            return err_set(err, ERR_BUSY, "the last use of the standing approval was taken a moment ago");
        TRY(rc);
    }
    return salts_put_approvals(t, entry_index, p->by, p->count, err);
}

/* ---- pending requests */

void visit_approvals_granted(struct visit *v)
{
    struct visit_approvals *p = v->approved;
    if (is_standing(p))
        approval_state_set_used(v->visits->approvals, p->by, p->used);
    if (p != NULL)
        approval_state_granted(v->visits->approvals, &p->c);
}

void visit_approvals_denied(struct visit *v)
{
    const struct visit_approvals *p = v->approved;
    if (p != NULL && p->count > 0 && visit_approvals_refusal(v) == NULL)
        approval_state_failed(v->visits->approvals, &p->c, &v->err);
}

/* Approvers see what the audit will have about the caller. */
static int pack_caller(const struct visit *v, struct buf *ret, struct err *err)
{
    struct msg_entry_details all;
    buf_init(ret, message_max(MESSAGE_ENTRY_DETAILS));
    if (!visit_secret_details(v, 0, &all))
        return 0;

    const struct message m = {.type = MESSAGE_ENTRY_DETAILS,
                              .entry_details = {.subject = all.subject, .evidence = all.evidence}};
    return message_pack(&m, ret, err);
}

/* The request expires no later than the links of the earlier stages. */
int visit_approvals_request(struct visit *v, uint64_t *ret_until_ms)
{
    struct visit_approvals *p = v->approved;
    const struct msg_begin *b = &v->begin->begin;
    uint64_t wait_ms = min_u64(v->attest->wait_ms, p->c.terms->within_ms);

    if (p->by[0].kind == APPROVAL_STANDING)
        approval_state_set_used(v->visits->approvals, p->by, p->used);

    if (wait_ms == 0) {
        (void)err_set(&v->err, ERR_APPROVALS, "%u of the %u approvals of %s, and the workload does not wait%s%.400s",
                      p->answered, p->c.terms->count, p->c.terms->of, p->skip_reason.code != 0 ? "; " : "",
                      p->skip_reason.text);
        explain(v, ERR_APPROVALS, v->err.text);
        return ERR_APPROVALS;
    }

    if (approval_check_approvers(&p->c, v->status, &v->err) != 0) {
        explain(v, ERR_APPROVALS, v->err.text);
        return ERR_APPROVALS;
    }

    CLEANUP(buf_done) struct buf caller;
    TRY(pack_caller(v, &caller, &v->err));
    const struct msg_request request = {.chain = v->chain->text,
                                        .stage = b->stage,
                                        .eid = BYTES_OF(v->eid),
                                        .device_key = BYTES_OF(v->peer.key_hash),
                                        .client_nonce = b->client_nonce,
                                        .device = bytes_str(p->c.asked.device),
                                        .address = BYTES_OF(v->peer.address),
                                        .from = bytes_str(v->peer.address_text),
                                        .reason = bytes_str(p->c.asked.reason),
                                        .until_ms = min_u64(v->now_ms + wait_ms, v->links_end_ms),
                                        .is_guest = v->peer.is_guest,
                                        .caller = buf_view(&caller)};
    const struct request_documents documents = {v->chain, v->policy, v->envelopes, v->peer.not_after_ms};
    return approval_state_add_request(v->visits->approvals, &p->c, &documents, &request, ret_until_ms, &v->err);
}

size_t visit_approvals_count_waiting(const struct visits *all)
{
    return approval_state_count_waiting(all->approvals);
}
