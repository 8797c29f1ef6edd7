/* approval_notes: stores the approvers' signed notes, and counts those that apply to a request. */
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "node/approvals/approval_internal.h"
#include <stdlib.h>
#include <string.h>

static bool is_answer(const struct approval *a)
{
    return a->kind == APPROVAL_YES || a->kind == APPROVAL_NO;
}

static bool has_same_signer(const struct approval *a, const struct approval *b)
{
    return memcmp(a->signer.public, b->signer.public, ED25519_PUBLIC_LEN) == 0;
}

static bool is_about(const struct approval *a, enum approval_kind kind, const uint8_t subject[HASH_LEN])
{
    return a->kind == kind && hash_equal(a->subject, subject);
}

static struct row_key key_of(const struct approval *a)
{
    struct row_key key = {.kind = ROW_NOTE};
    struct th *t = th_begin("note");
    th_add(t, BYTES_OF(a->hash));
    th_add(t, BYTES_OF(a->signer.public));
    th_finish(t, key.hash);
    return key;
}

static void remove_entry(struct approval_entry **at)
{
    struct approval_entry *p = *at;
    *at = p->next;
    free(p);
}

/* ---- counting */

static bool withdraws(const struct approval *a, const struct approval *standing)
{
    return is_about(a, APPROVAL_WITHDRAWAL, standing->subject) && str_equal(a->policy, standing->policy);
}

bool approval_state_is_withdrawn(const struct approval_state *b, const struct approval *standing)
{
    if (mutant("STANDING_WITHDRAWN"))
        return false;

    for (const struct approval_entry *p = b->notes; p != NULL; p = p->next)
        if (withdraws(&p->a, standing))
            return true;
    return false;
}

void approval_state_tally(const struct approval_state *b, const struct approval_context *c, uint64_t now_ms,
                          struct approval_tally *tally)
{
    for (const struct approval_entry *p = b->notes; p != NULL; p = p->next)
        if (is_answer(&p->a))
            approval_tally_add(c, approval_state_status(b), now_ms, &p->a, tally);
}

bool approval_state_standing(const struct approval_state *b, const struct approval_context *c, uint64_t now_ms,
                             struct approval_tally *ret)
{
    bool found = false;
    for (const struct approval_entry *p = b->notes; p != NULL; p = p->next) {
        if (p->a.kind != APPROVAL_STANDING)
            continue;
        uint64_t share = approval_uses_for_node(&p->a, b->node->config->name);
        if (share == 0 || approval_check(c, approval_state_status(b), now_ms, &p->a, NULL) != 0 ||
            approval_state_is_withdrawn(b, &p->a))
            continue;

        struct approval_tally tally = {.count = 0};
        for (const struct approval_entry *other = p; other != NULL; other = other->next)
            if (is_about(&other->a, APPROVAL_STANDING, p->a.subject))
                approval_tally_add(c, approval_state_status(b), now_ms, &other->a, &tally);
        if (tally.count < c->terms->count)
            continue;

        *ret = tally;
        found = true;
        if (p->used < share)
            break;
    }
    return found;
}

/* ---- adding and removing */

/* The first withdrawal of a standing approval is exempt from the limits, because refusing it would leave that
 * approval valid. */
static bool is_first_withdrawal(const struct approval_state *b, const struct approval *a)
{
    for (const struct approval_entry *p = b->notes; p != NULL; p = p->next)
        if (p->a.kind == APPROVAL_STANDING && withdraws(a, &p->a))
            return a->expires_ms >= p->a.expires_ms && !approval_state_is_withdrawn(b, &p->a);
    return false;
}

static int ensure_space(struct approval_state *b, const struct approval *a, struct err *err)
{
    struct approval_entry **oldest = NULL;
    size_t all = 0, own = 0;
    for (struct approval_entry **at = &b->notes; *at != NULL; at = &(*at)->next, all++) {
        const struct approval *stored = &(*at)->a;
        if (!has_same_signer(stored, a))
            continue;
        own++;
        if (is_answer(stored) && (oldest == NULL || stored->issued_ms < (*oldest)->a.issued_ms))
            oldest = at;
    }

    if ((all < APPROVAL_STATE_NOTES_MAX && own < APPROVAL_STATE_NOTES_PER_PERSON) || is_first_withdrawal(b, a))
        return 0;
    if (oldest == NULL)
        return err_set(err, ERR_FULL,
                       "the node stores %zu notes, of which %zu are yours; retry after some have expired", all, own);

    /* Only this approver's own oldest answer is dropped, so that nobody can displace another person's notes. */
    struct row_key key = key_of(&(*oldest)->a);
    approval_table_delete(b->node, &key);
    remove_entry(oldest);
    return 0;
}

static int append(struct approval_state *b, const struct approval *a, const struct approval **ret)
{
    struct approval_entry **end = &b->notes, *p = calloc(1, sizeof(*p));
    if (p == NULL)
        return ERR_NOMEM;

    p->a = *a;
    for (; *end != NULL; end = &(*end)->next)
        if (is_about(&(*end)->a, APPROVAL_STANDING, a->subject))
            p->used = (*end)->used; /* all signatures of a standing approval have the same count */
    *end = p;
    *ret = &p->a;
    return 0;
}

int approval_notes_add(struct approval_state *b, const struct approval *a, const struct approval **ret, struct err *err)
{
    *ret = NULL;
    for (const struct approval_entry *p = b->notes; p != NULL; p = p->next)
        if (has_same_signer(&p->a, a) && hash_equal(p->a.hash, a->hash))
            return 0;

    TRY(ensure_space(b, a, err));
    if (append(b, a, ret) != 0)
        return err_nomem(err);
    return 0;
}

int approval_notes_save(struct approval_state *b, const struct approval *a, approval_table_done done, void *arg,
                        struct row_job **ret)
{
    struct row_key key = key_of(a);
    CLEANUP(buf_done) struct buf value;
    buf_init(&value, ED25519_PUBLIC_LEN + APPROVAL_MAX);
    buf_put(&value, BYTES_OF(a->signer.public));
    approval_note(a, &value);
    if (!buf_ok(&value))
        return ERR_NOMEM;
    return approval_table_write(b->node, &key, a->expires_ms, buf_view(&value), done, arg, ret);
}

int approval_notes_load(struct approval_state *b, struct bytes value)
{
    struct cursor c = {value};
    struct bytes key;
    struct approval a;
    int rc = cursor_take(&c, ED25519_PUBLIC_LEN, &key);
    if (rc == 0)
        rc = approval_open(c.left, key.p, &a, NULL);

    if (rc != 0)
        return rc == ERR_NOMEM ? rc : ERR_INTEGRITY;

    const struct approval *kept = NULL;
    return append(b, &a, &kept);
}

static bool approves_any(const struct approval *a, const struct request *list)
{
    while (list != NULL && !is_about(a, APPROVAL_YES, list->c.asked.subject))
        list = list->next;
    return list != NULL;
}

/* An expired approval no longer counts, but its request's ending names it. */
static bool is_needed(const struct approval_state *b, const struct approval *a, uint64_t now_ms)
{
    const uint64_t end_ms = a->expires_ms + (is_answer(a) ? APPROVAL_STATE_LINGER_MS : 0);
    return end_ms > now_ms || approves_any(a, b->requests) || approves_any(a, b->ended);
}

void approval_notes_expire(struct approval_state *b, uint64_t now_ms)
{
    for (struct approval_entry **at = &b->notes; *at != NULL;)
        if (!is_needed(b, &(*at)->a, now_ms))
            remove_entry(at);
        else
            at = &(*at)->next;
}
