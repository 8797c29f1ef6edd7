/* reseal_number: below level 4, looks for the puts and withdrawals that are under way. */
#include "orchestrator/admin/commands/secret/reseal/reseal_number.h"
#include "common/documents/withdrawal_request.h"
#include "orchestrator/admin/remote/remote_envelopes.h"
#include "orchestrator/admin/remote/remote_items.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "proto/level.h"
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define POLL_MS 250
#define POLLS 12u

/* It counts only a version that a majority lists, because one node could invent it. */
static int await_newer_version(struct remote *r, const struct envelope *old, struct err *err)
{
    bool is_found = false;
    for (unsigned i = 0; i < POLLS && !is_found; i++) {
        struct remote_envelopes list;
        (void)poll(NULL, 0, POLL_MS);
        int rc = remote_envelopes_list(r, old->owner, old->id, &list, err);
        for (size_t k = 0; k < list.count; k++)
            is_found |= list.at[k].generation > old->generation && list.at[k].holder_count >= r->majority;
        remote_envelopes_done(&list);
        TRY(rc);
    }
    if (is_found)
        return err_set(err, ERR_BUSY, "a new version was stored while it was opened");
    return 0;
}

static int check_not_withdrawn(struct remote *r, const struct envelope *old, struct err *err)
{
    struct withdrawal w = {.least_generation = 0};
    char topic[WITHDRAWAL_TOPIC_SIZE];
    memcpy(w.owner, old->owner, sizeof(w.owner));
    memcpy(w.envelope, old->id, sizeof(w.envelope));
    withdrawal_request_topic(&w, topic);

    struct remote_items items;
    int rc = remote_items_list(r, topic, true, &items, err);
    for (size_t i = 0; rc == 0 && i < items.count; i++) {
        if (withdrawal_request_open(r->network, items.at[i].body, &w, NULL) != 0)
            continue;

        const bool is_same_secret =
            memcmp(w.owner, old->owner, sizeof(w.owner)) == 0 && memcmp(w.envelope, old->id, sizeof(w.envelope)) == 0;
        if (is_same_secret && w.least_generation > old->generation)
            rc = err_set(err, ERR_REVOKED, "its owner has removed it, and the signer service has yet to enter that");
    }
    remote_items_done(&items);
    return rc;
}

int reseal_number_reserve(struct remote *r, const struct envelope *old, bool has_origin, uint64_t *ret_number,
                          struct err *err)
{
    struct remote_reservation wanted = {
        .owner = old->owner, .id = old->id, .least = old->generation + 1, .gives_way = !has_origin};
    int rc = remote_reserve(r, &wanted, ret_number, err);
    if (has_origin)
        return rc;

    if (rc == ERR_BUSY && *ret_number > wanted.least) {
        wanted.least = *ret_number;
        TRY(await_newer_version(r, old, err));
        TRY(remote_reserve(r, &wanted, ret_number, err));
        (void)fprintf(stderr,
                      "enfilade: warning: another command has reserved a number before %" PRIu64
                      ". If that is a `secret put` that is still running, repeat it afterwards. Raise the network to "
                      "level %u, where a reseal never replaces a newer value\n",
                      *ret_number, LEVEL_OWNER_RECORDS);
    } else if (rc != 0) {
        return rc;
    }

    return check_not_withdrawn(r, old, err);
}
