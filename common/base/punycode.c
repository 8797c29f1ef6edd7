/* punycode: implements the procedures in section 6 of RFC 3492. */
#include "common/base/punycode.h"
#include <string.h>

enum { BASE = 36, T_MIN = 1, T_MAX = 26, SKEW = 38, DAMP = 700, FIRST_BIAS = 72, FIRST_POINT = 0x80 };
#define LAST_POINT 0x10ffffu
#define DELTA_MAX ((uint64_t)LAST_POINT * (PUNYCODE_POINTS_MAX + 1))

static const char digits[] = "abcdefghijklmnopqrstuvwxyz0123456789";

static uint64_t adapt(uint64_t delta, size_t count, bool is_first)
{
    uint64_t k = 0;
    delta /= is_first ? DAMP : 2;
    delta += delta / count;
    for (; delta > (BASE - T_MIN) * T_MAX / 2; k += BASE)
        delta /= BASE - T_MIN;
    return k + (BASE - T_MIN + 1) * delta / (delta + SKEW);
}

static uint64_t threshold(uint64_t k, uint64_t bias)
{
    if (k <= bias)
        return T_MIN;
    return k >= bias + T_MAX ? T_MAX : k - bias;
}

/* ---- encoding */

struct output {
    char *at;
    size_t size, len;
};

static void put(struct output *out, char c)
{
    if (out->len < out->size)
        out->at[out->len] = c;
    out->len++;
}

static void put_number(struct output *out, uint64_t number, uint64_t bias)
{
    for (uint64_t k = BASE; number >= threshold(k, bias); k += BASE) {
        uint64_t t = threshold(k, bias);
        put(out, digits[t + (number - t) % (BASE - t)]);
        number = (number - t) / (BASE - t);
    }
    put(out, digits[number]);
}

static uint32_t least_from(const struct code_points *text, uint32_t from)
{
    uint32_t least = UINT32_MAX;
    for (size_t i = 0; i < text->count; i++)
        if (text->at[i] >= from && text->at[i] < least)
            least = text->at[i];
    return least;
}

size_t punycode_encode(const struct code_points *text, char *ret, size_t size)
{
    struct output out = {.size = size};
    uint64_t delta = 0, bias = FIRST_BIAS;
    out.at = ret;

    for (size_t i = 0; i < text->count; i++)
        if (text->at[i] < FIRST_POINT)
            put(&out, (char)text->at[i]);
    size_t basic = out.len, done = out.len;
    if (basic > 0)
        put(&out, '-');

    for (uint32_t point = FIRST_POINT; done < text->count; point++, delta++) {
        uint32_t next = least_from(text, point);
        delta += (uint64_t)(next - point) * (done + 1);
        point = next;

        for (size_t i = 0; i < text->count; i++) {
            delta += text->at[i] < point;
            if (text->at[i] != point)
                continue;
            put_number(&out, delta, bias);
            bias = adapt(delta, done + 1, done == basic);
            delta = 0;
            done++;
        }
    }
    return out.len;
}

/* ---- decoding */

static bool take_number(const char **at, uint64_t bias, uint64_t *ret)
{
    uint64_t number = 0, weight = 1;
    for (uint64_t k = BASE; **at != '\0' && weight <= DELTA_MAX; k += BASE) {
        const char *found = strchr(digits, *(*at)++);
        if (found == NULL)
            return false;
        uint64_t digit = (uint64_t)(found - digits);
        number += digit * weight;
        if (digit < threshold(k, bias)) {
            *ret = number;
            return true;
        }
        weight *= BASE - threshold(k, bias);
    }
    return false;
}

bool punycode_decode(const char *encoded, struct code_points *ret)
{
    const char *dash = strrchr(encoded, '-'), *at = dash != NULL ? dash + 1 : encoded;
    size_t basic = dash != NULL ? (size_t)(dash - encoded) : 0;
    uint64_t point = FIRST_POINT, position = 0, bias = FIRST_BIAS;
    if (basic > PUNYCODE_POINTS_MAX)
        return false;

    for (ret->count = 0; ret->count < basic; ret->count++)
        ret->at[ret->count] = (uint8_t)encoded[ret->count];

    while (*at != '\0') {
        uint64_t delta = 0;
        if (ret->count == PUNYCODE_POINTS_MAX || !take_number(&at, bias, &delta))
            return false;

        bias = adapt(delta, ret->count + 1, ret->count == basic);
        point += (position + delta) / (ret->count + 1);
        position = (position + delta) % (ret->count + 1);
        if (point > LAST_POINT)
            return false;

        memmove(ret->at + position + 1, ret->at + position, (ret->count - position) * sizeof(ret->at[0]));
        ret->at[position++] = (uint32_t)point;
        ret->count++;
    }
    return true;
}
