/* fields: reads the entries of a JSON text or a dotenv file whose values are secrets.
 *
 * The text is read in place. Nothing is allocated or copied, so the values stay in the caller's memory, which should be
 * locked. Numbers keep their digits. No message quotes the text; messages name lines instead.
 *
 *     struct fields all;
 *     struct field f;
 *     TRY(fields_init(&all, text, err));
 *     while (fields_next(&all, &f))
 *         TRY(field_copy(&f, &value, err));
 *
 * A text that begins with '{' or '[' is JSON (RFC 8259). Any other is a dotenv file:
 *
 *     [export] KEY = VALUE [# comment]
 *
 * KEY has letters, digits, '_', '.' and '-'. A '#' begins a comment at the start of a line or after a blank. A value in
 * single or double quotes may span lines. In double quotes, \n, \r, \t, \", \\ and \$ are escapes. Variables are never
 * expanded, and all other bytes are kept. Both formats may have a byte order mark and Windows line ends. */
#ifndef ENFILADE_ORCHESTRATOR_FIELDS_FIELDS_H
#define ENFILADE_ORCHESTRATOR_FIELDS_FIELDS_H

#include "common/base/secret.h"

#define FIELD_KEY_MAX 255 /* bytes of a key, or of a JSON pointer */

enum field_kind {
    FIELD_DOTENV,
    FIELD_AMBIGUOUS, /* `KEY = #text` in a dotenv file, which may be a value or a comment */
    FIELD_STRING,
    FIELD_LITERAL, /* a number, true or false */
    FIELD_NULL,
    FIELD_OBJECT,
    FIELD_ARRAY,
};

struct field {
    char key[FIELD_KEY_MAX + 1]; /* unescaped, so it may contain control characters; "" in an array */
    bool is_key_unusable;        /* it is too long or contains a zero byte, and `key` is "" */
    size_t line;                 /* on which the value begins, from 1 */
    enum field_kind kind;
    struct bytes raw; /* the value as it is written, with its quotes; borrowed from the text */
};

struct fields {           /* A position in a text. Copy it to read the entries twice. */
    enum field_kind kind; /* FIELD_DOTENV, FIELD_OBJECT or FIELD_ARRAY */
    struct bytes rest;
    size_t line;
};

typedef void (*field_sink)(void *arg, struct bytes piece);

bool fields_is_utf8(struct bytes text); /* as every string of JSON must be */
bool fields_is_json(struct bytes text); /* by its first character alone */
/* Checks the syntax of the whole text, which is borrowed. Repeated keys are the caller's concern. Errors: ERR_CONFIG.
 */
MUST_CHECK int fields_init(struct fields *all, struct bytes text, struct err *err);
/* The entries of a field whose kind is FIELD_OBJECT or FIELD_ARRAY. */
struct fields fields_inside(const struct field *parent);
/* Returns false after the last entry. */
bool fields_next(struct fields *all, struct field *ret);
/* For a caller that descends: fields_next would read a nested value once more for each level above it. This function
 * stops at the opening bracket of an object or array, whose `raw` then reaches to the end of the text. Read the entries
 * of fields_inside to their end, and give that position to fields_leave. */
bool fields_next_open(struct fields *all, struct field *ret);
void fields_leave(struct fields *all, struct fields inside);
bool field_is_container(const struct field *f); /* an object or an array */
/* `path` is a key or an index, or for JSON a pointer (RFC 6901) if it begins with '/'. Errors: ERR_CONFIG if
 * the field is missing or its key is repeated. The message quotes `path`. */
MUST_CHECK int fields_find(struct fields all, const char *path, struct field *ret, struct err *err);
/* Takes the first key of a pointer, and returns the rest of the pointer. */
const char *fields_take_segment(const char *pointer, char ret[FIELD_KEY_MAX + 1]);
/* fields_init and fields_find. For many fields of one text, use field_index.h. */
MUST_CHECK int fields_look_up(struct bytes text, const char *path, struct field *ret, struct err *err);

/* Passes the value to the sink, in pieces: a string without quotes and escapes, and any other JSON value as it is
 * written, without the white space between its tokens. Errors: ERR_CONFIG for FIELD_NULL and FIELD_AMBIGUOUS. The sink
 * has not been called then. */
MUST_CHECK int field_write(const struct field *f, field_sink sink, void *arg, struct err *err);
/* The same into locked memory. Further errors: ERR_TOO_LONG beyond SECRET_MAX, ERR_NOMEM. */
MUST_CHECK int field_copy(const struct field *f, struct secret **ret_value, struct err *err);

#endif
