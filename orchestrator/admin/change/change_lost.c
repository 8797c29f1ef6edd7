/* change_lost: takes a later change with the same names for a repetition of the lost one. */
#include "orchestrator/admin/change/change_lost.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_names.h"
#include "orchestrator/admin/change/change_repair.h"
#include "orchestrator/client/remote/remote_items.h"
#include <stdio.h>

#define KEPT_MS (7 * DAY_MS)

/* ---- which changes have lost? */

static bool removes_successor(const struct change *c)
{
    const struct roster *before = &shelf_roster(c->base)->roster;
    const struct document *after = change_last_roster(c);
    for (const struct roster_node *n = before->nodes; n < before->nodes + before->count; n++)
        if (change_repair_is_incoming(before, n->name) && roster_find(after, bytes_str(n->name)) == NULL)
            return true;
    return false;
}

static struct lost_change summarize(const struct pending_change *p)
{
    struct description names = change_names_describe(p->change);
    if (shelf_roster(p->change->base) != NULL && removes_successor(p->change))
        description_add(&names, ", ", "in order to end a replacement, which may have finished since");

    struct lost_change lost = {.id = ""};
    WORDS_COPY(lost.id, p->change->id);
    WORDS_COPY(lost.names, names.text);
    WORDS_COPY(lost.signers, change_pending_signers(p).text);

    /* A lift or a renewal has no names. The signer service proposes an unsigned renewal again by itself. */
    if (lost.names[0] == '\0' && (lost.signers[0] != '\0' || change_lifts_halts(p->change))) {
        CLEANUP(buf_done) struct buf summary = {.max = CHANGE_MAX};
        change_pending_write_summary(p, &summary);
        WORDS_COPY_BYTES(lost.names, buf_view(&summary));
    }
    return lost;
}

/* Two edits of one policy have the same names. */
static bool has_same_policies(const struct change *a, const struct change *b)
{
    for (const struct change_document *d = a->documents; d < a->documents + a->document_count; d++) {
        const struct document *other = change_find(b, b->phase_count, d->next->type, d->next->name);
        if (d->next->type == DOCUMENT_POLICY && (other == NULL || !policy_draft_is_same(d->next, other)))
            return false;
    }
    return true;
}

/* A node that was away may list a change that was applied long before the lost one. */
static bool is_newly_applied(const struct pending_change *p)
{
    return change_pending_ending(p) == ENDING_APPLIED && p->is_listed_by_majority;
}

/* `c` is the lost change itself, or NULL if only its note is left. */
static bool is_repeated(const struct change_pending *list, const struct lost_change *lost, const struct change *c)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct pending_change *p = &list->at[i];
        const bool is_applied = is_newly_applied(p) && (c == NULL || has_same_policies(c, p->change));
        if ((is_applied || change_pending_is_open(p)) && str_equal(summarize(p).names, lost->names))
            return true;
    }
    return false;
}

/* Such a replacement was ended, or must be finished by hand. Its command would now remove the old node at once. */
static bool has_added_successor(const struct change *c, const struct shelf *live)
{
    const struct roster *before = &shelf_roster(c->base)->roster;
    for (size_t i = 0; i < before->count; i++) {
        const struct roster_node *n = change_repair_successor(c, before->nodes[i].name);
        if (n != NULL && (roster_find(shelf_roster(live), bytes_str(n->name)) != NULL ||
                          status_revokes(shelf_last_status(live), REVOKED_NODE, bytes_str(n->name))))
            return true;
    }
    return false;
}

static bool has_lost(const struct change_pending *list, const struct pending_change *p, const struct shelf *live)
{
    if (change_pending_ending(p) != ENDING_LOST || p->is_cancelled || !p->is_listed_by_majority)
        return false;
    if (shelf_roster(live) == NULL || shelf_last_status(live) == NULL || has_added_successor(p->change, live))
        return false;

    const struct lost_change lost = summarize(p);
    return lost.names[0] != '\0' && !is_repeated(list, &lost, p->change);
}

/* ---- the notes */

static bool has_note(const struct change_pending *list, const char *id)
{
    for (size_t i = 0; i < list->lost_count; i++)
        if (str_equal(list->lost[i].id, id))
            return true;
    return false;
}

static int record(struct remote *r, const struct change_pending *list, const struct pending_change *p, struct err *err)
{
    const struct lost_change own = summarize(p);
    char topic[sizeof(CHANGE_LOST_PREFIX) + CHANGE_ID_LEN], body[sizeof(own)];
    for (size_t i = 0; is_newly_applied(p) && i < list->lost_count; i++) {
        (void)snprintf(topic, sizeof(topic), CHANGE_LOST_PREFIX "%s", list->lost[i].id);
        if (str_equal(list->lost[i].names, own.names))
            TRY(remote_items_delete(r, topic, list->lost[i].item_hash, err));
    }
    if (list->lost_count == CHANGE_LOST_MAX || has_note(list, own.id) || !has_lost(list, p, r->shelf))
        return 0;

    (void)snprintf(topic, sizeof(topic), CHANGE_LOST_PREFIX "%s", own.id);
    (void)snprintf(body, sizeof(body), "%s\n%s\n", own.names, own.signers);
    const struct msg_item note = {
        .topic = bytes_str(topic), .body = bytes_str(body), .expires_ms = clock_system_now_ms() + KEPT_MS};
    return remote_items_put(r, &note, err);
}

void change_lost_record_and_mark(struct remote *r, const struct change_pending *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct pending_change *p = &list->at[i];
        struct err ignored = {.code = 0};
        if (!change_pending_is_finished(r, p))
            continue;
        if (record(r, list, p, &ignored) != 0 || change_pending_mark_finished(r, p, &ignored) != 0)
            return;
    }
}

/* ---- words */

static struct description describe(struct lost_change lost)
{
    return printed_text(
        "change %s was not applied, because the network has changed in another way. It concerned: %s. "
        "Signed by: %s. If it is still wanted, its proposer runs their command again, and the others sign "
        "again",
        lost.id, lost.names, lost.signers[0] != '\0' ? lost.signers : "nobody");
}

/* The note is not signed, and one that release 0.9 has stored may be about an applied change. So the change
 * itself decides, for as long as the nodes have it. */
static bool is_note_true(struct remote *r, const struct shelf *live, const char *id)
{
    CLEANUP(change_pending_done) struct change_pending one = {.count = 0};
    if (change_pending_read_one(r, live, id, &one, &(struct err){0}) != 0)
        return false;
    return one.count == 0 || (change_pending_ending(one.at) == ENDING_LOST && !one.at->is_cancelled);
}

void change_lost_each(struct remote *r, const struct change_pending *list, const struct shelf *live,
                      void (*visit)(void *arg, const char *text), void *arg)
{
    for (size_t i = 0; i < list->lost_count; i++)
        if (!is_repeated(list, &list->lost[i], NULL) && is_note_true(r, live, list->lost[i].id))
            visit(arg, describe(list->lost[i]).text);

    /* No status key has marked these yet. */
    for (size_t i = 0; i < list->count; i++) {
        const struct pending_change *p = &list->at[i];
        const bool is_recent = p->change->created_ms + KEPT_MS > clock_system_now_ms();
        if (is_recent && !has_note(list, p->change->id) && has_lost(list, p, live))
            visit(arg, describe(summarize(p)).text);
    }
}
