/* fork_fuzz: proofs of forks from strangers, under the log key of tests/vectors/generators/receipts. */
#include "common/ledger/fork.h"
#include "tests/lib/fixed_keys.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void key_init(struct note_key *ret)
{
    uint8_t bytes[32] = {0xa5, 0}, public[ED25519_PUBLIC_LEN];
    struct secret *seed = NULL;
    struct ed25519_key *key = NULL;
    if (secret_copy(BYTES_OF(bytes), &seed) != 0 || ed25519_key_from_seed(seed, &key) != 0)
        abort();
    secret_free(seed);
    ed25519_key_public(key, public);
    ed25519_key_free(key);
    if (note_key_make("example.test/n1/log", public, ret) != 0)
        abort();
}

/* What accuses says something that cannot be: one size with two roots, or one index with two leaves. And one proof has
 * one spelling. */
static void judge(struct bytes input, const struct note_key *key)
{
    struct fork_seen seen;
    struct err err = {.code = 0};
    struct buf again;
    if (fork_verify(input, key, &seen, &err) != 0)
        return;
    const struct msg_fork *f = &seen.owner->fork;
    if (!bytes_is(seen.author, "n1") || seen.same_size != (seen.a.size == seen.b.size))
        abort();
    if (seen.same_size ? memcmp(seen.a.root, seen.b.root, HASH_LEN) == 0 : bytes_equal(f->leaf_a, f->leaf_b))
        abort();
    if (!seen.same_size && (seen.index >= seen.a.size || seen.index >= seen.b.size))
        abort();
    buf_init(&again, FORK_MAX);
    if (message_pack(seen.owner, &again, &err) != 0 || !bytes_equal(buf_view(&again), input))
        abort();
    buf_done(&again);
    message_free(seen.owner);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct note_key key;
    char name[80];
    struct err err = {.code = 0};
    if (key.name[0] == '\0')
        key_init(&key);
    judge(BYTES(data, size), &key);
    (void)!fork_author(BYTES(data, size), name, sizeof(name), &err);
    return 0;
}
