/* change_claim: reads and stores the claims at the nodes. */
#include "orchestrator/admin/change/change_claim.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/client/remote/remote_items.h"
#include <stdio.h>
#include <string.h>

#define TOPIC_SIZE 64u

static void topic_of(const struct change *c, char ret[TOPIC_SIZE])
{
    (void)snprintf(ret, TOPIC_SIZE, "change/%s" CHANGE_CLAIM_TOPIC, c->id);
}

/* Returns the highest status version among the claims for p's next phase, or 0. */
static int highest_claim(struct remote *r, const struct pending_change *p, uint64_t *ret_version, struct err *err)
{
    struct change_progress progress = change_progress_of(&p->signatures, r->shelf); /* ignores a cancellation */
    *ret_version = 0;
    if (!change_progress_can_be_applied(&progress))
        return 0;

    CLEANUP(remote_items_done) struct remote_items items;
    char topic[TOPIC_SIZE];
    topic_of(p->change, topic);
    TRY(remote_items_list(r, topic, true, &items, err));

    for (size_t i = 0; i < items.count; i++) {
        struct change_claim claim;
        if (change_claim_open(p->change, shelf_root(r->shelf), items.at[i].body, &claim) != 0 ||
            claim.phase != progress.phases_done + 1)
            continue;

        bool is_abandoned =
            p->progress.state == CHANGE_CANCELLED && claim.time_ms + CHANGE_CLAIM_HOLD_MS < clock_system_now_ms();
        if (!is_abandoned && claim.status_version > *ret_version)
            *ret_version = claim.status_version;
    }
    return 0;
}

int change_claim_find(struct remote *r, const struct change_pending *pending, const struct pending_change **ret,
                      struct err *err)
{
    uint64_t highest = 0;
    *ret = NULL;
    for (size_t i = 0; i < pending->count; i++) {
        uint64_t version = 0;
        TRY(highest_claim(r, &pending->at[i], &version, err));
        if (version > highest) {
            highest = version;
            *ret = &pending->at[i];
        }
    }
    return 0;
}

static bool is_same_change(const struct change *a, const struct change *b)
{
    return hash_equal(a->hash, b->hash);
}

static int check_turn(struct remote *r, const struct change_pending *pending, const struct change *c, struct err *err)
{
    const struct pending_change *claimed = NULL;
    TRY(change_claim_find(r, pending, &claimed, err));
    if (claimed != NULL && is_same_change(claimed->change, c))
        return 0;
    if (claimed != NULL)
        return err_set(err, ERR_BUSY, "change %s has begun to be applied, and must be finished first",
                       claimed->change->id);

    for (size_t i = 0; i < pending->count; i++)
        if (is_same_change(pending->at[i].change, c) && pending->at[i].progress.state == CHANGE_CANCELLED)
            return err_set(err, ERR_CANCELLED, "the change was cancelled");
    return 0;
}

static int put_claim(struct remote *r, const struct change *c, const struct change_claim *claim, struct err *err)
{
    char topic[TOPIC_SIZE];
    topic_of(c, topic);

    CLEANUP(buf_done) struct buf note = {0};
    TRY(change_claim_sign(c, claim, &r->key->signer, &note, err));
    return remote_items_put(r, &(struct msg_item){.topic = bytes_str(topic), .body = buf_view(&note)}, err);
}

/* The claims of a phase that fails again and again would otherwise use up the status key's quota of items. */
static void delete_earlier_claims(struct remote *r, const struct change *c, const struct change_claim *newest)
{
    char topic[TOPIC_SIZE];
    topic_of(c, topic);
    CLEANUP(remote_items_done) struct remote_items items;
    struct err ignored = {.code = 0};
    if (remote_items_list(r, topic, true, &items, &ignored) != 0)
        return;

    for (size_t i = 0; i < items.count; i++) {
        struct change_claim claim;
        const bool is_same_phase =
            change_claim_open(c, shelf_root(r->shelf), items.at[i].body, &claim) == 0 && claim.phase == newest->phase;
        if (is_same_phase && claim.status_version < newest->status_version)
            (void)!remote_items_delete(r, topic, items.at[i].hash, &ignored);
    }
}

int change_claim_take(struct remote *r, const struct change_signatures *s, size_t phase, uint64_t status_version,
                      struct err *err)
{
    struct change_progress progress = change_progress_of(s, r->shelf);
    if (!change_progress_can_be_applied(&progress) || progress.phases_done != phase)
        return err_set(err, ERR_STALE, "the network's documents changed in the meantime");

    CLEANUP(change_pending_done) struct change_pending pending = {.count = 0};
    TRY(change_pending_read(r, r->shelf, &pending, err));
    TRY(check_turn(r, &pending, s->change, err));

    /* The list lacks a change that was finished since the last sync, so look for its documents. */
    const uint64_t change_count = r->change_count;
    TRY(remote_sync(r, err));
    if (r->change_count != change_count)
        return err_set(err, ERR_STALE, "another signer was faster");

    /* Posting it with a status key keeps its author from deleting a change that others may have to finish. */
    if (phase == 0)
        TRY(change_pending_post(r, s, err));
    const struct change_claim claim = {phase + 1, status_version, clock_system_now_ms()};
    TRY(put_claim(r, s->change, &claim, err));

    /* If the reservation still holds, every later signer will read the claim and finish this change first. */
    const int rc = remote_reserve_again(r, err);
    if (rc == ERR_BUSY)
        return err_set(err, ERR_STALE, "another signer was faster");
    TRY(rc);

    delete_earlier_claims(r, s->change, &claim);
    return 0;
}
