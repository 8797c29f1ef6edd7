/* bindings: computes each value twice, first for its length and then into locked memory. */
#include "orchestrator/cli/run/bindings.h"
#include "common/base/yaml.h"
#include "common/crypto/hash.h"
#include <string.h>

#define ENV_MAX (128u * 1024u) /* execve(2): MAX_ARG_STRLEN with pages of 4 KiB */
#define VARIABLE_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789"

static const char *const option_names[] = {
    [BINDING_ENV] = "--env", [BINDING_FILE] = "--file", [BINDING_TEMPLATE] = "--template"};

/* ---- options */

static int read_template(struct binding *b, const char *path, struct sources *sources, struct err *err)
{
    struct secret_template_piece piece;
    size_t references = 0;
    if (file_read(path, (size_t)SECRET_MAX, &b->template, err) != 0)
        return err->code = ERR_USAGE;
    struct bytes text = buf_view(&b->template);
    for (size_t offset = 0; offset < text.len;) {
        if (secret_template_next(text, &offset, &piece, err) != 0)
            return err_wrap(err, ERR_USAGE, "%s", path);
        if (piece.name[0] != '\0')
            TRY(sources_add(sources, piece.name, err));
        references += piece.name[0] != '\0';
    }
    return references > 0
               ? 0
               : err_set(err, ERR_USAGE, "%s names no secret: write {{ NAME }} in it, and save it as UTF-8", path);
}

static int read_source(struct binding *b, const char *text, struct sources *sources, struct err *err)
{
    if (b->kind == BINDING_TEMPLATE)
        return read_template(b, text, sources, err);
    TRY(secret_template_reference(bytes_str(text), &b->reference, err));
    return sources_add(sources, b->reference.name, err);
}

int bindings_add(struct bindings *all, enum binding_kind kind, const char *text, struct sources *sources,
                 struct err *err)
{
    size_t len = strspn(text, VARIABLE_LETTERS);
    if (len == 0 || len > BINDINGS_VARIABLE_MAX || text[len] != '=' || (text[0] >= '0' && text[0] <= '9'))
        return err_set(err, ERR_USAGE, "%s: write VARIABLE=%s, with letters, digits and _ in the variable's name",
                       option_names[kind], kind == BINDING_TEMPLATE ? "FILE" : "SECRET");
    struct binding *b = &all->at[all->count++];
    b->kind = kind;
    memcpy(b->variable, text, len);
    for (size_t i = 0; i + 1 < all->count; i++)
        if (strcmp(all->at[i].variable, b->variable) == 0)
            return err_set(err, ERR_USAGE, "the variable %s is given twice", b->variable);
    int rc = read_source(b, text + len + 1, sources, err);
    return rc != 0 ? err_wrap(err, rc, "%s %s", option_names[kind], b->variable) : 0;
}

/* ---- values */

struct writer {
    struct secret *to; /* NULL: only count */
    size_t len;
    enum secret_template_filter filter;
};

static void put(void *arg, struct bytes piece)
{
    struct writer *w = arg;
    if (w->to != NULL && piece.len > 0 && w->len + piece.len <= secret_len(w->to))
        memcpy(secret_write(w->to) + w->len, piece.p, piece.len);
    w->len += piece.len;
}

static void put_escaped(void *arg, struct bytes piece)
{
    secret_template_escape(((struct writer *)arg)->filter, piece, put, arg);
}

static int put_piece(struct writer *w, const struct secret_template_piece *piece, const struct sources *sources,
                     struct err *err)
{
    struct bytes secret = sources_value(sources, piece->name);
    put(w, piece->text);
    w->filter = piece->filter;
    if (piece->field[0] == '\0') {
        put_escaped(w, secret);
        return 0;
    }
    struct field f;
    int rc = fields_look_up(secret, piece->field, &f, err);
    if (rc == 0)
        rc = field_write(&f, put_escaped, w, err);
    return rc != 0 ? err_wrap(err, rc, "secret '%s'", piece->name) : 0;
}

static int put_value(struct writer *w, const struct binding *b, const struct sources *sources, struct err *err)
{
    struct secret_template_piece piece;
    if (b->kind == BINDING_FILE)
        return put_piece(w, &b->reference, sources, err);
    if (b->kind == BINDING_ENV) {
        put(w, bytes_str(b->variable));
        put(w, bytes_str("="));
        TRY(put_piece(w, &b->reference, sources, err));
        put(w, BYTES("", 1));
        return 0;
    }
    for (size_t offset = 0; offset < b->template.len && w->len <= SECRET_MAX;) {
        TRY(secret_template_next(buf_view(&b->template), &offset, &piece, err));
        TRY(put_piece(w, &piece, sources, err));
    }
    return 0;
}

/* The caller frees *value, also after an error. */
static int compute(const struct binding *b, const struct sources *sources, struct secret **value, struct err *err)
{
    struct writer counted = {.to = NULL};
    TRY(put_value(&counted, b, sources, err));
    if (b->kind == BINDING_ENV && counted.len > ENV_MAX)
        return err_set(err, ERR_CONFIG, "a variable can hold at most 128 KiB: use --file");
    if (counted.len > SECRET_MAX)
        return err_set(err, ERR_CONFIG, "the file would have more than 256 KiB");
    if (secret_new_apart(counted.len, value) != 0)
        return secret_fault(counted.len, err);
    TRY(put_value(&(struct writer){.to = *value}, b, sources, err));
    if (b->kind == BINDING_ENV && strlen((const char *)secret_borrow(*value).p) + 1 != counted.len)
        return err_set(err, ERR_CONFIG, "the value contains a zero byte, which a variable cannot hold: use --file");
    return 0;
}

int bindings_compute(struct bindings *all, const struct sources *sources, struct err *err)
{
    struct secret *values[BINDINGS_COUNT_MAX] = {NULL};
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < all->count; i++) {
        rc = compute(&all->at[i], sources, &values[i], err);
        if (rc != 0)
            (void)err_wrap(err, rc, "%s %s", option_names[all->at[i].kind], all->at[i].variable);
    }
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

bool bindings_is_changed(const struct binding *b)
{
    return memcmp(b->hash, b->delivered_hash, HASH_LEN) != 0;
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
    wipe(all, sizeof(*all));
}
