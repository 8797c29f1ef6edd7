/* yaml_json: parses the text twice with libyaml, first to measure the JSON and then to write it. */
#include "orchestrator/admin/commands/secret/import/yaml_json.h"
#include "common/base/macros.h"
#include "common/base/secret.h"
#include "common/base/word_list.h"
#include "orchestrator/admin/commands/secret/import/foreign.h"
#include <stdio.h>
#include <string.h>
#include <yaml.h>

#define DEPTH_MAX 32u

struct level {
    bool is_mapping, has_braces;
    size_t count; /* of its keys and values so far */
};

struct writer {
    uint8_t *json; /* NULL while measuring */
    size_t len, max;
    size_t line; /* from 0, as libyaml counts */
    struct level levels[DEPTH_MAX + 1];
    size_t depth; /* levels[0] is the stream of documents */
};

static void put(struct writer *w, struct bytes piece)
{
    if (w->json != NULL && w->len + piece.len <= w->max)
        memcpy(w->json + w->len, piece.p, piece.len);
    w->len += piece.len;
}

static void put_string(struct writer *w, struct bytes text)
{
    put(w, bytes_str("\""));
    for (size_t i = 0; i < text.len; i++) {
        if (text.p[i] >= ' ' && text.p[i] != '"' && text.p[i] != '\\') {
            put(w, BYTES(text.p + i, 1));
            continue;
        }

        char escape[8];
        (void)snprintf(escape, sizeof(escape), "\\u%04x", text.p[i]);
        put(w, bytes_str(escape));
    }
    put(w, bytes_str("\""));
}

static bool is_null(const yaml_event_t *e)
{
    const struct bytes text = BYTES(e->data.scalar.value, e->data.scalar.length);
    if (e->data.scalar.style != YAML_PLAIN_SCALAR_STYLE || e->data.scalar.tag != NULL)
        return false;
    return text.len == 0 || bytes_is(text, "~") || bytes_is(text, "null") || bytes_is(text, "Null") ||
           bytes_is(text, "NULL");
}

static bool is_known_tag(const yaml_char_t *tag)
{
    static const char *const known[] = {YAML_STR_TAG, YAML_INT_TAG, YAML_FLOAT_TAG,    YAML_BOOL_TAG,
                                        YAML_MAP_TAG, YAML_SEQ_TAG, YAML_TIMESTAMP_TAG};
    return tag == NULL || word_list_has(known, COUNT_OF(known), (const char *)tag);
}

static bool has_marker(const yaml_event_t *e)
{
    if (e->type == YAML_SCALAR_EVENT)
        return e->data.scalar.anchor != NULL || !is_known_tag(e->data.scalar.tag);
    if (e->type == YAML_MAPPING_START_EVENT)
        return e->data.mapping_start.anchor != NULL || !is_known_tag(e->data.mapping_start.tag);
    if (e->type == YAML_SEQUENCE_START_EVENT)
        return e->data.sequence_start.anchor != NULL || !is_known_tag(e->data.sequence_start.tag);
    return true;
}

/* Returns what is wrong with the node that begins with this event, or NULL. */
static const char *fault_of(const struct writer *w, const yaml_event_t *e, bool is_key)
{
    if (w->depth == 0 && w->levels[0].count > 0)
        return "begins a second YAML document: import each one by itself";
    if (w->depth == 0 && e->type != YAML_MAPPING_START_EVENT)
        return "is neither KEY=VALUE nor `key: value`";

    /* The advice to quote it would be wrong for Ansible's !vault. */
    const bool has_tagged_text = e->type == YAML_SCALAR_EVENT && !is_known_tag(e->data.scalar.tag);
    const char *foreign =
        has_tagged_text ? foreign_find_in_value(BYTES(e->data.scalar.value, e->data.scalar.length)) : NULL;
    if (foreign != NULL)
        return foreign;

    if (has_marker(e))
        return "has a YAML tag, anchor or alias: put a value that begins with !, & or * in quotes. If the file "
               "uses tags or aliases, write out what they stand for";
    if (is_key && e->type != YAML_SCALAR_EVENT)
        return "has a key that is not text: put a value that begins with { or [ in quotes";
    if (w->levels[w->depth].has_braces && e->type == YAML_SCALAR_EVENT && is_null(e) && e->data.scalar.length == 0)
        return "has a key without a value in braces: put a value that begins with { in quotes, or write `key: null`";
    return w->depth == DEPTH_MAX ? "is nested too deeply" : NULL;
}

static int begin_node(struct writer *w, const yaml_event_t *e, struct err *err)
{
    struct level *level = &w->levels[w->depth];
    const bool is_key = level->is_mapping && level->count % 2 == 0;
    const bool is_scalar = e->type == YAML_SCALAR_EVENT, is_mapping = e->type == YAML_MAPPING_START_EVENT;
    if (w->depth == 0 && is_scalar && is_null(e)) /* an empty document, as after a final --- */
        return 0;

    const char *fault = fault_of(w, e, is_key);
    if (fault != NULL)
        return err_set(err, ERR_CONFIG, "line %zu %s", e->start_mark.line + 1, fault);

    if (level->count++ > 0)
        put(w, bytes_str(level->is_mapping && !is_key ? ":" : ","));
    for (; w->line < e->start_mark.line; w->line++)
        put(w, bytes_str("\n"));

    if (!is_scalar) {
        put(w, bytes_str(is_mapping ? "{" : "["));
        const bool has_braces = is_mapping && e->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE;
        w->levels[++w->depth] = (struct level){.is_mapping = is_mapping, .has_braces = has_braces};
    } else if (!is_key && is_null(e)) {
        put(w, bytes_str("null"));
    } else {
        put_string(w, BYTES(e->data.scalar.value, e->data.scalar.length));
    }
    return 0;
}

static int take_event(struct writer *w, const yaml_event_t *e, struct err *err)
{
    switch (e->type) {
    case YAML_ALIAS_EVENT:
    case YAML_SCALAR_EVENT:
    case YAML_SEQUENCE_START_EVENT:
    case YAML_MAPPING_START_EVENT:
        return begin_node(w, e, err);
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
        put(w, bytes_str(w->levels[w->depth--].is_mapping ? "}" : "]"));
        return 0;
    default:
        return 0;
    }
}

/* libyaml's descriptions of problems are constants, and never quote the text. */
static int explain(const yaml_parser_t *parser, struct err *err)
{
    if (parser->error == YAML_MEMORY_ERROR)
        return err_nomem(err);
    if (parser->error == YAML_READER_ERROR)
        return err_set(err, ERR_CONFIG, "byte %zu is not text in UTF-8: save the file as UTF-8",
                       parser->problem_offset + 1);
    return err_set(err, ERR_CONFIG, "it is neither a dotenv file nor valid YAML: line %zu, column %zu: %s",
                   parser->problem_mark.line + 1, parser->problem_mark.column + 1, parser->problem);
}

static int write_all(struct writer *w, struct bytes yaml, struct err *err)
{
    yaml_parser_t parser;
    if (yaml_parser_initialize(&parser) == 0)
        return err_nomem(err);
    yaml_parser_set_input_string(&parser, yaml.p, yaml.len);

    int rc = 0;
    for (bool is_at_end = false; rc == 0 && !is_at_end;) {
        yaml_event_t e;
        if (yaml_parser_parse(&parser, &e) != 0)
            rc = take_event(w, &e, err);
        else
            rc = explain(&parser, err);

        is_at_end = e.type == YAML_STREAM_END_EVENT;
        if (e.type == YAML_SCALAR_EVENT)
            wipe(e.data.scalar.value, e.data.scalar.length);
        yaml_event_delete(&e);
    }

    if (w->levels[0].count == 0)
        put(w, bytes_str("{}"));

    /* libyaml's buffers hold copies of the text, and it does not wipe them. */
    wipe(parser.raw_buffer.start, (size_t)(parser.raw_buffer.end - parser.raw_buffer.start));
    wipe(parser.buffer.start, (size_t)(parser.buffer.end - parser.buffer.start));
    yaml_parser_delete(&parser);
    return rc;
}

int yaml_json_convert(struct bytes yaml, struct secret **ret_json, struct err *err)
{
    struct writer measured = {.json = NULL};
    TRY(write_all(&measured, yaml, err));

    struct secret *json = NULL;
    if (secret_new_long(measured.len, &json) != 0)
        return secret_fault(measured.len, err);

    int rc = write_all(&(struct writer){.json = secret_write(json), .max = measured.len}, yaml, err);
    if (rc == 0)
        *ret_json = json;
    else
        secret_free(json);
    return rc;
}
