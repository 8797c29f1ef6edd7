/* boot_log: reads event logs from files, and compares their events by digest. */
#include "orchestrator/admin/base/boot_log.h"
#include "common/base/yaml.h"
#include "common/evidence/boot_pcrs.h"
#include "orchestrator/admin/base/path.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINES_MAX 16 /* for one register */
#define RTMR_LEN 48

int boot_log_open(struct boot_log *b, const char *path, size_t digest_len, bool is_tdx, struct err *err)
{
    struct path inside = path_in(path, BOOT_LOG_FILE);
    const char *file = path_is_directory(path) ? inside.text : path;
    struct err why = {.code = 0};
    TRY(file_read(file, EVENT_LOG_MAX, &b->file, err));
    int rc = event_log_read(buf_view(&b->file), digest_len, is_tdx, &b->log, &why);
    return rc == 0 ? 0 : err_set(err, rc == ERR_NOMEM ? rc : ERR_USAGE, "%s: %s", file, why.text);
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
        len = len == 0 ? rule->len : len;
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
        if (name != NULL ? strcmp(own, name) == 0 : bytes_equal(s->log->events[i].digest, digest)) {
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
        if (!s->is_open[i] || ++*count > LINES_MAX)
            continue;
        event_log_name(&s->log->events[i], name);
        buf_printf(out, "%s%s: %s\n", prefix, other != NULL && take(other, name, BYTES_NONE) ? "changed" : verb, name);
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
    for (size_t i = 0; i < after->log.count; i++)
        new.is_open[i] = new.is_open[i] && !take(&old, NULL, after->log.events[i].digest);
    list_open(&new, &old, "added", prefix, &count, out);
    list_open(&old, NULL, "removed", prefix, &count, out);
    if (count > LINES_MAX)
        buf_printf(out, "%sfurther components differ\n", prefix);
    if (count == 0 && memcmp(old_value, new_value, HASH512_LEN) != 0)
        buf_printf(out, "%sthe same components, in another order or from another initial value\n", prefix);
}

/* ---- explaining a denial */

struct mismatch {
    bool is_tdx;
    unsigned index;
    char hex[2 * HASH512_LEN + 1];
};

/* Reads the beginning of a text from match.c. */
static bool read_mismatch(struct bytes text, struct mismatch *ret)
{
    char line[EXPLANATION_TEXT_MAX], name[5], digits[3];
    if (text.len == 0 || text.len >= sizeof(line))
        return false;
    (void)snprintf(line, sizeof(line), "%.*s", (int)text.len, (const char *)text.p);
    if (sscanf(line, "%4[PCRrtm] %2[0-9] = %128[0-9a-f]", name, digits, ret->hex) != 3)
        return false;
    ret->is_tdx = strcmp(name, "rtmr") == 0;
    ret->index = (unsigned)strtoul(digits, NULL, 10);
    return ret->is_tdx || strcmp(name, "PCR") == 0;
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

/* Returns whether one of the logs leads to the value that the node saw. */
static bool explain(const struct boot_log *logs, size_t count, const struct mismatch *wanted,
                    const struct mismatch *got, const char *prefix, struct buf *out)
{
    const struct boot_log *refused = NULL, *other = NULL;
    for (size_t i = 0; i < count; i++) {
        if (boot_log_yields(&logs[i], got->index, got->hex))
            refused = &logs[i];
        else if ((other == NULL && logs[i].log.digest_len > 0) || boot_log_yields(&logs[i], got->index, wanted->hex))
            other = &logs[i];
    }
    size_t start = out->len;
    if (refused != NULL && other != NULL)
        boot_log_compare(other, refused, got->index, prefix, out);
    else if (refused != NULL)
        list_events(&refused->log, got->index, prefix, out);
    if (refused == NULL)
        buf_printf(out, "%sno event log leads to that value: it is from another boot, or was extended later\n", prefix);
    else if (out->len == start)
        buf_printf(out, "%sthe event logs show no difference: the register was read in another phase of the boot\n",
                   prefix);
    return refused != NULL;
}

int boot_log_explain(const char *const *paths, size_t count, struct bytes expected, struct bytes actual,
                     const char *prefix, struct buf *out, struct err *err)
{
    struct mismatch wanted, got;
    if (count == 0 || !read_mismatch(expected, &wanted) || !read_mismatch(actual, &got))
        return 0;
    struct boot_log *logs = calloc(count, sizeof(*logs));
    if (logs == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    int rc = 0;
    struct err unsuitable = {.code = 0}; /* a log may be meant for another factor, as a VM with TDX and a TPM has two */
    for (size_t i = 0; rc == 0 && i < count; i++) {
        struct err why = {.code = 0};
        if (boot_log_open(&logs[i], paths[i], strlen(got.hex) / 2, got.is_tdx, &why) == 0)
            continue;
        if (why.code == ERR_USAGE)
            unsuitable = why;
        else
            rc = err_set(err, why.code, "%s", why.text);
    }
    if (rc == 0 && !explain(logs, count, &wanted, &got, prefix, out) && unsuitable.code != 0) {
        buf_printf(out, "%snot used: ", prefix);
        buf_printable(out, bytes_str(unsuitable.text));
        buf_str(out, "\n");
    }
    for (size_t i = 0; i < count; i++)
        boot_log_close(&logs[i]);
    free(logs);
    return rc;
}
