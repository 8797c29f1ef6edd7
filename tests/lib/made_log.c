/* made_log: a log made of memory. */
#include "tests/lib/made_log.h"
#include "common/ledger/entry.h"
#include "tests/lib/cosigned_notes.h"
#include "tests/lib/fixed_keys.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

uint64_t made_log_from_ms = 1000;
void (*made_log_edit)(struct msg_entry *e);

static struct ed25519_key *key_of(uint8_t seed)
{
    struct secret *s = NULL;
    struct ed25519_key *key = NULL;
    uint8_t bytes[32] = {seed, 99};
    assert(secret_copy(BYTES_OF(bytes), &s) == 0 && ed25519_key_from_seed(s, &key) == 0);
    secret_free(s);
    return key;
}

static void note_key_of(const struct ed25519_key *secret, const char *name, struct note_key *ret)
{
    uint8_t public[ED25519_PUBLIC_LEN];
    ed25519_key_public(secret, public);
    assert(note_key_make(name, public, ret) == 0);
}

static void make_entry(const struct made_log *l, uint64_t index, struct buf *ret)
{
    uint8_t hash[HASH_LEN] = {0};
    struct err err = {.code = 0};
    for (size_t i = 0; i < 8; i++)
        hash[i] = (uint8_t)(index >> (56 - 8 * i));
    hash[30] = index >= l->fork ? (uint8_t)l->fork + 1 : 0;
    hash[31] = 1;
    struct bytes h = BYTES_OF(hash);
    struct msg_entry e = {.type = ENTRY_GRANT,
                          .index = index,
                          .time_ms = made_log_from_ms + index / 3,
                          .walk_id = BYTES(hash, 16),
                          .policy_hash = h,
                          .evidence = h,
                          .subject = h,
                          .secret = h,
                          .link_hash = h,
                          .response_hash = h};
    if (made_log_edit != NULL)
        made_log_edit(&e);

    buf_init(ret, ENTRY_MAX);
    assert(entry_make(&e, ret, &err) == 0);
}

static void keep_node(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    struct made_log *l = arg;
    assert(level < MADE_LEVELS);
    memcpy(l->node[level][index], hash, HASH_LEN);
}

void made_log_new(struct made_log *l, const char *name, uint8_t seed, uint64_t size, uint64_t fork)
{
    char origin[NOTE_NAME_MAX + 1];
    struct merkle_range range;
    *l = (struct made_log){.secret = key_of(seed), .size = size, .fork = fork};
    (void)snprintf(l->name, sizeof(l->name), "%s", name);
    (void)snprintf(origin, sizeof(origin), "example.test/%s/log", name);
    note_key_of(l->secret, origin, &l->key);
    l->entry = calloc(size + 1, sizeof(*l->entry));
    for (unsigned level = 0; level < MADE_LEVELS; level++)
        l->node[level] = calloc((size >> level) + 1, HASH_LEN);
    merkle_range_init(&range);
    for (uint64_t i = 0; i < size; i++) {
        uint8_t leaf[HASH_LEN];
        make_entry(l, i, &l->entry[i]);
        merkle_leaf(buf_view(&l->entry[i]), leaf);
        merkle_range_append(&range, leaf, keep_node, l);
    }
}

void made_log_done(struct made_log *l)
{
    for (uint64_t i = 0; i < l->size; i++)
        buf_done(&l->entry[i]);
    free(l->entry);
    for (unsigned level = 0; level < MADE_LEVELS; level++)
        free(l->node[level]);
    ed25519_key_free(l->secret);
}

int made_node(void *arg, unsigned level, uint64_t index, uint8_t ret[HASH_LEN])
{
    const struct made_log *l = arg;
    assert(level < MADE_LEVELS && index < l->size >> level);
    memcpy(ret, l->node[level][index], HASH_LEN);
    return 0;
}

void made_root(const struct made_log *l, uint64_t size, uint8_t ret[HASH_LEN])
{
    struct merkle_range range;
    merkle_range_init(&range);
    assert(size <= l->size);
    for (unsigned level = MADE_LEVELS; level-- > 0;) {
        if ((size >> level & 1) == 0)
            continue;
        memcpy(range.hash[range.count++], l->node[level][range.size >> level], HASH_LEN);
        range.size += UINT64_C(1) << level;
    }
    merkle_range_root(&range, ret);
}

static void checkpoint_of(const struct made_log *l, uint64_t size, struct checkpoint *ret)
{
    *ret = (struct checkpoint){.size = size};
    memcpy(ret->origin, l->key.name, sizeof(ret->origin));
    made_root(l, size, ret->root);
}

void made_note(const struct made_log *l, uint64_t size, struct buf *ret)
{
    struct checkpoint c;
    struct buf text;
    struct err err = {.code = 0};
    checkpoint_of(l, size, &c);
    buf_init(&text, CHECKPOINT_MAX);
    buf_init(ret, CHECKPOINT_MAX);
    checkpoint_text(&c, &text);
    assert(note_sign(buf_view(&text), l->key.name, l->secret, ret, &err) == 0);
    buf_done(&text);
}

void made_segment(const struct made_log *l, uint64_t from, uint64_t to, uint64_t note_size, struct made_segment *ret)
{
    unsigned count = 0;
    *ret = (struct made_segment){.segment = {.author = bytes_str(l->name), .from = from, .count = to - from}};
    made_note(l, note_size, &ret->note);
    ret->entries = calloc(to - from + 1, sizeof(*ret->entries));
    for (uint64_t i = from; i < to; i++)
        ret->entries[i - from].entry = buf_view(&l->entry[i]);
    assert(merkle_consistency(to, note_size, made_node, (void *)(uintptr_t)l, ret->hashes, &count) == 0);
    for (unsigned i = 0; i < count; i++)
        ret->proof[i].hash = BYTES(ret->hashes[i], HASH_LEN);
    ret->segment.note = buf_view(&ret->note);
    ret->segment.entries = ret->entries;
    ret->segment.proof = ret->proof;
    ret->segment.proof_count = count;
}

void made_segment_done(struct made_segment *m)
{
    buf_done(&m->note);
    free(m->entries);
}

/* ---- mirrors */

void made_mirrors_new(struct made_mirrors *m, size_t count)
{
    *m = (struct made_mirrors){.mirrors.count = count};
    for (size_t i = 0; i < count; i++) {
        char name[NOTE_NAME_MAX + 1];
        (void)snprintf(name, sizeof(name), "example.test/m%zu/mirror", i);
        m->secret[i] = key_of((uint8_t)(100 + i));
        note_key_of(m->secret[i], name, &m->mirrors.key[i]);
    }
}

void made_mirrors_done(struct made_mirrors *m)
{
    for (size_t i = 0; i < m->mirrors.count; i++)
        ed25519_key_free(m->secret[i]);
}

void made_confirmed(const struct made_log *l, const struct made_mirrors *m, uint64_t size, size_t count,
                    struct buf *ret)
{
    struct checkpoint c;
    struct err err = {.code = 0};
    checkpoint_of(l, size, &c);
    made_note(l, size, ret);
    for (size_t i = 0; i < count; i++) {
        struct buf signed_, more;
        uint8_t cosignature[COSIGN_LEN] = {0, 0, 0, 0, 0x60};
        buf_init(&signed_, CHECKPOINT_MAX);
        buf_init(&more, CHECKPOINT_MAX);
        assert(cosign_message(&c, UINT64_C(0x60000000), &signed_) == 0);
        assert(ed25519_sign(m->secret[i], buf_view(&signed_), cosignature + 8) == 0);
        assert(cosign_add(buf_view(ret), &m->mirrors.key[i], cosignature, &more, &err) == 0);
        buf_done(&signed_);
        buf_done(ret);
        *ret = more;
    }
}
