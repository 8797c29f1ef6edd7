/* show_log: replays each register, and compares the result with the evidence. */
#include "orchestrator/admin/commands/policy/evidence/show_log.h"
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "orchestrator/client/boot_log.h"
#include "orchestrator/client/path.h"
#include <jansson.h>
#include <stdio.h>

static json_t *events_of(const struct event_log *log, unsigned index)
{
    json_t *events = json_array();
    for (size_t i = 0; i < log->count; i++) {
        const struct log_event *e = &log->events[i];
        char name[EVENT_LOG_TEXT_MAX];
        if (e->index != index)
            continue;
        event_log_name(e, name);
        (void)json_array_append_new(events, json_pack("{sIssss}", "type", (json_int_t)e->type, "component", name,
                                                      "digest", hex_text(e->digest).text));
    }
    return events;
}

static json_t *changes_of(const struct boot_log *before, const struct boot_log *now, unsigned index)
{
    json_t *changes = json_array();
    struct bytes line;
    CLEANUP(buf_done) struct buf lines = {.max = EVENT_LOG_MAX};
    boot_log_compare(before, now, index, "", &lines);
    for (struct cursor c = {buf_view(&lines)}; cursor_line(&c, &line) == 0;)
        (void)json_array_append_new(changes, json_stringn((const char *)line.p, line.len));
    return changes;
}

/* Returns NULL if the register has no events and no changes. `before` may be NULL. */
static json_t *register_of(const struct boot_log *now, const struct boot_log *before, const struct claims *c,
                           unsigned index)
{
    char name[BOOT_LOG_NAME_MAX], hex[2 * HASH512_LEN + 1] = "";
    uint8_t value[HASH512_LEN];
    const char *claim = boot_log_claim(now, c, index);
    boot_log_register_name(now, index, name);
    if (event_log_replay(&now->log, index, value) == 0)
        hex_encode(BYTES(value, now->log.digest_len), hex);

    json_t *matches = claim != NULL ? json_boolean(boot_log_yields(now, index, claim)) : json_null();
    json_auto_t *one = json_pack("{sssisssososo*}", "register", name, "index", (int)index, "replayed", hex, "matches",
                                 matches, "events", events_of(&now->log, index), "changes",
                                 before != NULL ? changes_of(before, now, index) : NULL);

    if (json_array_size(json_object_get(one, "events")) + json_array_size(json_object_get(one, "changes")) > 0)
        return json_incref(one);
    return NULL;
}

int show_log_read(const struct evidence_file *x, const struct claims *c, struct show_log_paths paths, json_t **ret,
                  struct err *err)
{
    CLEANUP(boot_log_close) struct boot_log now = {.file.p = NULL}, before = {.file.p = NULL};
    bool is_asked = paths.log != NULL || paths.before != NULL;
    *ret = NULL;
    if (paths.log == NULL && (x->folder == NULL || !path_exists(x->folder, BOOT_LOG_FILE)))
        return is_asked ? err_set(err, ERR_USAGE, "--compare: the evidence has no event log; give --event-log") : 0;

    int rc = boot_log_open_for(&now, paths.log != NULL ? paths.log : x->folder, x->format, c, err);
    if (rc == 0 && paths.before != NULL)
        rc = boot_log_open_for(&before, paths.before, x->format, c, err);
    if (rc == 0) {
        *ret = json_array();
        for (unsigned i = 0; i < EVENT_LOG_REGISTERS; i++)
            (void)json_array_append_new(*ret, register_of(&now, paths.before != NULL ? &before : NULL, c, i));
    }

    if (rc != 0 && !is_asked)
        (void)fprintf(stderr, "enfilade: the event log is not used: %s\n", err->text);
    return is_asked ? rc : 0;
}

static const char *text_of(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

static void write_register(const json_t *one, struct buf *out)
{
    const json_t *matches = json_object_get(one, "matches"), *events = json_object_get(one, "events");
    const json_t *changes = json_object_get(one, "changes");
    const char *state = json_is_true(matches) ? "the log matches the evidence" : "the evidence has no value for it";
    if (json_is_false(matches))
        state = "the log DOES NOT MATCH the evidence: it is from another boot, or the register was extended later";

    buf_printf(out, "  %s: %s\n", text_of(one, "register"), state);
    for (size_t i = 0; i < json_array_size(changes); i++)
        buf_printf(out, "    %s\n", json_string_value(json_array_get(changes, i)));
    if (changes == NULL)
        for (size_t i = 0; i < json_array_size(events); i++)
            buf_printf(out, "    %.16s  %s\n", text_of(json_array_get(events, i), "digest"),
                       text_of(json_array_get(events, i), "component"));
}

void show_log_text(const json_t *registers, struct buf *out)
{
    if (registers != NULL)
        buf_str(out, "event log\n");
    for (size_t i = 0; i < json_array_size(registers); i++)
        write_register(json_array_get(registers, i), out);
}
