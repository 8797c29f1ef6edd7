/* cosign_fuzz: cosigned checkpoints and policy files from strangers, under the keys of
 * tests/vectors/generators/receipts. */
#include "common/ledger/policy_file.h"
#include "tests/lib/cosigned_notes.h"
#include "tests/lib/fixed_keys.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* tests/vectors/generators/receipts makes these: the corpus holds what they signed. */
static void key_init(uint8_t number, const char *name, struct note_key *ret)
{
    uint8_t bytes[32] = {0xa5, number}, public[ED25519_PUBLIC_LEN];
    struct secret *seed = NULL;
    struct ed25519_key *key = NULL;
    if (secret_copy(BYTES_OF(bytes), &seed) != 0 || ed25519_key_from_seed(seed, &key) != 0)
        abort();
    secret_free(seed);
    ed25519_key_public(key, public);
    ed25519_key_free(key);
    if (note_key_make(name, public, ret) != 0)
        abort();
}

/* What reads as a policy, written our way, reads as the same policy. */
static void policy(struct bytes input)
{
    struct note_key log, log_again;
    struct mirrors m, again;
    unsigned threshold = 0, quorum = 0;
    struct err err;
    struct buf out;
    if (mirrors_policy_parse(input, &log, &m, &threshold, &err) != 0)
        return;
    if (m.count > COSIGN_MIRRORS_MAX || threshold > m.count || (threshold == 0) != (m.count == 0))
        abort();
    for (size_t i = 0; i < m.count; i++) /* our own names must be distinct; a stranger's keys may share one */
        for (size_t k = 0; k < i; k++)
            if (strcmp(m.key[i].name, m.key[k].name) == 0)
                return;
    for (size_t i = 0; i < m.count; i++)
        if (m.key[i].name[0] == '#' || strcmp(m.key[i].name, "none") == 0 || strcmp(m.key[i].name, "mirrors") == 0)
            return;
    buf_init(&out, 64u * 1024u);
    mirrors_policy(&log, &m, &out);
    if (!buf_ok(&out) || mirrors_policy_parse(buf_view(&out), &log_again, &again, &quorum, &err) != 0 ||
        again.count != m.count || quorum != mirrors_quorum(m.count) || memcmp(&log, &log_again, sizeof(log)) != 0)
        abort();
    buf_done(&out);
}

/* No quorum but `none` is met by nobody, and none takes more witnesses than there are. */
static void any_policy(struct bytes input)
{
    static struct policy_file f;
    unsigned count = 0;
    if (policy_file_parse(input, &f, NULL) != 0)
        return;
    unsigned least = quorum_least(&f.quorum);
    int rc = quorum_verify(&f.quorum, bytes_str("text\n\n\xe2\x80\x94 nobody AAAAAAAA\n"), &count, NULL);
    if (least > f.quorum.witness_count || rc != (least == 0 ? 0 : ERR_QUORUM) ||
        (least == 0) != (f.quorum.top.need == 0))
        abort();
}

/* What is confirmed stays so with a cosignature more, and is so no more under other keys. */
static void checkpoint(struct bytes input, const struct note_key *log, const struct mirrors *m)
{
    static const struct mirrors nobody = {.count = 0};
    struct checkpoint c;
    struct err err;
    unsigned count = 0;
    bool signed_[COSIGN_MIRRORS_MAX], confirmed = checkpoint_confirmed(input, log, m, &c, &err) == 0;
    int rc = cosign_count(input, m, signed_, &count, &err);
    if (confirmed && (rc != 0 || count < mirrors_quorum(m->count)))
        abort();
    if (checkpoint_confirmed(input, log, &nobody, &c, &err) == 0)
        abort();
    if (rc == 0 && count > m->count)
        abort();
    if (input.len >= COSIGN_LEN) {
        struct buf out;
        buf_init(&out, 2 * CHECKPOINT_MAX);
        if (cosign_add(input, &m->key[0], input.p, &out, &err) == 0 && out.len > CHECKPOINT_MAX)
            abort();
        buf_done(&out);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct note_key log;
    static struct mirrors m;
    if (m.count == 0) {
        static const char *const names[] = {"example.test/n2/mirror", "example.test/n3/mirror",
                                            "example.test/n4/mirror", "example.test/n5/mirror",
                                            "example.test/n6/mirror", "example.test/n7/mirror"};
        key_init(0, "example.test/n1/log", &log);
        for (uint8_t i = 0; i < 6; i++)
            key_init((uint8_t)(i + 1), names[i], &m.key[i]);
        m.count = 6;
    }
    policy(BYTES(data, size));
    any_policy(BYTES(data, size));
    checkpoint(BYTES(data, size), &log, &m);
    return 0;
}
