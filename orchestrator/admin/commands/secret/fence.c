/* fence: reserves, reads from the nodes that granted the number, and keeps rival commands from blocking each other. */
#include "orchestrator/admin/commands/secret/fence.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/rng.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include <poll.h>
#include <stdlib.h>

/* In its first attempts, a command that finds the next number taken lets the other command finish. */
#define POLITE_ATTEMPTS 6u
#define PAUSE_FIRST_MS 100u
#define PAUSE_DOUBLINGS_MAX 4u
#define COPY_MS 500 /* for a node that has refused a note to copy it from the majority */

void fence_init(struct fence *f, enum reserve_fence kind, uint64_t timeout_ms)
{
    *f = (struct fence){.kind = kind, .until_ms = clock_system_monotonic_ms() + timeout_ms};
}

int fence_retry_if_stale(int rc, struct err *err)
{
    return rc == ERR_STALE ? err_recode(err, ERR_BUSY) : rc;
}

static int read_from_granters(const struct fence *f, struct remote *r, const struct named *n, const bool *has_granted,
                              bool *has_listed, struct remote_secret *ret, struct err *err)
{
    if (f->reads_all_versions)
        TRY(remote_secret_get(r, n->owner, n->id, ret, has_listed, err));
    else
        TRY(remote_secret_get_latest(r, n->owner, n->id, ret, has_listed, err));

    size_t count = 0;
    for (size_t i = 0; i < r->count; i++)
        count += has_granted[i] && has_listed[i];
    if (count < r->majority)
        return err_set(err, ERR_BUSY, "too few of the nodes that reserved a number have listed the secret; try again");
    return 0;
}

int fence_reserve(struct fence *f, struct remote *r, const struct named *n, uint64_t least, uint64_t *ret_number,
                  struct remote_secret *ret_secret, struct err *err)
{
    bool *flags = alloc_zeroed(2 * r->count, sizeof(*flags));
    const struct remote_reservation wanted = {.owner = n->owner,
                                              .id = n->id,
                                              .least = max_u64(least, f->next_free),
                                              .fence = f->kind,
                                              .gives_way = f->pause_count < POLITE_ATTEMPTS,
                                              .has_granted = flags};
    *ret_secret = (struct remote_secret){.count = 0};

    int rc = remote_reserve(r, &wanted, &f->next_free, err);
    if (rc == 0) {
        *ret_number = f->next_free++;
        rc = read_from_granters(f, r, n, flags, flags + r->count, ret_secret, err);
    }
    free(flags);
    return fence_retry_if_stale(rc, err);
}

bool fence_was_hit_at(const struct remote_node *node)
{
    return node->answer != NULL && (node->err.code == ERR_STALE || node->err.code == ERR_BUSY);
}

bool fence_was_hit(const struct remote *r)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->is_voter && fence_was_hit_at(r->nodes[i]))
            return true;
    return false;
}

static size_t count_lacking(const struct remote *r)
{
    size_t count = 0;
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *node = r->nodes[i];
        const bool has_note = node->err.code == 0 || (node->answer != NULL && node->err.code == ERR_BUSY);
        count += node->is_voter && (node->roles & NODE_HSM) != 0 && !has_note;
    }
    return count;
}

int fence_publish(struct remote *r, struct bytes note, size_t fewest_nodes, struct err *err)
{
    const struct remote_batch batch = {.notes = &note, .count = 1, .wait = REMOTE_WAIT_ALL};
    struct remote_outcome outcome = {0};
    int rc = remote_publish(r, &batch, &outcome, err);
    if (outcome.has_majority && count_lacking(r) >= fewest_nodes && fence_was_hit(r)) {
        (void)poll(NULL, 0, COPY_MS);
        rc = remote_publish(r, &batch, NULL, err);
    }

    if (outcome.has_majority && count_lacking(r) < fewest_nodes)
        return 0;
    if (fence_was_hit(r))
        return err_recode(err, ERR_BUSY);
    return rc;
}

bool fence_pause(struct fence *f)
{
    if (clock_system_monotonic_ms() >= f->until_ms)
        return false;

    const struct rng rng = rng_system();
    const unsigned doublings = f->pause_count < PAUSE_DOUBLINGS_MAX ? f->pause_count : PAUSE_DOUBLINGS_MAX;
    const unsigned least_ms = PAUSE_FIRST_MS << doublings;
    uint16_t chance = 0;
    f->pause_count++;
    (void)!rng.fill(rng.arg, (uint8_t *)&chance, sizeof(chance));
    (void)poll(NULL, 0, (int)(least_ms + chance % least_ms));
    return true;
}
