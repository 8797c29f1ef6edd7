/* diff_conditions: compares the YAML trees of the two signed texts, so that no key can be overlooked.
 *
 * The tables only choose the wording. A key that none of them lists is printed with its old and its new value. */
#include "orchestrator/admin/analysis/diff_conditions.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/policy_end.h"
#include "orchestrator/admin/analysis/diff_groups.h"
#include "orchestrator/admin/analysis/pcr_changes.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/cli/description.h"
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#define LINES_MAX ((size_t)16 * DOCUMENT_MAX)
#define JOINED_LINE_MAX 120u
#define PLAIN_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/+=:*@-"

/* Lists whose order means nothing, and in which each further value admits more. */
static const char accepted_values[] =
    " values patterns cidrs sha256 days operations owners regions operators vendors subject issuer allow tcb_status"
    " advisories measurement id_key_digest author_key_digest host_data chip_id mrtd rtmr0 rtmr1 rtmr2 rtmr3 mrenclave"
    " mrsigner ppid platform_instance rim software instance_id vm_id gce_instance ";
/* Keys that a place does not need. That holds while no key of `evidence` is also that of a stage or of a factor. */
static const char unspoken_keys[] = " factors evidence values patterns cidrs sha256 ";

/* Keys that admit callers which no inventory lists. */
static const char caller_keys[] = " subject subject_claim issuer issuer_keys claims device_ca ";

/* Lists that are compared item by item, and what an item is called. The parser ensures that names and indexes are
 * unique in them. Their order matters only for stages and templates. */
static const char *const item_words[][2] = {
    {"stages", "stage"},
    {"templates", "template"},
    {"approvers", "approvers"},
    {"people", "person"},
    {"all", "condition"},
    {"any", "alternative"},
    {"of", "alternative"},
    {"pcrs", "PCR"},
    {"pcrs_sha384", "SHA-384 PCR"},
    {"rems", "REM"},
    {"pcrs_sha512", "SHA-512 PCR"},
    {"measurements", "measurement"},
};

struct comparison {
    json_t *sentences; /* maps each to the stages of which it is true, in the order of their first use */
    json_t *marks;     /* maps each to its condition_marks */
    json_t *named;
    const struct policy *was, *now;
    bool is_whole, has_failed;
};

struct place {
    struct comparison *comparison;
    struct description stage; /* "gate", "template/" or "template/gate"; empty at the top level */
    struct description path;  /* "alternative 2 PCR 7"; the parser's limits keep both far below their size */
    const char *key;          /* the innermost one */
    const struct policy_template *was_template, *template;
    unsigned marks;
    bool is_factor, is_in_new_item;
    bool is_new; /* the old version has nothing here, and each part gets its own line */
};

static bool is_among(const char *key, const char *words)
{
    char word[YAML_KEYS_MAX + 3];
    (void)snprintf(word, sizeof(word), " %s ", key);
    return strstr(words, word) != NULL;
}

static const char *text_of(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

/* Returns NULL unless the list with this key is compared item by item. */
static const char *item_word(const char *key)
{
    for (size_t i = 0; i < COUNT_OF(item_words); i++)
        if (str_equal(item_words[i][0], key))
            return item_words[i][1];
    return NULL;
}

/* ---- reading */

static json_t *read_rules(struct comparison *c, const struct document *policy)
{
    static const char *const left_out[] = {"enfilade", "network", "name", "version", "issued", "zones"};
    if (policy == NULL)
        return NULL;

    json_t *rules = policy_body_tree(policy->text);
    c->has_failed |= rules == NULL;

    for (size_t i = 0; i < COUNT_OF(left_out); i++)
        (void)json_object_del(rules, left_out[i]);
    if (policy_end_ms(policy) == 0)
        (void)json_object_del(rules, "expires");

    json_auto_t *stages = pcr_factors_stages(rules);
    c->has_failed |= stages == NULL;
    for (size_t i = 0; i < json_array_size(stages); i++)
        c->has_failed |= !diff_groups_flatten(json_array_get(stages, i));
    return rules;
}

/* ---- values */

static void write_members(json_t *object, struct buf *out);

/* A text that is not one plain word is quoted, so that it cannot pass for the words around it. */
static void write_value(json_t *value, struct buf *out)
{
    if (json_array_size(value) == 1)
        value = json_array_get(value, 0);

    const char *text = json_string_value(value);
    if (json_object_size(value) > 0)
        write_members(value, out);
    else if (text != NULL && text[0] != '\0' && text[strspn(text, PLAIN_CHARACTERS)] == '\0')
        buf_str(out, text);
    else
        policy_body_dump(value, JSON_ENCODE_ANY, out);
}

/* Returns the value of an object's only key if that goes without saying, and otherwise the object. */
static json_t *spoken_part(json_t *value)
{
    void *first = json_object_iter(value);
    const bool is_obvious = json_object_size(value) == 1 && is_among(json_object_iter_key(first), unspoken_keys);
    return is_obvious && json_is_array(json_object_iter_value(first)) ? json_object_iter_value(first) : value;
}

static void write_factors(const char *key, const json_t *factors, struct buf *out)
{
    for (size_t i = 0; i < json_array_size(factors); i++) {
        json_t *factor = json_array_get(factors, i);
        const bool is_group = json_object_get(factor, "all") != NULL || json_object_get(factor, "any") != NULL;
        if (i > 0)
            buf_str(out, str_equal(key, "all") ? " and " : " or ");
        buf_str(out, is_group ? "(" : "");
        write_members(factor, out);
        buf_str(out, is_group ? ")" : "");
    }
}

static void write_member(const char *key, json_t *value, struct buf *out)
{
    const char *word = item_word(key), *index = text_of(value, "index");
    value = spoken_part(value);
    if (is_among(key, " all any ") && json_is_array(value)) {
        write_factors(key, value, out);
    } else if (json_is_object(json_array_get(value, 0))) {
        for (size_t i = 0; i < json_array_size(value); i++) {
            buf_str(out, i > 0 ? "; " : "");
            write_member(key, json_array_get(value, i), out);
        }
    } else if (word != NULL && index != NULL && json_object_size(value) == 2) {
        buf_printf(out, "%s %s = ", word, index);
        write_value(json_object_get(value, "values"), out);
    } else if (json_is_object(value)) {
        buf_printf(out, "%s (", word != NULL ? word : key);
        write_members(value, out);
        buf_str(out, ")");
    } else {
        buf_printf(out, "%s = ", key);
        write_value(value, out);
    }
}

static void write_members(json_t *object, struct buf *out)
{
    for (EACH_MEMBER(i, object)) {
        buf_str(out, i != json_object_iter(object) ? "; " : "");
        write_member(json_object_iter_key(i), json_object_iter_value(i), out);
    }
}

/* ---- sentences */

/* `sentence` is NULL if memory has run out. A sentence that several stages share keeps the marks that it has in all. */
static void add_sentence(const struct place *p, const char *sentence, unsigned marks)
{
    struct comparison *c = p->comparison;
    const char *others = text_of(c->sentences, sentence);
    if (others != NULL)
        marks &= (unsigned)json_integer_value(json_object_get(c->marks, sentence));

    json_t *stages = others != NULL ? json_sprintf("%s, %s", others, p->stage.text) : json_string(p->stage.text);
    c->has_failed |= json_object_set_new(c->sentences, sentence, stages) != 0;
    c->has_failed |= json_object_set_new(c->marks, sentence, json_integer(marks)) != 0;
}

static bool admits_callers(const void *, const char *key, const char *text)
{
    return is_among(key, caller_keys) || str_starts_with(text, "spiffe://");
}

/* `value` and `old` may be NULL. */
static void say(const struct place *p, unsigned marks, const char *verb, json_t *value, json_t *old)
{
    CLEANUP(buf_done) struct buf text = {.max = LINES_MAX};
    buf_printf(&text, "%s%s %s", p->stage.text[0] != '\0' ? ": " : "", p->path.text, verb);
    if (value != NULL) {
        buf_str(&text, " ");
        write_value(spoken_part(value), &text);
    }
    if (old != NULL) {
        buf_str(&text, " (was ");
        write_value(spoken_part(old), &text);
        buf_str(&text, ")");
    }

    if (policy_body_has("", value, admits_callers, NULL) || policy_body_has("", old, admits_callers, NULL))
        marks |= CONDITION_OF_CALLERS;
    add_sentence(p, buf_cstr(&text), p->marks | marks);
}

static void note_named(struct comparison *c, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        c->has_failed |= json_object_set(c->named, json_string_value(json_array_get(names, i)), json_true()) != 0;
}

/* Says which values of `list` are not in `other`. */
static void say_missing(const struct place *p, unsigned marks, const char *verb, const json_t *list,
                        const json_t *other)
{
    json_auto_t *missing = json_array();
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!policy_body_list_has(other, json_array_get(list, i)))
            p->comparison->has_failed |= json_array_append(missing, json_array_get(list, i)) != 0;
    if (json_array_size(missing) == 0)
        return;

    const bool are_names = str_equal(p->key, "patterns") && diff_groups_are_exact_names(missing);
    if (are_names && (marks & CONDITION_ADMITS_NO_MORE) == 0)
        note_named(p->comparison, missing);
    say(p, are_names ? marks | CONDITION_OF_NAMED : marks, verb, missing, NULL);
}

/* ---- comparing; `was` or `now` is NULL where that version has nothing, and both may be modified */

static void compare_keys(const struct place *p, json_t *was, json_t *now);

static void compare(const struct place *p, json_t *was, json_t *now)
{
    if (json_equal(was, now))
        return;

    const bool has_parts = json_object_size(now) > 0 && (json_is_object(was) || p->is_new);
    const bool is_set = is_among(p->key, accepted_values) && json_array_size(was) > 0 && json_array_size(now) > 0;
    if (has_parts) {
        compare_keys(p, was, now);
    } else if (is_set) {
        /* Another pattern may have taken the place of one that is gone. */
        const bool may_overlap = is_among(p->key, " patterns cidrs subject ");
        say_missing(p, 0, "also admits", now, was);
        say_missing(p, may_overlap ? CONDITION_ADMITS_NO_MORE : CONDITION_NARROWS,
                    may_overlap ? "no longer lists" : "no longer admits", was, now);
    } else if (now == NULL) {
        say(p, 0, p->is_factor ? "is no longer checked" : "is removed", NULL, was);
    } else if (was == NULL && !p->is_new) {
        say(p, 0, "is added:", now, NULL);
    } else {
        say(p, 0, p->comparison->is_whole || p->is_in_new_item ? "=" : "is now", now, was);
    }
}

static const char *label_of(const json_t *item)
{
    const char *name = text_of(item, "name");
    return name != NULL ? name : text_of(item, "index");
}

/* An item's name or index, or else its first key. */
static const char *kind_of(json_t *item)
{
    return label_of(item) != NULL ? label_of(item) : diff_groups_kind(item);
}

static void say_sentence(void *place, const char *sentence)
{
    json_auto_t *text = json_sprintf(": %s", sentence);
    add_sentence(place, json_string_value(text), 0);
}

static const struct factor *factors_of(const struct policy_template *t, const char *stage)
{
    for (size_t i = 0; t != NULL && i < t->stage_count; i++)
        if (str_equal(t->stages[i].name, stage))
            return &t->stages[i].factors;
    return NULL;
}

/* Compares a stage, a template, a set of approvers or a register. */
static void compare_named(struct place p, const char *word, const char *name, json_t *was, json_t *now)
{
    if (now != NULL && is_among(p.key, " stages templates "))
        description_add(&p.stage, "", "%s%s", name, str_equal(p.key, "templates") ? "/" : "");
    else
        description_add(&p.path, " ", "%s %s", word, name);

    if (now == NULL && text_of(was, "index") != NULL) {
        say(&p, 0, "is no longer checked", NULL, NULL);
        return;
    }

    if (str_equal(p.key, "templates")) {
        p.was_template = was != NULL ? policy_template(p.comparison->was, name) : NULL;
        p.template = now != NULL ? policy_template(p.comparison->now, name) : NULL;
    }
    const bool is_stage = str_equal(p.key, "stages") && now != NULL;
    const struct factor *before = is_stage && was != NULL ? factors_of(p.was_template, name) : NULL;
    const struct factor *after = is_stage ? factors_of(p.template, name) : NULL;

    /* A new set of approvers does nothing until a factor names it, which has its own line. */
    if (was == NULL && str_equal(p.key, "approvers")) {
        p.marks |= CONDITION_ADMITS_NO_MORE;
        p.is_in_new_item = true;
    }
    if (was == NULL && text_of(now, "index") != NULL && !p.is_new)
        p.marks |= CONDITION_NARROWS;

    const char *label = text_of(now, "name") != NULL ? "name" : "index";
    (void)json_object_del(was, label);
    (void)json_object_del(now, label);
    p.is_new = was == NULL;
    compare(&p, was, now);
    if (after != NULL)
        pcr_changes_describe(before, after, say_sentence, &p);
}

static void compare_conditions(const struct place *p, json_t *was, json_t *now);

/* `number` is its position in the old list, or in the new one if it is added. */
static void compare_alternative(struct place p, size_t number, json_t *was, json_t *now)
{
    json_t *only = was == NULL ? now : now == NULL ? was : NULL;
    if (!p.is_new && diff_groups_is_placeholder(only))
        return;

    const json_t *names = p.is_new ? NULL : diff_groups_exact_names(only);
    if (names != NULL)
        p.marks |= CONDITION_OF_NAMED;
    if (was == NULL)
        note_named(p.comparison, names);
    if (now == NULL)
        p.marks |= CONDITION_ADMITS_NO_MORE;

    /* A new alternative with several conditions would be too long for one line. */
    const bool is_long = was == NULL && !p.is_new && str_equal(kind_of(now), "all");
    description_add(&p.path, " ", is_long ? "new alternative %zu:" : "alternative %zu", number);
    p.is_in_new_item |= is_long;
    p.is_new |= is_long;
    p.is_factor = false;
    if (only != NULL)
        compare(&p, was, now);
    else
        compare_conditions(&p, was, now);
}

/* `number` is the item's position in the old list, or in the new one if it is added. */
static void compare_item(struct place p, const char *word, const json_t *siblings, size_t number, json_t *was,
                         json_t *now)
{
    json_t *item = was != NULL ? was : now;
    const char *kind = kind_of(item);
    if (label_of(item) != NULL) {
        compare_named(p, word, kind, was, now);
        return;
    }
    if (is_among(p.key, " any of ")) {
        compare_alternative(p, number, was, now);
        return;
    }

    p.is_factor = str_equal(p.key, "all");
    if (p.is_factor && was == NULL && !p.is_new)
        p.marks |= CONDITION_NARROWS;

    /* The only factor of its type under `all` needs no number, and neither do alternatives that stand alone. */
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(siblings); i++)
        count += json_object_get(json_array_get(siblings, i), kind) != NULL;
    const bool is_alone = json_array_size(siblings) == 1 && was != NULL && now != NULL;
    if (p.is_factor && (is_alone || (count <= 1 && !is_among(kind, " all any ")))) {
        compare_keys(&p, was, now);
        return;
    }

    description_add(&p.path, " ", "%s %zu", word, number);
    compare(&p, was, now);
}

/* Takes the first item that is equal, or only similar, out of the list. The caller owns the result. */
static json_t *take(const struct place *p, json_t *list, json_t *like, bool must_be_equal)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *item = json_array_get(list, i);
        const bool is_similar =
            is_among(p->key, " any of ") ? diff_groups_are_alike(item, like) : str_equal(kind_of(item), kind_of(like));
        if (!json_is_null(item) && (must_be_equal ? json_equal(item, like) : is_similar)) {
            json_incref(item);
            (void)json_array_set(list, i, json_null());
            return item;
        }
    }
    return NULL;
}

/* Compares the conditions that have become one of several alternatives, or the reverse. */
static void compare_regrouped(struct place p, json_t *was, json_t *now)
{
    json_auto_t *before = NULL, *after = NULL;
    uint64_t positions = 0;
    p.comparison->has_failed |= !diff_groups_take_pair(was, now, &before, &after, &positions);
    if (positions == 0)
        return;

    const size_t count = (size_t)__builtin_popcountll(positions);
    struct description numbers = {""};
    for (size_t i = 0; i < json_array_size(was); i++)
        if ((positions >> i & 1) != 0)
            description_add(&numbers, "+", "%zu", i + 1);
    if (count < json_array_size(was))
        description_add(&p.path, " ", "condition%s %s", description_plural(count), numbers.text);
    compare_keys(&p, before, after);
}

/* Equal items are paired first, and one to one, because `at_least` counts a repeated factor twice. */
static void compare_items(const struct place *p, const char *word, json_t *was, json_t *now)
{
    json_auto_t *siblings = json_copy(was != NULL ? was : now);
    p->comparison->has_failed |= siblings == NULL;
    for (size_t i = 0; i < json_array_size(was); i++) {
        json_auto_t *same = take(p, now, json_array_get(was, i), true);
        if (same != NULL)
            (void)json_array_set(was, i, json_null());
    }
    if (str_equal(p->key, "all") && was != NULL && now != NULL)
        compare_regrouped(*p, was, now);

    for (size_t i = 0; i < json_array_size(was); i++) {
        json_t *item = json_array_get(was, i);
        if (json_is_null(item))
            continue;
        json_auto_t *similar = take(p, now, item, false);
        compare_item(*p, word, siblings, i + 1, item, similar);
    }

    for (size_t i = 0; i < json_array_size(now); i++)
        if (!json_is_null(json_array_get(now, i)))
            compare_item(*p, word, siblings, i + 1, NULL, json_array_get(now, i));
}

/* Any factor is a list of conditions, so two of different kinds can be compared as such. */
static void compare_conditions(const struct place *p, json_t *was, json_t *now)
{
    json_auto_t *before = diff_groups_conditions(was), *after = diff_groups_conditions(now);
    struct place inner = *p;
    inner.key = "all";
    p->comparison->has_failed |= before == NULL || after == NULL;
    compare_items(&inner, item_word("all"), before, after);
}

static json_t *names_of(struct comparison *c, const json_t *list)
{
    json_t *names = list != NULL ? json_array() : NULL;
    for (size_t i = 0; i < json_array_size(list); i++)
        c->has_failed |= json_array_append(names, json_object_get(json_array_get(list, i), "name")) != 0;
    return names;
}

static void compare_order(struct place p, const json_t *was, const json_t *now)
{
    json_auto_t *before = names_of(p.comparison, was);
    json_auto_t *after = names_of(p.comparison, now);
    description_add(&p.path, " ", "the list of %s", p.key);
    compare(&p, before, after);
}

static void compare_key(struct place p, const char *key, json_t *was, json_t *now)
{
    p.is_factor = is_among(p.key, " factors all ");
    if (is_among(key, caller_keys))
        p.marks |= CONDITION_OF_CALLERS;
    p.key = key;

    if (str_equal(key, "factors") && was != NULL && now != NULL) {
        compare_conditions(&p, was, now);
        return;
    }
    if (item_word(key) != NULL && json_is_array(was != NULL ? was : now)) {
        if (is_among(key, " stages templates "))
            compare_order(p, was, now);
        compare_items(&p, item_word(key), was, now);
        return;
    }

    const bool has_parts = now != NULL && (was != NULL || p.is_new);
    if (!has_parts || !is_among(key, unspoken_keys))
        description_add(&p.path, " ", "%s", key);
    compare(&p, was, now);
}

static void compare_keys(const struct place *p, json_t *was, json_t *now)
{
    for (EACH_MEMBER(i, now)) {
        const char *key = json_object_iter_key(i);
        compare_key(*p, key, json_object_get(was, key), json_object_iter_value(i));
    }

    for (EACH_MEMBER(i, was)) {
        const char *key = json_object_iter_key(i);
        if (json_object_get(now, key) == NULL)
            compare_key(*p, key, json_object_iter_value(i), NULL);
    }
}

static void write_lines(struct comparison *c, json_t *lines)
{
    CLEANUP(buf_done) struct buf line = {.max = LINES_MAX};
    for (EACH_MEMBER(i, c->sentences)) {
        const char *sentence = json_object_iter_key(i);
        const json_t *stages = json_object_iter_value(i);
        if (line.len > 0)
            buf_printf(&line, "; %s", sentence + strspn(sentence, ": "));
        else
            buf_printf(&line, "%s%s", json_string_value(stages), sentence);

        void *next = json_object_iter_next(c->sentences, i);
        const bool is_continued = c->is_whole && next != NULL && json_equal(stages, json_object_iter_value(next)) &&
                                  line.len + strlen(json_object_iter_key(next)) < JOINED_LINE_MAX;
        if (is_continued)
            continue;
        c->has_failed |= json_object_set(lines, buf_cstr(&line), json_object_get(c->marks, sentence)) != 0;
        line.len = 0;
    }
}

int diff_conditions(const struct document *was, const struct document *now, struct conditions *ret, struct err *err)
{
    *ret = (struct conditions){json_object(), json_object()};
    json_auto_t *sentences = json_object(), *marks = json_object();
    struct comparison c = {
        sentences, marks, ret->named, was != NULL ? &was->policy : NULL, &now->policy, .is_whole = was == NULL};
    json_auto_t *before = read_rules(&c, was);
    json_auto_t *after = read_rules(&c, now);
    if (c.has_failed)
        return err_nomem(err);

    const struct place top = {.comparison = &c,
                              .key = "policy",
                              .was_template = was != NULL ? was->policy.templates : NULL,
                              .template = now->policy.templates,
                              .is_new = c.is_whole};
    compare_keys(&top, before, after);
    write_lines(&c, ret->lines);
    return c.has_failed ? err_nomem(err) : 0;
}

void diff_conditions_done(struct conditions *c)
{
    json_decref(c->lines);
    json_decref(c->named);
}
