/* yaml_trace: builds a field's path from libcyaml's log, which has one line per nesting level, innermost first. */
#include "common/base/yaml_trace.h"
#include "common/base/macros.h"
#include <stdio.h>
#include <string.h>

#define FIELD_MAX 256 /* "nodes[3].kem" */
#define CHOICES_MAX 200

static void on_cyaml_log([[maybe_unused]] cyaml_log_t level, void *ctx, const char *format, va_list args)
{
    struct trace *t = ctx;
    char line[256];
    (void)vsnprintf(line, sizeof(line), format, args);
    line[strcspn(line, "\n")] = '\0';

    struct trace_step s = {0};
    if (t->message[0] == '\0')
        (void)snprintf(t->message, sizeof(t->message), "%.199s", line);
    else if (t->count == TRACE_MAX)
        return;
    else if (sscanf(line, "  in mapping field '%64[^']'", s.key) == 1)
        t->step[t->count++] = s;
    else if (sscanf(line, "  in sequence entry '%u'", &s.index) == 1) {
        s.entry = true;
        t->step[t->count++] = s;
    } else if (strncmp(line, "  in mapping (", 14) == 0)
        t->step[t->count++] = s; /* a mapping before its first key */
}

/* Writes the path, outermost first. libcyaml counts entries from 1. If `own` is false, the innermost key is omitted,
 * because it only identifies the enclosing mapping. */
static void trace_path(const struct trace *t, bool own, char ret[FIELD_MAX])
{
    size_t n = 0;
    ret[0] = '\0';
    for (size_t i = t->count; i-- > 0;) {
        const struct trace_step *s = &t->step[i];
        int more = 0;
        if (s->entry && s->index > 0)
            more = snprintf(ret + n, FIELD_MAX - n, "[%u]", s->index - 1);
        else if (!s->entry && s->key[0] != '\0' && (own || i > 0))
            more = snprintf(ret + n, FIELD_MAX - n, "%s%s", n > 0 ? "." : "", s->key);
        if (more < 0 || (size_t)more >= FIELD_MAX - n)
            return;
        n += (size_t)more;
    }
}

static const struct {
    const char *cyaml, *ours;
    bool names_key; /* the message ends with the key, which belongs to the path */
    bool sequence;  /* about the whole sequence: the innermost entry does not belong to the path */
} trace_rows[] = {
    {"Load: Unexpected key: ", "unknown key; see the manual for the keys that are allowed here", true, false},
    {"Load: Missing required mapping field: ", "missing; add this key", true, false},
    {"Load: Mapping field already seen: ", "this key appears twice; keep one", true, false},
    {"Load: Insufficient entries ", "too few entries", false, true},
    {"Load: Excessive entries ", "too many entries", false, true},
    {"Load: STRING length < ", "empty or too short", false, false},
    {"Load: STRING length > ", "too long", false, false},
    {"Load: Invalid ENUM value: ", "not one of the allowed values", false, false},
    {"Load: Expecting MAPPING", "must be a mapping (key: value)", false, false},
    {"Load: Expecting SEQUENCE", "must be a list", false, false},
    {"Load: Expecting STRING", "must be one value", false, false},
    {"Load: Expecting ENUM", "must be one word", false, false},
};

const cyaml_schema_value_t *yaml_trace_entry(const cyaml_schema_value_t *schema)
{
    return schema->type == CYAML_SEQUENCE || schema->type == CYAML_SEQUENCE_FIXED ? schema->sequence.entry : NULL;
}

const cyaml_schema_value_t *yaml_trace_field(const cyaml_schema_value_t *schema, const char *key)
{
    const cyaml_schema_field_t *f = schema->type == CYAML_MAPPING ? schema->mapping.fields : NULL;
    while (f != NULL && f->key != NULL && !str_equal(f->key, key))
        f++;
    return f != NULL && f->key != NULL ? &f->value : NULL;
}

/* Lists the enum values that the schema allows at the trace's path, as in ": local, confirmed", or writes "". */
static void trace_choices(const struct trace *t, const cyaml_schema_value_t *schema, char ret[CHOICES_MAX])
{
    size_t n = 0;
    ret[0] = '\0';
    for (size_t i = t->count; schema != NULL && i-- > 0;) {
        if (t->step[i].entry)
            schema = yaml_trace_entry(schema);
        else if (t->step[i].key[0] != '\0')
            schema = yaml_trace_field(schema, t->step[i].key);
    }

    if (schema == NULL || schema->type != CYAML_ENUM)
        return;
    for (uint32_t i = 0; i < schema->enumeration.count && n < CHOICES_MAX; i++)
        n +=
            (size_t)snprintf(ret + n, CHOICES_MAX - n, "%s %s", i == 0 ? ":" : ",", schema->enumeration.strings[i].str);
}

int yaml_trace_fail(struct trace *t, cyaml_err_t code, const cyaml_schema_value_t *schema, struct bytes text,
                    const char *source, struct err *err)
{
    char path[FIELD_MAX], field[2 * FIELD_MAX], choices[CHOICES_MAX];
    if (code == CYAML_ERR_OOM)
        return err_set(err, ERR_NOMEM, "%s: out of memory", source);

    for (size_t i = 0; i < COUNT_OF(trace_rows); i++) {
        size_t n = strlen(trace_rows[i].cyaml);
        if (strncmp(t->message, trace_rows[i].cyaml, n) != 0)
            continue;

        if (trace_rows[i].sequence && t->count > 0 && t->step[0].entry)
            t->step[0].index = 0;
        trace_path(t, !trace_rows[i].names_key, path);
        const char *key = trace_rows[i].names_key ? t->message + n : "";
        (void)snprintf(field, sizeof(field), "%s%s%s", path, path[0] != '\0' && key[0] != '\0' ? "." : "", key);

        trace_choices(t, schema, choices);
        return err_set(err, ERR_FORMAT, "%s: line %u: %s: %s%s", source, yaml_line(text, field), field,
                       trace_rows[i].ours, choices);
    }

    trace_path(t, true, path);
    return err_set(err, ERR_FORMAT, "%s: line %u: %s: %s", source, yaml_line(text, path), path,
                   t->message[0] != '\0' ? t->message : cyaml_strerror(code));
}

cyaml_config_t yaml_trace_config(struct trace *t)
{
    return (cyaml_config_t){
        .log_fn = t != NULL ? on_cyaml_log : NULL,
        .log_ctx = t,
        .mem_fn = cyaml_mem,
        .log_level = CYAML_LOG_ERROR,
        .flags = CYAML_CFG_NO_ALIAS,
    };
}
