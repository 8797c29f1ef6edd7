/* entries: reads every format through orchestrator/fields, and decodes each value once to check it. */
#include "orchestrator/admin/commands/secret/import/entries.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "orchestrator/admin/commands/secret/import/dialects.h"
#include "orchestrator/admin/commands/secret/import/foreign.h"
#include "orchestrator/admin/commands/secret/import/yaml_json.h"
#include "orchestrator/cli/export_format.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WRAPPED_LEN_MIN 60u /* of the first line of base64 that a program has wrapped */
#define BASE64_LEN_MIN 27u  /* of 20 bytes, without the padding */

struct collector {
    struct entries_rules rules;
    struct buf found;      /* an array of struct entry */
    bool has_certain_keys; /* only in JSON */
    bool is_export;        /* its values were secrets before, even if they look like a mistake */
};

struct place { /* of an entry */
    char text[SECRET_NAME_MAX + 32];
};

/* In a damaged dotenv file, or after `password: {` in YAML, what looks like a key may be part of a value. Only its line
 * is named then. */
static struct place place_of(const struct collector *c, const struct entry *e)
{
    struct place p;
    if (!c->has_certain_keys)
        (void)snprintf(p.text, sizeof(p.text), "line %zu", e->line);
    else
        (void)snprintf(p.text, sizeof(p.text), "line %zu (%s)", e->line, e->name);
    return p;
}

/* ---- values */

struct base64_text {
    uint8_t *p;
    size_t len;
};

/* Kubernetes accepts line ends in base64. */
static void append_base64(void *arg, struct bytes piece)
{
    struct base64_text *text = arg;
    for (size_t i = 0; i < piece.len; i++)
        if (piece.p[i] != '\n' && piece.p[i] != '\r')
            text->p[text->len++] = piece.p[i];
}

/* The decoder copies the text before it writes, so this can work in place. */
static int decode_base64(const struct field *f, struct secret *room, size_t *ret_len, struct err *err)
{
    struct base64_text text = {.p = secret_write(room)};
    TRY(field_write(f, append_base64, &text, err));

    const int rc = base64_decode(BYTES(text.p, text.len), text.p, text.len, ret_len);
    if (rc == ERR_NOMEM)
        return err_nomem(err);
    if (rc != 0)
        return err_set(err, ERR_CONFIG, "line %zu is not base64, as the `data` of a Kubernetes Secret must be",
                       f->line);
    return 0;
}

int entries_value(const struct entry *e, struct secret **ret_value, size_t *ret_len, struct err *err)
{
    const struct field f = {.line = e->line, .kind = e->kind, .raw = e->raw};
    if (!e->is_base64) {
        TRY(field_copy(&f, ret_value, err));
        *ret_len = secret_len(*ret_value);
        return 0;
    }

    /* The base64 of the largest value is longer than field_copy allows. */
    struct secret *room = NULL;
    if (f.raw.len > 2 * (size_t)SECRET_MAX)
        return err_plain(err, ERR_TOO_LONG);
    if (secret_new_long(f.raw.len, &room) != 0)
        return secret_fault(f.raw.len, err);

    const int rc = decode_base64(&f, room, ret_len, err);
    if (rc == 0)
        *ret_value = room;
    else
        secret_free(room);
    return rc;
}

/* SOPS writes a newline this way, and the other readers of dotenv files keep both characters. */
static bool has_unquoted_newline_escape(const struct entry *e)
{
    return e->kind == FIELD_DOTENV && e->raw.len > 0 && e->raw.p[0] != '"' && e->raw.p[0] != '\'' &&
           memmem(e->raw.p, e->raw.len, "\\n", 2) != NULL;
}

static int refuse_foreign(const struct collector *c, const struct entry *e, struct bytes value, struct err *err)
{
    const char *fault = c->is_export ? NULL : foreign_find_in_value(value);
    if (fault == NULL)
        return 0;
    return err_set(err, ERR_CONFIG,
                   "%s %s. If that is the real value, leave the entry out, and store it with `enfilade secret put`",
                   place_of(c, e).text, fault);
}

static int check_value(const struct collector *c, struct entry *e, struct err *err)
{
    if (e->is_base64 && e->kind == FIELD_STRING) /* SOPS encrypts the base64 of a Kubernetes Secret */
        TRY(refuse_foreign(c, e, BYTES(e->raw.p + 1, e->raw.len - 2), err));

    struct secret *value = NULL;
    size_t len = 0;
    int rc = e->is_empty ? 0 : entries_value(e, &value, &len, err);
    if (rc == 0 && len > 0)
        rc = refuse_foreign(c, e, BYTES(secret_borrow(value).p, len), err);

    if (rc == ERR_TOO_LONG || len > c->rules.value_max)
        rc = err_set(err, ERR_TOO_LONG, "%s has a value of about 256 KiB or more: store that with `secret put`",
                     place_of(c, e).text);
    else if (rc == 0 && has_unquoted_newline_escape(e))
        rc = err_set(err, ERR_CONFIG,
                     "%s has \\n outside quotes: put the value in double quotes if that is a newline, and in single "
                     "quotes if not. For a file of SOPS, use `sops -d --output-type json`",
                     place_of(c, e).text);

    e->is_empty = len == 0;
    secret_free(value);
    return rc;
}

/* ---- names */

static int refuse_name(const struct collector *c, const struct field *f, const char *name, struct err *err)
{
    if (!c->has_certain_keys)
        return err_set(err, ERR_CONFIG, "the key on line %zu gives no valid name. With the prefix, %s", f->line,
                       secret_name_fault(name).text);

    CLEANUP(buf_done) struct buf shown;
    buf_init(&shown, (size_t)4 * SECRET_NAME_MAX + 1);
    buf_printable(&shown, BYTES(name, strnlen(name, SECRET_NAME_MAX)));
    const char *text = buf_cstr(&shown);
    return err_set(err, ERR_CONFIG, "line %zu (%s) has no valid name: %s", f->line, text != NULL ? text : "",
                   secret_name_fault(name).text);
}

/* `parent` is empty or ends with a slash. */
static int make_name(const struct collector *c, const char *parent, const struct field *f,
                     char ret[SECRET_NAME_MAX + 1], struct err *err)
{
    if (f->is_key_unusable)
        return err_set(err, ERR_CONFIG, "the key on line %zu is too long, or has a zero byte", f->line);

    char name[SECRET_NAME_MAX + 2 + FIELD_KEY_MAX + 1];
    const char *key = f->key + strspn(f->key, "._-"); /* as in .dockerconfigjson; no part of a name begins with these */
    (void)snprintf(name, sizeof(name), "%.*s%s", SECRET_NAME_MAX + 1, parent, key[0] != '\0' ? key : f->key);
    for (char *p = name; *p != '\0'; p++)
        if (*p >= 'A' && *p <= 'Z')
            *p = (char)(*p - 'A' + 'a');

    if (!secret_name_is_valid(name))
        return refuse_name(c, f, name, err);
    memcpy(ret, name, strlen(name) + 1);
    return 0;
}

/* ---- base64 that was wrapped without quotes */

/* Does it have only the characters of base64 without its padding, with letters of both cases? */
static bool looks_like_base64(struct bytes text)
{
    bool has_lower = false, has_upper = false;
    for (size_t i = 0; i < text.len; i++) {
        if (!isalnum(text.p[i]) && text.p[i] != '+' && text.p[i] != '/')
            return false;
        has_lower = has_lower || islower(text.p[i]);
        has_upper = has_upper || isupper(text.p[i]);
    }
    return has_lower && has_upper;
}

/* The last line of such a value can look like KEY== or KEY=. The value would be stored without its end, and that end
 * would become a public name. `above` is the entry before it. */
static bool is_end_of_base64(const struct field *f, const struct field *above)
{
    const struct bytes key = bytes_str(f->key);
    const bool is_padded_twice = bytes_is(f->raw, "=");
    if (f->kind != FIELD_DOTENV || (f->raw.len > 0 && !is_padded_twice) || strpbrk(f->key, "_.-") != NULL)
        return false;

    const size_t len = key.len + 1 + f->raw.len;
    if (above->line + 1 == f->line && above->raw.len >= WRAPPED_LEN_MIN && looks_like_base64(above->raw) &&
        (above->raw.len + len) % 4 == 0)
        return true;
    return looks_like_base64(key) && (is_padded_twice || (len % 4 == 0 && key.len >= BASE64_LEN_MIN));
}

/* ---- collecting */

/* For a field from fields_next_open. */
static bool has_entries(const struct field *f)
{
    struct fields inside = fields_inside(f);
    return field_is_container(f) && fields_next_open(&inside, &(struct field){.line = 0});
}

/* Reads *all to its end. */
/* NOLINTNEXTLINE(misc-no-recursion): each level makes the name longer, and its length is limited */
static int collect_to_end(struct collector *c, struct fields *all, const char *parent, bool is_base64, struct err *err)
{
    struct field f, above = {.line = 0};
    for (size_t index = 0; fields_next_open(all, &f); index++) {
        struct entry e = {.line = f.line, .kind = f.kind, .raw = f.raw, .is_base64 = is_base64};
        if (all->kind == FIELD_ARRAY)
            (void)snprintf(f.key, sizeof(f.key), "%zu", index);
        if (is_end_of_base64(&f, &above))
            return err_set(err, ERR_CONFIG,
                           "line %zu looks like the end of a value in base64 that begins above it: join the lines of "
                           "that value, or put it in quotes. If it is an entry of its own, write its value in quotes, "
                           "as in KEY=\"\"",
                           f.line);
        above = f;
        TRY(make_name(c, parent, &f, e.name, err));

        if (field_is_container(&f)) {
            char folder[SECRET_NAME_MAX + 2];
            (void)snprintf(folder, sizeof(folder), "%s/", e.name);
            struct fields inside = fields_inside(&f);
            TRY(collect_to_end(c, &inside, folder, is_base64, err));
            fields_leave(all, inside);
        }
        if (has_entries(&f))
            continue;

        e.is_empty = field_is_container(&f) || f.kind == FIELD_NULL;
        e.is_nested = !str_equal(parent, c->rules.prefix);
        memcpy(e.key, f.key, sizeof(e.key));
        TRY(check_value(c, &e, err));

        buf_put(&c->found, BYTES_OF_VALUE(e));
        if (!buf_ok(&c->found))
            return err_set(err, ERR_TOO_LONG, "it has more than %u entries: split it", ENTRIES_MAX);
    }
    return 0;
}

static int collect(struct collector *c, struct fields all, const char *parent, bool is_base64, struct err *err)
{
    return collect_to_end(c, &all, parent, is_base64, err);
}

/* ---- the output of other programs */

static bool find(struct fields all, const char *path, enum field_kind kind, struct field *ret)
{
    return fields_find(all, path, ret, &(struct err){0}) == 0 && ret->kind == kind;
}

static bool has_key(struct fields all, const char *key)
{
    for (struct field f; fields_next(&all, &f);)
        if (str_equal(f.key, key))
            return true;
    return false;
}

static bool is_of_kind(struct fields all, const char *quoted_kind)
{
    struct field f;
    return find(all, "kind", FIELD_STRING, &f) && bytes_is(f.raw, quoted_kind);
}

/* Version 2 of Vault's engine puts the values into a second `data`, beside their `metadata`. */
static int collect_vault(struct collector *c, struct fields all, struct err *err)
{
    struct field f;
    const bool is_versioned = fields_find(all, "/data/metadata/created_time", &f, &(struct err){0}) == 0;
    if (!find(all, is_versioned ? "/data/data" : "data", FIELD_OBJECT, &f))
        return err_set(err, ERR_CONFIG, "this answer of Vault has no data; that version may be deleted");
    return collect(c, fields_inside(&f), c->rules.prefix, false, err);
}

static int collect_kubernetes_secret(struct collector *c, struct fields all, const char *parent, struct err *err)
{
    if (!is_of_kind(all, "\"Secret\""))
        return err_set(err, ERR_CONFIG,
                       "the Kubernetes object at line %zu is not a Secret. For a SealedSecret or an ExternalSecret, "
                       "import the output of `kubectl get secret NAME -o json`",
                       all.line);

    for (struct field f; fields_next(&all, &f);) {
        const bool is_base64 = str_equal(f.key, "data");
        if ((is_base64 || str_equal(f.key, "stringData")) && f.kind == FIELD_OBJECT)
            TRY(collect(c, fields_inside(&f), parent, is_base64, err));
    }
    return 0;
}

static int collect_kubernetes_item(struct collector *c, const struct field *item, struct err *err)
{
    struct field f;
    if (item->kind != FIELD_OBJECT || !find(fields_inside(item), "/metadata/name", FIELD_STRING, &f))
        return err_set(err, ERR_CONFIG, "the Kubernetes object at line %zu has no name", item->line);

    char name[SECRET_NAME_MAX + 1], folder[SECRET_NAME_MAX + 2];
    WORDS_COPY_BYTES(f.key, BYTES(f.raw.p + 1, f.raw.len - 2));
    TRY(make_name(c, c->rules.prefix, &f, name, err));
    (void)snprintf(folder, sizeof(folder), "%s/", name);
    return collect_kubernetes_secret(c, fields_inside(item), folder, err);
}

static int collect_kubernetes(struct collector *c, struct fields all, struct err *err)
{
    struct field f;
    c->is_export = find(all, "type", FIELD_STRING, &f) && bytes_is(f.raw, EXPORT_QUOTED_TYPE);
    if (!is_of_kind(all, "\"List\"") || !find(all, "items", FIELD_ARRAY, &f))
        return collect_kubernetes_secret(c, all, c->rules.prefix, err);

    for (struct fields items = fields_inside(&f); fields_next(&items, &f);)
        TRY(collect_kubernetes_item(c, &f, err));
    return 0;
}

static int refuse_file(const char *fault, struct err *err)
{
    return fault != NULL ? err_set(err, ERR_CONFIG, "it %s", fault) : 0;
}

static int collect_any(struct collector *c, struct fields all, const char **ret_source, struct err *err)
{
    *ret_source = "file";
    if (all.kind == FIELD_ARRAY)
        return err_set(err, ERR_CONFIG, "it begins with '[', but its entries must be keys with values");

    /* SOPS may have encrypted the keys by which the rest of this function recognises a file. */
    struct field mac;
    if (all.kind == FIELD_OBJECT && find(all, "/sops/mac", FIELD_STRING, &mac))
        TRY(refuse_file(foreign_find_in_value(BYTES(mac.raw.p + 1, mac.raw.len - 2)), err));

    if (all.kind == FIELD_OBJECT && has_key(all, "request_id") && has_key(all, "lease_duration")) {
        *ret_source = "vault";
        return collect_vault(c, all, err);
    }
    if (all.kind == FIELD_OBJECT && has_key(all, "apiVersion") && has_key(all, "kind")) {
        *ret_source = "kubernetes";
        return collect_kubernetes(c, all, err);
    }
    return collect(c, all, c->rules.prefix, false, err);
}

/* ---- the whole text */

/* The first of '=' and ':' outside the comments decides. orchestrator/fields explains what is wrong with UTF-16. */
static bool is_yaml(struct bytes text)
{
    if (fields_is_json(text) || (text.len > 0 && memchr(text.p, '\0', text.len) != NULL))
        return false;

    bool is_in_comment = false;
    for (size_t i = 0; i < text.len; i++) {
        const uint8_t c = text.p[i];
        is_in_comment = c == '#' || (is_in_comment && c != '\n' && c != '\r');
        if (!is_in_comment && (c == '=' || c == ':'))
            return c == ':';
    }
    return false;
}

static int compare_entries(const void *x, const void *y)
{
    const struct entry *a = x, *b = y;
    int order = strcmp(a->name, b->name);
    return order != 0 ? order : (a->line > b->line) - (a->line < b->line);
}

static int refuse_twins(const struct collector *c, const struct entry *first, const struct entry *second,
                        struct err *err)
{
    return err_set(
        err, ERR_CONFIG,
        "lines %zu and %zu both give %s%s: rename or remove one. An env file can give one secret to several variables",
        first->line, second->line, c->has_certain_keys ? "the name " : "the same name",
        c->has_certain_keys ? first->name : "");
}

static int sort_and_check(const struct collector *c, struct entries *all, struct err *err)
{
    if (all->count == 0)
        return err_set(err, ERR_CONFIG, "it has no entries");

    qsort(all->at, all->count, sizeof(*all->at), compare_entries);
    for (const struct entry *e = all->at + 1; e < all->at + all->count; e++)
        if (str_equal(e[-1].name, e->name))
            return refuse_twins(c, e - 1, e, err);
    return 0;
}

int entries_read(struct bytes text, struct entries_rules rules, struct entries *ret, struct err *err)
{
    struct collector c = {.rules = rules, .has_certain_keys = fields_is_json(text)};
    *ret = (struct entries){.format = fields_is_json(text) ? "json" : "dotenv"};
    TRY(refuse_file(foreign_find_in_file(text), err));
    if (is_yaml(text)) {
        ret->format = "yaml";
        TRY(yaml_json_convert(text, &ret->json, err));
        text = secret_borrow(ret->json);
    }

    struct fields all;
    TRY(fields_init(&all, text, err));

    buf_init(&c.found, ENTRIES_MAX * sizeof(struct entry));
    int rc = collect_any(&c, all, &ret->source, err);
    ret->is_export = c.is_export;
    ret->at = (struct entry *)(void *)c.found.p;
    ret->count = c.found.len / sizeof(*ret->at);
    TRY(rc);

    if (all.kind == FIELD_DOTENV)
        TRY(dialects_check(text, err));
    return sort_and_check(&c, ret, err);
}

void entries_done(struct entries *all)
{
    free(all->at);
    secret_free(all->json);
    *all = (struct entries){.count = 0};
}
