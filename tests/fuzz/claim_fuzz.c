/* claim_fuzz: a signed text is a claim only if signing its values gives the same note. */
#include "orchestrator/admin/change/change_claim.h"
#include <stdlib.h>
#include <string.h>

#define NETWORK "example.net"
#define TEXT_MAX ((size_t)1024)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Returns the note of `head`, `value` in hex and the data, or an empty one if that is not a valid text. */
static struct buf sign(const struct ed25519_key *key, const char *name, const char *head, struct bytes value,
                       struct bytes data)
{
    struct buf text, note;
    buf_init(&text, 2 * TEXT_MAX);
    buf_init(&note, 4 * TEXT_MAX);
    buf_str(&text, head);
    buf_hex(&text, value);
    buf_put(&text, data);
    if (!buf_ok(&text) || memmem(text.p, text.len, "\n\n", 2) != NULL ||
        note_sign(buf_view(&text), name, key, &note, NULL) != 0)
        note.len = 0;
    buf_done(&text);
    return note;
}

static void try_claim(const struct ed25519_key *key, struct bytes data)
{
    const struct ed25519_signer signer = ed25519_key_signer(key);
    struct note_key status_key;
    struct document root = {.root.role[ROLE_STATUS] = {1, &status_key, 1}};
    struct change_phase phases[2] = {{.root = &root}, {.root = &root}};
    const struct change c = {.network = NETWORK, .hash = {1}, .phases = phases, .phase_count = 2};
    struct change_claim claim;
    struct buf again = {.p = NULL};
    struct buf note =
        sign(key, "status", "enfilade: change-claim/v1\nnetwork: " NETWORK "\nchange: ", BYTES_OF(c.hash), data);
    if (note_key_make("c1", signer.public, &status_key) != 0 || change_claim_open(&c, &root, data, &claim) == 0)
        abort();
    if (change_claim_open(&c, &root, buf_view(&note), &claim) == 0) {
        if (change_claim_sign(&c, &claim, &signer, &again, NULL) != 0 ||
            !bytes_equal(buf_view(&note), buf_view(&again)))
            abort();
    }
    buf_done(&note);
    buf_done(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct ed25519_key *key;
    if (key == NULL && (secret_setup(NULL) != 0 || ed25519_key_new(&key, NULL) != 0))
        abort();
    try_claim(key, BYTES(data, size));
    return 0;
}
