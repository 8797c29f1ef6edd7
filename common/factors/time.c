/* time: the node's time lies in a window of the week. */
#include "common/factors/time.h"
#include "common/base/mutant.h"
#include <string.h>

#define MINUTE_MS 60000u
#define DAY_MINUTES 1440u
#define DAYS_ALL 0x7fu

struct raw_time {
    unsigned *days;
    unsigned days_count;
    char *from, *to;
};
static const cyaml_strval_t day_words[] = {{"mon", 0}, {"tue", 1}, {"wed", 2}, {"thu", 3},
                                           {"fri", 4}, {"sat", 5}, {"sun", 6}};
static const cyaml_schema_value_t day_value = {
    CYAML_VALUE_ENUM(CYAML_FLAG_STRICT, unsigned, day_words, 7)};
static const cyaml_schema_field_t time_fields[] = {
    CYAML_FIELD_SEQUENCE("days", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_time, days,
                         &day_value, 1, 7),
    FIELD_TEXT("from", struct raw_time, from),
    FIELD_TEXT("to", struct raw_time, to),
    CYAML_FIELD_END,
};

/* "HH:MM" */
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
            return read_fail(r, ERR_FORMAT, "time.days", "a day stands here twice; keep one");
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
    return 0;
}

static bool is_inside(const struct time_terms *f, unsigned day, unsigned minute)
{
    bool today = (f->days >> day & 1) != 0;
    bool yesterday = (f->days >> (day + 6) % 7 & 1) != 0;
    if (f->from_minute < f->to_minute)
        return today && minute >= f->from_minute && minute < f->to_minute;
    /* after midnight the window belongs to the day before */
    return minute >= f->from_minute ? today : yesterday && minute < f->to_minute;
}

static int judge_time(const void *terms, const struct appraise_facts *facts, struct finding *ret)
{
    const struct time_terms *f = terms;
    uint64_t minutes = facts->now_ms / MINUTE_MS;
    unsigned minute = (unsigned)(minutes % DAY_MINUTES);
    unsigned day = (unsigned)((minutes / DAY_MINUTES + 3) % 7); /* 1970-01-01 was a Thursday */
    for (unsigned i = 0; i < 7; i++)
        if ((f->days >> i & 1) != 0)
            finding_expected(ret, "%s%s", ret->expected[0] != '\0' ? " " : "", day_words[i].str);
    finding_expected(ret, ", %02u:%02u", f->from_minute / 60, f->from_minute % 60);
    finding_expected(ret, " to %02u:%02u UTC", f->to_minute / 60, f->to_minute % 60);
    finding_actual(ret, "%s %02u:%02u UTC", day_words[day].str, minute / 60, minute % 60);
    return is_inside(f, day, minute) ? 0 : ERR_TIME;
}

const struct factor_type time_factor = {
    .name = "time",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_time, time_fields)},
    .read = read_window,
    .terms_len = sizeof(struct time_terms),
    .judge = judge_time,
};
