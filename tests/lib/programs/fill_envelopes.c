/* fill_envelopes: writes signed copies of an envelope straight into the stores of stopped nodes, by the node's own
 * code.
 *
 * Usage: fill_envelopes ENVELOPE KEY KEY-NAME COUNT STORE...
 *
 * For sizes that nodes would take a quarter of an hour to verify. No ledger gets entries for them. */
#include "common/base/yaml.h"
#include "node/documents/envelope_store.h"
#include <stdio.h>
#include <string.h>

#define STORES_MAX 4
#define PER_COMMIT 100000u
#define MAP_BYTES ((size_t)64 << 30)

struct collateral_set_order {
    const char *key_name;
    struct ed25519_key *key;
    struct document *envelope; /* id, hash and note are those of the last copy */
    struct buf text, note;
    uint8_t *id_in_text;
    struct store *stores[STORES_MAX];
    size_t store_count;
};

static int read_original(struct collateral_set_order *o, const char *path, struct err *err)
{
    struct bytes text;
    TRY(file_read(path, NOTE_MAX, &o->note, err));
    TRY(note_text(buf_view(&o->note), &text, err));
    TRY(document_parse(text, path, &o->envelope, err));
    buf_init(&o->text, DOCUMENT_MAX);
    buf_put(&o->text, text);
    o->id_in_text = memmem(o->text.p, o->text.len, o->envelope->name, strlen(o->envelope->name));
    return o->envelope->type == DOCUMENT_ENVELOPE && o->id_in_text != NULL
               ? 0
               : err_set(err, ERR_USAGE, "%s is no envelope", path);
}

/* Each id is the beginning of the hash of the copy before. */
static int next_copy(struct collateral_set_order *o, struct err *err)
{
    struct document *d = o->envelope;
    memcpy(d->envelope.id, d->hash, ENVELOPE_ID_LEN);
    hex_encode(BYTES_OF(d->envelope.id), d->name);
    memcpy(o->id_in_text, d->name, (size_t)2 * ENVELOPE_ID_LEN);
    sha256(buf_view(&o->text), d->hash);
    o->note.len = 0;
    TRY(note_sign(buf_view(&o->text), o->key_name, o->key, &o->note, err));
    d->note = buf_view(&o->note);
    return 0;
}

static int put_copies(struct collateral_set_order *o, uint64_t count, struct err *err)
{
    struct store_txn *t[STORES_MAX] = {NULL};
    for (size_t k = 0; k < o->store_count; k++)
        TRY(store_begin(o->stores[k], true, &t[k], err));
    for (uint64_t i = 0; i < count; i++) {
        TRY(next_copy(o, err));
        for (size_t k = 0; k < o->store_count; k++)
            TRY(envelope_store_put(t[k], o->envelope, err));
    }
    for (size_t k = 0; k < o->store_count; k++)
        TRY(store_commit(t[k], err));
    return 0;
}

static int run(struct collateral_set_order *o, int argc, char **argv, struct err *err)
{
    uint64_t count = 0;
    if (argc < 6 || argc > 5 + STORES_MAX)
        return err_set(err, ERR_USAGE, "usage: fill_envelopes ENVELOPE KEY KEY-NAME COUNT STORE...");
    o->key_name = argv[3];
    TRY(secret_setup(err));
    TRY(read_original(o, argv[1], err));
    TRY(ed25519_key_load(argv[2], &o->key, err));
    TRY(text_u64(argv[4], "COUNT", 1, 10000000, &count, err));
    for (int i = 5; i < argc; i++)
        TRY(store_open(argv[i], MAP_BYTES, false, &o->stores[o->store_count++], err));
    for (uint64_t done = 0; done < count; done += PER_COMMIT) {
        (void)fprintf(stderr, "stock: %llu of %llu\n", (unsigned long long)done, (unsigned long long)count);
        TRY(put_copies(o, count - done < PER_COMMIT ? count - done : PER_COMMIT, err));
    }
    return 0;
}

int main(int argc, char **argv)
{
    static struct collateral_set_order order; /* the process's end frees it */
    struct err err = {.code = 0};
    int rc = run(&order, argc, argv, &err);
    if (rc != 0)
        (void)fprintf(stderr, "stock: %s\n", err.code != 0 ? err.text : err_advice_text(rc));
    return rc != 0;
}
