/* diff_conditions: compares the YAML trees of the two signed texts, so that no key can be overlooked.
 *
 * The tables only choose the wording. A key that none of them lists is printed with its old and its new value. */
#include "orchestrator/admin/analysis/diff_conditions.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/policy_end.h"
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
    json_t *sentences;     /* maps each to the stages of which it is true, in the order of their first use */
    json_t *about_callers; /* has some of the sentences as keys */
    bool is_whole, has_new_pcr_values, has_failed;
};

struct place {
    struct comparison *comparison;
    struct description stage; /* "gate", "template/" or "template/gate"; empty at the top level */
    struct description path;  /* "alternative 2 PCR 7"; the parser's limits keep both far below their size */
    const char *key;          /* the innermost one */
    bool is_factor, is_in_new_item, is_about_callers;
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
    return rules;
}

/* ---- sentences */

/* Anything but one plain word is written as JSON, so that a value cannot pass for the words around it. */
static void write_value(const char *before, const json_t *value, const char *after, struct buf *out)
{
    if (value == NULL)
        return;
    if (json_array_size(value) == 1)
        value = json_array_get(value, 0);

    const char *text = json_string_value(value);
    buf_str(out, before);
    if (text != NULL && text[0] != '\0' && text[strspn(text, PLAIN_CHARACTERS)] == '\0')
        buf_str(out, text);
    else
        policy_body_dump(value, JSON_ENCODE_ANY, out);
    buf_str(out, after);
}

/* `sentence` is NULL if memory has run out. */
static void add_sentence(const struct place *p, const char *sentence)
{
    struct comparison *c = p->comparison;
    const char *others = text_of(c->sentences, sentence);
    json_t *stages = others != NULL ? json_sprintf("%s, %s", others, p->stage.text) : json_string(p->stage.text);
    c->has_failed |= json_object_set_new(c->sentences, sentence, stages) != 0;
}

static bool admits_callers(const void *, const char *key, const char *text)
{
    return is_among(key, caller_keys) || str_starts_with(text, "spiffe://");
}

/* `value` and `old` may be NULL. */
static void say(const struct place *p, const char *verb, const json_t *value, const json_t *old)
{
    CLEANUP(buf_done) struct buf text = {.max = LINES_MAX};
    buf_printf(&text, "%s%s %s", p->stage.text[0] != '\0' ? ": " : "", p->path.text, verb);
    write_value(" ", value, "", &text);
    write_value(" (was ", old, ")", &text);
    add_sentence(p, buf_cstr(&text));

    const bool lists_callers =
        policy_body_has("", value, admits_callers, NULL) || policy_body_has("", old, admits_callers, NULL);
    if (p->is_about_callers || lists_callers)
        p->comparison->has_failed |= json_object_set(p->comparison->about_callers, buf_cstr(&text), json_true()) != 0;
}

/* Says which values of `list` are not in `other`. */
static void say_missing(const struct place *p, const char *verb, const json_t *list, const json_t *other)
{
    json_auto_t *missing = json_array();
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!policy_body_list_has(other, json_array_get(list, i)))
            p->comparison->has_failed |= json_array_append(missing, json_array_get(list, i)) != 0;

    if (json_array_size(missing) > 0)
        say(p, verb, missing, NULL);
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
        say_missing(p, "also admits", now, was);
        const bool may_overlap = is_among(p->key, " patterns cidrs subject ");
        say_missing(p, may_overlap ? "no longer lists" : "no longer admits", was, now);
    } else if (now == NULL) {
        say(p, p->is_factor ? "is no longer checked" : "is removed", NULL, was);
    } else if (was == NULL && !p->is_new) {
        say(p, "is added:", now, NULL);
    } else {
        say(p, p->comparison->is_whole || p->is_in_new_item ? "=" : "is now", now, was);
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
    if (label_of(item) != NULL)
        return label_of(item);

    const char *first_key = json_object_iter_key(json_object_iter(item));
    return first_key != NULL ? first_key : "";
}

/* If only the other stage has `all` or `any` at the top, puts this stage's factor into one, which means the same. */
static void nest(json_t *stage, const json_t *other, const char *branch)
{
    json_t *own = json_object_get(stage, "factors");
    if (json_object_get(own, branch) == NULL && json_object_get(json_object_get(other, "factors"), branch) != NULL)
        (void)json_object_set_new(stage, "factors", json_pack("{s[O]}", branch, own));
}

static void say_sentence(void *place, const char *sentence)
{
    const struct place *p = place;
    json_auto_t *text = json_sprintf(": %s", sentence);
    add_sentence(p, json_string_value(text));
}

/* Compares a stage, a template, a set of approvers or a register. */
static void compare_named(struct place p, const char *word, const char *name, json_t *was, json_t *now)
{
    if (now != NULL && is_among(p.key, " stages templates "))
        description_add(&p.stage, "", "%s%s", name, str_equal(p.key, "templates") ? "/" : "");
    else
        description_add(&p.path, " ", "%s %s", word, name);

    if (now == NULL && text_of(was, "index") != NULL) {
        say(&p, "is no longer checked", NULL, NULL);
        return;
    }

    p.comparison->has_failed |= !pcr_factors_join_lists(was) || !pcr_factors_join_lists(now);
    nest(was, now, "any");
    nest(now, was, "any");
    nest(was, now, "all");
    nest(now, was, "all");

    const char *label = text_of(now, "name") != NULL ? "name" : "index";
    (void)json_object_del(was, label);
    (void)json_object_del(now, label);
    p.is_new = was == NULL;

    /* The comparison modifies the trees, and what the PCR values mean is said after it. */
    json_auto_t *before = json_deep_copy(was);
    json_auto_t *after = json_deep_copy(now);
    p.comparison->has_failed |= (before == NULL) != (was == NULL) || (after == NULL) != (now == NULL);
    compare(&p, was, now);
    p.comparison->has_new_pcr_values |= pcr_factors_describe(before, after, say_sentence, &p);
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

    /* The only factor of its type under `all` needs no number. */
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(siblings); i++)
        count += json_object_get(json_array_get(siblings, i), kind) != NULL;
    p.is_factor = str_equal(p.key, "all");
    if (p.is_factor && count <= 1 && !is_among(kind, " all any ")) {
        compare_keys(&p, was, now);
        return;
    }

    /* A new alternative with several conditions would be too long for one line. */
    p.is_new = was == NULL && !p.is_new && str_equal(kind, "all");
    p.is_in_new_item = p.is_new;
    description_add(&p.path, " ", p.is_new ? "new %s %zu:" : "%s %zu", word, number);
    compare(&p, was, now);
}

/* Takes the first item that is equal, or only of the same kind, out of the list. The caller owns the result. */
static json_t *take(json_t *list, json_t *like, bool must_be_equal)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *item = json_array_get(list, i);
        if (must_be_equal ? json_equal(item, like) : str_equal(kind_of(item), kind_of(like))) {
            json_incref(item);
            (void)json_array_set(list, i, json_null());
            return item;
        }
    }
    return NULL;
}

/* If a required factor has become the first of some alternatives, puts it into an `any` too, which means the same. */
static void nest_item(json_t *was, size_t index, const json_t *now)
{
    json_t *item = json_array_get(was, index);
    for (size_t i = 0; i < json_array_size(now); i++)
        if (json_equal(item, json_array_get(json_object_get(json_array_get(now, i), "any"), 0))) {
            (void)json_array_set_new(was, index, json_pack("{s[O]}", "any", item));
            return;
        }
}

/* Equal items are paired first, and one to one, because `at_least` counts a repeated factor twice. */
static void compare_items(const struct place *p, const char *word, json_t *was, json_t *now)
{
    json_auto_t *siblings = json_copy(was != NULL ? was : now);
    p->comparison->has_failed |= siblings == NULL;
    for (size_t i = 0; i < json_array_size(was); i++) {
        json_auto_t *same = take(now, json_array_get(was, i), true);
        if (same != NULL)
            (void)json_array_set(was, i, json_null());
    }

    for (size_t i = 0; i < json_array_size(was); i++) {
        nest_item(was, i, now);
        json_t *item = json_array_get(was, i);
        if (json_is_null(item))
            continue;
        json_auto_t *similar = take(now, item, false);
        compare_item(*p, word, siblings, i + 1, item, similar);
    }

    for (size_t i = 0; i < json_array_size(now); i++)
        if (!json_is_null(json_array_get(now, i)))
            compare_item(*p, word, siblings, i + 1, NULL, json_array_get(now, i));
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
    p.is_about_callers |= is_among(key, caller_keys);
    p.key = key;
    for (size_t i = 0; i < COUNT_OF(item_words); i++) {
        if (!str_equal(item_words[i][0], key) || !json_is_array(was != NULL ? was : now))
            continue;
        if (is_among(key, " stages templates "))
            compare_order(p, was, now);
        compare_items(&p, item_words[i][1], was, now);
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

static void write_lines(const struct comparison *c, struct buf *out, struct buf *callers)
{
    const json_t *previous = NULL;
    size_t line_start = 0;
    for (EACH_MEMBER(i, c->sentences)) {
        const char *sentence = json_object_iter_key(i);
        const json_t *stages = json_object_iter_value(i);
        const bool fits = buf_ok(out) && out->len - line_start + strlen(sentence) <= JOINED_LINE_MAX;
        if (c->is_whole && fits && json_equal(stages, previous)) {
            out->len--;
            buf_printf(out, "; %s\n", sentence + strspn(sentence, ": "));
        } else {
            line_start = out->len;
            buf_printf(out, "%s%s\n", json_string_value(stages), sentence);
        }
        if (json_object_get(c->about_callers, sentence) != NULL)
            buf_printf(callers, "%s%s\n", json_string_value(stages), sentence);
        previous = stages;
    }
}

int diff_conditions(const struct document *was, const struct document *now, struct conditions *ret, struct err *err)
{
    json_auto_t *sentences = json_object(), *about_callers = json_object();
    struct comparison c = {.sentences = sentences, .about_callers = about_callers, .is_whole = was == NULL};
    json_auto_t *before = read_rules(&c, was);
    json_auto_t *after = read_rules(&c, now);
    compare_keys(&(struct place){.comparison = &c, .key = "policy", .is_new = c.is_whole}, before, after);

    ret->has_new_pcr_values = c.has_new_pcr_values;
    buf_init(&ret->lines, LINES_MAX);
    buf_init(&ret->caller_lines, LINES_MAX);
    write_lines(&c, &ret->lines, &ret->caller_lines);
    if (c.has_failed || !buf_ok(&ret->lines) || !buf_ok(&ret->caller_lines))
        return err_nomem(err);
    return 0;
}

void diff_conditions_done(struct conditions *c)
{
    buf_done(&c->lines);
    buf_done(&c->caller_lines);
}
