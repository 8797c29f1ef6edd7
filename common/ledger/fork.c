/* fork: makes and judges the proof that a node showed two logs. */
#include "common/ledger/fork.h"
#include "common/base/cleanup.h"
#include "common/base/yaml.h"
#include <string.h>

static int check_path(const struct msg_hash *at, size_t count, struct bytes leaf, uint64_t index,
                      const struct checkpoint *c, struct err *err)
{
    uint8_t path[MERKLE_PROOF_MAX][HASH_LEN];
    if (leaf.len != HASH_LEN || count > MERKLE_PROOF_MAX)
        return err_set(err, ERR_FORMAT, "fork: a leaf is not a hash, or a path is too long");
    for (size_t i = 0; i < count; i++) {
        if (at[i].hash.len != HASH_LEN)
            return err_set(err, ERR_FORMAT, "fork: a path contains a value that is not a hash");
        memcpy(path[i], at[i].hash.p, HASH_LEN);
    }
    int rc =
        merkle_verify_inclusion(leaf.p, index, c->size, (const uint8_t(*)[HASH_LEN])path, (unsigned)count, c->root);
    return rc == 0 ? 0 : err_set(err, rc, "fork: a leaf is not number %llu of its log", (unsigned long long)index);
}

static int check_leaves(const struct msg_fork *f, const struct checkpoint *a, const struct checkpoint *b,
                        struct err *err)
{
    TRY(check_path(f->path_a.at, f->path_a.count, f->leaf_a, f->index, a, err));
    TRY(check_path(f->path_b.at, f->path_b.count, f->leaf_b, f->index, b, err));
    return bytes_equal(f->leaf_a, f->leaf_b)
               ? err_set(err, ERR_PROOF, "fork: the two leaves are equal, so there is no contradiction")
               : 0;
}

/* Two notes of one size say all; nothing else may come along, so that a pair of notes has one fork. */
static int check_same_size(const struct msg_fork *f, const struct checkpoint *a, const struct checkpoint *b,
                           struct err *err)
{
    if (f->index != 0 || f->leaf_a.len != 0 || f->leaf_b.len != 0 || f->path_a.count != 0 || f->path_b.count != 0)
        return err_set(err, ERR_FORMAT, "fork: checkpoints of equal size must not have leaves or paths");
    return memcmp(a->root, b->root, HASH_LEN) != 0
               ? 0
               : err_set(err, ERR_PROOF, "fork: the two checkpoints agree, so there is no contradiction");
}

static int check(const struct msg_fork *f, const struct note_key *log_key, struct fork_seen *ret, struct err *err)
{
    struct bytes text_a, text_b, network, node;
    if (!name_ok(f->author))
        return err_set(err, ERR_FORMAT, "fork: its author is not a name");
    if (!checkpoint_origin_split(bytes_str(log_key->name), &network, &node) || !bytes_equal(node, f->author))
        return err_set(err, ERR_SIGNATURE, "fork: the accused node does not own the key %s", log_key->name);
    TRY(checkpoint_open(f->note_a, log_key, &ret->a, err));
    TRY(checkpoint_open(f->note_b, log_key, &ret->b, err));
    TRY(note_text(f->note_a, &text_a, err));
    TRY(note_text(f->note_b, &text_b, err));
    if (bytes_compare(text_a, text_b) > 0)
        return err_set(err, ERR_FORMAT, "fork: its notes are not in order");
    ret->same_size = ret->a.size == ret->b.size;
    TRY(ret->same_size ? check_same_size(f, &ret->a, &ret->b, err) : check_leaves(f, &ret->a, &ret->b, err));
    ret->author = f->author;
    ret->note_a = f->note_a;
    ret->note_b = f->note_b;
    ret->index = f->index;
    return 0;
}

static int unpack(struct bytes fork, struct message **ret, struct err *err)
{
    if (fork.len > FORK_MAX)
        return err_set(err, ERR_FORMAT, "fork: more than %u bytes", FORK_MAX);
    int rc = message_unpack(MESSAGE_FORK, fork, ret, err);
    return rc == ERR_TOO_LONG ? err_set(err, ERR_FORMAT, "fork: a part of it is too long") : rc;
}

int fork_verify(struct bytes fork, const struct note_key *log_key, struct fork_seen *ret, struct err *err)
{
    struct fork_seen seen = {.owner = NULL};
    TRY(unpack(fork, &seen.owner, err));
    int rc = check(&seen.owner->fork, log_key, &seen, err);
    if (rc != 0) {
        message_free(seen.owner);
        return rc;
    }
    *ret = seen;
    return 0;
}

int fork_author(struct bytes fork, char ret_name[], size_t ret_len, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(unpack(fork, &m, err));
    if (!name_ok(m->fork.author) || m->fork.author.len >= ret_len)
        return err_set(err, ERR_FORMAT, "fork: its author is not a name");
    words_copy_bytes(ret_name, ret_len, m->fork.author);
    return 0;
}

/* ---- making */

static void put_side(const struct fork_side *side, bool with_leaf, struct msg_hash hashes[MERKLE_PROOF_MAX],
                     struct bytes *ret_note, struct bytes *ret_leaf, struct msg_hash **ret_path, size_t *ret_count)
{
    *ret_note = side->note;
    if (!with_leaf)
        return;
    *ret_leaf = BYTES(side->leaf, HASH_LEN);
    for (unsigned i = 0; i < side->path_count; i++)
        hashes[i].hash = BYTES(side->path[i], HASH_LEN);
    *ret_path = hashes;
    *ret_count = side->path_count;
}

int fork_make(struct bytes author, const struct note_key *log_key, uint64_t index, const struct fork_side *a,
              const struct fork_side *b, struct buf *ret, struct err *err)
{
    struct msg_hash hashes[2][MERKLE_PROOF_MAX];
    struct message m = {.type = MESSAGE_FORK};
    struct msg_fork *f = &m.fork;
    struct bytes text_a, text_b;
    struct checkpoint ca, cb;
    struct fork_seen seen;
    TRY(checkpoint_open(a->note, log_key, &ca, err));
    TRY(checkpoint_open(b->note, log_key, &cb, err));
    TRY(note_text(a->note, &text_a, err));
    TRY(note_text(b->note, &text_b, err));
    if (a->path_count > MERKLE_PROOF_MAX || b->path_count > MERKLE_PROOF_MAX)
        return err_set(err, ERR_FORMAT, "fork: a path of more than %d hashes", MERKLE_PROOF_MAX);
    if (bytes_compare(text_a, text_b) > 0) {
        const struct fork_side *first = b;
        b = a;
        a = first;
    }
    bool with_leaf = ca.size != cb.size;
    f->author = author;
    f->index = with_leaf ? index : 0;
    put_side(a, with_leaf, hashes[0], &f->note_a, &f->leaf_a, &f->path_a.at, &f->path_a.count);
    put_side(b, with_leaf, hashes[1], &f->note_b, &f->leaf_b, &f->path_b.at, &f->path_b.count);
    size_t start = ret->len;
    TRY(message_pack(&m, ret, err));
    int rc = fork_verify(BYTES(ret->p + start, ret->len - start), log_key, &seen, err);
    if (rc == 0)
        message_free(seen.owner);
    else
        ret->len = start;
    return rc;
}
