/* speed: keeps a slowly falling maximum of the times of each kind of request. */
#include "node/token/speed.h"
#include "common/base/minmax.h"

static enum speed_kind kind_of(enum message_type reply)
{
    if (reply == MESSAGE_TOKEN_ANSWER)
        return SPEED_RELEASE;
    return reply == MESSAGE_TOKEN_SIGNATURE ? SPEED_SIGNATURE : SPEED_OTHER;
}

/* The estimate rises only after two slow answers in a row, so that one outage does not delay finding the next. */
void speed_add(struct speed *s, enum message_type reply, uint64_t took_ms)
{
    struct speed_estimate *e = &s->of[kind_of(reply)];
    uint64_t sample_ms = min_u64(max_u64(took_ms, 1), SPEED_SAMPLE_MAX_MS);
    uint64_t confirmed_ms = e->last_ms != 0 ? min_u64(e->last_ms, sample_ms) : sample_ms;

    e->usual_ms = max_u64(confirmed_ms, e->usual_ms * 7 / 8);
    e->last_ms = sample_ms;
}

/* Until the first release, the requests of the node's start stand in for it. They include a login, so they are
 * slower. */
uint64_t speed_request_ms(const struct speed *s)
{
    enum speed_kind longest = s->of[SPEED_RELEASE].usual_ms != 0 ? SPEED_RELEASE : SPEED_OTHER;
    return max_u64(s->of[longest].usual_ms, s->of[SPEED_SIGNATURE].usual_ms);
}

uint64_t speed_timeout_ms(const struct speed *s, uint64_t least_ms)
{
    return max_u64(least_ms, SPEED_MARGIN * speed_request_ms(s));
}
