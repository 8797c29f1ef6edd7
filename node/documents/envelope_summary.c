/* envelope_summary: groups envelopes by how soon they expire. */
#include "node/documents/envelope_summary.h"

#include "common/base/value_text.h"

static void keep_earliest(uint64_t *first_ms, uint64_t ms)
{
    if (*first_ms == 0 || ms < *first_ms)
        *first_ms = ms;
}

void envelope_summary_add(struct envelope_summary *c, const struct envelope_record *newest)
{
    struct envelope_summary_step *s = &c->steps[expiry_step(newest->issued_ms, newest->expires_ms, c->now_ms)];
    keep_earliest(&c->first_end_ms, newest->expires_ms);

    if (s->count < ENVELOPE_SUMMARY_LISTED)
        s->listed[s->count] = *newest;
    else
        keep_earliest(&s->first_end_ms, newest->expires_ms);
    s->count++;
}

bool envelope_summary_covers_expiry(const struct envelope_summary *c)
{
    return c != NULL && c->receives_renewals;
}

void envelope_summary_each_expiring(const struct envelope_summary *c,
                                    void (*expiring)(void *arg, const struct expiry_item *i, enum expiry_step step),
                                    void *arg)
{
    for (enum expiry_step step = EXPIRY_OVER; step != EXPIRY_FAR; step--) {
        const struct envelope_summary_step *s = &c->steps[step];
        for (size_t i = 0; i < s->count && i < ENVELOPE_SUMMARY_LISTED; i++) {
            expiring(arg,
                     &(struct expiry_item){"envelope", hex_text(BYTES_OF(s->listed[i].id)).text,
                                           s->listed[i].generation, s->listed[i].expires_ms},
                     step);
        }

        if (s->count > ENVELOPE_SUMMARY_LISTED)
            expiring(
                arg,
                &(struct expiry_item){EXPIRY_ENVELOPE_MORE, "", s->count - ENVELOPE_SUMMARY_LISTED, s->first_end_ms},
                step);
    }
}
