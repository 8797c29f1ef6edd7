/* repair_record: encodes records as one stream of bytes, which is split into numbered lines of the note. */
#include "common/documents/repair_record.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "common/documents/team.h"
#include "common/documents/team_lines.h"
#include "common/ledger/entry.h"
#include "common/ledger/receipt.h"
#include "common/walk/derive.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>

#define LINE_BYTES 8192u   /* of the stream, which keeps a line within 12288 bytes */
#define OTHER_LINES_MAX 8u /* signatures besides the owner's that a rewritten note keeps */
#define REPAIR_ENTRY_MAX 128u
#define REPAIR_RECEIPT_MAX 3072u /* a log of 2^48 entries */
#define SIGNATURE_LINE_BYTES (4u + ED25519_SIGNATURE_LEN)

/* ---- statements */

static void verified_statement(const struct document *envelope, const struct repair_record *r, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("repair-verified");
    th_add(t, BYTES_OF(envelope->envelope.repairs.subject));
    th_add_u64(t, r->stage);
    th_add_u64(t, r->member.slot);
    th_add(t, BYTES_OF(r->member.commitment));
    th_finish(t, ret);
}

void repair_member_statement(const struct document *envelope, const struct repair_record *r, uint8_t ret[HASH_LEN])
{
    if (r->kind == REPAIR_VERIFIED) {
        verified_statement(envelope, r, ret);
        return;
    }

    struct th *t = th_begin("repair-agreed");
    th_add(t, BYTES_OF(envelope->envelope.repairs.subject));
    th_add_u64(t, r->stage);
    th_add_u64(t, r->member.slot);
    th_add(t, BYTES_OF(r->policy_hash));
    th_add_str(t, r->replaced);
    th_add_str(t, r->member.node);
    th_add_u64(t, r->member.profile);
    th_add(t, BYTES_OF(r->member.seal));
    th_finish(t, ret);
}

void repair_successor_statement(const struct document *envelope, const struct repair_record *r, uint8_t ret[HASH_LEN])
{
    uint8_t agreed[HASH_LEN];
    repair_member_statement(envelope, r, agreed);

    struct th *t = th_begin("repair-accepted");
    th_add(t, BYTES_OF(agreed));
    th_add(t, BYTES_OF(r->member.point));
    th_add(t, BYTES_OF(r->member.sealed));
    th_add(t, r->member.mlkem_ciphertext);
    th_add(t, BYTES_OF(r->member.commitment));
    th_add_u64(t, r->member.commitment_slot);
    th_finish(t, ret);
}

/* ---- batches. The full subtrees are stored as a binary heap, with the leaves in the second half. */

static size_t heap_index(unsigned level, uint64_t index)
{
    return (REPAIR_BATCH_MAX >> level) + (size_t)index;
}

void repair_batch_add(struct repair_batch *b, const uint8_t statement[HASH_LEN])
{
    assert(b->count < REPAIR_BATCH_MAX);
    size_t at = heap_index(0, b->count++);
    merkle_leaf(BYTES(statement, HASH_LEN), b->nodes[at]);

    /* Hash each subtree that this leaf completes. */
    for (; at > 1 && at % 2 == 1; at /= 2)
        merkle_node(b->nodes[at - 1], b->nodes[at], b->nodes[at / 2]);
}

void repair_batch_root(const struct repair_batch *b, uint8_t ret[HASH_LEN])
{
    struct merkle_range range = {.size = b->count};
    for (unsigned level = REPAIR_PATH_MAX + 1; level-- > 0;)
        if ((b->count >> level & 1) != 0)
            memcpy(range.hash[range.count++], b->nodes[heap_index(level, (b->count >> level) - 1)], HASH_LEN);
    merkle_range_root(&range, ret);
}

static int read_subtree(void *arg, unsigned level, uint64_t index, uint8_t ret[HASH_LEN])
{
    const struct repair_batch *b = arg;
    memcpy(ret, b->nodes[heap_index(level, index)], HASH_LEN);
    return 0;
}

struct bytes repair_batch_path(const struct repair_batch *b, unsigned index, uint8_t memory[REPAIR_PATH_MAX * HASH_LEN])
{
    uint8_t path[MERKLE_PROOF_MAX][HASH_LEN];
    unsigned count = 0;
    int rc = merkle_inclusion(index, b->count, read_subtree, (void *)(uintptr_t)b, path, &count);
    assert(rc == 0 && count <= REPAIR_PATH_MAX);
    (void)rc;
    return BYTES(memcpy(memory, path, (size_t)count * HASH_LEN), (size_t)count * HASH_LEN);
}

/* ---- encoding */

static void put_number(struct buf *out, uint64_t value)
{
    out->failed = out->failed || value > UINT8_MAX;
    buf_u8(out, (uint8_t)value);
}

static void put_field(struct buf *out, struct bytes value)
{
    out->failed = out->failed || value.len > UINT16_MAX;
    buf_u16be(out, (uint16_t)value.len);
    buf_put(out, value);
}

struct log_signature {
    char name[NOTE_NAME_MAX + 1];
    struct buf *out;
};

static void log_name(const char *network, const char *node, char ret[NOTE_NAME_MAX + 1])
{
    (void)snprintf(ret, NOTE_NAME_MAX + 1, "%s/%s/log", network, node);
}

static int copy_log_signature(void *arg, [[maybe_unused]] struct bytes text, struct bytes name, struct bytes blob,
                              struct err *)
{
    struct log_signature *s = arg;
    if (bytes_is(name, s->name))
        note_line(s->name, blob, s->out);
    return 0;
}

/* Cosignatures are dropped, because the keys of the mirrors will not be known in later years. */
static int put_receipt(struct buf *out, const char *network, const struct repair_proof *p, struct err *err)
{
    struct bytes checkpoint, text;
    TRY(receipt_note(p->receipt, &checkpoint, err));
    TRY(note_text(checkpoint, &text, err));

    /* Copy everything up to the checkpoint's signatures, and then only the log's own. */
    CLEANUP(buf_done) struct buf receipt;
    buf_init(&receipt, RECEIPT_MAX);
    buf_put(&receipt, BYTES(p->receipt.p, p->receipt.len - checkpoint.len + text.len + 1));
    struct log_signature signature = {.out = &receipt};
    log_name(network, p->node, signature.name);
    int rc = note_each(checkpoint, copy_log_signature, &signature, &text, err);

    out->failed = out->failed || !buf_ok(&receipt);
    put_field(out, buf_view(&receipt));
    return rc;
}

static int put_record(struct buf *out, const char *network, const struct repair_record *r, struct err *err)
{
    put_number(out, r->kind);
    put_number(out, r->stage);
    put_number(out, r->member.slot);
    buf_put(out, BYTES_OF(r->member.commitment));

    if (r->kind == REPAIR_SHARE) {
        buf_put(out, BYTES_OF(r->policy_hash));
        put_field(out, bytes_str(r->replaced));
        put_field(out, bytes_str(r->member.node));
        put_number(out, r->member.profile);
        put_number(out, r->member.commitment_slot);
        buf_put(out, BYTES_OF(r->member.seal));
        buf_put(out, BYTES_OF(r->member.point));
        buf_put(out, BYTES_OF(r->member.sealed));
        put_field(out, r->member.mlkem_ciphertext);
    }

    put_number(out, r->proof_count);
    for (size_t i = 0; i < r->proof_count; i++) {
        const struct repair_proof *p = &r->proofs[i];
        put_field(out, bytes_str(p->node));
        buf_put(out, BYTES_OF(p->log_key));
        put_number(out, p->index);
        put_field(out, p->path);
        put_field(out, p->entry);
        TRY(put_receipt(out, network, p, err));
    }
    return 0;
}

/* ---- writing a note */

struct signatures {
    struct note_key owner;
    bool has_owner;
    unsigned others;
    struct buf *out;
};

/* Anybody can append lines to a note, so only a few are kept. Otherwise they could leave no room for records. */
static int copy_signature(void *arg, struct bytes text, struct bytes name, struct bytes blob, struct err *)
{
    struct signatures *s = arg;
    if (bytes_is(name, REPAIR_LINE_NAME) || name.len > NOTE_NAME_MAX)
        return 0;

    const struct bytes own = note_line_signature(&s->owner, name, blob);
    if (!s->has_owner && own.len > 0 && signature_verify(SIGNATURE_ANY_FORM, s->owner.public, text, own, NULL) == 0)
        s->has_owner = true;
    else if (blob.len == SIGNATURE_LINE_BYTES && s->others < OTHER_LINES_MAX)
        s->others++;
    else
        return 0;

    char copy[NOTE_NAME_MAX + 1];
    WORDS_COPY_BYTES(copy, name);
    note_line(copy, blob, s->out);
    return 0;
}

static int write_lines(const struct document *envelope, const struct buf *stream, size_t count, struct buf *out,
                       struct err *err)
{
    if (count > REPAIR_RECORDS_MAX || stream->len > REPAIR_BYTES_MAX)
        return err_set(err, ERR_FULL, "envelope %s has no room for more repair records; its owner must reseal it",
                       envelope->name);
    if (!buf_ok(stream))
        return err_set(err, ERR_NOMEM, "a field of a repair record is too large, or there is not enough memory");

    const struct envelope *e = &envelope->envelope;
    struct signatures s = {.out = out};
    WORDS_COPY(s.owner.name, e->repairs.signer != NULL ? e->repairs.signer : "");
    memcpy(s.owner.public, team_signature_of(envelope).key, ED25519_PUBLIC_LEN);

    struct bytes text;
    buf_put(out, envelope->text);
    buf_str(out, "\n");
    TRY(note_each(envelope->note, copy_signature, &s, &text, err));

    for (size_t at = 0; at < stream->len; at += LINE_BYTES) {
        uint8_t blob[4 + LINE_BYTES] = {0, 0, 0, (uint8_t)(at / LINE_BYTES)};
        size_t len = min_size(stream->len - at, LINE_BYTES);
        memcpy(blob + 4, stream->p + at, len);
        note_line(REPAIR_LINE_NAME, BYTES(blob, 4 + len), out);
    }
    if (!buf_ok(out))
        return err_nomem(err);
    return 0;
}

int repair_record_attach(const struct document *envelope, const struct repair_record *records, size_t count,
                         struct buf *ret_note, struct err *err)
{
    const struct envelope_repairs *held = &envelope->envelope.repairs;
    CLEANUP(buf_done) struct buf stream;
    buf_init(ret_note, NOTE_MAX);
    buf_init(&stream, NOTE_MAX);

    for (size_t i = 0; i < held->count; i++)
        buf_put(&stream, held->records[i].encoded);
    for (size_t i = 0; i < count; i++)
        TRY(put_record(&stream, envelope->network, &records[i], err));
    return write_lines(envelope, &stream, held->count + count, ret_note, err);
}

int repair_record_write_note(const struct document *envelope, const struct repair_record *const *records, size_t count,
                             struct buf *ret_note, struct err *err)
{
    CLEANUP(buf_done) struct buf stream;
    buf_init(ret_note, NOTE_MAX);
    buf_init(&stream, NOTE_MAX);

    for (size_t i = 0; i < count; i++)
        buf_put(&stream, records[i]->encoded);
    return write_lines(envelope, &stream, count, ret_note, err);
}

/* ---- decoding */

static int take_number(struct cursor *c, unsigned min, unsigned max, unsigned *ret)
{
    uint8_t value = 0;
    TRY(cursor_u8(c, &value));
    *ret = value;
    return value >= min && value <= max ? 0 : ERR_FORMAT;
}

static int take_field(struct cursor *c, size_t max, struct bytes *ret)
{
    uint16_t len = 0;
    TRY(cursor_u16be(c, &len));
    return len <= max ? cursor_take(c, len, ret) : ERR_FORMAT;
}

static int take_name(struct cursor *c, name_text ret)
{
    struct bytes name;
    TRY(take_field(c, NAME_MAX_LEN, &name));
    if (!name_ok(name))
        return ERR_FORMAT;
    memcpy(ret, name.p, name.len);
    return 0;
}

static int read_entry(struct repair_proof *p)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(entry_parse(p->entry, &m, NULL));

    const struct msg_entry *e = &m->entry;
    bool is_repair = e->type == ENTRY_REPAIR && e->count <= REPAIR_BATCH_MAX;
    if (is_repair) {
        p->time_ms = e->time_ms;
        p->log_index = e->index;
        p->batch_size = e->count;
        memcpy(p->batch_root, e->root.p, HASH_LEN);
    }
    return is_repair ? 0 : ERR_FORMAT;
}

static int take_proof(struct cursor *c, struct repair_proof *p)
{
    TRY(take_name(c, p->node));
    TRY(cursor_copy(c, p->log_key, sizeof(p->log_key)));
    TRY(take_number(c, 0, REPAIR_BATCH_MAX - 1, &p->index));
    TRY(take_field(c, (size_t)REPAIR_PATH_MAX * HASH_LEN, &p->path));
    TRY(take_field(c, REPAIR_ENTRY_MAX, &p->entry));
    TRY(take_field(c, REPAIR_RECEIPT_MAX, &p->receipt));
    return p->path.len % HASH_LEN == 0 ? read_entry(p) : ERR_FORMAT;
}

static int take_share(struct cursor *c, struct repair_record *r)
{
    struct envelope_member *m = &r->member;
    unsigned profile = 0;
    TRY(cursor_copy(c, r->policy_hash, HASH_LEN));
    TRY(take_name(c, r->replaced));
    TRY(take_name(c, m->node));
    TRY(take_number(c, DERIVE_PROFILE_MIN, DERIVE_PROFILE_MAX, &profile));
    m->profile = profile;

    TRY(take_number(c, 0, SLOT_MAX, &m->commitment_slot));
    TRY(cursor_copy(c, m->seal, sizeof(m->seal)));
    TRY(cursor_copy(c, m->point, sizeof(m->point)));
    TRY(cursor_copy(c, m->sealed, sizeof(m->sealed)));
    TRY(take_field(c, REPAIR_MLKEM_CIPHERTEXT_MAX, &m->mlkem_ciphertext));
    return m->mlkem_ciphertext.len == 0 || m->mlkem_ciphertext.len == REPAIR_MLKEM_CIPHERTEXT_MAX ? 0 : ERR_FORMAT;
}

static int take_record(struct cursor *c, struct document *d, struct repair_record *r)
{
    const struct bytes start = c->left;
    unsigned kind = 0, count = 0;
    TRY(take_number(c, REPAIR_SHARE, REPAIR_VERIFIED, &kind));
    r->kind = (enum repair_kind)kind;
    TRY(take_number(c, 0, (unsigned)d->envelope.stage_count - 1, &r->stage));
    TRY(take_number(c, 1, SLOT_MAX, &r->member.slot));
    TRY(cursor_copy(c, r->member.commitment, HASH_LEN));
    if (r->kind == REPAIR_SHARE)
        TRY(take_share(c, r));

    TRY(take_number(c, 1, REPAIR_PROOFS_MAX, &count));
    r->proofs = arena_alloc(&d->memory, count, sizeof(*r->proofs));
    if (r->proofs == NULL)
        return ERR_NOMEM;

    for (; r->proof_count < count; r->proof_count++) {
        TRY(take_proof(c, &r->proofs[r->proof_count]));
        if (repair_record_proof(r, r->proofs[r->proof_count].node) != NULL)
            return ERR_FORMAT;
    }

    r->encoded = BYTES(start.p, start.len - c->left.len);
    return 0;
}

/* ---- reading a note */

static int collect_line(void *arg, [[maybe_unused]] struct bytes text, struct bytes name, struct bytes blob,
                        struct err *err)
{
    struct buf *stream = arg;
    if (!bytes_is(name, REPAIR_LINE_NAME))
        return 0;

    struct cursor c = {blob};
    uint32_t number = 0;
    bool is_next = cursor_u32be(&c, &number) == 0 && stream->len == (uint64_t)number * LINE_BYTES;
    if (!is_next || c.left.len > LINE_BYTES || stream->len + c.left.len > REPAIR_BYTES_MAX)
        return err_set(err, ERR_FORMAT, "the lines with repair records are out of order or too long");

    buf_put(stream, c.left);
    if (!buf_ok(stream))
        return err_nomem(err);
    return 0;
}

/* The digest only tells honest nodes that their copies differ, so it need not resist collisions. */
static void add_to_digest(struct envelope_repairs *repairs, struct bytes encoded)
{
    uint8_t hash[HASH_LEN];
    sha256(encoded, hash);
    for (size_t i = 0; i < HASH_LEN; i++)
        repairs->digest[i] = (uint8_t)(repairs->digest[i] + hash[i]);
}

static int read_stream(struct document *d, struct bytes stream)
{
    struct envelope_repairs *repairs = &d->envelope.repairs;
    const size_t least_record_len = 3 + HASH_LEN + ED25519_PUBLIC_LEN + 2 * ED25519_SIGNATURE_LEN;
    size_t max = min_size(stream.len / least_record_len, REPAIR_RECORDS_MAX);

    uint8_t *copy = arena_alloc(&d->memory, stream.len, 1);
    repairs->records = arena_alloc(&d->memory, max + 1, sizeof(*repairs->records));
    if (copy == NULL || repairs->records == NULL)
        return ERR_NOMEM;

    struct cursor c = {BYTES(memcpy(copy, stream.p, stream.len), stream.len)};
    for (; c.left.len > 0; repairs->count++) {
        if (repairs->count >= max)
            return ERR_FORMAT;
        TRY(take_record(&c, d, &repairs->records[repairs->count]));
        add_to_digest(repairs, repairs->records[repairs->count].encoded);
    }
    return 0;
}

bool repair_record_may_renew_line(struct bytes line)
{
    return bytes_start_with(line, "issued:") || bytes_start_with(line, "expires:") ||
           bytes_start_with(line, SIGNED_BY_LINE);
}

/* A renewal changes only the dates and the signer, so records remain valid for it. */
static int compute_subject(struct document *d, struct err *err)
{
    struct cursor c = {d->text};
    struct bytes line;
    CLEANUP(buf_done) struct buf undated;
    buf_init(&undated, DOCUMENT_MAX);
    while (cursor_line(&c, &line) == 0)
        if (!repair_record_may_renew_line(line))
            buf_put(&undated, BYTES(line.p, line.len + 1));
    if (!buf_ok(&undated))
        return err_nomem(err);

    sha256(buf_view(&undated), d->envelope.repairs.subject);
    return 0;
}

/* The text of a note is ASCII, so it cannot contain the dash. */
#define RECORD_LINE "\xe2\x80\x94 " REPAIR_LINE_NAME " "

int repair_record_copy_lines(struct bytes from, struct buf *note, struct err *err)
{
    struct cursor c = {from};
    struct bytes line;
    while (cursor_line(&c, &line) == 0)
        if (bytes_start_with(line, RECORD_LINE))
            buf_put(note, BYTES(line.p, line.len + 1));
    if (!buf_ok(note))
        return err_set(err, ERR_TOO_LONG, "the envelope is too long with its repair records");
    return 0;
}

bool repair_record_is_in_note(struct bytes note)
{
    struct bytes rest;
    return cursor_find_line(&(struct cursor){note}, RECORD_LINE, &rest);
}

int repair_record_read_note(struct document *d, struct err *err)
{
    TRY(compute_subject(d, err));
    if (!repair_record_is_in_note(BYTES(d->note.p + d->text.len, d->note.len - d->text.len)))
        return 0;

    CLEANUP(buf_done) struct buf stream;
    buf_init(&stream, REPAIR_BYTES_MAX);
    struct bytes text;
    TRY(note_each(d->note, collect_line, &stream, &text, err));
    if (stream.len == 0)
        return 0;

    int rc = read_stream(d, buf_view(&stream));
    if (rc == ERR_NOMEM)
        return err_set(err, rc, "out of memory");
    if (rc != 0)
        return err_set(err, ERR_FORMAT, "repair record %zu is malformed", d->envelope.repairs.count + 1);
    return 0;
}

/* ---- verifying */

const struct repair_proof *repair_record_proof(const struct repair_record *r, const char *node)
{
    for (size_t i = 0; i < r->proof_count; i++)
        if (str_equal(r->proofs[i].node, node))
            return &r->proofs[i];
    return NULL;
}

static int verify_proof(const char *network, const struct repair_proof *p, const uint8_t statement[HASH_LEN],
                        struct err *err)
{
    /* The statement must be in the batch whose root the entry has. */
    uint8_t leaf[HASH_LEN];
    merkle_leaf(BYTES(statement, HASH_LEN), leaf);
    if (merkle_verify_inclusion(leaf, p->index, p->batch_size, (const uint8_t(*)[HASH_LEN])p->path.p,
                                (unsigned)(p->path.len / HASH_LEN), p->batch_root) != 0)
        return err_set(err, ERR_PROOF, "its log entry does not cover this record");

    /* The entry must be in the node's log. */
    struct note_key key;
    struct checkpoint checkpoint;
    uint64_t index = 0;
    log_name(network, p->node, key.name);
    memcpy(key.public, p->log_key, sizeof(key.public));
    TRY(receipt_verify(p->receipt, p->entry, &key, &index, &checkpoint, err));

    /* The index decides which of a node's shares is the newest, so the entry must state its true one. */
    if (index != p->log_index)
        return err_set(err, ERR_PROOF, "its receipt is for another index");
    return 0;
}

int repair_record_verify(const struct document *envelope, const struct repair_record *r, struct err *err)
{
    bool is_share = r->kind == REPAIR_SHARE;
    if (is_share && (ec_point_check(BYTES_OF(r->member.seal)) != 0 || ec_point_check(BYTES_OF(r->member.point)) != 0))
        return err_set(err, ERR_FORMAT, "a key is not a point on P-256");

    uint8_t agreed[HASH_LEN], accepted[HASH_LEN];
    repair_member_statement(envelope, r, agreed);
    repair_successor_statement(envelope, r, accepted);

    for (size_t i = 0; i < r->proof_count; i++) {
        const struct repair_proof *p = &r->proofs[i];
        bool is_successor = is_share && str_equal(p->node, r->member.node);
        int rc = verify_proof(envelope->network, p, is_successor ? accepted : agreed, err);
        if (rc != 0 && !mutant("RECORD_PROOFS"))
            return err_wrap(err, rc, "the proof of node %s", p->node);
    }
    return 0;
}
