/* bindings: computes each value twice, first for its length and then into locked memory. */
#include "orchestrator/cli/run/bindings.h"
#include "common/base/cleanup.h"
#include "common/crypto/hash.h"
#include "orchestrator/fields/field_index.h"
#include <string.h>

#define ENV_MAX (128u * 1024u) /* execve(2): MAX_ARG_STRLEN with pages of 4 KiB */

bool bindings_is_file(const struct binding *b)
{
    return b->kind == BINDING_FILE || b->kind == BINDING_TEMPLATE;
}

size_t bindings_count_files(const struct bindings *all)
{
    size_t count = 0;
    for (size_t i = 0; i < all->count; i++)
        count += bindings_is_file(&all->at[i]);
    return count;
}

struct inputs { /* of one computation of all values */
    const struct sources *sources;
    struct job *job;
    struct field_index *indexes[SOURCES_MAX]; /* of each source; NULL until one of its fields is needed */
};

static void inputs_done(struct inputs *in)
{
    for (size_t i = 0; i < in->sources->count; i++)
        field_index_free(in->indexes[i]);
}

static struct bytes value_of(const struct source *source)
{
    return BYTES(enf_secret_data(source->secret), enf_secret_len(source->secret));
}

struct writer {
    struct secret *to; /* NULL: only count */
    size_t len;
    enum secret_template_filter filter;
    size_t variable_start; /* where the last variable began */
    bool has_zero;         /* since then */
};

static void put(void *arg, struct bytes piece)
{
    struct writer *w = arg;
    if (w->to != NULL && piece.len > 0 && w->len + piece.len <= secret_len(w->to))
        memcpy(secret_write(w->to) + w->len, piece.p, piece.len);
    w->len += piece.len;
    w->has_zero = w->has_zero || (piece.len > 0 && memchr(piece.p, '\0', piece.len) != NULL);
}

static void put_escaped(void *arg, struct bytes piece)
{
    secret_template_escape(((struct writer *)arg)->filter, piece, put, arg);
}

static int check_filter(const struct writer *w, struct bytes value, struct err *err)
{
    if (w->filter != SECRET_TEMPLATE_JSON || fields_is_utf8(value))
        return 0;
    return err_set(err, ERR_CONFIG,
                   "|json needs text in UTF-8, and this value is not: pass it with --file and no filter, or store it "
                   "in hex or base64");
}

static int put_field(struct writer *w, const struct field *f, struct err *err)
{
    TRY(check_filter(w, f->raw, err));
    return field_write(f, put_escaped, w, err);
}

/* What follows a '#' in a file may be the rest of a value that was written there by mistake, so it is not repeated. */
static int find_field(struct inputs *in, const struct source *source, const struct secret_template_piece *piece,
                      struct field *ret, struct err *err)
{
    struct field_index **index = &in->indexes[source - in->sources->at];
    if (*index == NULL)
        TRY(field_index_new(value_of(source), index, err));

    int rc = field_index_find(*index, piece->field, ret, err);
    if (rc == 0 || piece->line == 0)
        return rc;
    return err_set(err, rc, "it lacks the field that line %zu of the file asks for, or sets that field twice",
                   piece->line);
}

static int put_secret(struct writer *w, const struct secret_template_piece *piece, struct inputs *in,
                      const struct source *source, struct err *err)
{
    w->filter = piece->filter;
    if (piece->field[0] == '\0') {
        TRY(check_filter(w, value_of(source), err));
        put_escaped(w, value_of(source));
        return 0;
    }

    struct field f;
    TRY(find_field(in, source, piece, &f, err));
    return put_field(w, &f, err);
}

static int put_piece(struct writer *w, const struct secret_template_piece *piece, struct inputs *in, struct err *err)
{
    if (!job_continues(in->job))
        return err_plain(err, ERR_CANCELLED);

    put(w, piece->text);
    const struct source *source = sources_find(in->sources, piece->name);
    if (source == NULL) /* the piece has only text */
        return 0;
    if (source->secret == NULL)
        return err_plain(err, ERR_UNAVAILABLE);

    const int rc = put_secret(w, piece, in, source, err);
    if (rc != 0)
        return err_wrap(err, rc, "secret '%s'", piece->name);
    return 0;
}

static void begin_variable(struct writer *w, const char *variable)
{
    w->variable_start = w->len;
    w->has_zero = false;
    put(w, bytes_str(variable));
    put(w, bytes_str("="));
}

static int end_variable(struct writer *w, struct err *err)
{
    if (w->len - w->variable_start >= ENV_MAX)
        return err_set(err, ERR_CONFIG, "a variable can hold at most 128 KiB: use --file");
    if (w->has_zero)
        return err_set(err, ERR_CONFIG, "the value contains a zero byte, which a variable cannot hold: use --file");

    put(w, BYTES("", 1));
    return 0;
}

/* No message names a key, because in a damaged file it may be a part of a value. */
static int put_fields(struct writer *w, const struct binding *b, struct bytes secret, struct err *err)
{
    struct fields all;
    struct field f;
    TRY(fields_init(&all, secret, err));

    w->filter = b->reference.filter;
    while (fields_next(&all, &f)) {
        variable_name variable;
        if (!variable_name_join(bytes_str(b->variable), bytes_str(f.key), variable))
            return err_set(err, ERR_CONFIG,
                           "the key on line %zu cannot become a variable: " VARIABLE_NAME_RULE
                           "; rename it, or list the fields that you need",
                           f.line);

        begin_variable(w, variable);
        TRY(put_field(w, &f, err));
        if (end_variable(w, err) != 0)
            return err_wrap(err, ERR_CONFIG, "line %zu", f.line);
    }
    if (w->len == 0)
        return err_set(err, ERR_CONFIG, "it has no fields");
    return 0;
}

static int put_value(struct writer *w, const struct binding *b, struct inputs *in, struct err *err)
{
    if (b->kind == BINDING_FILE)
        return put_piece(w, &b->reference, in, err);
    if (b->kind == BINDING_ENV) {
        begin_variable(w, b->variable);
        TRY(put_piece(w, &b->reference, in, err));
        return end_variable(w, err);
    }
    if (b->kind == BINDING_FIELDS) {
        int rc = put_fields(w, b, value_of(sources_find(in->sources, b->reference.name)), err);
        if (rc != 0)
            return err_wrap(err, rc, "secret '%s'", b->reference.name);
        return 0;
    }

    struct secret_template_piece piece;
    for (struct secret_template_position at = {0}; at.offset < b->template.len && w->len <= SECRET_MAX;) {
        TRY(secret_template_next(buf_view(&b->template), &at, &piece, err));
        TRY(put_piece(w, &piece, in, err));
    }
    return 0;
}

/* The caller frees *value, also after an error. */
static int compute(const struct binding *b, struct inputs *in, struct secret **value, struct err *err)
{
    struct writer counted = {.to = NULL};
    TRY(put_value(&counted, b, in, err));
    if (counted.len > SECRET_MAX)
        return err_set(err, ERR_CONFIG, "the %s would have more than 256 KiB",
                       bindings_is_file(b) ? "file" : "variables");

    if (secret_new_apart(counted.len, value) != 0)
        return secret_fault(counted.len, err);
    return put_value(&(struct writer){.to = *value}, b, in, err);
}

struct names {
    struct bytes at[BINDINGS_COUNT_MAX];
    size_t count;
};

static int add_name(struct names *names, const char *entry, struct err *err)
{
    struct bytes name = BYTES(entry, strcspn(entry, "="));
    if (names->count == BINDINGS_COUNT_MAX)
        return err_set(err, ERR_CONFIG, "there are more than %d variables", BINDINGS_COUNT_MAX);
    for (size_t i = 0; i < names->count; i++)
        if (bytes_compare(names->at[i], name) == 0)
            return err_set(err, ERR_CONFIG, "the variable %.*s is set twice", (int)name.len, entry);

    names->at[names->count++] = name;
    return 0;
}

/* The names that come from fields are known only now. */
static int check_names(const struct bindings *all, struct secret *const values[], struct err *err)
{
    struct names names = {.count = 0};
    for (size_t i = 0; i < all->count; i++) {
        struct bytes value = secret_borrow(values[i]);
        const char *text = (const char *)value.p;
        if (all->at[i].kind != BINDING_FIELDS)
            TRY(add_name(&names, all->at[i].variable, err));
        else
            for (size_t at = 0; at < value.len; at += strlen(text + at) + 1)
                TRY(add_name(&names, text + at, err));
    }
    return 0;
}

static void name_binding(const struct binding *b, struct err *err)
{
    if (b->path != NULL)
        (void)err_wrap(err, err->code, "%s %s: %s", b->option, b->path, b->variable);
    else
        (void)err_wrap(err, err->code, "%s %s", b->option, b->variable);
}

int bindings_compute(struct bindings *all, const struct sources *sources, struct job *job, struct err *err)
{
    CLEANUP(inputs_done) struct inputs in = {.sources = sources, .job = job};
    struct secret *values[BINDINGS_COUNT_MAX] = {NULL};
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < all->count; i++) {
        rc = compute(&all->at[i], &in, &values[i], err);
        if (rc != 0)
            name_binding(&all->at[i], err);
    }

    if (rc == 0 && check_names(all, values, err) != 0)
        rc = err_wrap(err, ERR_CONFIG, "--env-from");

    /* Either all values are replaced, or none. */
    for (size_t i = 0; i < all->count; i++) {
        struct binding *b = &all->at[i];
        secret_free(rc == 0 ? b->value : values[i]);
        if (rc == 0) {
            b->value = values[i];
            sha256(secret_borrow(b->value), b->hash);
        }
    }
    return rc;
}

int bindings_compute_each_file(struct bindings *all, const struct sources *sources, struct job *job, struct err *err)
{
    CLEANUP(inputs_done) struct inputs in = {.sources = sources, .job = job};
    int result = 0;
    for (struct binding *b = all->at; b < all->at + all->count; b++) {
        struct err why = {0};
        const int rc = compute(b, &in, &b->value, &why);
        if (rc == 0)
            sha256(secret_borrow(b->value), b->hash);
        else
            memcpy(b->hash, b->delivered_hash, HASH_LEN);

        if (rc != 0 && rc != ERR_UNAVAILABLE && result == 0) {
            name_binding(b, &why);
            result = err_set(err, rc, "%s", why.text);
        }
    }
    return result;
}

bool bindings_is_changed(const struct binding *b)
{
    return !hash_equal(b->hash, b->delivered_hash);
}

void bindings_wipe(struct bindings *all)
{
    for (size_t i = 0; i < all->count; i++) {
        secret_free(all->at[i].value);
        all->at[i].value = NULL;
    }
}

void bindings_done(struct bindings *all)
{
    bindings_wipe(all);
    for (size_t i = 0; i < all->count; i++)
        buf_done(&all->at[i].template);
    wipe(all->at, all->count * sizeof(all->at[0]));
    all->count = 0;
}
