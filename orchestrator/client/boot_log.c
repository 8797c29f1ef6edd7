/* boot_log: reads event logs from files, and compares their events by digest. */
#include "orchestrator/client/boot_log.h"
#include "common/base/yaml.h"
#include "common/evidence/boot_pcrs.h"
#include "common/evidence/boot_phases.h"
#include "orchestrator/client/path.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINES_MAX 16 /* for one register */
#define SHA384_LEN 48
#define RTMR_LEN SHA384_LEN

int boot_log_open(struct boot_log *b, const char *path, size_t digest_len, bool is_tdx, struct err *err)
{
    struct path inside = path_in(path, BOOT_LOG_FILE);
    const char *file = path_is_directory(path) ? inside.text : path;
    struct err why = {.code = 0};
    TRY(file_read(file, EVENT_LOG_MAX, &b->file, err));

    int rc = event_log_read(buf_view(&b->file), digest_len, is_tdx, &b->log, &why);
    if (rc != 0)
        return err_set(err, rc == ERR_NOMEM ? rc : ERR_USAGE, "%s: %s", file, why.text);
    return 0;
}

int boot_log_open_for(struct boot_log *b, const char *path, const struct evidence_format *f, const struct claims *c,
                      struct err *err)
{
    size_t len = 0;
    if (claims_at(c, "body.rtmr0") != NULL)
        return boot_log_open(b, path, RTMR_LEN, true, err);

    for (const struct claim_rule *rule = f->rules; rule->key != NULL; rule++) {
        if (!boot_pcrs_is_rule(rule))
            continue;
        if (claims_at(c, rule->claim) != NULL)
            return boot_log_open(b, path, rule->len, false, err);
        if (len == 0)
            len = rule->len;
    }

    if (len == 0)
        return err_set(err, ERR_USAGE, "evidence of format %s has no event log", f->name);
    return boot_log_open(b, path, len, false, err);
}

void boot_log_close(struct boot_log *b)
{
    event_log_done(&b->log);
    buf_done(&b->file);
}

void boot_log_register_name(const struct boot_log *b, unsigned index, char ret[BOOT_LOG_NAME_MAX])
{
    (void)snprintf(ret, BOOT_LOG_NAME_MAX, b->log.is_tdx ? "rtmr%u" : "PCR %u", index);
}

const char *boot_log_claim(const struct boot_log *b, const struct claims *c, unsigned index)
{
    char path[64];
    if (b->log.is_tdx)
        (void)snprintf(path, sizeof(path), "body.rtmr%u", index);
    else
        (void)snprintf(path, sizeof(path), "pcrs.sha%zu.%u", 8 * b->log.digest_len, index);
    return claims_text(c, path);
}

bool boot_log_yields(const struct boot_log *b, unsigned index, const char *hex)
{
    uint8_t value[HASH512_LEN];
    size_t len = b->log.digest_len;
    return len > 0 && hex_decode(bytes_str(hex), value, len) == 0 &&
           event_log_yields(&b->log, index, BYTES(value, len));
}

/* ---- comparing */

struct side {
    const struct event_log *log;
    bool is_open[EVENT_LOG_EVENTS_MAX]; /* the event is in the register, and has no counterpart yet */
};

static void side_init(struct side *s, const struct event_log *log, unsigned index)
{
    s->log = log;
    for (size_t i = 0; i < EVENT_LOG_EVENTS_MAX; i++)
        s->is_open[i] = i < log->count && log->events[i].index == index;
}

/* Closes the first open event that has this name or, if `name` is NULL, this digest. */
static bool take(struct side *s, const char *name, struct bytes digest)
{
    for (size_t i = 0; i < s->log->count; i++) {
        char own[EVENT_LOG_TEXT_MAX];
        if (!s->is_open[i])
            continue;
        if (name != NULL)
            event_log_name(&s->log->events[i], own);
        if (name != NULL ? str_equal(own, name) : bytes_equal(s->log->events[i].digest, digest)) {
            s->is_open[i] = false;
            return true;
        }
    }
    return false;
}

/* Lists the open events of `s`. An event whose name is also open in `other` has changed. */
static void list_open(const struct side *s, struct side *other, const char *verb, const char *prefix, size_t *count,
                      struct buf *out)
{
    for (size_t i = 0; i < s->log->count; i++) {
        char name[EVENT_LOG_TEXT_MAX];
        if (!s->is_open[i])
            continue;
        (*count)++;
        if (*count > LINES_MAX)
            continue;

        event_log_name(&s->log->events[i], name);
        bool is_changed = other != NULL && take(other, name, BYTES_NONE);
        buf_printf(out, "%s%s: %s\n", prefix, is_changed ? "changed" : verb, name);
    }
}

void boot_log_compare(const struct boot_log *before, const struct boot_log *after, unsigned index, const char *prefix,
                      struct buf *out)
{
    uint8_t old_value[HASH512_LEN], new_value[HASH512_LEN];
    struct side old, new;
    size_t count = 0;
    if (event_log_replay(&before->log, index, old_value) != 0 || event_log_replay(&after->log, index, new_value) != 0) {
        out->failed = true;
        return;
    }

    side_init(&old, &before->log, index);
    side_init(&new, &after->log, index);

    /* Events with the same digest on both sides are no difference. */
    for (size_t i = 0; i < after->log.count; i++)
        if (new.is_open[i] && take(&old, NULL, after->log.events[i].digest))
            new.is_open[i] = false;

    list_open(&new, &old, "added", prefix, &count, out);
    list_open(&old, NULL, "removed", prefix, &count, out);

    if (count > LINES_MAX)
        buf_printf(out, "%sfurther components differ\n", prefix);
    if (count == 0 && memcmp(old_value, new_value, HASH512_LEN) != 0)
        buf_printf(out, "%sthe same components, in another order or from another initial value\n", prefix);
}

/* ---- explaining a denial */

struct readings { /* the registers that a node's text names */
    bool is_tdx;
    size_t count;
    struct reading {
        unsigned index;
        uint8_t value[HASH512_LEN];
        size_t len; /* a text with several registers has only the first bytes of each */
    } at[EVENT_LOG_REGISTERS];
};

/* Reads "PCR 4 = HEX" and "rtmr1 = HEX" from match.c, and "pcrs.4 = HEX" from evidence_builds.c. */
static void read_register(const char *text, struct readings *to)
{
    char digits[3], hex[2 * HASH512_LEN + 1];
    bool is_tdx = sscanf(text, "rtmr%1[0-3] = %128[0-9a-f]", digits, hex) == 2;
    if (!is_tdx && sscanf(text, "PCR %2[0-9] = %128[0-9a-f]", digits, hex) != 2 &&
        sscanf(text, "pcrs.%2[0-9] = %128[0-9a-f]", digits, hex) != 2)
        return;

    struct reading r = {.index = (unsigned)strtoul(digits, NULL, 10), .len = strlen(hex) / 2};
    if (to->count < EVENT_LOG_REGISTERS && hex_decode(bytes_str(hex), r.value, r.len) == 0) {
        to->at[to->count++] = r;
        to->is_tdx = is_tdx;
    }
}

static void read_registers(struct bytes text, struct readings *ret)
{
    char line[EXPLANATION_TEXT_MAX] = "";
    *ret = (struct readings){.count = 0};
    if (text.len > 0 && text.len < sizeof(line))
        memcpy(line, text.p, text.len);

    for (const char *at = line; *at != '\0'; at++)
        read_register(at, ret);
}

static const char *phase_of(const struct boot_log *b, const struct reading *r)
{
    return event_log_phase(&b->log, r->index, BYTES(r->value, r->len));
}

static bool yields_all(const struct boot_log *b, const struct readings *r)
{
    for (size_t i = 0; i < r->count; i++)
        if (phase_of(b, &r->at[i]) == NULL)
            return false;
    return r->count > 0;
}

static void list_events(const struct event_log *log, unsigned index, const char *prefix, struct buf *out)
{
    for (size_t i = 0; i < log->count; i++) {
        char name[EVENT_LOG_TEXT_MAX];
        if (log->events[i].index != index)
            continue;
        event_log_name(&log->events[i], name);
        buf_printf(out, "%smeasured: %s\n", prefix, name);
    }
}

struct denial {
    struct readings wanted, got;
    const char *prefix;
    struct buf *out;
};

/* Lists the differences from `other`, or all components if that is NULL. A line names its register, unless that is the
 * only one in the node's text. */
static void explain_register(const struct denial *d, const struct boot_log *refused, const struct boot_log *other,
                             unsigned index)
{
    char name[BOOT_LOG_NAME_MAX], named[64];
    boot_log_register_name(refused, index, name);
    (void)snprintf(named, sizeof(named), "%.40s%s: ", d->prefix, name);
    const char *prefix = d->got.count == 1 && d->got.at[0].index == index ? d->prefix : named;

    if (other != NULL)
        boot_log_compare(other, refused, index, prefix, d->out);
    else
        list_events(&refused->log, index, prefix, d->out);
}

/* The phase is at fault if an admitted machine has the same events, or if they also lead to the expected value. */
static void explain_phase(const struct denial *d, const struct boot_log *refused, bool is_same_boot)
{
    for (const struct reading *r = d->got.at; r < d->got.at + d->got.count; r++) {
        if (r->index != BOOT_PHASES_PCR)
            continue;
        const char *path = phase_of(refused, r), *last = strrchr(path, ':');
        bool is_wrong = is_same_boot || yields_all(refused, &d->wanted);
        buf_printf(d->out, "%s%sPCR 11 was read ", d->prefix, is_wrong ? "wrong phase of the boot: " : "");

        if (path[0] == '\0')
            buf_str(d->out, "before systemd measured any phase");
        else
            buf_printf(d->out, "in the phase %s", last != NULL ? last + 1 : path);

        buf_str(d->out,
                is_wrong ? ", for which this image is not admitted. Choose the phases with --needed-in\n" : "\n");
    }
}

/* Returns whether one of the logs leads to the values that the node saw. */
static bool explain(const struct denial *d, const struct boot_log *logs, size_t count)
{
    const struct boot_log *refused = NULL, *other = NULL;
    for (const struct boot_log *b = logs; b < logs + count; b++)
        if (yields_all(b, &d->got))
            refused = b;
    if (refused == NULL)
        return false;

    /* The log to compare with is one that leads to the expected values, or else the first other log. */
    for (const struct boot_log *b = logs; b < logs + count; b++)
        if (b != refused && b->log.digest_len > 0 && (other == NULL || yields_all(b, &d->wanted)))
            other = b;

    /* The registers that the node named come first, and the others after the phase. */
    size_t start = d->out->len;
    uint32_t done = 0;
    for (const struct reading *r = d->got.at; r < d->got.at + d->got.count; r++) {
        if (other != NULL || !yields_all(refused, &d->wanted))
            explain_register(d, refused, other, r->index);
        done |= r->index < EVENT_LOG_REGISTERS ? UINT32_C(1) << r->index : 0;
    }

    explain_phase(d, refused, other != NULL && d->out->len == start);
    if (other != NULL)
        for (unsigned i = 0; i < EVENT_LOG_REGISTERS; i++)
            if ((done & UINT32_C(1) << i) == 0)
                explain_register(d, refused, other, i);

    if (d->out->len == start)
        buf_printf(d->out, "%sthe event logs show no %s\n", d->prefix, other != NULL ? "difference" : "component");
    return true;
}

/* A log may be meant for another factor, as a VM with TDX and a TPM has two. `unsuitable` then gets the reason. */
static int explain_bank(const struct denial *d, const char *const *paths, size_t count, size_t digest_len,
                        bool *ret_is_explained, struct err *unsuitable, struct err *err)
{
    struct boot_log *logs = calloc(count, sizeof(*logs));
    if (logs == NULL)
        return err_nomem(err);

    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        struct err why = {.code = 0};
        if (boot_log_open(&logs[i], paths[i], digest_len, d->got.is_tdx, &why) == 0)
            continue;
        if (why.code == ERR_USAGE)
            *unsuitable = why;
        else
            rc = err_set(err, why.code, "%s", why.text);
    }

    if (rc == 0)
        *ret_is_explained = explain(d, logs, count);

    for (size_t i = 0; i < count; i++)
        boot_log_close(&logs[i]);
    free(logs);
    return rc;
}

int boot_log_explain(const char *const *paths, size_t count, struct bytes expected, struct bytes actual,
                     const char *prefix, struct buf *out, struct err *err)
{
    struct denial d = {.prefix = prefix, .out = out};
    struct err unsuitable = {.code = 0}, ignored = {.code = 0};
    bool is_explained = false;

    read_registers(expected, &d.wanted);
    read_registers(actual, &d.got);
    if (count == 0 || d.got.count == 0)
        return 0;

    bool is_shortened = d.got.at[0].len < HASH_LEN; /* then it does not show its bank */
    size_t usual_len = d.got.is_tdx ? RTMR_LEN : HASH_LEN;
    TRY(explain_bank(&d, paths, count, is_shortened ? usual_len : d.got.at[0].len, &is_explained, &unsuitable, err));
    if (!is_explained && is_shortened && !d.got.is_tdx)
        TRY(explain_bank(&d, paths, count, SHA384_LEN, &is_explained, &ignored, err));
    if (is_explained)
        return 0;

    buf_printf(out, "%sno event log leads to that value: it is from another boot, or was extended later\n", prefix);
    if (unsuitable.code != 0) {
        buf_printf(out, "%snot used: ", prefix);
        buf_printable(out, bytes_str(unsuitable.text));
        buf_str(out, "\n");
    }
    return 0;
}
