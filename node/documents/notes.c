/* notes: documents that nobody has judged yet. */
#include "node/documents/notes.h"
#include "common/base/mutant.h"
#include "common/documents/folder.h"
#include <stdlib.h>
#include <string.h>

static int grow(struct notes *n)
{
    size_t size = n->size == 0 ? 16 : n->size * 2;
    if (n->count == NOTES_MAX)
        return ERR_FULL;
    if (n->count < n->size)
        return 0;
    struct note_item *at = realloc(n->at, size * sizeof(*at));
    if (at == NULL)
        return ERR_NOMEM;
    n->at = at;
    n->size = size;
    return 0;
}

int notes_add(struct notes *n, struct bytes text, const char *source)
{
    TRY(grow(n));
    uint8_t *copy = malloc(text.len + 1);
    char *from = strdup(source);
    if (copy == NULL || from == NULL) {
        free(copy);
        free(from);
        return ERR_NOMEM;
    }
    if (text.len > 0)
        memcpy(copy, text.p, text.len);
    n->at[n->count++] = (struct note_item){.text = BYTES(copy, text.len), .source = from};
    return 0;
}

static void drop(struct notes *n, size_t i)
{
    free((void *)(uintptr_t)n->at[i].text.p);
    free(n->at[i].source);
    n->at[i] = n->at[--n->count];
}

void notes_done(struct notes *n)
{
    while (n->count > 0)
        drop(n, n->count - 1);
    free(n->at);
    free(n->wrong);
    *n = (struct notes){.count = 0};
}

/* first: the caller's error, if it has none yet. */
static void note_wrong(struct notes *n, const struct err *why, struct err *first)
{
    if (first->code == 0)
        *first = *why;
    if (n->wrong == NULL)
        n->wrong = calloc(NOTES_WRONG_MAX, sizeof(*n->wrong));
    if (n->wrong != NULL && n->wrong_count < NOTES_WRONG_MAX)
        n->wrong[n->wrong_count++] = *why;
}

/* ---- a folder */

/* However many envelopes, policies and chains there are, a roster or a status finds a place. */
static bool has_room(const struct notes *n, struct bytes text)
{
    struct document_claim c;
    if (n->count < NOTES_MAX - NOTES_RESERVED)
        return true;
    return document_peek(text, &c, NULL) == 0 && document_type_info(c.type)->name_key == NULL;
}

/* What cannot be read keeps no other document out. */
static int take_file(void *arg, const char *path, struct bytes text, const struct err *unread)
{
    struct notes *n = arg;
    struct err why = {.code = 0};
    int rc = unread != NULL ? 0 : has_room(n, text) ? notes_add(n, text, path) : ERR_FULL;
    if (rc != 0)
        (void)err_set(&why, rc,
                      "%s: skipped, because its directory has more than %u documents or the node is out of memory",
                      path, FOLDER_FILES_MAX);
    if (unread != NULL || rc != 0)
        note_wrong(n, unread != NULL ? unread : &why, &why);
    return 0;
}

int notes_read_folder(struct notes *n, const char *folder, struct err *err)
{
    struct err why = {.code = 0};
    int rc = folder_each(folder, take_file, n, &why);
    if (rc != 0 && why.code != 0) {
        struct err named = {.code = 0};
        (void)err_set(&named, ERR_CONFIG, "field documents: %s", why.text);
        note_wrong(n, &named, err);
        return ERR_CONFIG;
    }
    return 0;
}

/* ---- order */

/* A policy comes before the envelopes that it judges, and the status before the envelopes that it withdraws. */
static int rank(enum document_type type)
{
    static const enum document_type order[] = {DOCUMENT_ROOT,      DOCUMENT_REMOVAL, DOCUMENT_ROSTER,
                                               DOCUMENT_INVENTORY, DOCUMENT_POLICY,  DOCUMENT_STATUS,
                                               DOCUMENT_ENVELOPE,  DOCUMENT_CHAIN,   DOCUMENT_RECORD};
    _Static_assert(sizeof(order) / sizeof(order[0]) == DOCUMENT_TYPE_COUNT - 2,
                   "a node sorts all types but none and approval");

    int i = 0;
    while (i < (int)(sizeof(order) / sizeof(order[0])) && order[i] != type)
        i++;
    return i;
}

static int compare(const void *a_, const void *b_)
{
    const struct note_item *a = a_, *b = b_;
    int by_type = rank(a->claim.type) - rank(b->claim.type);
    if (by_type != 0)
        return by_type;
    return a->claim.version < b->claim.version ? -1 : a->claim.version > b->claim.version ? 1 : 0;
}

/* No node asks a guest for a record or a chain, and anybody can write one that passes document_open. */
static int peek_for_guest(struct note_item *item, struct err *err)
{
    const enum document_type type = document_type_of(item->text);
    if (type == DOCUMENT_NONE)
        return err_set(err, ERR_FORMAT, "line 1: this is not a document");
    if (type == DOCUMENT_RECORD || type == DOCUMENT_CHAIN)
        return err_set(err, ERR_REFUSED, "a guest may not offer a %s", document_type_name(type));
    return document_peek_lines(item->text, &item->claim, err);
}

static int look(const struct notes *n, struct note_item *item, struct err *err)
{
    struct bytes text = item->text;
    if (n->are_from_guest && !mutant("GUEST_OFFER"))
        TRY(peek_for_guest(item, err));
    else
        TRY(document_peek(item->text, &item->claim, err));

    if (item->claim.type != DOCUMENT_CHAIN)
        TRY(note_text(item->text, &text, err));
    sha256(text, item->hash);
    return 0;
}

void notes_sort(struct notes *n, struct err *err)
{
    for (size_t i = 0; i < n->count;) {
        struct err why = {.code = 0};
        int rc = look(n, &n->at[i], &why);
        if (rc == 0) {
            i++;
            continue;
        }
        struct err named = {.code = 0};
        (void)err_set(&named, rc, "%s: %s", n->at[i].source, why.text);
        note_wrong(n, &named, err);
        drop(n, i);
    }
    if (n->count > 0)
        qsort(n->at, n->count, sizeof(*n->at), compare);
}
