/* policy_body: removes top-level keys line by line, which works because a signed text has one value on each line. */
#include "orchestrator/admin/analysis/policy_body.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include <string.h>
#include <yaml.h>

/* `was_dropped` is the answer for the line before, whose value this line may continue. */
static bool is_dropped(struct bytes line, bool was_dropped)
{
    static const char *const keys[] = {"version", "issued", "expires", "zones"};
    if (line.len == 0 || line.p[0] == ' ' || line.p[0] == '-')
        return was_dropped;

    for (size_t i = 0; i < COUNT_OF(keys); i++) {
        size_t len = strlen(keys[i]);
        if (line.len > len && memcmp(line.p, keys[i], len) == 0 && (line.p[len] == ':' || line.p[len] == ' '))
            return true;
    }
    return false;
}

static void copy_body(struct bytes text, struct bytes places, struct buf *out, struct buf *out_places)
{
    struct cursor lines = {text}, positions = {places};
    struct bytes line, position = BYTES_NONE;
    bool drops = false;
    while (cursor_line(&lines, &line) == 0) {
        bool has_position = cursor_take(&positions, sizeof(struct draft_position), &position) == 0;
        drops = is_dropped(line, drops);
        if (drops)
            continue;

        buf_put(out, BYTES(line.p, line.len + 1));
        if (has_position && out_places != NULL)
            buf_put(out_places, position);
    }
}

void policy_body_write(struct bytes text, struct buf *out)
{
    copy_body(text, BYTES_NONE, out, NULL);
}

bool policy_body_is_same(struct bytes a, struct bytes b)
{
    CLEANUP(buf_done) struct buf first = {.max = a.len};
    CLEANUP(buf_done) struct buf second = {.max = b.len};
    policy_body_write(a, &first);
    policy_body_write(b, &second);
    return buf_ok(&first) && buf_ok(&second) && bytes_equal(buf_view(&first), buf_view(&second));
}

int policy_body_of_draft(const struct draft *whole, struct draft *ret, struct err *err)
{
    buf_init(&ret->text, whole->text.max);
    buf_init(&ret->places, whole->places.max);
    copy_body(buf_view(&whole->text), buf_view(&whole->places), &ret->text, &ret->places);
    return buf_ok(&ret->text) && buf_ok(&ret->places) ? 0 : err_nomem(err);
}

int policy_body_convert(struct bytes text, struct draft *ret, struct err *err)
{
    CLEANUP(draft_done) struct draft whole;
    *ret = (struct draft){0};
    TRY(draft_convert(text, &whole, err));
    return policy_body_of_draft(&whole, ret, err);
}

/* ---- as a JSON tree */

/* A signed text has no aliases or duplicate keys, and its depth is limited. */
static json_t *convert(bool *has_failed, yaml_document_t *tree, int id)
{
    const yaml_node_t *n = yaml_document_get_node(tree, id);
    if (n->type == YAML_SCALAR_NODE)
        return json_string((const char *)n->data.scalar.value);

    if (n->type == YAML_SEQUENCE_NODE) {
        json_t *list = json_array();
        for (const yaml_node_item_t *i = n->data.sequence.items.start; i < n->data.sequence.items.top; i++)
            *has_failed |= json_array_append_new(list, convert(has_failed, tree, *i)) != 0;
        return list;
    }

    json_t *object = json_object();
    for (const yaml_node_pair_t *p = n->data.mapping.pairs.start; p < n->data.mapping.pairs.top; p++) {
        const char *key = (const char *)yaml_document_get_node(tree, p->key)->data.scalar.value;
        *has_failed |= json_object_set_new(object, key, convert(has_failed, tree, p->value)) != 0;
    }
    return object;
}

json_t *policy_body_tree(struct bytes text)
{
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser))
        return NULL;

    yaml_document_t tree;
    json_t *rules = NULL;
    bool has_failed = false;
    yaml_parser_set_input_string(&parser, text.p, text.len);
    if (yaml_parser_load(&parser, &tree)) {
        rules = convert(&has_failed, &tree, 1);
        yaml_document_delete(&tree);
    }
    yaml_parser_delete(&parser);

    if (!has_failed)
        return rules;
    json_decref(rules);
    return NULL;
}

static int append(const char *text, size_t len, void *out)
{
    buf_put(out, BYTES(text, len));
    return 0;
}

void policy_body_dump(const json_t *value, size_t flags, struct buf *out)
{
    if (json_dump_callback(value, append, out, flags) != 0)
        out->failed = true;
}

json_t *policy_body_key(const struct note_key *key)
{
    CLEANUP(buf_done) struct buf text = {.max = NOTE_MAX};
    note_key_text(key, &text);
    return json_string(buf_cstr(&text));
}

bool policy_body_list_has(const json_t *list, const json_t *item)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), item))
            return true;
    return false;
}

bool policy_body_list_includes(const json_t *list, const json_t *part)
{
    for (size_t i = 0; i < json_array_size(part); i++)
        if (!policy_body_list_has(list, json_array_get(part, i)))
            return false;
    return true;
}

bool policy_body_has(const char *key, const json_t *value, policy_body_match matches, const void *arg)
{
    bool is_found = matches(arg, key, json_is_string(value) ? json_string_value(value) : "");
    for (size_t i = 0; i < json_array_size(value); i++)
        is_found |= policy_body_has("", json_array_get(value, i), matches, arg);
    for (void *i = json_object_iter((json_t *)value); i != NULL; i = json_object_iter_next((json_t *)value, i))
        is_found |= policy_body_has(json_object_iter_key(i), json_object_iter_value(i), matches, arg);
    return is_found;
}

static bool is_key(const void *wanted, const char *key, const char *)
{
    return str_equal(key, wanted);
}

bool policy_body_mentions(const json_t *value, const char *key)
{
    return policy_body_has("", value, is_key, key);
}

void policy_body_list_add_once(json_t *list, json_t *item)
{
    if (!policy_body_list_has(list, item))
        (void)json_array_append(list, item);
}
