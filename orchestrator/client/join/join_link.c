/* join_link: keeps a remote without a login, and moves it from a founding root to that root's successor. */
#include "orchestrator/client/join/join_link.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/documents/shelf_roots.h"
#include <string.h>
#include <unistd.h>

#define EAGER_MS 600000u
#define LATER_PAUSE_S 5u
#define REPOST_MS HOUR_MS

const struct document *join_link_first_regular_root(const struct shelf *s)
{
    for (size_t i = 0; i < shelf_roots_count(s); i++)
        if (!shelf_roots_at(s, i)->root.is_founding)
            return shelf_roots_at(s, i);
    return NULL;
}

/* Nodes that were admitted by the first change do not know the founding root, and refuse its hash. After a failure the
 * old remote stays, and the next refresh tries again. */
static bool leave_founding_root(struct join_link *l)
{
    const struct document *root = join_link_first_regular_root(l->remote->shelf);
    struct invitation next;
    struct remote *r = NULL;
    struct err ignored = {0};
    if (root == NULL || hash_equal(root->hash, l->root_hash) ||
        invitation_from_shelf(l->remote->shelf, &next, &ignored) != 0)
        return false;

    memcpy(next.root_hash, root->hash, HASH_LEN);
    if (remote_open(&(struct remote_source){.invitation = &next, .is_quiet = true}, NULL, &r, &ignored) != 0)
        return false;

    remote_close(l->remote);
    l->remote = r;
    memcpy(l->root_hash, next.root_hash, HASH_LEN);
    return true;
}

int join_link_open(const struct invitation *invitation, struct join_link *ret, struct err *err)
{
    *ret = (struct join_link){.opened_ms = clock_system_monotonic_ms()};
    memcpy(ret->root_hash, invitation->root_hash, HASH_LEN);
    TRY(remote_open(&(struct remote_source){.invitation = invitation, .is_quiet = true}, NULL, &ret->remote, err));
    (void)leave_founding_root(ret);
    return 0;
}

void join_link_close(struct join_link *l)
{
    remote_close(l->remote);
    *l = (struct join_link){0};
}

int join_link_refresh(struct join_link *l, struct err *err)
{
    int rc = remote_sync(l->remote, err);
    if (leave_founding_root(l))
        rc = remote_sync(l->remote, err);
    return rc;
}

void join_link_pause(const struct join_link *l)
{
    (void)sleep(clock_system_monotonic_ms() - l->opened_ms < EAGER_MS ? 1 : LATER_PAUSE_S);
}

static void hash_state(const struct join_link *l, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("join-state");
    th_add(t, BYTES_OF(shelf_root(l->remote->shelf)->hash));
    th_add(t, BYTES_OF(shelf_roster(l->remote->shelf)->hash));
    th_finish(t, ret);
}

bool join_link_is_post_due(const struct join_link *l)
{
    uint8_t state[HASH_LEN];
    hash_state(l, state);
    return !hash_equal(state, l->posted_state) || clock_system_monotonic_ms() - l->posted_ms >= REPOST_MS;
}

void join_link_posted(struct join_link *l)
{
    hash_state(l, l->posted_state);
    l->posted_ms = clock_system_monotonic_ms();
}
