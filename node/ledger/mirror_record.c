/* mirror_record: rows of STORE_MIRRORS to structs and back. */
#include "node/ledger/mirror_record.h"

#include "common/base/cleanup.h"
#include <inttypes.h>
#include <string.h>

#define RECORD_VERSION 1u
#define RECORD_BYTES_MAX (1u + 32u + 2u * (8u + 64u * HASH_LEN) + 4u * (2u + CHECKPOINT_MAX))

static const uint8_t own_key[1] = {0}; /* not printable, so no name */

bool author_is_good(struct bytes author)
{
    return author.len <= AUTHOR_MAX && (author.len == 0 || author.p[0] != own_key[0]);
}

static struct bytes record_key(struct bytes author)
{
    return author.len == 0 ? BYTES_OF(own_key) : author;
}

bool head_is(const struct tree_head *a, uint64_t size, const uint8_t root[HASH_LEN])
{
    return a->size == size && memcmp(a->root, root, HASH_LEN) == 0;
}

int noted_make(struct bytes note, struct noted *ret, struct err *err)
{
    struct bytes text;
    struct checkpoint c;
    TRY(note_text(note, &text, err));
    TRY(checkpoint_parse(text, &c, err));
    *ret = (struct noted){.note = note, .head = checkpoint_head(&c)};
    return 0;
}

static int take_range(struct cursor *c, struct merkle_range *ret)
{
    merkle_range_init(ret);
    TRY(cursor_u64be(c, &ret->size));
    for (unsigned n = (unsigned)__builtin_popcountll(ret->size); ret->count < n; ret->count++)
        TRY(cursor_copy(c, ret->hash[ret->count], HASH_LEN));
    return 0;
}

static int take_note(struct cursor *c, struct noted *ret)
{
    uint16_t len = 0;
    struct bytes note;
    struct err err;
    *ret = (struct noted){.note = BYTES_NONE};
    TRY(cursor_u16be(c, &len));
    TRY(cursor_take(c, len, &note));
    return len == 0 ? 0 : noted_make(note, ret, &err);
}

static int take_all(struct cursor *c, struct mirror_record *r)
{
    uint8_t version = 0;
    TRY(cursor_u8(c, &version));
    if (version != RECORD_VERSION)
        return ERR_FORMAT;
    TRY(cursor_u64be(c, &r->forks));
    TRY(cursor_u64be(c, &r->order.last_ms));
    TRY(take_range(c, &r->low));
    TRY(take_range(c, &r->held));
    TRY(take_note(c, &r->newest));
    TRY(take_note(c, &r->covered));
    TRY(take_note(c, &r->cosigned));
    TRY(take_note(c, &r->confirmed));
    if (c->left.len > 0) {
        TRY(cursor_u64be(c, &r->order.resets));
        TRY(cursor_u64be(c, &r->order.reset_index));
    }
    return c->left.len == 0 ? 0 : ERR_FORMAT;
}

/* Does it say things that can be true together? */
static bool is_sound(const struct mirror_record *r, bool own)
{
    bool aligned = r->low.size % (UINT64_C(1) << MIRROR_NODE_LEVEL) == 0;
    if (own)
        return aligned && r->held.size == 0 && r->newest.head.size == 0;
    return aligned && r->low.size <= r->held.size && r->newest.head.size >= r->held.size &&
           r->covered.head.size <= r->held.size && r->cosigned.head.size <= r->covered.head.size &&
           r->confirmed.head.size <= r->held.size && r->held.size <= UINT64_C(1) << (MERKLE_PROOF_MAX - 1);
}

int record_get(struct store_txn *t, struct bytes author, struct mirror_record *ret, struct err *err)
{
    struct bytes value;
    *ret = (struct mirror_record){.exists = false};
    buf_init(&ret->raw, RECORD_BYTES_MAX);
    int rc = store_get(t, STORE_MIRRORS, record_key(author), &value);
    if (rc == ERR_NOT_FOUND)
        return 0;
    if (rc != 0)
        return err_set(err, rc, "%.*s: the log's metadata cannot be read", (int)author.len, author.p);
    ret->exists = true;
    buf_put(&ret->raw, value);
    if (!buf_ok(&ret->raw) && value.len <= RECORD_BYTES_MAX)
        return err_set(err, ERR_NOMEM, "no memory for the metadata of a log");
    struct cursor c = {buf_view(&ret->raw)};
    if (!buf_ok(&ret->raw) || take_all(&c, ret) != 0 || !is_sound(ret, author.len == 0))
        return err_set(err, ERR_INTEGRITY, "%.*s: the log's metadata was altered (read up to entry %" PRIu64 ")",
                       author.len > 0 ? (int)author.len : (int)strlen(OWN_LOG_NAME),
                       author.len > 0 ? (const char *)author.p : OWN_LOG_NAME, ret->held.size);
    return 0;
}

static void put_range(struct buf *b, const struct merkle_range *r)
{
    buf_u64be(b, r->size);
    buf_put(b, BYTES(r->hash, (size_t)r->count * HASH_LEN));
}

int record_put(struct store_txn *t, struct bytes author, const struct mirror_record *r, struct err *err)
{
    const struct noted *notes[] = {&r->newest, &r->covered, &r->cosigned, &r->confirmed};
    CLEANUP(buf_done) struct buf b;
    buf_init(&b, RECORD_BYTES_MAX);
    buf_u8(&b, RECORD_VERSION);
    buf_u64be(&b, r->forks);
    buf_u64be(&b, r->order.last_ms);
    put_range(&b, &r->low);
    put_range(&b, &r->held);
    for (size_t i = 0; i < 4; i++) {
        buf_u16be(&b, (uint16_t)notes[i]->note.len);
        buf_put(&b, notes[i]->note);
    }
    if (r->order.resets > 0) {
        buf_u64be(&b, r->order.resets);
        buf_u64be(&b, r->order.reset_index);
    }
    return buf_ok(&b) ? store_put(t, STORE_MIRRORS, record_key(author), buf_view(&b), false, err)
                      : err_set(err, ERR_NOMEM, "no memory for the metadata of a log");
}

void record_done(struct mirror_record *r)
{
    buf_done(&r->raw);
}
