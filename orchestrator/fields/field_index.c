/* field_index: sorts the entries of all levels by their container and their key. */
#include "orchestrator/fields/field_index.h"
#include "orchestrator/fields/scan.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct entry {
    const uint8_t *container; /* its opening bracket in the text; NULL at the top */
    char *key;
    struct bytes raw;
    size_t line;
    enum field_kind kind;
};

struct field_index {
    struct fields all;
    struct entry *at;
    size_t count, capacity;
};

static int compare(const void *first, const void *second)
{
    const struct entry *a = first, *b = second;
    if (a->container != b->container)
        return (uintptr_t)a->container < (uintptr_t)b->container ? -1 : 1;
    return strcmp(a->key, b->key);
}

static int add_entry(struct field_index *x, const uint8_t *container, const struct field *f)
{
    if (x->count == x->capacity) {
        struct entry *larger = reallocarray(x->at, 2 * x->capacity + 16, sizeof(*larger));
        if (larger == NULL)
            return ERR_NOMEM;
        x->at = larger;
        x->capacity = 2 * x->capacity + 16;
    }

    char *key = strdup(f->key);
    if (key == NULL)
        return ERR_NOMEM;
    x->at[x->count++] = (struct entry){container, key, f->raw, f->line, f->kind};
    return 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): at most JSON_TEXT_DEPTH_MAX levels */
static int add_entries(struct field_index *x, struct fields *all, const uint8_t *container)
{
    struct field f;
    for (size_t index = 0; fields_next_open(all, &f); index++) {
        if (all->kind == FIELD_ARRAY)
            (void)snprintf(f.key, sizeof(f.key), "%zu", index);

        if (field_is_container(&f)) {
            struct fields inside = fields_inside(&f);
            TRY(add_entries(x, &inside, f.raw.p));
            fields_leave(all, inside);
            f.raw = scan_before(f.raw, all->rest);
        }
        if (!f.is_key_unusable)
            TRY(add_entry(x, container, &f));
    }
    return 0;
}

int field_index_new(struct bytes text, struct field_index **ret, struct err *err)
{
    struct fields all;
    TRY(fields_init(&all, text, err));

    struct field_index *x = calloc(1, sizeof(*x));
    if (x == NULL)
        return err_nomem(err);
    x->all = all;
    if (add_entries(x, &all, NULL) != 0) {
        field_index_free(x);
        return err_nomem(err);
    }

    if (x->count > 0)
        qsort(x->at, x->count, sizeof(x->at[0]), compare);
    *ret = x;
    return 0;
}

/* Returns NULL if the key is missing or repeated. */
static const struct entry *find_entry(const struct field_index *x, const uint8_t *container, char *key)
{
    const struct entry wanted = {.container = container, .key = key};
    const struct entry *e = x->count > 0 ? bsearch(&wanted, x->at, x->count, sizeof(*e), compare) : NULL;
    if (e == NULL)
        return NULL;

    const bool follows_same = e > x->at && compare(e - 1, e) == 0;
    const bool precedes_same = e + 1 < x->at + x->count && compare(e, e + 1) == 0;
    return follows_same || precedes_same ? NULL : e;
}

static const struct entry *find_path(const struct field_index *x, const char *path)
{
    char key[FIELD_KEY_MAX + 1];
    if (x->all.kind == FIELD_DOTENV || path[0] != '/') {
        const bool fits = snprintf(key, sizeof(key), "%s", path) < (int)sizeof(key);
        return fits ? find_entry(x, NULL, key) : NULL;
    }

    const struct entry *e = NULL;
    do {
        path = fields_take_segment(path, key);
        e = find_entry(x, e != NULL ? e->raw.p : NULL, key);
    } while (e != NULL && path[0] == '/');
    return path[0] == '\0' ? e : NULL;
}

int field_index_find(const struct field_index *x, const char *path, struct field *ret, struct err *err)
{
    const struct entry *e = find_path(x, path);
    if (e == NULL)
        return fields_find(x->all, path, ret, err); /* which says what is wrong */

    *ret = (struct field){.line = e->line, .kind = e->kind, .raw = e->raw};
    memcpy(ret->key, e->key, strlen(e->key));
    return 0;
}

void field_index_free(struct field_index *x)
{
    if (x == NULL)
        return;

    for (size_t i = 0; i < x->count; i++) {
        wipe(x->at[i].key, strlen(x->at[i].key)); /* in a damaged file, a key may be a part of a value */
        free(x->at[i].key);
    }
    free(x->at);
    free(x);
}
