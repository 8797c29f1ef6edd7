/* request_ended: decides how a request has ended, has that logged, and remembers it for approvers and late answers. */
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/ledger/entry.h"
#include "node/approvals/approval_internal.h"
#include <stdlib.h>

/* ---- grants of other members */

static const struct chain_stage *stage_of(const struct request *r)
{
    return &r->chain->chain.stages[r->record->request.stage - 1];
}

static void note_grant(struct request *list, const char *author, struct bytes walk_id)
{
    for (struct request *r = list; r != NULL; r = r->next) {
        if (!bytes_equal(walk_id, BYTES_OF(r->walk_id)))
            continue;
        for (size_t i = 0; i < stage_of(r)->count; i++)
            if (str_equal(stage_of(r)->members[i].node, author))
                r->granted_members |= 1u << i;
    }
}

void approval_state_on_copied(void *state, const char *author, const struct msg_segment *segment)
{
    struct approval_state *b = state;
    for (size_t i = 0; b->requests != NULL && i < segment->entries.count; i++) {
        CLEANUP_POINTER(message_free) struct message *m = NULL;
        if (entry_parse(segment->entries.at[i].entry, &m, NULL) == 0 && m->entry.type == ENTRY_GRANT)
            note_grant(b->requests, author, m->entry.walk_id);
    }
}

static bool is_granted_elsewhere(const struct request *r)
{
    return (unsigned)__builtin_popcount(r->granted_members) >= stage_of(r)->need;
}

/* ---- endings */

static uint64_t bit_of(const struct request *r, const struct approval *a)
{
    const struct approver_set *set = r->c.terms->set;
    return UINT64_C(1) << (size_t)(approver_by_key(set, a->signer.public) - set->people) % 64;
}

static const char *occasion_of(enum request_ending ending)
{
    if (ending == REQUEST_CANCELLED)
        return "the workload disconnected";
    return ending == REQUEST_EXPIRED ? "the request expired" : "the request had ended";
}

struct answers {
    struct approval_tally all; /* with expired approvals and those of revoked keys */
    unsigned valid_count;
};

static struct answers collect_answers(const struct approval_state *b, const struct request *r, uint64_t now_ms)
{
    struct answers answers = {.all = request_tally(b, r, now_ms - min_u64(now_ms, APPROVAL_STATE_LINGER_MS))};
    answers.valid_count = answers.all.count;
    for (const struct approval_entry *note = b->notes; note != NULL; note = note->next)
        if (r->ending != REQUEST_GRANTED && note->a.kind == APPROVAL_YES && note->a.expires_ms <= now_ms)
            approval_tally_add(&r->c, approval_state_status(b), note->a.issued_ms, &note->a, &answers.all);
    for (const struct approval_entry *note = b->notes; note != NULL; note = note->next)
        approval_tally_add_revoked(&r->c, approval_state_status(b), &note->a, &answers.all);
    return answers;
}

/* Could other members have granted it? After a restart, it is unknown whether a key was revoked, or an approval had
 * expired, before the last approval arrived. */
static bool may_be_granted(const struct request *r, const struct answers *answers)
{
    if (r->ending == REQUEST_REFUSED || r->ending == REQUEST_FAILED)
        return false;

    const unsigned count = r->announced_ms != 0 ? answers->valid_count : answers->all.count;
    return r->ending == REQUEST_GRANTED || r->again || r->was_approved || count >= r->c.terms->count;
}

static void write_denial(const struct approval_state *b, struct request *r, const struct answers *answers,
                         const struct err *why)
{
    const struct approval *no = answers->all.no;
    r->is_logged = true;
    r->logged_approval_count = answers->all.count;
    r->logged_refusers |= no != NULL ? bit_of(r, no) : 0;

    /* A proof ignores a denial without a policy. With one, it would no longer count the walk as granted. */
    const bool is_late_refusal = no != NULL && r->ending != REQUEST_REFUSED;
    const struct request_denial denial = {.request = &r->record->request,
                                          .c = &r->c,
                                          .policy = is_late_refusal || may_be_granted(r, answers) ? NULL : r->policy,
                                          .envelopes = r->envelopes,
                                          .envelope_count = chain_envelope_count(&r->chain->chain),
                                          .ending = r->ending,
                                          .answers = answers->all,
                                          .why = why};
    b->denied(b->arg, &denial);
}

/* Logs a denial if this is the first, or if it has a new answer. `no` may be NULL, and so may `cause`. */
static void log_denial(const struct approval_state *b, struct request *r, const struct approval *no,
                       const struct err *cause, uint64_t now_ms)
{
    struct answers answers = collect_answers(b, r, now_ms);
    answers.all.no = no;

    const bool has_new_refusal = no != NULL && (r->logged_refusers & bit_of(r, no)) == 0;
    const bool has_other_news = !r->is_logged || answers.all.count > r->logged_approval_count;
    if (!has_new_refusal && (!has_other_news || r->ending == REQUEST_GRANTED))
        return;

    struct err why = {.code = 0};
    if (no != NULL)
        (void)err_set(&why, ERR_REFUSED, "%s" UNICODE_LINE_QUOTE "%s", no->signer.name, no->comment);
    else if (cause != NULL)
        why = *cause;
    else
        (void)err_set(&why, ERR_APPROVALS, "it had %u of the %u approvals of %s when %s", answers.valid_count,
                      r->c.terms->count, r->c.terms->of, occasion_of(r->ending));
    write_denial(b, r, &answers, &why);
}

/* The entry of this member's grant names only the approvals that counted. */
static void log_revoked_approvals(const struct approval_state *b, struct request *r, uint64_t now_ms)
{
    struct answers answers = collect_answers(b, r, now_ms);
    answers.all.no = NULL;
    if (answers.all.count == answers.valid_count || answers.all.count <= r->logged_approval_count)
        return;

    const struct err why = {ERR_APPROVALS,
                            "the request was granted, and the approval of a revoked key was not counted"};
    write_denial(b, r, &answers, &why);
}

/* A grant outweighs every other ending. A refusal outweighs the rest, also once it has expired, unless it comes after
 * the request has ended. A failure stays until one of those two follows. */
static enum request_ending weigh(const struct request *r, enum request_ending ending, bool has_refusal)
{
    if (ending == REQUEST_GRANTED || r->ending == REQUEST_GRANTED || is_granted_elsewhere(r))
        return REQUEST_GRANTED;
    if (r->has_ended)
        return r->ending;
    if (has_refusal || r->ending == REQUEST_REFUSED)
        return REQUEST_REFUSED;
    return r->ending == REQUEST_FAILED ? REQUEST_FAILED : ending;
}

void request_set_ending(const struct approval_state *b, struct request *r, enum request_ending ending,
                        const struct err *why, uint64_t now_ms)
{
    const struct approval *no = request_tally(b, r, now_ms).no;
    r->refused_until_ms = max_u64(r->refused_until_ms, no != NULL ? no->expires_ms : 0);

    const enum request_ending weightiest = weigh(r, ending, no != NULL);
    if (weightiest != r->ending)
        r->ended_ms = now_ms;
    r->ending = weightiest;

    log_denial(b, r, no, why, now_ms);
    if (ending == REQUEST_GRANTED)
        log_revoked_approvals(b, r, now_ms);
}

/* An approval of a request that is still open is logged with its grant or its ending. */
void request_take_answer(const struct approval_state *b, struct request *r, const struct approval *a, uint64_t now_ms)
{
    if (a->kind == APPROVAL_YES && r->ending != REQUEST_PENDING)
        log_denial(b, r, request_tally(b, r, now_ms).no, NULL, now_ms);
    if (a->kind != APPROVAL_NO)
        return;

    r->refused_until_ms = max_u64(r->refused_until_ms, a->expires_ms);
    request_set_ending(b, r, REQUEST_REFUSED, NULL, now_ms);
    log_denial(b, r, a, NULL, now_ms); /* somebody else may have refused first */
}

/* ---- the list of ended requests */

void request_free(struct request *r)
{
    document_unref(r->policy);
    document_unref(r->chain);
    for (size_t i = 0; i < CHAIN_ENVELOPES_MAX; i++)
        document_unref(r->envelopes[i]);
    message_free(r->record);
    free(r);
}

static void forget(struct request **at)
{
    struct request *r = *at;
    *at = r->next;
    request_free(r);
}

/* Only an approver can refuse, so the separate limit keeps a workload from displacing a refusal. */
void request_ended_trim(struct approval_state *b, uint64_t now_ms)
{
    size_t refused_count = 0, other_count = 0;
    for (struct request **at = &b->ended; *at != NULL;) {
        const struct request *r = *at;
        bool is_kept = false;
        if (r->refused_until_ms > now_ms)
            is_kept = refused_count++ < APPROVAL_STATE_REFUSED_MAX;
        else if (r->ended_ms + APPROVAL_STATE_ENDED_MS > now_ms)
            is_kept = other_count++ < APPROVAL_STATE_ENDED_MAX;

        if (is_kept)
            at = &(*at)->next;
        else
            forget(at);
    }
}

void request_ended_add(struct approval_state *b, struct request *r, uint64_t now_ms)
{
    r->has_ended = true;
    r->next = b->ended;
    b->ended = r;
    request_ended_trim(b, now_ms);
}

struct request *request_ended_find(const struct approval_state *b, const struct approval_context *c)
{
    struct request *r = b->ended;
    while (r != NULL && (r->ending == REQUEST_PENDING || !request_is_about(r, c)))
        r = r->next;
    return r;
}
