/* reader: converts the strings of a signed YAML text into values, and accepts only one spelling of each value.
 *
 * libcyaml parses the structure: mappings, sequences, bounded strings and strict enums. Every other value stays a
 * string until a converter below reads it, because libcyaml would accept "3a" as 3. The caller sets the current path
 * with reader_at, and every read_* function then fails with "SOURCE: line N: PATH.KEY: what is wrong".
 *
 * All functions return ERR_FORMAT or ERR_NOMEM. */
#ifndef ENFILADE_READER_READER_H
#define ENFILADE_READER_READER_H

#include "common/base/arena.h"
#include "common/base/yaml.h"
#include "common/crypto/ec.h"
#include "common/crypto/note.h"

#define SCALAR_MAX 512u /* bytes of an ordinary value */

typedef char name_text[NAME_MAX_LEN + 1];
static inline bool name_list_has(const name_text *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (str_equal(names[i], name))
            return true;
    return false;
}

struct reader {
    struct bytes text;
    const char *source;
    struct err *err;
    struct arena *memory; /* owns what read_array, read_names, read_vkeys and read_base64 return */
    char at[128];         /* "nodes[3]", or "" at the top */
    char field[256];
    const struct zones *zones; /* NULL, or those that the text defines: common/factors/zone.h */
    bool skips_certificates;   /* see document_open_skipping_certificates */
};

/* ---- fields for libcyaml's schemas; the schema of a mapping is a list of fields */

#define FIELD_TEXT(key_, struct_, member_)                                                                             \
    CYAML_FIELD_STRING_PTR(key_, CYAML_FLAG_POINTER, struct_, member_, 1, SCALAR_MAX)
#define FIELD_TEXT_OPTIONAL(key_, struct_, member_)                                                                    \
    CYAML_FIELD_STRING_PTR(key_, CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct_, member_, 1, SCALAR_MAX)
#define FIELD_TEXTS(key_, flags_, struct_, member_, min_, max_)                                                        \
    CYAML_FIELD_SEQUENCE(key_, CYAML_FLAG_POINTER | (flags_), struct_, member_, &text_schema, min_, max_)
extern const cyaml_schema_value_t text_schema; /* an entry of a list of strings */

/* ---- paths and errors */

void reader_at(struct reader *r, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Returns `code` with a message for PATH.KEY, or for the path itself if key is NULL. */
MUST_CHECK int read_fail(struct reader *r, int code, const char *key, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* ---- values; a text of NULL means that the key is absent, which is an error */

/* Allocates `count` zeroed entries. The pointer is NULL if count is 0. */
MUST_CHECK int read_array(struct reader *r, size_t count, size_t size, void *ret_pointer);
MUST_CHECK int read_u64(struct reader *r, const char *key, const char *text, uint64_t min, uint64_t max, uint64_t *ret);
MUST_CHECK int read_unsigned(struct reader *r, const char *key, const char *text, unsigned min, unsigned max,
                             unsigned *ret);
MUST_CHECK int read_hex(struct reader *r, const char *key, const char *text, uint8_t *ret, size_t len);
MUST_CHECK int read_time(struct reader *r, const char *key, const char *text, uint64_t *ret_ms);
MUST_CHECK int read_name(struct reader *r, const char *key, const char *text, name_text ret);
MUST_CHECK int read_names(struct reader *r, const char *key, char *const *texts, size_t count, name_text **ret_names,
                          size_t *ret_count); /* refuses duplicates */
MUST_CHECK int read_base64(struct reader *r, const char *key, const char *text, size_t max, struct bytes *ret);
MUST_CHECK int read_base64_exact(struct reader *r, const char *key, const char *text, uint8_t *ret, size_t len);
MUST_CHECK int read_point(struct reader *r, const char *key, const char *text, uint8_t ret[EC_POINT_LEN]);
MUST_CHECK int read_vkey(struct reader *r, const char *key, const char *text, struct note_key *ret);
MUST_CHECK int read_vkeys(struct reader *r, const char *key, char *const *texts, size_t count,
                          struct note_key **ret_keys, size_t *ret_count); /* refuses duplicate public keys */

/* One of a set of values that must be unique across several lists and keys. */
struct distinct {
    struct bytes value;
    const char *list, *key;
    size_t index;
};
/* Sorts `values`. If two are equal, returns ERR_FORMAT at the later one with a message that names the earlier one. */
MUST_CHECK int read_distinct(struct reader *r, struct distinct *values, size_t count);

#endif
