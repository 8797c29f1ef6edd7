/* documents_seeds: writes one good text and note of each document type into a folder, to begin fuzzing from. */
#include "common/documents/devices.h"
#include "common/documents/owner_record.h"
#include "common/documents/parts_build.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "tests/fuzz/team_notes.h"
#include <stdio.h>
#include <stdlib.h>

static void save(const char *folder, const char *name, struct bytes data)
{
    char path[4096];
    struct err err = {0};
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    if (file_write(path, data, 0644, &err) != 0)
        (void)fprintf(stderr, "%s\n", err.text);
}

/* The document naming parts of these rows, their index, and the one part. */
static void save_parts(const char *folder, struct document d, struct buf *rows)
{
    static const char *const endings[] = {"index", "part", "with-parts"};
    if (parts_build(d.type == DOCUMENT_INVENTORY ? PART_DEVICES : PART_REVOKED, buf_view(rows), &d.parts, NULL) != 0)
        abort();
    for (size_t i = 0; i < 3; i++) {
        char name[64];
        struct buf text;
        buf_init(&text, DOCUMENT_MAX);
        if (i < 2 ? !parts_write_text(d.parts, i == 0 ? d.parts->hash : d.parts->hashes[0], &text)
                  : document_write(&d, &text, NULL) != 0)
            abort();
        (void)snprintf(name, sizeof(name), "%s.%s", document_type_name(d.type), endings[i]);
        save(folder, name, buf_view(&text));
        buf_done(&text);
    }
    parts_unref(d.parts);
    buf_done(rows);
}

static void save_all_parts(const char *folder, const struct network *n)
{
    struct document status = *n->status;
    struct buf rows;
    buf_init(&rows, DOCUMENT_MAX);
    for (size_t i = 0; i < n->inventory->inventory.count; i++)
        device_pack(&n->inventory->inventory.devices[i], &rows);
    save_parts(folder, *n->inventory, &rows);
    revoked_pack_device("web-1", &rows);
    revoked_pack_withdrawal(&(struct withdrawal){.owner = {1}, .envelope = {2}, .least_generation = 3}, &rows);
    status.status.written_level = 2;
    save_parts(folder, status, &rows);
}

/* A record with every key, and an envelope that was resealed. */
static void save_record(const char *folder, const struct network *n)
{
    const struct ed25519_signer owner = ed25519_key_signer(n->key[KEY_OWNER]);
    struct document record, resealed = *n->envelope;
    struct buf note, text;
    uint8_t id[ENVELOPE_ID_LEN];
    secret_name_id(NETWORK_NAME, owner.public, "shop/db", id);
    owner_record_begin(NETWORK_NAME, owner.public, id, "shop/db", NULL, 9, NETWORK_NOW_MS, &record);
    record.record.bounds = (struct secret_bounds){4, 3};
    record.record.undo = (struct secret_bounds){2, 1};
    record.record.locked_below = 2;
    record.record.current = 5;
    record.record.as_of = 8;
    record.record.destroys = true;
    if (owner_record_sign(&record, &owner, &note, NULL) != 0 || document_write(&record, &text, NULL) != 0)
        abort();
    save(folder, "record.note", buf_view(&note));
    save(folder, "record.text", buf_view(&text));
    buf_done(&note);
    buf_done(&text);
    resealed.envelope.generation++;
    if (document_write(&resealed, &text, NULL) != 0)
        abort();
    save(folder, "resealed.text", buf_view(&text));
    buf_done(&text);
}

static void save_team(const char *folder, const struct network *n)
{
    static const char *const names[NOTE_COUNT] = {"root-with-team",   "removal",   "kept", "of-holder",
                                                  "record-of-holder", "of-writer", "late"};
    char *notes[NOTE_COUNT];
    team_notes_make(n, 3, notes); /* It follows the harness's root, which has version 2. */

    for (size_t i = 0; i < NOTE_COUNT; i++) {
        char name[64];
        struct bytes text;
        if (note_text(bytes_str(notes[i]), &text, NULL) != 0)
            abort();
        (void)snprintf(name, sizeof(name), "%s.text", names[i]);
        save(folder, name, text);
        (void)snprintf(name, sizeof(name), "%s.note", names[i]);
        save(folder, name, bytes_str(notes[i]));
        free(notes[i]);
    }
}

static void save_chain_of_two(const char *folder, const struct network *n)
{
    struct document chain = *n->chain;
    struct buf text;
    chain.chain.other_hashes = &n->envelope->hash;
    chain.chain.other_count = 1;
    if (document_write(&chain, &text, NULL) != 0)
        abort();
    save(folder, "chain-of-two.text", buf_view(&text));
    buf_done(&text);
}

int main(int argc, char **argv)
{
    struct network n;
    if (argc != 2) {
        (void)fprintf(stderr, "usage: documents_seeds FOLDER\n");
        return EXIT_USAGE;
    }
    network_init(&n);
    struct document *all[] = {n.root, n.roster, n.inventory, n.policy, n.envelope, n.status, n.chain};
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        char name[64];
        (void)snprintf(name, sizeof(name), "%s.text", document_type_name(all[i]->type));
        save(argv[1], name, all[i]->text);
        (void)snprintf(name, sizeof(name), "%s.note", document_type_name(all[i]->type));
        save(argv[1], name, all[i]->note);
    }
    save_all_parts(argv[1], &n);
    save_record(argv[1], &n);
    save_team(argv[1], &n);
    save_chain_of_two(argv[1], &n);
    network_done(&n);
    return EXIT_DONE;
}
