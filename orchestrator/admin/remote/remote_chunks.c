/* remote_chunks: stores each request's chunks in one file, as u32be length ‖ packed Secrets, sorted by position. */
#include "orchestrator/admin/remote/remote_chunks.h"
#include "common/base/macros.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/remote/remote_files.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_MAX ((size_t)256 * 1024 * 1024)
#define CHUNKS_MAX ((size_t)1024 * 1024)
#define OFFERED_MAX 64u /* a page has about 24 chunks */

struct chunk {
    struct bytes packed, position; /* in the arena */
    uint8_t hash[HASH_LEN];
    bool is_listed;
};

struct offer { /* to one node */
    size_t first, count;
    uint8_t digests[OFFERED_MAX][SECRETS_DIGEST_LEN];
};

struct remote_chunks {
    const struct remote *remote;
    char name[16]; /* of the file */
    struct arena memory;
    struct buf all; /* an array of struct chunk: first those from the file, then the new ones */
    size_t cached_count, size;
    struct offer offers[];
};

static struct chunk *chunk_at(const struct remote_chunks *c, size_t index)
{
    return (struct chunk *)(void *)c->all.p + index;
}

static size_t count_of(const struct remote_chunks *c)
{
    return c->all.len / sizeof(struct chunk);
}

static void add(struct remote_chunks *c, struct bytes packed, struct bytes position, bool is_listed)
{
    c->size += packed.len + sizeof(uint32_t);
    if (c->size > FILE_MAX || position.len == 0)
        return;

    struct chunk chunk = {.packed = BYTES(alloc_copy(&c->memory, packed), packed.len),
                          .position = BYTES(alloc_copy(&c->memory, position), position.len),
                          .is_listed = is_listed};
    sha256(packed, chunk.hash);
    buf_put(&c->all, BYTES_OF_VALUE(chunk));
}

static void load(struct remote_chunks *c)
{
    CLEANUP(buf_done) struct buf file = {0};
    struct bytes packed;
    struct message *chunk = NULL;
    uint32_t len = 0;
    struct cursor rest = {remote_files_read(c->remote, c->name, FILE_MAX, &file)};

    while (cursor_u32be(&rest, &len) == 0 && cursor_take(&rest, len, &packed) == 0 &&
           message_unpack(MESSAGE_SECRETS, packed, &chunk, &(struct err){0}) == 0) {
        add(c, packed, chunk->secrets.next, false);
        message_free(chunk);
    }

    c->cached_count = count_of(c);
}

/* There are 256 names, so that the files of old requests do not pile up. Requests that share one lose only time. */
static void name_file(struct remote_chunks *c, const struct msg_secrets_get *request)
{
    uint8_t hash[HASH_LEN];
    struct th *t = th_begin("list-cache");
    th_add(t, request->owner);
    th_add(t, request->prefix);
    th_add(t, bytes_str(request->all_versions != 0 ? "all" : "current"));
    th_finish(t, hash);

    (void)snprintf(c->name, sizeof(c->name), "list-%02x", hash[0]);
}

struct remote_chunks *remote_chunks_new(const struct remote *r, const struct msg_secrets_get *request)
{
    struct remote_chunks *c = alloc_zeroed(1, sizeof(*c) + r->count * sizeof(*c->offers));

    c->remote = r;
    buf_init(&c->all, CHUNKS_MAX * sizeof(struct chunk));
    name_file(c, request);
    load(c);
    return c;
}

struct bytes remote_chunks_offer(struct remote_chunks *c, size_t node, struct bytes after)
{
    struct offer *o = &c->offers[node];
    while (o->first < c->cached_count && bytes_compare(chunk_at(c, o->first)->position, after) <= 0)
        o->first++;

    for (o->count = 0; o->count < OFFERED_MAX && o->first + o->count < c->cached_count; o->count++)
        memcpy(o->digests[o->count], chunk_at(c, o->first + o->count)->hash, SECRETS_DIGEST_LEN);
    return BYTES(o->digests, o->count * SECRETS_DIGEST_LEN);
}

int remote_chunks_each(struct remote_chunks *c, size_t node, const struct message *page,
                       int (*take)(void *arg, size_t node, const struct message *chunk, struct err *err), void *arg,
                       struct err *err)
{
    const struct offer *o = &c->offers[node];
    const struct bytes unchanged = page->secrets.unchanged;
    struct bytes packed[OFFERED_MAX + SECRETS_CHUNKS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < o->count && i / 8 < unchanged.len; i++)
        if ((unchanged.p[i / 8] & (1u << (i % 8))) != 0) {
            chunk_at(c, o->first + i)->is_listed = true;
            packed[count++] = chunk_at(c, o->first + i)->packed;
        }

    const size_t first_new = count;
    for (size_t i = 0; i < page->secrets.chunks.count && i < SECRETS_CHUNKS_MAX; i++)
        packed[count++] = page->secrets.chunks.at[i].text;

    for (size_t i = 0; i < count; i++) {
        CLEANUP_POINTER(message_free) struct message *chunk = NULL;
        TRY(message_unpack(MESSAGE_SECRETS, packed[i], &chunk, err));
        TRY(take(arg, node, chunk, err));
        if (i >= first_new)
            add(c, packed[i], chunk->secrets.next, true);
    }
    return 0;
}

static int compare_chunks(const void *x, const void *y)
{
    const struct chunk *a = x, *b = y;
    int order = bytes_compare(a->position, b->position);
    return order != 0 ? order : memcmp(a->hash, b->hash, HASH_LEN);
}

void remote_chunks_save(struct remote_chunks *c)
{
    const struct chunk *previous = NULL;
    bool has_changed = count_of(c) > c->cached_count;
    for (size_t i = 0; i < c->cached_count; i++)
        has_changed = has_changed || !chunk_at(c, i)->is_listed;
    if (!has_changed)
        return;

    qsort(c->all.p, count_of(c), sizeof(struct chunk), compare_chunks);
    CLEANUP(buf_done) struct buf file;
    buf_init(&file, FILE_MAX);
    for (size_t i = 0; i < count_of(c); i++) {
        const struct chunk *chunk = chunk_at(c, i);
        if (!chunk->is_listed || (previous != NULL && compare_chunks(previous, chunk) == 0))
            continue;
        buf_u32be(&file, (uint32_t)chunk->packed.len);
        buf_put(&file, chunk->packed);
        previous = chunk;
    }

    if (buf_ok(&file))
        remote_files_write(c->remote, c->name, buf_view(&file));
}

void remote_chunks_free(struct remote_chunks *c)
{
    if (c == NULL)
        return;
    arena_done(&c->memory);
    buf_done(&c->all);
    free(c);
}
