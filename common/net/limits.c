/* limits: keeps token buckets for each address. */
#include "common/net/limits.h"
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include <stdlib.h>
#include <string.h>

enum use { BEGINS, DOCUMENTS, ARRIVALS, HANDSHAKES, USES };

struct bucket {               /* holds one minute's tokens; a zeroed bucket is full */
    uint64_t spent, since_ms; /* spent: in requests × MINUTE_MS */
};

struct source {
    uint8_t prefix[16];
    unsigned connections;
    uint64_t last_retry_ms; /* the retry time that the last refused request was given */
    struct bucket buckets[USES];
};

struct limits {
    unsigned connections_max, per_address, per_minute[USES];
    unsigned connections;
    unsigned count;
    struct source at[LIMITS_ADDRESSES_MAX];
};

struct limits *limits_new(unsigned connections, unsigned per_address, unsigned begins_per_minute)
{
    struct limits *l = calloc(1, sizeof(*l));
    if (l != NULL) {
        l->connections_max = connections;
        l->per_address = per_address;
        l->per_minute[BEGINS] = begins_per_minute;
        l->per_minute[DOCUMENTS] = begins_per_minute;
        l->per_minute[ARRIVALS] = begins_per_minute;
        l->per_minute[HANDSHAKES] = LIMITS_HANDSHAKES;
    }
    return l;
}

void limits_free(struct limits *l)
{
    free(l);
}

/* An IPv6 address counts as its /64, because one host can use every address in that network to evade the limits. */
void limits_source(const uint8_t address[16], uint8_t ret[16])
{
    static const uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
    memcpy(ret, address, 16);
    if (memcmp(address, mapped, sizeof(mapped)) != 0)
        memset(ret + 8, 0, 8);
}

/* Refills the bucket and returns the number of whole tokens in it. */
static uint64_t refill(struct bucket *b, unsigned per_minute, uint64_t now_ms)
{
    uint64_t passed = now_ms > b->since_ms ? now_ms - b->since_ms : 0;
    uint64_t earned = min_u64(passed, UINT32_MAX) * per_minute;
    b->spent = b->spent > earned ? b->spent - earned : 0;
    b->since_ms = now_ms;

    uint64_t size = (uint64_t)per_minute * MINUTE_MS;
    return b->spent < size ? (size - b->spent) / MINUTE_MS : 0;
}

static bool take(struct bucket *b, unsigned per_minute, uint64_t now_ms)
{
    if (refill(b, per_minute, now_ms) == 0)
        return false;
    b->spent += MINUTE_MS;
    return true;
}

/* An entry is idle even if its handshake buckets are not full. Otherwise unauthenticated peers could fill the table. */
static bool is_idle(const struct limits *l, struct source *a, uint64_t now_ms)
{
    unsigned full = l->per_minute[BEGINS];
    return a->connections == 0 && refill(&a->buckets[BEGINS], full, now_ms) == full &&
           refill(&a->buckets[DOCUMENTS], full, now_ms) == full;
}

static struct source *find(struct limits *l, const uint8_t address[16])
{
    uint8_t prefix[16];
    limits_source(address, prefix);
    for (unsigned i = 0; i < l->count; i++)
        if (memcmp(l->at[i].prefix, prefix, sizeof(prefix)) == 0)
            return &l->at[i];
    return NULL;
}

/* In a full table, it takes the idle entry that connected least recently. A busy entry is never replaced, so a peer
 * with many addresses cannot reset the Begins that one of them has used. */
static struct source *take_entry(struct limits *l, uint64_t now_ms)
{
    if (l->count < LIMITS_ADDRESSES_MAX)
        return &l->at[l->count++];

    struct source *oldest = NULL;
    for (struct source *a = l->at; a < l->at + l->count; a++)
        if ((oldest == NULL || a->buckets[HANDSHAKES].since_ms < oldest->buckets[HANDSHAKES].since_ms) &&
            is_idle(l, a, now_ms))
            oldest = a;
    return oldest;
}

static struct source *find_or_add(struct limits *l, const uint8_t address[16], uint64_t now_ms)
{
    struct source *a = find(l, address);
    if (a != NULL)
        return a;

    a = take_entry(l, now_ms);
    if (a != NULL) {
        *a = (struct source){.connections = 0};
        limits_source(address, a->prefix);
    }
    return a;
}

static bool may_connect(const struct limits *l, struct source *a, uint64_t now_ms)
{
    return a->connections < l->per_address && refill(&a->buckets[HANDSHAKES], LIMITS_HANDSHAKES, now_ms) > 0;
}

bool limits_connect(struct limits *l, const uint8_t address[16], uint64_t now_ms)
{
    if (l->connections >= l->connections_max)
        return false;
    struct source *a = find_or_add(l, address, now_ms);
    if (a == NULL || !may_connect(l, a, now_ms))
        return false;

    a->connections++;
    l->connections++;
    return true;
}

bool limits_lack_room(struct limits *l, const uint8_t address[16], uint64_t now_ms)
{
    struct source *a = find(l, address);
    return l->connections >= l->connections_max && (a == NULL || may_connect(l, a, now_ms));
}

bool limits_lack_own_room(struct limits *l, const uint8_t address[16], uint64_t now_ms)
{
    struct source *a = find(l, address);
    return a != NULL && a->connections >= l->per_address &&
           refill(&a->buckets[HANDSHAKES], LIMITS_HANDSHAKES, now_ms) > 0;
}

void limits_disconnect(struct limits *l, const uint8_t address[16])
{
    struct source *a = find(l, address);
    if (a != NULL && a->connections > 0) {
        a->connections--;
        l->connections--;
    }
}

static bool spend(struct limits *l, const uint8_t address[16], enum use use, uint64_t now_ms)
{
    struct source *a = find_or_add(l, address, now_ms);
    return a != NULL && take(&a->buckets[use], l->per_minute[use], now_ms);
}

/* Gives each refused request a later retry time than the previous one, so that they do not all retry for one token. */
static uint64_t schedule_retry(struct limits *l, const uint8_t address[16], enum use use, uint64_t now_ms)
{
    struct source *a = find(l, address);
    uint64_t ahead_ms = a != NULL && a->last_retry_ms > now_ms ? a->last_retry_ms - now_ms : 0;
    uint64_t ms = min_u64(ahead_ms, LIMITS_BOOKED_MS) + MINUTE_MS / l->per_minute[use] + 1;
    if (a != NULL)
        a->last_retry_ms = now_ms + ms;
    return ms;
}

bool limits_begin(struct limits *l, const uint8_t address[16], uint64_t now_ms, uint64_t *ret_retry_ms)
{
    bool is_within = spend(l, address, BEGINS, now_ms);
    *ret_retry_ms = is_within ? MINUTE_MS / l->per_minute[BEGINS] + 1 : schedule_retry(l, address, BEGINS, now_ms);
    return is_within;
}

bool limits_documents(struct limits *l, const uint8_t address[16], uint64_t now_ms)
{
    return spend(l, address, DOCUMENTS, now_ms);
}

uint64_t limits_documents_retry_ms(struct limits *l, const uint8_t address[16], uint64_t now_ms)
{
    return schedule_retry(l, address, DOCUMENTS, now_ms);
}

bool limits_arrival(struct limits *l, const uint8_t address[16], uint64_t now_ms)
{
    return spend(l, address, ARRIVALS, now_ms);
}

void limits_refund_arrival(struct limits *l, const uint8_t address[16])
{
    struct source *a = find(l, address);
    if (a != NULL)
        a->buckets[ARRIVALS].spent -= min_u64(a->buckets[ARRIVALS].spent, MINUTE_MS);
}

void limits_failed(struct limits *l, const uint8_t address[16], uint64_t now_ms)
{
    struct source *a = find_or_add(l, address, now_ms);
    if (a == NULL)
        return;

    (void)refill(&a->buckets[HANDSHAKES], LIMITS_HANDSHAKES, now_ms);
    /* May go into debt, since many connections can enter on the last token. */
    a->buckets[HANDSHAKES].spent += MINUTE_MS;
}
