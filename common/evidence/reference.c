/* reference: one schema for the keys of all formats, and from it the keys of one. */
#include "common/evidence/reference.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>

/* `format`, a field for each of raw_reference.key that is in use, the end. */
cyaml_schema_field_t reference_fields[1 + REFERENCE_KEYS_MAX + 1] = {
    FIELD_TEXT("format", struct raw_reference, format),
};
static cyaml_schema_field_t *const all_keys = reference_fields + 1;

/* The index of that key, or of the list's end. */
static size_t index_of(const cyaml_schema_field_t *fields, const char *key)
{
    size_t i = 0;
    while (fields[i].key != NULL && strcmp(fields[i].key, key) != 0)
        i++;
    return i;
}

static bool is_same_schema(const cyaml_schema_value_t *a, const cyaml_schema_value_t *b)
{
    if (a->type != b->type || a->data_size != b->data_size)
        return false;
    if (a->type == CYAML_STRING)
        return a->string.min == b->string.min && a->string.max == b->string.max;
    if (a->type == CYAML_MAPPING)
        return a->mapping.fields == b->mapping.fields;
    return a->type == CYAML_SEQUENCE && a->sequence.entry == b->sequence.entry &&
           a->sequence.min == b->sequence.min && a->sequence.max == b->sequence.max;
}

static void add_key(const cyaml_schema_field_t *own)
{
    size_t i = index_of(all_keys, own->key);
    assert(i < REFERENCE_KEYS_MAX);
    assert((own->value.flags & CYAML_FLAG_POINTER) != 0);
    assert(own->count_size == 0 || own->count_size == sizeof(unsigned));
    assert(all_keys[i].key == NULL || is_same_schema(&all_keys[i].value, &own->value));
    size_t at = offsetof(struct raw_reference, key) + i * sizeof(struct raw_key);
    all_keys[i] = *own;
    all_keys[i].value.flags |= CYAML_FLAG_OPTIONAL;
    all_keys[i].data_offset = (uint32_t)(at + offsetof(struct raw_key, value));
    all_keys[i].count_offset = (uint32_t)(at + offsetof(struct raw_key, count));
}

void reference_fields_init(void)
{
    for (size_t i = 0; evidence_formats[i] != NULL; i++)
        for (const cyaml_schema_field_t *k = evidence_formats[i]->keys; k->key != NULL; k++)
            add_key(k);
}

/* Into the format's own struct, as if libcyaml had read the text with its keys alone. */
static int sort_keys(struct reader *r, const struct raw_reference *raw,
                     const struct evidence_format *f, uint8_t *ret_own)
{
    for (size_t i = 0; all_keys[i].key != NULL; i++) {
        const cyaml_schema_field_t *own = &f->keys[index_of(f->keys, all_keys[i].key)];
        const struct raw_key *given = &raw->key[i];
        char place[64];
        (void)snprintf(place, sizeof(place), "evidence.%s", all_keys[i].key);
        if (own->key == NULL && given->value != NULL)
            return read_fail(r, ERR_FORMAT, place, "format %s has no such key", raw->format);
        if (own->key == NULL)
            continue;
        if (given->value == NULL && (own->value.flags & CYAML_FLAG_OPTIONAL) == 0)
            return read_fail(r, ERR_FORMAT, place, "missing; add this key");
        memcpy(ret_own + own->data_offset, &given->value, sizeof(given->value));
        memcpy(ret_own + own->count_offset, &given->count, own->count_size);
    }
    return 0;
}

int reference_read(struct reader *r, const struct raw_reference *raw, struct reference *ret)
{
    uint8_t *own = NULL;
    void *values = NULL;
    TRY(read_name(r, "evidence.format", raw->format, ret->format));
    const struct evidence_format *f = evidence_find(bytes_str(ret->format));
    if (f == NULL)
        f = evidence_formats[0];
    TRY(read_array(r, 1, f->raw_len, &own));
    TRY(read_array(r, 1, f->reference_len, &values));
    TRY(sort_keys(r, raw, f, own));
    TRY(f->read(r, own, values));
    ret->values = values;
    return 0;
}
