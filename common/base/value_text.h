/* value_text: short texts of values, for use as the argument of a call.
 *
 *     return err_set(err, ERR_EXPIRED, "it expired at %s", time_text(expires_ms).text);
 *
 * The text lasts until the end of the statement. To keep it longer, keep the struct. Not for secrets. */
#ifndef ENFILADE_BASE_VALUE_TEXT_H
#define ENFILADE_BASE_VALUE_TEXT_H

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include <inttypes.h>
#include <stdio.h>

#define VALUE_TEXT_BYTES_MAX 64u

struct value_text {
    char text[2 * VALUE_TEXT_BYTES_MAX + 1];
};

/* Of the first VALUE_TEXT_BYTES_MAX bytes, in lower case. */
static inline struct value_text hex_text(struct bytes data)
{
    struct value_text v;
    hex_encode(BYTES(data.p, min_size(data.len, VALUE_TEXT_BYTES_MAX)), v.text);
    return v;
}

static inline struct value_text time_text(uint64_t ms)
{
    struct value_text v;
    clock_text(ms, v.text);
    return v;
}

static inline struct value_text number_text(uint64_t number)
{
    struct value_text v;
    (void)snprintf(v.text, sizeof(v.text), "%" PRIu64, number);
    return v;
}

#endif
