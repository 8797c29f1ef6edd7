/* texts: keeps one sorted array, in which the parts come first. */
#include "node/tpm_list/texts.h"
#include "common/documents/shelf_bundle.h"
#include "common/documents/shelf_parts.h"
#include <stdlib.h>
#include <string.h>

static int count_texts(struct bytes bundle, size_t *ret, struct err *err)
{
    size_t count = 0;
    for (struct cursor c = {bundle}; c.left.len > 0; count++) {
        if (shelf_bundle_next(&c, &(struct bytes){0}) != 0)
            return err_set(err, ERR_FORMAT, "the documents are cut short");
        if (count == SHELF_BUNDLE_TEXTS_MAX)
            return err_set(err, ERR_FULL, "there are more than %u documents and parts", SHELF_BUNDLE_TEXTS_MAX);
    }

    *ret = count;
    return 0;
}

static bool identify(struct text *t)
{
    struct bytes hashed = t->bytes;
    if (!parts_is_text(t->bytes))
        if (document_peek(t->bytes, &t->claim, NULL) != 0 || note_text(t->bytes, &hashed, NULL) != 0)
            return false;

    sha256(hashed, t->hash);
    return true;
}

int texts_add(struct texts *t, struct bytes bundle, enum origin origin, struct err *err)
{
    size_t count = 0;
    TRY(count_texts(bundle, &count, err));

    struct text *grown = realloc(t->at, (t->count + count + 1) * sizeof(*grown));
    if (grown == NULL)
        return err_nomem(err);
    t->at = grown;

    struct bytes bytes;
    for (struct cursor c = {bundle}; shelf_bundle_next(&c, &bytes) == 0;) {
        t->at[t->count] = (struct text){.bytes = bytes, .claim.type = DOCUMENT_NONE, .origin = origin};
        if (identify(&t->at[t->count]))
            t->count++;
    }
    return 0;
}

static int compare(const void *x, const void *y)
{
    const struct text *a = x, *b = y;
    if (a->claim.type != b->claim.type)
        return a->claim.type < b->claim.type ? -1 : 1;
    if (a->claim.version != b->claim.version)
        return a->claim.version < b->claim.version ? -1 : 1;
    return memcmp(a->hash, b->hash, HASH_LEN);
}

void texts_sort(struct texts *t)
{
    qsort(t->at, t->count, sizeof(*t->at), compare);
}

void texts_done(struct texts *t)
{
    free(t->at);
}

static void add_part(const struct texts *t, struct parts *p, const uint8_t hash[HASH_LEN])
{
    struct text wanted = {.claim.type = DOCUMENT_NONE};
    memcpy(wanted.hash, hash, HASH_LEN);

    const struct text *found = bsearch(&wanted, t->at, t->count, sizeof(*t->at), compare);
    if (found != NULL)
        (void)!parts_add(p, found->bytes, "a part", NULL); /* the shelf refuses a document that lacks one */
}

void texts_complete(const struct texts *t, const struct shelf *s, struct parts *p)
{
    if (p == NULL)
        return;

    shelf_share_parts(s, p);
    if (p->count == 0)
        add_part(t, p, p->hash);

    shelf_share_parts(s, p);
    for (unsigned i = 0; i < p->count; i++)
        if (p->at[i] == NULL)
            add_part(t, p, p->hashes[i]);
}
