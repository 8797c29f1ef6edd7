/* link_expiry: derives a link's expiry from the factors of its stage. */
#include "common/admission/link_expiry.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/factors/approvals.h"
#include "common/factors/leaves.h"
#include "common/factors/time.h"

#define EDGES_MAX 256 /* window openings and closings that are examined; a link expires at the last one */

_Static_assert(FACTOR_LEAVES_MAX <= 64, "a stage's leaves are the bits of a uint64_t");

struct basis { /* how a stage was passed */
    uint64_t stage, issued_ms;
    uint64_t met;                       /* a bit for each leaf, in the policy's order */
    uint64_t visit_approvals_expiry_ms; /* 0 if no approval was used */
};

static const struct policy_template *template_of(const struct link_expiry_walk *w)
{
    return policy_template(&w->policy->policy, w->chain->chain.template);
}

static const struct policy_stage *stage_of(const struct link_expiry_walk *w, uint64_t stage)
{
    return &template_of(w)->stages[stage - 1];
}

/* ---- windows */

static bool has_window(const struct factor *f)
{
    return factors_have_type(f, &time_factor);
}

struct moment {
    uint64_t at_ms, met; /* met: one bit for each remaining leaf, the next one in bit 0 */
    uint64_t next_edge_ms;
};

/* Returns whether the tree would be met at that moment, if nothing but the time had changed. */
static bool holds(const struct factor *f, struct moment *m)
{
    if (f->kind == FACTOR_LEAF) {
        bool was_met = (m->met & 1) != 0;
        m->met >>= 1;
        if (f->type != &time_factor)
            return was_met;
        m->next_edge_ms = min_u64(m->next_edge_ms, time_next_edge(f->terms, m->at_ms));
        return time_holds(f->terms, m->at_ms);
    }

    size_t met = 0;
    for (size_t i = 0; i < f->child_count; i++)
        met += holds(&f->children[i], m);
    return met >= factors_need(f);
}

/* Windows that touch or overlap count as one. */
static uint64_t window_end(const struct link_expiry_walk *w, const struct basis *b)
{
    const struct factor *tree = &stage_of(w, b->stage)->factors;
    uint64_t at_ms = has_window(tree) ? b->issued_ms : UINT64_MAX;
    for (int i = 0; i < EDGES_MAX && at_ms < w->chain->expires_ms; i++) {
        struct moment m = {.at_ms = at_ms, .met = b->met, .next_edge_ms = UINT64_MAX};
        if (!holds(tree, &m))
            break;
        at_ms = m.next_edge_ms;
    }
    return at_ms;
}

/* ---- the expiry */

/* An approval may be dated ahead by the allowed clock skew. A standing approval counts as if it had been given at the
 * time of the grant. */
static uint64_t approvals_end(const struct link_expiry_walk *w, const struct basis *b)
{
    const struct approvals_terms *terms = approvals_in(&stage_of(w, b->stage)->factors);
    if (terms == NULL || b->visit_approvals_expiry_ms == 0)
        return UINT64_MAX;
    return min_u64(b->visit_approvals_expiry_ms, b->issued_ms + terms->within_ms + CLOCK_SKEW_MS);
}

uint64_t link_expiry_allowance(const struct link_expiry_walk *w, uint64_t stage)
{
    uint64_t sum_ms = 0;
    while (stage < template_of(w)->stage_count) {
        const struct approvals_terms *terms = approvals_in(&stage_of(w, ++stage)->factors);
        sum_ms += terms != NULL ? terms->within_ms : 0;
    }
    return sum_ms;
}

static uint64_t with_allowance(const struct link_expiry_walk *w, uint64_t stage, uint64_t end_ms)
{
    const uint64_t chain_end_ms = w->chain->expires_ms;
    return min_u64(min_u64(end_ms, chain_end_ms) + link_expiry_allowance(w, stage), chain_end_ms);
}

uint64_t link_expiry_time(const struct link_expiry_walk *w, uint64_t stage, const struct appraise_verdict *verdict,
                          uint64_t issued_ms, uint64_t visit_approvals_expiry_ms)
{
    struct basis b = {.stage = stage, .issued_ms = issued_ms, .visit_approvals_expiry_ms = visit_approvals_expiry_ms};
    for (size_t i = 0; i < verdict->count; i++)
        b.met |= (uint64_t)verdict->leaf[i].met << i;
    return with_allowance(w, stage, min_u64(window_end(w, &b), approvals_end(w, &b)));
}

bool link_expiry_is_limited(const struct link_expiry_walk *w, uint64_t stage)
{
    const struct factor *tree = &stage_of(w, stage)->factors;
    return has_window(tree) || approvals_in(tree) != NULL;
}

/* ---- at later stages */

/* A link names the leaves that were met. If several leaves share a name, all of them count as met, which can only
 * lengthen the link's life. */
static uint64_t leaves_named(const struct factor *tree, const struct msg_link_body *body)
{
    char names[APPRAISE_LEAVES_MAX][APPRAISE_NAME_MAX];
    size_t count = 0;
    uint64_t met = 0;
    if (!has_window(tree) || appraise_names(tree, names, APPRAISE_LEAVES_MAX, &count) != 0)
        return 0;

    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < body->factors.count; k++)
            met |= (uint64_t)bytes_is(body->factors.at[k].name, names[i]) << i;
    return met;
}

/* Approvals that were revoked after their stage was passed must not let the walk finish. */
static int check_approvers(const struct link_expiry_walk *w, const char *stage, const struct msg_entry *entry,
                           struct err *err)
{
    if (w->status == NULL || mutant("LINK_APPROVERS"))
        return 0;

    for (size_t i = 0; i < entry->approvers.count; i++) {
        const struct msg_approver *a = &entry->approvers.at[i];
        if (status_revokes(w->status, REVOKED_APPROVER, a->key))
            return err_set(err, ERR_APPROVALS,
                           "%.*s approved stage %s and has since been revoked; request approval again",
                           PRINTF_BYTES(a->name), stage);
        if (status_revokes(w->status, REVOKED_STANDING, a->text_hash))
            return err_set(err, ERR_APPROVALS,
                           "the standing approval for stage %s has been revoked; request approval again", stage);
    }
    return 0;
}

/* Lowers *end_ms to this link's expiry. The expiry of the chain itself is not reported here. */
static int check_parsed(const struct link_expiry_walk *w, const struct msg_link_body *body,
                        const struct msg_entry *entry, uint64_t now_ms, uint64_t *end_ms, struct err *err)
{
    const struct policy_stage *stage = stage_of(w, body->stage);
    const struct basis b = {.stage = body->stage,
                            .issued_ms = min_u64(body->issued_ms, w->chain->expires_ms),
                            .met = leaves_named(&stage->factors, body),
                            .visit_approvals_expiry_ms = entry->approvers.count > 0 ? UINT64_MAX : 0};
    TRY(check_approvers(w, stage->name, entry, err));

    /* A link expires with the earliest of its time window, its approvals, and the time that its issuer wrote. The
     * first two are computed from the policy, so the issuer cannot extend them with a later not_after_ms. */
    uint64_t by_window_ms = with_allowance(w, b.stage, window_end(w, &b));
    uint64_t by_approvals_ms = with_allowance(w, b.stage, approvals_end(w, &b));
    uint64_t by_policy_ms = min_u64(by_window_ms, by_approvals_ms);
    uint64_t own_ms = min_u64(by_policy_ms, body->not_after_ms);

    *end_ms = min_u64(*end_ms, own_ms);
    if (now_ms < own_ms || own_ms == w->chain->expires_ms || mutant("LINK_EXPIRY"))
        return 0;

    const struct value_text when = time_text(own_ms);
    bool has_approval_expired = own_ms < by_window_ms && (entry->approvers.count > 0 || !has_window(&stage->factors));
    if (has_approval_expired)
        return err_set(err, ERR_APPROVALS, "the approval of stage %s was valid until %s; request approval again",
                       stage->name, when.text);
    return err_set(err, ERR_TIME, "stage %s was passed in a time window that was valid until %s", stage->name,
                   when.text);
}

static int check_link(const struct link_expiry_walk *w, const struct msg_link *link, uint64_t now_ms, uint64_t *end_ms,
                      struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *body = NULL;
    TRY(message_unpack(MESSAGE_LINK_BODY, link->body, &body, err));

    uint64_t stage = body->link_body.stage;
    if (stage < 1 || stage > template_of(w)->stage_count || !link_expiry_is_limited(w, stage))
        return 0;

    CLEANUP_POINTER(message_free) struct message *entry = NULL;
    TRY(message_unpack(MESSAGE_ENTRY, link->entry, &entry, err));
    return check_parsed(w, &body->link_body, &entry->entry, now_ms, end_ms, err);
}

int link_expiry_check(const struct link_expiry_walk *w, const struct msg_link *links, size_t count, uint64_t now_ms,
                      uint64_t *ret_end_ms, struct err *err)
{
    bool is_limited = false;
    for (uint64_t stage = 1; stage < template_of(w)->stage_count; stage++)
        is_limited = is_limited || link_expiry_is_limited(w, stage);

    uint64_t end_ms = w->chain->expires_ms;
    if (is_limited)
        for (size_t i = 0; i < count; i++)
            TRY(check_link(w, &links[i], now_ms, &end_ms, err));

    if (ret_end_ms != NULL)
        *ret_end_ms = end_ms;
    return 0;
}
