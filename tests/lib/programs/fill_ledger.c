/* fill_ledger: appends grants to the log of a stopped node, as months of walks would.
 *
 *   fill_ledger STATE COUNT FROM_MS TO_MS POLICY_HASH DEVICE KEY_HASH OWNER_KEY ENVELOPE_ID [details [HEX]]
 *
 * They are left unsigned, as after a crash: the node signs them when it starts, and its mirrors fetch
 * them. Nodes that are filled with the same FROM_MS have granted the same walks. No entry is dated
 * before the log's last one. With `details`, each salt has the details that a proof needs. HEX is an
 * EntryDetails with the same device and secret, which is stored in their place. */
#include "common/base/yaml.h"
#include "common/ledger/entry.h"
#include "node/ledger/tree.h"
#include "node/store/salts.h"
#include "node/store/store_migrate.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAP_BYTES ((size_t)1 << 34)
#define GROUP 8192u /* entries of one transaction */

struct given {
    uint64_t count, from_ms, to_ms;
    const char *device;
    bool has_details;
    struct message *model; /* from HEX, or NULL */
    uint8_t policy[HASH_LEN], key_hash[HASH_LEN], owner[ED25519_PUBLIC_LEN], envelope[ENVELOPE_ID_LEN];
};

static void commit_to(const char *label, const uint8_t salt[SALT_LEN], struct bytes a, struct bytes b,
                      uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin(label);
    th_add(t, BYTES(salt, SALT_LEN));
    th_add(t, a);
    th_add(t, b);
    th_finish(t, ret);
}

static int append(struct tree *tree, struct store_txn *t, const struct given *g, uint64_t number, struct err *err)
{
    uint8_t seed[16], salt[HASH_LEN], subject[HASH_LEN], secret[HASH_LEN];
    const uint64_t time_ms = g->from_ms + (g->to_ms - g->from_ms) * number / g->count;
    struct buf entry;
    u64be_put(g->from_ms, seed);
    u64be_put(number, seed + 8);
    sha256(BYTES_OF(seed), salt);
    commit_to("commit-subject", salt, bytes_str(g->device), BYTES_OF(g->key_hash), subject);
    commit_to("commit-secret", salt, BYTES_OF(g->owner), BYTES_OF(g->envelope), secret);
    const struct msg_entry e = {.type = ENTRY_GRANT,
                                .index = tree->range.size,
                                .time_ms = time_ms > tree->order.last_ms ? time_ms : tree->order.last_ms,
                                .walk_id = BYTES(subject, WALK_ID_LEN),
                                .policy_hash = BYTES_OF(g->policy),
                                .evidence = BYTES_OF(secret),
                                .subject = BYTES_OF(subject),
                                .secret = BYTES_OF(secret),
                                .link_hash = BYTES_OF(subject),
                                .response_hash = BYTES_OF(secret)};
    buf_init(&entry, ENTRY_MAX);
    int rc = entry_make(&e, &entry, err);
    const struct msg_entry_details details = {.owner = BYTES_OF(g->owner),
                                              .id = BYTES_OF(g->envelope),
                                              .device = bytes_str(g->device),
                                              .device_key = BYTES_OF(g->key_hash)};
    if (rc == 0)
        rc = g->has_details
                 ? salts_put_details(t, e.index, salt, g->model != NULL ? &g->model->entry_details : &details, err)
                 : salts_put(t, e.index, salt, err);
    if (rc == 0)
        rc = tree_write(tree, t, buf_view(&entry), err);
    buf_done(&entry);
    return rc;
}

static int convert_nothing(struct store_txn *, struct bytes, struct buf *, struct err *)
{
    return 0;
}

static int fill(struct store *s, const struct given *g, struct err *err)
{
    /* A store that got entries before its first migration would count as one of release 0.1, which is not pruned. */
    TRY(store_migrate(s, (const store_batch[]){convert_nothing}, err));

    struct tree tree = {.store = s};
    TRY(tree_reload(&tree, err));
    for (uint64_t done = 0; done < g->count;) {
        struct store_txn *t = NULL;
        int rc = store_begin(s, true, &t, err);
        for (unsigned i = 0; rc == 0 && i < GROUP && done < g->count; i++)
            rc = append(&tree, t, g, done++, err);
        if (rc != 0)
            store_abort(t);
        TRY(rc);
        TRY(store_commit(t, err));
    }
    return 0;
}

static int read_model(const char *hex, struct message **ret, struct err *err)
{
    static uint8_t packed[4096];
    const size_t len = strnlen(hex, 2 * sizeof(packed)) / 2;
    if (hex_decode(bytes_str(hex), packed, len) != 0)
        return err_set(err, ERR_USAGE, "HEX is too long, or not in hex");
    return message_unpack(MESSAGE_ENTRY_DETAILS, BYTES(packed, len), ret, err);
}

static int run(char **words, struct err *err)
{
    char folder[PATH_MAX];
    struct store *s = NULL;
    struct given g = {.device = words[6], .has_details = words[10] != NULL};
    TRY(text_u64(words[2], "COUNT", 1, 100000000, &g.count, err));
    TRY(text_u64(words[3], "FROM_MS", 1, INT64_MAX, &g.from_ms, err));
    TRY(text_u64(words[4], "TO_MS", g.from_ms, g.from_ms + UINT64_MAX / g.count / 4, &g.to_ms, err));
    TRY(text_hex(words[5], "POLICY_HASH", g.policy, sizeof(g.policy), err));
    TRY(text_hex(words[7], "KEY_HASH", g.key_hash, sizeof(g.key_hash), err));
    TRY(text_hex(words[8], "OWNER_KEY", g.owner, sizeof(g.owner), err));
    TRY(text_hex(words[9], "ENVELOPE_ID", g.envelope, sizeof(g.envelope), err));
    if (g.has_details && words[11] != NULL)
        TRY(read_model(words[11], &g.model, err));
    (void)snprintf(folder, sizeof(folder), "%s/store", words[1]);
    TRY(store_open(folder, MAP_BYTES, false, &s, err));
    int rc = fill(s, &g, err);
    store_close(s);
    message_free(g.model);
    return rc;
}

int main(int argc, char **argv)
{
    struct err err = {.code = 0};
    int rc =
        argc == 10 || ((argc == 11 || argc == 12) && str_equal(argv[10], "details"))
            ? run(argv, &err)
            : err_set(&err, ERR_USAGE,
                      "STATE COUNT FROM_MS TO_MS POLICY_HASH DEVICE KEY_HASH OWNER_KEY ENVELOPE_ID [details [HEX]]");
    if (rc != 0)
        (void)fprintf(stderr, "fill_ledger: %s\n", err.text);
    return (int)err_exit(rc);
}
