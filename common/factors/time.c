/* time: requires that the node's current time is in a weekly window. */
#include "common/factors/time.h"
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include <string.h>

#define DAY_MINUTES 1440u
#define DAYS_ALL 0x7fu

struct raw_time {
    unsigned *days;
    unsigned days_count;
    char *from, *to, *zone;
};
static const cyaml_strval_t day_names[] = {{"mon", 0}, {"tue", 1}, {"wed", 2}, {"thu", 3},
                                           {"fri", 4}, {"sat", 5}, {"sun", 6}};
static const cyaml_schema_value_t day_value = {CYAML_VALUE_ENUM(CYAML_FLAG_STRICT, unsigned, day_names, 7)};
static const cyaml_schema_field_t time_fields[] = {
    CYAML_FIELD_SEQUENCE("days", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_time, days, &day_value, 1, 7),
    FIELD_TEXT("from", struct raw_time, from),
    FIELD_TEXT("to", struct raw_time, to),
    FIELD_TEXT_OPTIONAL("zone", struct raw_time, zone),
    CYAML_FIELD_END,
};

/* Reads "HH:MM" as minutes since midnight. */
static bool minute_parse(const char *text, unsigned max, unsigned *ret)
{
    if (strlen(text) != 5 || text[2] != ':')
        return false;
    for (size_t i = 0; i < 5; i++)
        if (i != 2 && (text[i] < '0' || text[i] > '9'))
            return false;

    unsigned hour = (unsigned)(text[0] - '0') * 10 + (unsigned)(text[1] - '0');
    unsigned minute = (unsigned)(text[3] - '0') * 10 + (unsigned)(text[4] - '0');
    *ret = hour * 60 + minute;
    return minute < 60 && *ret <= max;
}

static int read_window(struct reader *r, const void *raw, void *ret_terms)
{
    const struct raw_time *t = raw;
    struct time_terms *f = ret_terms;
    for (size_t i = 0; i < t->days_count; i++) {
        if ((f->days >> t->days[i] & 1) != 0)
            return read_fail(r, ERR_FORMAT, "time.days", "a day is listed twice; keep one");
        f->days |= 1u << t->days[i];
    }
    if (t->days_count == 0)
        f->days = DAYS_ALL;

    if (!minute_parse(t->from, 1439, &f->from_minute))
        return read_fail(r, ERR_FORMAT, "time.from", "must be \"HH:MM\", at most \"23:59\"");
    if (!minute_parse(t->to, 1440, &f->to_minute))
        return read_fail(r, ERR_FORMAT, "time.to", "must be \"HH:MM\", at most \"24:00\"");
    if (f->from_minute == f->to_minute && !mutant("EMPTY_WINDOW"))
        return read_fail(r, ERR_FORMAT, "time.to", "the same as from: this window never opens");

    if (t->zone == NULL)
        return 0;
    TRY(zone_read_name(r, "time.zone", t->zone, f->zone_name));
    f->zone = zones_find(r->zones, f->zone_name);
    return 0;
}

static bool is_inside(const struct time_terms *f, unsigned day, unsigned minute)
{
    bool today = (f->days >> day & 1) != 0;
    bool yesterday = (f->days >> (day + 6) % 7 & 1) != 0;
    if (f->from_minute < f->to_minute)
        return today && minute >= f->from_minute && minute < f->to_minute;

    /* After midnight, the window belongs to the day before. */
    return minute >= f->from_minute ? today : yesterday && minute < f->to_minute;
}

struct local_time {
    unsigned day, minute;
};

static bool to_local_time(const struct time_terms *f, uint64_t at_ms, struct local_time *ret)
{
    int offset_minutes = 0;
    if (f->zone_name[0] != '\0' && !zone_offset(f->zone, at_ms, &offset_minutes))
        return false;

    /* 1970-01-01 was a Thursday. Counting from the Monday before keeps the sum positive for every offset. */
    uint64_t minutes = (uint64_t)((int64_t)(at_ms / MINUTE_MS) + offset_minutes + 3 * 1440L);
    *ret = (struct local_time){(unsigned)(minutes / DAY_MINUTES % 7), (unsigned)(minutes % DAY_MINUTES)};
    return true;
}

bool time_holds(const struct time_terms *f, uint64_t at_ms)
{
    struct local_time w;
    return to_local_time(f, at_ms, &w) && is_inside(f, w.day, w.minute);
}

uint64_t time_next_edge(const struct time_terms *f, uint64_t at_ms)
{
    uint64_t change_ms = zone_next_change(f->zone, at_ms);
    struct local_time w;
    if (!to_local_time(f, at_ms, &w))
        return change_ms;

    unsigned to_from = (f->from_minute + DAY_MINUTES - w.minute - 1) % DAY_MINUTES + 1;
    unsigned to_end = (f->to_minute + DAY_MINUTES - w.minute - 1) % DAY_MINUTES + 1;
    return min_u64((at_ms / MINUTE_MS + min_u64(to_from, to_end)) * MINUTE_MS, change_ms);
}

static int evaluate_time(const void *terms, const struct appraise_facts *facts, struct explanation *ret)
{
    const struct time_terms *f = terms;
    const char *zone = f->zone_name[0] != '\0' ? f->zone_name : "UTC";

    for (unsigned i = 0; i < 7; i++)
        if ((f->days >> i & 1) != 0)
            explanation_expected(ret, "%s%s", ret->expected[0] != '\0' ? " " : "", day_names[i].str);
    explanation_expected(ret, ", %02u:%02u", f->from_minute / 60, f->from_minute % 60);
    explanation_expected(ret, " to %02u:%02u %s", f->to_minute / 60, f->to_minute % 60, zone);

    struct local_time w;
    if (to_local_time(f, facts->now_ms, &w))
        explanation_actual(ret, "%s %02u:%02u %s", day_names[w.day].str, w.minute / 60, w.minute % 60, zone);
    else
        explanation_actual(ret, "a time for which the policy lists no UTC offset for %s", zone);

    return time_holds(f, facts->now_ms) ? 0 : ERR_TIME;
}

static struct factor_strength strength_of(const void *)
{
    return (struct factor_strength){NEEDS_NOTHING, .effort = 1};
}

const struct factor_type time_factor = {
    .name = "time",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_time, time_fields)},
    .read = read_window,
    .terms_len = sizeof(struct time_terms),
    .evaluate = evaluate_time,
    .strength = strength_of,
    .is_checked_in_dry_run = true,
    .lead_in = "the time ",
};
