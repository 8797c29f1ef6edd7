/* census: envelopes by their step of expiry. */
#include "node/documents/census.h"

static void keep_first(uint64_t *first_ms, uint64_t ms)
{
    if (*first_ms == 0 || ms < *first_ms)
        *first_ms = ms;
}

void census_add(struct census *c, const struct card *newest)
{
    struct census_step *s = &c->steps[expiry_step(newest->issued_ms, newest->expires_ms, c->now_ms)];
    keep_first(&c->first_end_ms, newest->expires_ms);
    if (s->count < CENSUS_NAMED)
        s->named[s->count] = *newest;
    else
        keep_first(&s->first_end_ms, newest->expires_ms);
    s->count++;
}

bool census_has_endings(const struct census *c)
{
    return c != NULL && c->is_source;
}

void census_each_ending(const struct census *c,
                        void (*ending)(void *arg, const struct expiry_item *i, enum expiry_step step), void *arg)
{
    for (enum expiry_step step = EXPIRY_OVER; step != EXPIRY_FAR; step--) {
        const struct census_step *s = &c->steps[step];
        for (size_t i = 0; i < s->count && i < CENSUS_NAMED; i++) {
            char id[2 * ENVELOPE_ID_LEN + 1];
            hex_encode(BYTES_OF(s->named[i].id), id);
            ending(arg, &(struct expiry_item){"envelope", id, s->named[i].generation, s->named[i].expires_ms}, step);
        }
        if (s->count > CENSUS_NAMED)
            ending(arg, &(struct expiry_item){EXPIRY_ENVELOPE_MORE, "", s->count - CENSUS_NAMED, s->first_end_ms},
                   step);
    }
}
