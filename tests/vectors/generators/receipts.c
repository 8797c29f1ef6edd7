/* receipts: confirmed receipts of a log made here, for other implementations to judge, and how large they are.
 *
 *   receipts sizes             GRANT entries and receipts of small and large logs; exit 1 when one is above its limit
 *   receipts make DIR COUNT    COUNT receipts of a log with 6 mirrors: DIR/policy, DIR/<n>.entry, DIR/<n>.receipt
 *   receipts check DIR COUNT FLIPS   our own verdict on such a folder: all accepted, none with a bit flipped
 *   receipts seeds DIR         DIR/{cosign,fork,link,note,receipt,segment}/…, which must be there: what tests/fuzz
 * begins from
 *
 * Keys and entries come from fixed seeds: the same bytes each time. Every receipt carries exactly a quorum. */
#include "common/ledger/cosign.h"
#include "common/ledger/entry.h"
#include "common/ledger/fork.h"
#include "common/ledger/receipt.h"
#include "common/walk/link.h"
#include "proto/frame.h"
#include "tests/lib/cosigned_notes.h"
#include "tests/lib/fixed_keys.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ORIGIN "example.test/n1/log"
#define LEVELS 21u /* a million leaves */
#define TIME_S UINT64_C(1795000000)
#define GRANT_LIMIT 300u
#define FILE_MAX (64u * 1024u)

static void must(bool good, const char *what)
{
    if (good)
        return;
    (void)fprintf(stderr, "receipts: %s\n", what);
    exit(1);
}

/* ---- the parties */

struct parties {
    struct ed25519_key *log, *mirror[COSIGN_MIRRORS_MAX];
    struct note_key log_key;
    struct mirrors mirrors;
};

static struct ed25519_key *seeded(uint8_t number, const char *name, struct note_key *ret)
{
    uint8_t bytes[32] = {0xa5, number}, public[ED25519_PUBLIC_LEN];
    struct secret *seed = NULL;
    struct ed25519_key *key = NULL;
    must(secret_copy(BYTES_OF(bytes), &seed) == 0 && ed25519_key_from_seed(seed, &key) == 0, "a key");
    secret_free(seed);
    ed25519_key_public(key, public);
    must(note_key_make(name, public, ret) == 0, "a key's name");
    return key;
}

static void parties_init(struct parties *p, size_t mirrors)
{
    p->log = seeded(0, ORIGIN, &p->log_key);
    p->mirrors.count = mirrors;
    for (size_t i = 0; i < mirrors; i++) {
        char name[64];
        (void)snprintf(name, sizeof(name), "example.test/n%zu/mirror", i + 2);
        p->mirror[i] = seeded((uint8_t)(i + 1), name, &p->mirrors.key[i]);
    }
}

static void parties_done(struct parties *p)
{
    ed25519_key_free(p->log);
    for (size_t i = 0; i < p->mirrors.count; i++)
        ed25519_key_free(p->mirror[i]);
}

/* ---- the log: every full node of its tree */

struct tree {
    uint8_t (*node[LEVELS])[HASH_LEN];
    struct merkle_range range;
};

static void tree_init(struct tree *t, uint64_t size)
{
    merkle_range_init(&t->range);
    for (unsigned level = 0; level < LEVELS; level++) {
        t->node[level] = calloc((size >> level) + 1, HASH_LEN);
        must(t->node[level] != NULL, "no memory");
    }
}

static void tree_done(struct tree *t)
{
    for (unsigned level = 0; level < LEVELS; level++)
        free(t->node[level]);
}

static void keep(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    memcpy(((struct tree *)arg)->node[level][index], hash, HASH_LEN);
}

static int fetch(void *arg, unsigned level, uint64_t index, uint8_t ret[HASH_LEN])
{
    memcpy(ret, ((struct tree *)arg)->node[level][index], HASH_LEN);
    return 0;
}

/* A GRANT with every field that one has, of the size that real ones have in the year of the seed. */
static void make_entry(uint64_t index, struct buf *ret)
{
    uint8_t hash[6][HASH_LEN];
    struct err err = {.code = 0};
    for (uint8_t i = 0; i < 6; i++) {
        uint8_t from[9] = {i};
        for (int k = 0; k < 8; k++)
            from[1 + k] = (uint8_t)(index >> (8 * k));
        sha256(BYTES_OF(from), hash[i]);
    }
    const struct msg_entry e = {.type = ENTRY_GRANT,
                                .index = index,
                                .time_ms = TIME_S * 1000 + index,
                                .walk_id = BYTES(hash[0], 16),
                                .policy_hash = BYTES_OF(hash[0]),
                                .evidence = BYTES_OF(hash[1]),
                                .subject = BYTES_OF(hash[2]),
                                .secret = BYTES_OF(hash[3]),
                                .link_hash = BYTES_OF(hash[4]),
                                .response_hash = BYTES_OF(hash[5])};
    buf_init(ret, ENTRY_MAX);
    must(entry_make(&e, ret, &err) == 0, err.text);
}

/* The next entry; shift: the tree of a liar has other entries than the honest one with shift 0. */
static void append(struct tree *t, uint64_t shift)
{
    struct buf entry;
    uint8_t leaf[HASH_LEN];
    make_entry(t->range.size + shift, &entry);
    merkle_leaf(buf_view(&entry), leaf);
    merkle_range_append(&t->range, leaf, keep, t);
    buf_done(&entry);
}

/* The head of the tree as it is, cosigned by exactly a quorum, each time another one. */
static struct buf confirmed_head(const struct parties *p, const struct tree *t)
{
    struct checkpoint c = {.size = t->range.size, .origin = ORIGIN};
    struct buf text, note;
    struct err err = {.code = 0};
    merkle_range_root(&t->range, c.root);
    buf_init(&text, CHECKPOINT_MAX);
    buf_init(&note, CHECKPOINT_MAX);
    checkpoint_text(&c, &text);
    must(note_sign(buf_view(&text), ORIGIN, p->log, &note, &err) == 0, err.text);
    buf_done(&text);
    for (unsigned n = 0; n < mirrors_quorum(p->mirrors.count); n++) {
        size_t i = (size_t)(c.size + n) % p->mirrors.count;
        uint8_t cosignature[COSIGN_LEN];
        struct buf next;
        for (int k = 0; k < 8; k++)
            cosignature[k] = (uint8_t)((TIME_S + n) >> (8 * (7 - k)));
        buf_init(&text, CHECKPOINT_MAX);
        buf_init(&next, CHECKPOINT_MAX);
        must(cosign_message(&c, TIME_S + n, &text) == 0, "a message");
        must(ed25519_sign(p->mirror[i], buf_view(&text), cosignature + 8) == 0, "a cosignature");
        must(cosign_add(buf_view(&note), &p->mirrors.key[i], cosignature, &next, &err) == 0, err.text);
        buf_done(&text);
        buf_done(&note);
        note = next;
    }
    return note;
}

static struct buf make_receipt(const struct parties *p, struct tree *t, uint64_t index)
{
    uint8_t proof[MERKLE_PROOF_MAX][HASH_LEN];
    unsigned count = 0;
    struct buf note = confirmed_head(p, t), receipt;
    must(merkle_inclusion(index, t->range.size, fetch, t, proof, &count) == 0, "a proof");
    buf_init(&receipt, RECEIPT_MAX);
    receipt_make(index, (const uint8_t(*)[HASH_LEN])proof, count, buf_view(&note), &receipt);
    must(buf_ok(&receipt), "a receipt");
    buf_done(&note);
    return receipt;
}

static int judge(const struct note_key *log, const struct mirrors *m, unsigned least, struct bytes receipt,
                 struct bytes entry, struct err *err)
{
    struct checkpoint c;
    struct bytes note = BYTES_NONE;
    uint64_t index = 0;
    unsigned count = 0;
    TRY(receipt_verify(receipt, entry, log, &index, &c, err));
    TRY(receipt_note(receipt, &note, err));
    TRY(cosign_count(note, m, NULL, &count, err));
    return count >= least ? 0 : err_set(err, ERR_QUORUM, "%u of %u", count, least);
}

/* ---- sizes */

static const struct {
    uint64_t leaves;
    size_t mirrors;
    unsigned quorum;
    size_t limit;
} rows[] = {{300, 4, 3, 1600},     {300, 6, 4, 1700},     {300, 16, 11, 2700},
            {1000000, 4, 3, 1600}, {1000000, 6, 4, 1700}, {1000000, 16, 11, 2700}};

static void print_sizes(void)
{
    struct tree t;
    struct buf entry;
    struct err err = {.code = 0};
    bool good = true;
    make_entry(1000000, &entry);
    (void)printf("GRANT entry: %zu bytes, limit %u\n", entry.len, GRANT_LIMIT);
    good = entry.len <= GRANT_LIMIT;
    buf_done(&entry);
    tree_init(&t, 1000000);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct parties p;
        while (t.range.size < rows[i].leaves)
            append(&t, 0);
        parties_init(&p, rows[i].mirrors);
        must(mirrors_quorum(rows[i].mirrors) == rows[i].quorum, "a quorum");
        uint64_t index = rows[i].leaves / 3;
        struct buf receipt = make_receipt(&p, &t, index);
        make_entry(index, &entry);
        must(judge(&p.log_key, &p.mirrors, rows[i].quorum, buf_view(&receipt), buf_view(&entry), &err) == 0, err.text);
        (void)printf("receipt: %7" PRIu64 " leaves, %2u cosignatures: %4zu bytes, limit %zu\n", rows[i].leaves,
                     rows[i].quorum, receipt.len, rows[i].limit);
        good = good && receipt.len <= rows[i].limit;
        buf_done(&entry);
        buf_done(&receipt);
        parties_done(&p);
    }
    tree_done(&t);
    must(good, "something is above its limit");
}

/* ---- folders */

static void save(const char *dir, const char *name, struct bytes data)
{
    char path[1024];
    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    FILE *out = fopen(path, "wb");
    must(out != NULL && fwrite(data.p, 1, data.len, out) == data.len && fclose(out) == 0, path);
}

static struct buf load(const char *dir, const char *name)
{
    char path[1024];
    struct buf b;
    uint8_t piece[4096];
    size_t n;
    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    FILE *in = fopen(path, "rb");
    must(in != NULL, path);
    buf_init(&b, FILE_MAX);
    while ((n = fread(piece, 1, sizeof(piece), in)) > 0)
        buf_put(&b, BYTES(piece, n));
    must(!ferror(in) && buf_ok(&b), path);
    (void)fclose(in);
    return b;
}

/* Receipt n: of entry n, under the head of an always other size above it. */
static void make_folder(const char *dir, uint64_t count)
{
    struct parties p;
    struct tree t;
    struct buf policy;
    parties_init(&p, 6);
    tree_init(&t, 2 * count + 1);
    buf_init(&policy, FILE_MAX);
    mirrors_policy(&p.log_key, &p.mirrors, &policy);
    save(dir, "policy", buf_view(&policy));
    buf_done(&policy);
    for (uint64_t n = 0; n < count; n++) {
        char name[64];
        struct buf entry, receipt;
        while (t.range.size < n + 1 + n % 7 * (n / 10))
            append(&t, 0);
        receipt = make_receipt(&p, &t, n);
        make_entry(n, &entry);
        (void)snprintf(name, sizeof(name), "%" PRIu64 ".entry", n);
        save(dir, name, buf_view(&entry));
        (void)snprintf(name, sizeof(name), "%" PRIu64 ".receipt", n);
        save(dir, name, buf_view(&receipt));
        buf_done(&entry);
        buf_done(&receipt);
    }
    tree_done(&t);
    parties_done(&p);
}

/* Bit number `turn` of all that there are, spread over receipts, entries and places. */
static void flip(struct buf *receipt, struct buf *entry, uint64_t turn)
{
    uint64_t bits = 8 * (uint64_t)(receipt->len + entry->len);
    uint64_t bit = turn * UINT64_C(11400714819323198485) % bits;
    struct buf *b = bit / 8 < receipt->len ? receipt : entry;
    size_t at = (size_t)(bit / 8) - (b == entry ? receipt->len : 0);
    b->p[at] ^= (uint8_t)(1 << bit % 8);
}

static void check_folder(const char *dir, uint64_t count, uint64_t flips)
{
    struct note_key log;
    struct mirrors m;
    unsigned least = 0;
    struct err err = {.code = 0};
    struct buf policy = load(dir, "policy");
    must(mirrors_policy_parse(buf_view(&policy), &log, &m, &least, &err) == 0, err.text);
    buf_done(&policy);
    for (uint64_t n = 0, turn = 0; n < count; n++) {
        char name[64];
        (void)snprintf(name, sizeof(name), "%" PRIu64 ".entry", n);
        struct buf entry = load(dir, name);
        (void)snprintf(name, sizeof(name), "%" PRIu64 ".receipt", n);
        struct buf receipt = load(dir, name);
        must(judge(&log, &m, least, buf_view(&receipt), buf_view(&entry), &err) == 0, err.text);
        for (; turn < flips * (n + 1) / count; turn++) {
            flip(&receipt, &entry, turn);
            must(judge(&log, &m, least, buf_view(&receipt), buf_view(&entry), &err) != 0,
                 "accepted with a bit flipped");
            flip(&receipt, &entry, turn);
        }
        buf_done(&entry);
        buf_done(&receipt);
    }
    (void)printf("%" PRIu64 " receipts accepted, %" PRIu64 " flips refused\n", count, flips);
}

/* ---- seeds for fuzzing */

static void save_fork(const char *dir, const char *name, const struct parties *p, struct tree *one, struct tree *two,
                      uint64_t index)
{
    uint8_t path[2][MERKLE_PROOF_MAX][HASH_LEN];
    struct tree *trees[2] = {one, two};
    struct fork_side side[2] = {{.path_count = 0}, {.path_count = 0}};
    struct buf note[2], fork;
    struct err err = {.code = 0};
    for (int i = 0; i < 2; i++) {
        note[i] = confirmed_head(p, trees[i]);
        side[i].note = buf_view(&note[i]);
        side[i].path = (const uint8_t(*)[HASH_LEN])path[i];
        memcpy(side[i].leaf, trees[i]->node[0][index], HASH_LEN);
        must(merkle_inclusion(index, trees[i]->range.size, fetch, trees[i], path[i], &side[i].path_count) == 0,
             "a path");
    }
    buf_init(&fork, FORK_MAX);
    must(fork_make(BYTES("n1", 2), &p->log_key, index, &side[0], &side[1], &fork, &err) == 0, err.text);
    save(dir, name, buf_view(&fork));
    buf_done(&fork);
    buf_done(&note[0]);
    buf_done(&note[1]);
}

static void save_record(const char *dir, const char *name, const struct message *m)
{
    struct buf record;
    struct err err = {.code = 0};
    buf_init(&record, RECORD_PEER_MAX);
    must(record_pack(m, &record, &err) == 0, err.text);
    save(dir, name, buf_view(&record));
    buf_done(&record);
}

static void save_records(const char *dir, const struct parties *p, struct tree *t)
{
    static const uint8_t id[32] = {7};
    uint8_t proof[MERKLE_PROOF_MAX][HASH_LEN];
    struct msg_entry_bytes entries[5];
    struct msg_hash hashes[MERKLE_PROOF_MAX];
    struct buf entry[5], note = confirmed_head(p, t);
    unsigned count = 0;
    for (uint64_t i = 0; i < 5; i++) {
        make_entry(i, &entry[i]);
        entries[i].entry = buf_view(&entry[i]);
    }
    must(merkle_consistency(5, t->range.size, fetch, t, proof, &count) == 0, "a consistency proof");
    for (unsigned i = 0; i < count; i++)
        hashes[i].hash = BYTES_OF(proof[i]);
    struct message m = {.type = MESSAGE_SEGMENT};
    m.segment = (struct msg_segment){.session = BYTES(id, 16), .author = BYTES("n1", 2), .note = buf_view(&note)};
    m.segment.entries.at = entries;
    m.segment.entries.count = 5;
    m.segment.proof.at = hashes;
    m.segment.proof.count = count;
    save_record(dir, "segment", &m);
    struct msg_frontier_item items[2] = {{BYTES("n1", 2), 5, BYTES_OF(id), buf_view(&note)},
                                         {BYTES("n2", 2), 9, BYTES_OF(id), {NULL, 0}}};
    m = (struct message){.type = MESSAGE_FRONTIER_ANSWER};
    m.frontier_answer.items.at = items;
    m.frontier_answer.items.count = 2;
    save_record(dir, "frontier_answer", &m);
    m = (struct message){.type = MESSAGE_SEGMENT_ANSWER, .segment_answer = {.result = 1, .size = 5}};
    save_record(dir, "segment_answer", &m);
    m = (struct message){.type = MESSAGE_GOSSIP_HELLO,
                         .gossip_hello = {BYTES("example.test", 12), BYTES("n1", 2), BYTES("n2", 2)}};
    save_record(dir, "hello", &m);
    for (int i = 0; i < 5; i++)
        buf_done(&entry[i]);
    buf_done(&note);
}

/* u16be length ‖ data, as link_fuzz.c reads it */
static void put_part(struct buf *b, struct bytes data)
{
    const uint8_t len[2] = {(uint8_t)(data.len >> 8), (uint8_t)data.len};
    buf_put(b, BYTES_OF(len));
    buf_put(b, data);
}

/* The one link that link_fuzz.c accepts: of a session, chain, policy and envelope whose hashes are all zero. */
static void save_link(const char *dir, const struct parties *p)
{
    static const uint8_t zero[HASH_LEN];
    uint8_t before[HASH_LEN], hash[HASH_LEN], answer[HASH_LEN], walk_id[WALK_ID_LEN], leaf[HASH_LEN];
    struct msg_factor factor = {BYTES("device", 6)};
    struct msg_link_body l = {BYTES("example.test", 12),
                              BYTES_OF(zero),
                              BYTES_OF(zero),
                              BYTES_OF(zero),
                              BYTES_OF(zero),
                              BYTES_OF(zero),
                              1,
                              1,
                              1,
                              BYTES("n1", 2),
                              BYTES_OF(before),
                              {&factor, 1},
                              1,
                              1,
                              TIME_S * 1000,
                              TIME_S * 1000 + 1};
    struct msg_entry e = {.type = ENTRY_GRANT,
                          .time_ms = TIME_S * 1000,
                          .walk_id = BYTES_OF(walk_id),
                          .policy_hash = BYTES_OF(zero),
                          .evidence = BYTES_OF(zero),
                          .subject = BYTES_OF(zero),
                          .secret = BYTES_OF(zero),
                          .link_hash = BYTES_OF(hash),
                          .response_hash = BYTES_OF(answer)};
    struct buf body, entry, receipt, all;
    struct tree t;
    struct err err = {.code = 0};
    context_prevhash(NULL, 0, before);
    context_walk_id(zero, walk_id);
    sha256(bytes_str("answer"), answer);
    buf_init(&body, LINK_BODY_MAX);
    buf_init(&entry, ENTRY_MAX);
    buf_init(&all, FILE_MAX);
    must(link_make(&l, &body, &err) == 0, err.text);
    sha256(buf_view(&body), hash);
    must(entry_make(&e, &entry, &err) == 0, err.text);
    merkle_leaf(buf_view(&entry), leaf);
    tree_init(&t, 2);
    merkle_range_append(&t.range, leaf, keep, &t);
    append(&t, 0);
    receipt = make_receipt(p, &t, 0);
    put_part(&all, buf_view(&body));
    put_part(&all, buf_view(&entry));
    buf_put(&all, buf_view(&receipt));
    save(dir, "link/counts", buf_view(&all));
    save(dir, "receipt/entry", buf_view(&entry));
    save(dir, "receipt/receipt", buf_view(&receipt));
    tree_done(&t);
    buf_done(&body);
    buf_done(&entry);
    buf_done(&receipt);
    buf_done(&all);
}

static void make_seeds(const char *dir)
{
    char cosign[1024], fork[1024], segment[1024];
    struct parties p;
    struct tree honest, liar, longer;
    struct buf b;
    (void)snprintf(cosign, sizeof(cosign), "%s/cosign", dir);
    (void)snprintf(fork, sizeof(fork), "%s/fork", dir);
    (void)snprintf(segment, sizeof(segment), "%s/segment", dir);
    parties_init(&p, 6);
    tree_init(&honest, 40);
    tree_init(&liar, 40);
    tree_init(&longer, 40);
    for (uint64_t i = 0; i < 20; i++) {
        append(&honest, 0);
        append(&liar, 100);
    }
    for (uint64_t i = 0; i < 33; i++)
        append(&longer, 100);
    buf_init(&b, FILE_MAX);
    mirrors_policy(&p.log_key, &p.mirrors, &b);
    save(cosign, "policy", buf_view(&b));
    buf_done(&b);
    b = confirmed_head(&p, &honest);
    save(cosign, "confirmed", buf_view(&b));
    buf_done(&b);
    save_fork(fork, "same_size", &p, &honest, &liar, 0);
    save_fork(fork, "other_size", &p, &honest, &longer, 3);
    save_records(segment, &p, &honest);
    save_link(dir, &p);
    buf_init(&b, FILE_MAX);
    note_key_text(&p.log_key, &b);
    save(dir, "note/vkey", buf_view(&b));
    buf_done(&b);
    tree_done(&honest);
    tree_done(&liar);
    tree_done(&longer);
    parties_done(&p);
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "sizes") == 0)
        print_sizes();
    else if (argc == 4 && strcmp(argv[1], "make") == 0)
        make_folder(argv[2], strtoull(argv[3], NULL, 10));
    else if (argc == 5 && strcmp(argv[1], "check") == 0)
        check_folder(argv[2], strtoull(argv[3], NULL, 10), strtoull(argv[4], NULL, 10));
    else if (argc == 3 && strcmp(argv[1], "seeds") == 0)
        make_seeds(argv[2]);
    else
        must(false, "usage: receipts sizes | seeds DIR | make DIR COUNT | check DIR COUNT FLIPS");
    return 0;
}
