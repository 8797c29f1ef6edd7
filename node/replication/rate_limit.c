/* rate_limit: limits the requests of each member and of each unauthenticated connection.
 *
 * Each has a limit of its own, because one peer could use up a shared limit. A member above its limit is answered with
 * BUSY and retries later. */
#include "common/base/minmax.h"
#include "node/replication/inside.h"

#define REFILL_MS_MAX 60000u /* prevents overflow */

/* Finds the connection's counter, or replaces the oldest one. */
static struct stranger *stranger_of(struct mesh *m, uint64_t guest)
{
    struct stranger *oldest = &m->strangers[0];
    for (size_t i = 0; i < MESH_STRANGERS_MAX; i++) {
        struct stranger *s = &m->strangers[i];
        if (s->since_ms != 0 && s->guest == guest)
            return s;
        if (s->since_ms < oldest->since_ms)
            oldest = s;
    }

    *oldest = (struct stranger){.guest = guest};
    return oldest;
}

bool rate_limit_unauthenticated(struct mesh *m, uint64_t guest)
{
    struct stranger *s = stranger_of(m, guest);
    uint64_t now = mesh_now(m);
    if (s->since_ms == 0 || now - s->since_ms >= 1000)
        *s = (struct stranger){.guest = guest, .since_ms = now};
    return ++s->count <= MESH_STRANGER_PER_S;
}

/* A token bucket that holds one second's allowance. *left is in thousandths, so each millisecond adds per_s. */
static void refill(int64_t *left, uint64_t ms, int64_t per_s)
{
    *left += (int64_t)min_u64(ms, REFILL_MS_MAX) * per_s;
    if (*left > 1000 * per_s)
        *left = 1000 * per_s;
}

bool rate_limit_member(struct mesh *m, struct member *o, size_t len, unsigned cost)
{
    uint64_t now = mesh_now(m), ms = o->earned_ms == 0 ? REFILL_MS_MAX : now - o->earned_ms;
    refill(&o->bytes_left, ms, MESH_BYTES_PER_S);
    refill(&o->requests_left, ms, MESH_REQUESTS_PER_S);
    o->earned_ms = now;

    if (o->serving >= MESH_SERVING_MAX || o->bytes_left < (int64_t)len * 1000 ||
        o->requests_left < (int64_t)cost * 1000)
        return false;

    o->bytes_left -= (int64_t)len * 1000;
    o->requests_left -= (int64_t)cost * 1000;
    return true;
}
