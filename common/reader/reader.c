/* reader: wraps the strict converters, and adds the source, line and path to their errors. */
#include "common/reader/reader.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const cyaml_schema_value_t text_schema = {CYAML_VALUE_STRING(CYAML_FLAG_POINTER, char, 1, 16384)};

int read_array(struct reader *r, size_t count, size_t size, void *ret_pointer)
{
    void *p = NULL;
    if (count > 0) {
        p = arena_alloc(r->memory, count, size);
        if (p == NULL)
            return err_set(r->err, ERR_NOMEM, "%s: out of memory", r->source);
    }
    memcpy(ret_pointer, &p, sizeof(p));
    return 0;
}

/* ---- paths and errors */

void reader_at(struct reader *r, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(r->at, sizeof(r->at), format, ap);
    va_end(ap);
}

static const char *field(struct reader *r, const char *key)
{
    if (key == NULL)
        WORDS_COPY(r->field, r->at);
    else
        (void)snprintf(r->field, sizeof(r->field), "%s%s%s", r->at, r->at[0] != '\0' ? "." : "", key);
    return r->field;
}

/* Prefixes a converter's message about r->field with the source and line. */
static int located(struct reader *r, int rc)
{
    if (rc == 0 || r->err == NULL)
        return rc;
    return err_wrap(r->err, rc, "%s: line %u", r->source, yaml_line(r->text, r->field));
}

int read_fail(struct reader *r, int code, const char *key, const char *format, ...)
{
    char what[256];
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(what, sizeof(what), format, ap);
    va_end(ap);

    (void)err_set(r->err, code, "%s: %s", field(r, key), what);
    return located(r, code);
}

/* ---- scalars */

int read_u64(struct reader *r, const char *key, const char *text, uint64_t min, uint64_t max, uint64_t *ret)
{
    return located(r, text_u64(text, field(r, key), min, max, ret, r->err));
}

int read_unsigned(struct reader *r, const char *key, const char *text, unsigned min, unsigned max, unsigned *ret)
{
    uint64_t v;
    TRY(read_u64(r, key, text, min, max, &v));
    *ret = (unsigned)v;
    return 0;
}

int read_hex(struct reader *r, const char *key, const char *text, uint8_t *ret, size_t len)
{
    if (text != NULL && text[strcspn(text, "ABCDEF")] != '\0') /* signed text has one spelling per value */
        return read_fail(r, ERR_FORMAT, key, "must be %zu bytes as lower-case hex; it contains upper-case letters",
                         len);
    return located(r, text_hex(text, field(r, key), ret, len, r->err));
}

int read_time(struct reader *r, const char *key, const char *text, uint64_t *ret_ms)
{
    return located(r, text_time(text, field(r, key), ret_ms, r->err));
}

int read_name(struct reader *r, const char *key, const char *text, name_text ret)
{
    TRY(located(r, text_name(text, field(r, key), r->err)));
    memcpy(ret, text, strlen(text) + 1);
    return 0;
}

int read_names(struct reader *r, const char *key, char *const *texts, size_t count, name_text **ret_names,
               size_t *ret_count)
{
    name_text *names;
    TRY(read_array(r, count, sizeof(*names), &names));
    for (size_t i = 0; i < count; i++) {
        char entry[64];
        (void)snprintf(entry, sizeof(entry), "%s[%zu]", key, i);
        TRY(read_name(r, entry, texts[i], names[i]));

        if (name_list_has(names, i, names[i]))
            return read_fail(r, ERR_FORMAT, entry, "%s is listed twice; keep one", names[i]);
    }

    *ret_names = names;
    *ret_count = count;
    return 0;
}

int read_base64(struct reader *r, const char *key, const char *text, size_t max, struct bytes *ret)
{
    CLEANUP(buf_done) struct buf raw = {0};
    TRY(located(r, text_base64(text, field(r, key), max, &raw, r->err)));

    uint8_t *copy;
    TRY(read_array(r, raw.len, 1, &copy));
    if (raw.len > 0)
        memcpy(copy, raw.p, raw.len);
    *ret = BYTES(copy, raw.len);
    return 0;
}

int read_base64_exact(struct reader *r, const char *key, const char *text, uint8_t *ret, size_t len)
{
    return located(r, text_base64_exact(text, field(r, key), ret, len, r->err));
}

int read_point(struct reader *r, const char *key, const char *text, uint8_t ret[EC_POINT_LEN])
{
    TRY(read_base64_exact(r, key, text, ret, EC_POINT_LEN));
    if (ec_point_check(BYTES(ret, EC_POINT_LEN)) != 0 && !mutant("POINT"))
        return read_fail(r, ERR_FORMAT, key, "not an uncompressed point on P-256");
    return 0;
}

int read_vkey(struct reader *r, const char *key, const char *text, struct note_key *ret)
{
    struct err inner = {0};
    if (text == NULL)
        return read_fail(r, ERR_FORMAT, key, "missing; add this key");
    if (note_key_parse(text, ret, &inner) != 0)
        return read_fail(r, ERR_FORMAT, key, "not a verification key (name+hexid+base64): %.150s", inner.text);
    return 0;
}

int read_vkeys(struct reader *r, const char *key, char *const *texts, size_t count, struct note_key **ret_keys,
               size_t *ret_count)
{
    struct note_key *keys;
    TRY(read_array(r, count, sizeof(*keys), &keys));
    for (size_t i = 0; i < count; i++) {
        char entry[64];
        (void)snprintf(entry, sizeof(entry), "%s[%zu]", key, i);
        TRY(read_vkey(r, entry, texts[i], &keys[i]));

        for (size_t j = 0; j < i; j++)
            if (memcmp(keys[j].public, keys[i].public, ED25519_PUBLIC_LEN) == 0)
                return read_fail(r, ERR_FORMAT, entry, "the same public key as %s[%zu]; keep one", key, j);
    }

    *ret_keys = keys;
    *ret_count = count;
    return 0;
}

/* ---- values that must differ */

static int by_value(const void *a, const void *b)
{
    const struct distinct *x = a, *y = b;
    int order = bytes_compare(x->value, y->value);
    if (order != 0)
        return order;
    if (x->index != y->index)
        return x->index < y->index ? -1 : 1;
    return strcmp(x->key, y->key);
}

int read_distinct(struct reader *r, struct distinct *values, size_t count)
{
    if (count > 1)
        qsort(values, count, sizeof(*values), by_value);

    for (size_t i = 1; i < count; i++) {
        const struct distinct *a = &values[i - 1], *b = &values[i];
        if (bytes_compare(a->value, b->value) != 0)
            continue;
        reader_at(r, "%s[%zu]", b->list, b->index);
        return read_fail(r, ERR_FORMAT, b->key, "the same as %s[%zu].%s; each must be unique", a->list, a->index,
                         a->key);
    }
    return 0;
}
