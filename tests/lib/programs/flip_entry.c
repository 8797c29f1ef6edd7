/* flip-entry: flips one bit of one stored ledger entry of a stopped node, to see that this is noticed.
 *
 *   flip-entry STATE_FOLDER INDEX [AUTHOR]      prints the entry's leaf hash before and after; with AUTHOR: of the copy
 *                                               that the node holds of that node's log */
#include "common/base/yaml.h"
#include "common/crypto/merkle.h"
#include "common/ledger/entry.h"
#include "node/ledger/tree_rows.h"
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAP_BYTES ((size_t)1 << 34) /* at least what the node uses */

static void print_leaf(const char *when, uint64_t index, struct bytes entry)
{
    uint8_t leaf[HASH_LEN];
    char hex[2 * HASH_LEN + 1];
    merkle_leaf(entry, leaf);
    hex_encode(BYTES_OF(leaf), hex);
    printf("entry %" PRIu64 " %s %s\n", index, when, hex);
}

static struct bytes key_of(const char *author, uint64_t index, uint8_t ret[NAME_MAX_LEN + 16])
{
    size_t len = author != NULL ? strlen(author) : 0;
    if (author != NULL) { /* as node/ledger/mirror.h has it */
        ret[0] = (uint8_t)len++;
        memcpy(ret + 1, author, len - 1);
    }
    u64be_put(index, ret + len);
    return BYTES(ret, len + 8);
}

static int flip(struct store_txn *t, uint64_t index, const char *author, struct err *err)
{
    uint8_t copy[ENTRY_MAX], room[NAME_MAX_LEN + 16];
    enum store_table table = author != NULL ? STORE_MIRROR_ENTRIES : STORE_ENTRIES;
    struct bytes entry, key = key_of(author, index, room);
    int rc = store_get(t, table, key, &entry);
    if (rc != 0 || entry.len == 0 || entry.len > sizeof(copy))
        return err_set(err, ERR_NOT_FOUND, "there is no entry %" PRIu64, index);
    memcpy(copy, entry.p, entry.len);
    print_leaf("before", index, BYTES(copy, entry.len));
    copy[entry.len - 1] ^= 1;
    print_leaf("after", index, BYTES(copy, entry.len));
    return store_put(t, table, key, BYTES(copy, entry.len), false, err);
}

static int run(const char *state, uint64_t index, const char *author, struct err *err)
{
    char folder[PATH_MAX];
    struct store *s = NULL;
    struct store_txn *t = NULL;
    if (snprintf(folder, sizeof(folder), "%s/store", state) >= (int)sizeof(folder))
        return err_set(err, ERR_USAGE, "the name is too long");
    TRY(store_open(folder, MAP_BYTES, false, &s, err));
    int rc = store_begin(s, true, &t, err);
    if (rc == 0)
        rc = flip(t, index, author, err);
    if (rc == 0)
        rc = store_commit(t, err);
    else
        store_abort(t);
    store_close(s);
    return rc;
}

int main(int argc, char **argv)
{
    struct err err = {.code = 0};
    char *end = NULL;
    errno = 0;
    const char *author = argc == 4 ? argv[3] : NULL;
    unsigned long long index = argc >= 3 ? strtoull(argv[2], &end, 10) : 0;
    if (argc < 3 || argc > 4 || (author != NULL && strlen(author) > NAME_MAX_LEN) || errno != 0 || end == argv[2] ||
        *end != '\0') {
        fprintf(stderr, "usage: flip-entry STATE_FOLDER INDEX [AUTHOR] (of a stopped node)\n");
        return EXIT_USAGE;
    }
    int rc = run(argv[1], index, author, &err);
    if (rc != 0)
        fprintf(stderr, "flip-entry: %s\n", err.text);
    return (int)err_exit(rc);
}
