/* team_network: writes and signs roots, removals, envelopes and records with the product's own writers. */
#include "tests/lib/team_network.h"
#include "common/documents/owner_record.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "common/documents/team_lines.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINES_MAX 16u

static void must(bool holds)
{
    if (!holds)
        abort();
}

static void hash_note(const char *note, uint8_t ret[HASH_LEN])
{
    struct bytes text;
    must(note_text(bytes_str(note), &text, NULL) == 0);
    sha256(text, ret);
}

static char *write_and_sign(const struct network *n, const struct document *d, unsigned keys)
{
    char *text = network_write(d), *note = network_sign(n, text, keys);
    free(text);
    return note;
}

static struct team_line line_of(const struct network *n, const char *prefix, enum team_role role, enum network_key key)
{
    struct team_line line = {.role = role, .key = n->vkey[key]};
    memcpy(line.team, n->vkey[KEY_OWNER].public, sizeof(line.team));
    (void)snprintf(line.prefix, sizeof(line.prefix), "%s", prefix);
    return line;
}

struct team_line team_network_grant(const struct network *n, const char *prefix, enum team_role role,
                                    enum network_key key, enum network_key granter)
{
    const struct ed25519_signer signer = ed25519_key_signer(n->key[granter]);
    struct team_line line = line_of(n, prefix, role, key);
    char text[TEAM_GRANT_TEXT_MAX];
    must(signer.sign(signer.holder, team_grant_text(NETWORK_NAME, &line, text), &line.signature, NULL) == 0);
    memcpy(line.granter, signer.public, sizeof(line.granter));
    line.has_grant = true;
    return line;
}

struct team_line team_network_removal(const struct network *n, const char *prefix, enum network_key key,
                                      const char *list_note)
{
    struct team_line line = line_of(n, prefix, TEAM_REMOVED, key);
    hash_note(list_note, line.list_hash);
    return line;
}

char *team_network_root(const struct network *n, uint64_t version, const struct team_line *lines, size_t count)
{
    struct root_owner owners[] = {{n->vkey[KEY_OWNER], "shop/"}, {n->vkey[KEY_OWNER], "hr/"}};
    struct team_line in_text[LINES_MAX];
    must(count <= LINES_MAX);
    for (size_t i = 0; i < count; i++) {
        in_text[i] = lines[i];
        in_text[i].has_grant &= !lines[i].is_grant_in_note;
    }

    struct document root = *n->root;
    root.version = version;
    root.root.owners = owners;
    root.root.owner_count = 2;
    root.root.team_lines = in_text;
    root.root.team_line_count = count;

    struct buf note;
    char *signed_root = write_and_sign(n, &root, KEYS_ROOT);
    buf_init(&note, NOTE_MAX);
    buf_str(&note, signed_root);
    team_lines_write_grants(lines, count, &note);
    free(signed_root);
    must(buf_cstr(&note) != NULL);

    char *copy = strdup((const char *)note.p);
    buf_done(&note);
    return copy;
}

char *team_network_list(const struct network *n, const char *kept_note)
{
    uint8_t kept[1][HASH_LEN];
    struct document list = {.type = DOCUMENT_REMOVAL, .network = NETWORK_NAME, .name = "line-1", .version = 1};
    list.issued_ms = NETWORK_ISSUED_MS;
    if (kept_note != NULL) {
        hash_note(kept_note, kept[0]);
        list.removal = (struct removal){kept, 1};
    }
    return write_and_sign(n, &list, KEYS_ROOT);
}

static struct signed_by signer_of(const struct network *n, enum team_role role, enum network_key key)
{
    return role == TEAM_FIRST_KEY ? (struct signed_by){.role = role} : (struct signed_by){role, n->vkey[key]};
}

char *team_network_envelope(const struct network *n, const char *name, uint64_t generation, enum team_role role,
                            enum network_key key)
{
    struct document d = *n->envelope;
    d.signed_by = signer_of(n, role, key);
    d.envelope.generation = d.envelope.origin = generation;
    (void)snprintf(d.envelope.secret_name, sizeof(d.envelope.secret_name), "%s", name);
    secret_name_id(NETWORK_NAME, d.envelope.owner, name[0] != '\0' ? name : "shop/db", d.envelope.id);
    return write_and_sign(n, &d, KEY_BIT(key));
}

char *team_network_record(const struct network *n, const char *name, uint64_t number, enum team_role role,
                          enum network_key key)
{
    const struct ed25519_signer signer = ed25519_key_signer(n->key[key]);
    struct document d;
    struct buf note;
    uint8_t id[ENVELOPE_ID_LEN];
    secret_name_id(NETWORK_NAME, n->vkey[KEY_OWNER].public, name, id);
    owner_record_begin(NETWORK_NAME, n->vkey[KEY_OWNER].public, id, name, NULL, number, NETWORK_NOW_MS, &d);
    d.signed_by = signer_of(n, role, key);
    d.record.bounds.removed_below = number;
    must(owner_record_sign(&d, &signer, &note, NULL) == 0 && buf_cstr(&note) != NULL);

    char *copy = strdup((const char *)note.p);
    buf_done(&note);
    return copy;
}
