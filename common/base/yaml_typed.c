/* yaml_typed: follows libyaml's events along the schema, to find the keys that are null. */
#include "common/base/yaml_typed.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include <string.h>
#include <yaml.h>

int yaml_typed_bool(const char *text, const char *field, bool *value, struct err *err)
{
    static const char *const words[] = {"false", "true", "no", "yes", "off", "on"};
    if (text == NULL)
        return 0;

    for (size_t i = 0; i < COUNT_OF(words); i++) {
        if (strcasecmp(text, words[i]) == 0) {
            *value = i % 2 == 1;
            return 0;
        }
    }
    return err_set(err, ERR_CONFIG, "%s: must be yes or no, not '%s'", field, text);
}

bool yaml_typed_is_null(const char *text)
{
    return strcasecmp(text, "null") == 0 || str_equal(text, "~");
}

struct pass {
    yaml_parser_t parser;
    yaml_event_t event; /* has no type after a failure */
    uint8_t *at;        /* the text is changed only before the current event */
    size_t index;       /* of the character at `at`, because libyaml counts characters */
};

static void next(struct pass *p)
{
    yaml_event_delete(&p->event);
    (void)yaml_parser_parse(&p->parser, &p->event);
}

static bool is_at_end(const struct pass *p)
{
    const yaml_event_type_t type = p->event.type;
    return type == YAML_MAPPING_END_EVENT || type == YAML_SEQUENCE_END_EVENT || type == YAML_NO_EVENT;
}

static void blank(struct pass *p, size_t from, size_t to)
{
    for (; p->index < to; p->index++) {
        const size_t len = 1u + (*p->at >= 0xc0) + (*p->at >= 0xe0) + (*p->at >= 0xf0); /* UTF-8 */
        if (p->index >= from && *p->at != '\n')
            memset(p->at, ' ', len);
        p->at += len;
    }
}

/* A template's loop over no items leaves its key empty. An empty word is rather a variable that nobody has set, so it
 * remains an error. */
static bool is_absent(const yaml_event_t *e, const cyaml_schema_value_t *field)
{
    const bool is_optional = field != NULL && (field->flags & CYAML_FLAG_OPTIONAL) != 0;
    if (!is_optional || e->type != YAML_SCALAR_EVENT || e->data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
        return false;

    const char *text = (const char *)e->data.scalar.value;
    if (text[0] == '\0')
        return field->type == CYAML_SEQUENCE || field->type == CYAML_MAPPING;
    return yaml_typed_is_null(text);
}

static void take_value(struct pass *p, const cyaml_schema_value_t *schema);

static void take_member(struct pass *p, const cyaml_schema_value_t *mapping, bool is_flow)
{
    const char *key = (const char *)p->event.data.scalar.value;
    const cyaml_schema_value_t *field = mapping != NULL ? yaml_trace_field(mapping, key) : NULL;
    const size_t from = p->event.start_mark.index;
    next(p);

    const bool is_dropped = is_absent(&p->event, field);
    const size_t to = p->event.end_mark.index;
    take_value(p, field);
    if (is_dropped)
        blank(p, from, is_flow ? p->event.start_mark.index : to); /* in braces, its comma goes too */
}

/* The schema is NULL below a key that it does not know. */
static void take_value(struct pass *p, const cyaml_schema_value_t *schema)
{
    if (p->event.type == YAML_MAPPING_START_EVENT) {
        const bool is_flow = p->event.data.mapping_start.style == YAML_FLOW_MAPPING_STYLE;
        for (next(p); !is_at_end(p);)
            take_member(p, schema, is_flow);
    } else if (p->event.type == YAML_SEQUENCE_START_EVENT) {
        for (next(p); !is_at_end(p);)
            take_value(p, schema != NULL ? yaml_trace_entry(schema) : NULL);
    }
    next(p);
}

int yaml_typed_drop_nulls(struct buf *text, const cyaml_schema_value_t *schema, struct err *err)
{
    struct pass p = {.at = text->p};
    if (!yaml_parser_initialize(&p.parser))
        return err_nomem(err);
    yaml_parser_set_input_string(&p.parser, text->p, text->len);

    for (int i = 0; i < 3; i++) /* the stream, the document and its mapping begin */
        next(&p);
    take_value(&p, schema);

    const bool has_failed = p.parser.error != YAML_NO_ERROR;
    yaml_event_delete(&p.event);
    yaml_parser_delete(&p.parser);
    return has_failed ? err_nomem(err) : 0;
}
