/* time_zones: finds changes of UTC offset by sampling localtime_r twice a day and then bisecting. */
#include "orchestrator/admin/base/time_zones.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/base/word_list.h"
#include "common/documents/lifetime.h"
#include "common/factors/time.h"
#include "orchestrator/admin/base/policy_location.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define DAY_S INT64_C(86400)
#define STEP_S (DAY_S / 2)
#define SPAN_MAX_S (100 * 366 * DAY_S)

struct span time_zones_span(const struct document *policy)
{
    uint64_t week_ms = policy->issued_ms + 8 * DAY_S * 1000;
    return (struct span){policy->issued_ms > CLOCK_SKEW_MS ? policy->issued_ms - CLOCK_SKEW_MS : 0,
                         max_u64(policy->expires_ms, week_ms)};
}

/* ---- tzdata */

/* libc silently treats a zone that it cannot read as UTC. */
static int find_file(const char *name, char ret_tz[PATH_MAX], struct err *err)
{
    const char *given = getenv("TZDIR"), *directory = given != NULL && given[0] == '/' ? given : "/usr/share/zoneinfo";
    CLEANUP(buf_done) struct buf file;
    (void)snprintf(ret_tz, PATH_MAX, ":%s/%s", directory, name);

    bool is_zone = file_read(ret_tz + 1, 1u << 20, &file, NULL) == 0 && file.len > 4 && memcmp(file.p, "TZif", 4) == 0;

    if (is_zone)
        return 0;
    return err_set(err, ERR_CONFIG, "%s has no time zone %s: use a name such as Europe/Berlin, or install tzdata",
                   directory, name);
}

static int minutes_at(time_t at)
{
    struct tm local = {.tm_gmtoff = 0};
    (void)localtime_r(&at, &local);
    return (int)(local.tm_gmtoff / 60);
}

/* Returns false if there are too many offsets. */
static bool find_offsets(struct zone *z, time_t from, time_t last)
{
    int minutes = minutes_at(from);
    z->offsets[z->count++] = (struct zone_offset){(uint64_t)from * 1000, minutes};

    for (time_t same = from, next; same < last; same = next) {
        next = same + STEP_S < last ? same + STEP_S : last;
        if (minutes_at(next) == minutes)
            continue;

        while (next - same > 1) {
            time_t middle = same + (next - same) / 2;
            if (minutes_at(middle) == minutes)
                same = middle;
            else
                next = middle;
        }

        if (z->count == ZONE_OFFSETS_MAX)
            return false;
        minutes = minutes_at(next);
        z->offsets[z->count++] = (struct zone_offset){(uint64_t)next * 1000, minutes};
    }
    return true;
}

int time_zones_table(const char *name, struct span when, struct zone_table *ret, struct err *err)
{
    char tz[PATH_MAX], before[PATH_MAX];
    time_t from = (time_t)(when.from_ms / 1000), until = (time_t)(when.until_ms / 1000);
    const char *own = getenv("TZ");
    WORDS_COPY(before, own != NULL ? own : "");
    TRY(find_file(name, tz, err));

    ret->zone = (struct zone){.offsets = ret->room, .until_ms = when.until_ms};
    WORDS_COPY(ret->zone.name, name);

    /* libc computes offsets only for the zone in TZ, so that variable is changed and then restored. */
    if (setenv("TZ", tz, 1) != 0)
        return err_nomem(err);
    tzset();
    bool fits = until - from <= SPAN_MAX_S && find_offsets(&ret->zone, from, until - 1);

    if (own != NULL)
        (void)setenv("TZ", before, 1);
    else
        (void)unsetenv("TZ");
    tzset();

    if (!fits)
        return err_set(err, ERR_CONFIG,
                       "the offsets of %s are not known that far ahead: give the policy an earlier expiry", name);
    return 0;
}

/* ---- the zones of a policy */

struct zone_scan { /* visits each zone that a policy names once */
    struct span when;
    const char *seen[ZONES_MAX];
    size_t count;
    struct buf *out; /* NULL: compare */
};

static void write_zone(const struct zone *z, struct buf *out)
{
    buf_printf(out, "  - name: %s\n    until: %s\n    offsets:\n", z->name, time_text(z->until_ms).text);
    for (const struct zone_offset *o = z->offsets; o < z->offsets + z->count; o++)
        buf_printf(out, "      - {since: %s, utc: \"%c%02d:%02d\"}\n", time_text(o->since_ms).text,
                   o->minutes < 0 ? '-' : '+', abs(o->minutes) / 60, abs(o->minutes) % 60);
}

static int compare_zone(const struct policy_location *at, const struct zone *stated, const struct zone *real,
                        struct err *err)
{
    for (uint64_t at_ms = real->offsets[0].since_ms; at_ms < real->until_ms;) {
        int stated_minutes, real_minutes;
        bool is_known = zone_offset(stated, at_ms, &stated_minutes) && zone_offset(real, at_ms, &real_minutes);
        if (!is_known || stated_minutes != real_minutes)
            return policy_location_fail(at, "time.zone", err,
                                        "at %s, `zones` and this host's tzdata disagree about %s: update tzdata, or "
                                        "sign the unsigned text again",
                                        time_text(at_ms).text, real->name);

        at_ms = min_u64(zone_next_change(stated, at_ms), zone_next_change(real, at_ms));
    }
    return 0;
}

static int on_leaf(void *arg, const struct policy_location *at, struct err *err)
{
    struct zone_scan *zone_scan = arg;
    const struct time_terms *t = at->factor->terms;
    struct zone_table table;
    struct err why = {.code = 0};
    if (at->factor->type != &time_factor || t->zone_name[0] == '\0')
        return 0;

    if (word_list_has(zone_scan->seen, zone_scan->count, t->zone_name))
        return 0;
    if (zone_scan->count == ZONES_MAX)
        return policy_location_fail(at, "time.zone", err, "a policy names at most %d zones", ZONES_MAX);
    zone_scan->seen[zone_scan->count++] = t->zone_name;

    if (time_zones_table(t->zone_name, zone_scan->when, &table, &why) != 0)
        return policy_location_fail(at, "time.zone", err, "%s", why.text);
    if (zone_scan->out == NULL)
        return compare_zone(at, t->zone, &table.zone, err);

    if (zone_scan->count == 1)
        buf_str(zone_scan->out, "zones: # written from tzdata at signing\n");
    write_zone(&table.zone, zone_scan->out);
    return 0;
}

int time_zones_check(const struct document *policy, const char *source, struct err *err)
{
    return policy_location_each_leaf(policy, source, on_leaf, &(struct zone_scan){.when = time_zones_span(policy)},
                                     err);
}

/* Returns the lines of the `zones` key, or the empty end of the text if there is none. */
static struct bytes find_block(struct bytes text)
{
    struct cursor c = {text};
    struct bytes line, block = BYTES(text.p + text.len, 0);
    while (cursor_line(&c, &line) == 0) {
        if (block.len == 0 && bytes_start_with(line, "zones:"))
            block.p = line.p;
        else if (block.len == 0)
            continue;
        else if (line.len > 0 && line.p[0] != ' ' && line.p[0] != '-')
            break;
        block.len += line.len + 1;
    }
    return block;
}

int time_zones_write(struct buf *text, const char *source, const struct span *when, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(document_parse(buf_view(text), source, &d, err));

    struct bytes block = find_block(d->text);
    size_t before = (size_t)(block.p - d->text.p);
    struct buf out = {.max = DOCUMENT_MAX};
    buf_put(&out, BYTES(d->text.p, before));
    struct zone_scan scan = {.when = when != NULL ? *when : time_zones_span(d), .out = &out};
    int rc = policy_location_each_leaf(d, source, on_leaf, &scan, err);
    buf_put(&out, BYTES(block.p + block.len, d->text.len - before - block.len));

    if (rc == 0 && !buf_ok(&out))
        rc = err_set(err, ERR_CONFIG, "%s: the policy is too long once its zones are added", source);
    if (rc != 0) {
        buf_done(&out);
        return rc;
    }

    buf_done(text);
    *text = out;
    return 0;
}

static int find_named_zone(void *ret_is_named, const struct policy_location *at, struct err *)
{
    const struct time_terms *t = at->factor->terms;
    *(bool *)ret_is_named |= at->factor->type == &time_factor && t->zone_name[0] != '\0';
    return 0;
}

int time_zones_limit_and_write(struct buf *text, const char *source, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    bool names_zone = false;
    TRY(document_parse(buf_view(text), source, &d, err));
    TRY(policy_location_each_leaf(d, source, find_named_zone, &names_zone, err));

    uint8_t *expires = memmem(text->p, text->len, time_text(LIFETIME_ENDLESS).text, CLOCK_TEXT_LEN);
    if (names_zone && expires != NULL && d->expires_ms == LIFETIME_ENDLESS && policy_end_ms(d) == 0)
        memcpy(expires, time_text(d->issued_ms + LIFETIME_WITH_ZONES_MS).text, CLOCK_TEXT_LEN);
    return time_zones_write(text, source, NULL, err);
}
